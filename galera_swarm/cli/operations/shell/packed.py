"""Reads the input of `galera-swarm sql`, which may be compressed or truncated like an init script."""

import io
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from threading import Thread
from typing import IO

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.dumps import DECOMPRESSORS, HEADERS, LAST_LINE


def unpacked(source: io.BufferedReader) -> Iterator[bytes]:
    """Yield the lines, decompressed if need be. Raises OperationError, also for data that is cut short."""
    is_in_dump = False
    for line in _lines(source):
        is_in_dump = not line.startswith(LAST_LINE) if is_in_dump else line.startswith(HEADERS)
        if line.endswith(b"\n") or not is_in_dump:  # half a statement may be valid SQL
            yield line
    if is_in_dump:
        message = (
            'the input is a truncated dump, without the last line "-- Dump completed", so only a part is'
            " loaded; repeat the dump, or end it with that line if you have edited it"
        )
        raise OperationError(message)


def _lines(source: io.BufferedReader) -> Iterator[bytes]:
    program = DECOMPRESSORS.get(source.peek(2)[:2])
    if program is None:
        yield from source
        return
    if not shutil.which(program):
        message = f"the input is compressed with {program}; install that program on this machine"
        raise OperationError(message)
    with subprocess.Popen([program, "-dc"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        Thread(target=_feed, args=(source, process.stdin), daemon=True).start()
        for line in process.stdout or ():
            if line.endswith(b"\n") or not process.wait():  # half a statement may be valid SQL
                yield line
    if process.returncode:
        message = f"{program} could not decompress the input, so it has run only in part; get a complete copy"
        raise OperationError(message)


def _feed(source: IO[bytes], program: IO[bytes]) -> None:
    with suppress(BrokenPipeError, ValueError), program:  # the program has failed, and its input is closed
        shutil.copyfileobj(source, program)
