"""Holds each packet of netfilter queue 0 for a while: `delay_line.py MILLISECONDS JITTER`.

For kernels without netem. Packets keep their order, as on one link. The kernel keeps the packets and sends
only their numbers (linux/netfilter/nfnetlink_queue.h). Ends when its standard input does.
"""

import contextlib
import os
import random
import select
import socket
import struct
import sys
import time
from collections import deque
from collections.abc import Iterator

_NETLINK_NETFILTER, _SO_RCVBUFFORCE = 12, 33
_PACKET, _CONFIG, _VERDICT_BATCH = 0x300, 0x302, 0x303
_REQUEST, _ACK = 1, 4
_ACCEPT, _BIND, _COPY_META, _KEEP_GSO = 1, 1, 1, 4
_MOST_PACKETS = 65536


def _message(kind: int, flags: int, attributes: dict[int, bytes]) -> bytes:
    body = bytes(4)  # any address family, queue 0
    for number, value in attributes.items():
        body += struct.pack("=HH", 4 + len(value), number) + value + bytes(-len(value) % 4)
    return struct.pack("=IHHII", 16 + len(body), kind, flags, 0, 0) + body


def _open_queue() -> socket.socket:
    queue = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_NETFILTER)
    with contextlib.suppress(PermissionError):
        queue.setsockopt(socket.SOL_SOCKET, _SO_RCVBUFFORCE, 8 << 20)
    settings = {
        1: struct.pack("!BxH", _BIND, 0),
        2: struct.pack("!IB", 0, _COPY_META),
        3: struct.pack("!I", _MOST_PACKETS),
        4: struct.pack("!I", _KEEP_GSO),  # the mask of the flags, and the flags
        5: struct.pack("!I", _KEEP_GSO),
    }
    queue.send(_message(_CONFIG, _REQUEST | _ACK, settings))
    if error := -struct.unpack_from("=i", queue.recv(4096), 16)[0]:
        raise OSError(error, f"no netfilter queue: {os.strerror(error)}")
    return queue


def _arrived(queue: socket.socket) -> Iterator[bytes]:
    """Yield the numbers of the packets that wait. Each is at the start of its message's first attribute."""
    with contextlib.suppress(OSError):  # none is left, or the kernel has dropped some
        while True:
            message = queue.recv(4096, socket.MSG_DONTWAIT)
            if struct.unpack_from("=H", message, 4)[0] == _PACKET:
                yield message[24:28]


def main(delay_ms: float, jitter_ms: float) -> None:
    with contextlib.suppress(PermissionError):
        os.nice(-10)  # a busy machine must not lengthen the link
    queue, held = _open_queue(), deque[tuple[float, bytes]]()
    chance = random.SystemRandom()
    print("ready", flush=True)
    while True:
        wait = max(0.0, held[0][0] - time.monotonic()) if held else None
        if 0 in select.select([0, queue.fileno()], [], [], wait)[0]:
            return
        now, last = time.monotonic(), b""
        held.extend(
            (now + chance.uniform(delay_ms - jitter_ms, delay_ms + jitter_ms) / 1000, number)
            for number in _arrived(queue)
        )
        while held and held[0][0] <= now:
            _, last = held.popleft()
        if last:
            queue.send(_message(_VERDICT_BATCH, _REQUEST, {2: struct.pack("!I", _ACCEPT) + last}))


if __name__ == "__main__":
    main(*map(float, sys.argv[1:]))
