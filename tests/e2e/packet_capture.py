"""Captures all traffic on one of the tests' own Docker networks."""

import contextlib
import json
import socket
import struct
import threading
from collections.abc import Iterator

from tests.e2e.cloud import docker

WORD = "a-word-that-nobody-else-says"


@contextlib.contextmanager
def capturing(network: str, captured: bytearray) -> Iterator[None]:
    (known,) = json.loads(docker("network", "inspect", network))
    bridge = known["Options"].get("com.docker.network.bridge.name", f"br-{known['Id'][:12]}")
    over = threading.Event()
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.ntohs(3)) as line:
        line.bind((bridge, 0))
        # A bridge shows forwarded packets only in promiscuous mode (packet(7): PACKET_MR_PROMISC).
        everything = struct.pack("iHH8x", socket.if_nametoindex(bridge), 1, 0)
        line.setsockopt(263, 1, everything)
        line.setsockopt(socket.SOL_SOCKET, 33, 64 << 20)  # SO_RCVBUFFORCE: an SST is fast
        line.settimeout(0.2)

        def listen() -> None:
            while not over.is_set():
                with contextlib.suppress(TimeoutError):
                    captured.extend(line.recv(65536))

        thread = threading.Thread(target=listen)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()
