"""Networks of a test's own: namespaces of the kernel, and who hears whom there."""

import subprocess
import sys
from collections.abc import Collection
from pathlib import Path

Target = tuple[str, int]
"""An address, and a port there."""


class Namespaces:
    """Network namespaces by name, each with a loopback interface. They end with `close`."""

    def __init__(self) -> None:
        self._sleepers: dict[str, subprocess.Popen[bytes]] = {}
        self._programs: list[subprocess.Popen[str]] = []

    def close(self) -> None:
        """Ends all that runs in them; the namespaces and their interfaces go with it."""
        for program in self._programs:
            program.kill()
            program.communicate()
        for sleeper in self._sleepers.values():
            sleeper.kill()
            sleeper.wait()

    def add(self, name: str) -> int:
        """Return a namespace of that name; returns the process that it can be entered by."""
        own = Path("/proc/self/ns/net").readlink()
        sleeper = self._sleepers[name] = subprocess.Popen(["unshare", "-n", "sleep", "600"])
        while Path(f"/proc/{sleeper.pid}/ns/net").readlink() == own:
            assert sleeper.poll() is None
        self.run(name, "ip link set lo up")
        return sleeper.pid

    def listen(self, where: str, ports: Collection[int]) -> None:
        """Opens ports on every address there."""
        self.start(where, LISTEN, *ports)

    def start(self, where: str, program: str, *arguments: object) -> subprocess.Popen[str]:
        """Start a Python program in a namespace, and wait until it prints `ready`."""
        command = [*self._enter(where), sys.executable, "-ISc", program, *map(str, arguments)]
        begun = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._programs.append(begun)
        assert begun.stdout
        assert begun.stdout.readline() == "ready\n"
        return begun

    def run(self, where: str, command: str) -> subprocess.CompletedProcess[str]:
        """Return a shell command in one namespace."""
        return subprocess.run(
            [*self._enter(where), "sh", "-euc", command],
            capture_output=True,
            text=True,
            timeout=20,
            check=True,
        )

    def reached(self, where: str, targets: Collection[Target], source: str = "") -> set[Target]:
        """Return the targets that accept a connection from a namespace, made from the address `source`.

        All silent ones share one timeout.
        """
        words = [f"{address}:{port}" for address, port in targets]
        found = subprocess.run(
            [*self._enter(where), sys.executable, "-ISc", CONNECT, source, *words],
            capture_output=True,
            text=True,
            timeout=20,
            check=True,
        )
        return {target for target, word in zip(targets, words, strict=True) if word in found.stdout.split()}

    def _enter(self, where: str) -> list[str]:
        return ["nsenter", "-t", str(self._sleepers[where].pid), "-n"]


LISTEN = """
import signal, socket, sys
listeners = [socket.create_server(("", int(port)), backlog=99) for port in sys.argv[1:]]
print("ready", flush=True)
signal.pause()
"""

# The kernel alone shakes hands, while the first packet is sent: whatever is late was dropped.
CONNECT = """
import contextlib, select, socket, sys, time
source, *targets = sys.argv[1:]
waiting = {}
for word in targets:
    client = socket.socket()
    client.setblocking(False)
    if source:
        client.bind((source, 0))
    address, port = word.split(":")
    client.connect_ex((address, int(port)))
    waiting[client] = word
end = time.monotonic() + 0.3
while waiting and time.monotonic() < end:
    for client in select.select([], waiting, [], 0.05)[1]:
        word = waiting.pop(client)
        with contextlib.suppress(OSError):
            client.getpeername()
            print(word)
"""
