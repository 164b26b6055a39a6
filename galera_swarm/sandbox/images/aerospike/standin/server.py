"""Serves the info protocol on the service port of the sandbox's fake Aerospike.

A message's header is the version (2), the type (1) and the body's length in six bytes. A request has one
command per line, and the reply repeats each command with a tab and its value.
"""

import asyncio

from .commands import Commands

#: Longer requests close the connection.
MOST_BYTES = 1024 * 1024
_HEADER = 8


async def binary(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, commands: Commands) -> None:
    """Answer requests until the client disconnects or sends something other than the info protocol."""
    try:
        while True:
            header = await reader.readexactly(_HEADER)
            length = int.from_bytes(header[2:], "big")
            if header[0] != 2 or header[1] != 1 or length > MOST_BYTES:
                return
            asked = (await reader.readexactly(length)).decode(errors="replace")
            body = "".join(f"{line}\t{commands.answer(line)}\n" for line in asked.split("\n") if line)
            data = body.encode()
            writer.write(bytes((2, 1)) + len(data).to_bytes(6, "big") + data)
            await writer.drain()
    except (asyncio.IncompleteReadError, ConnectionError):
        return
    finally:
        writer.close()
