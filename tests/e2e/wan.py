"""Long-distance links between a test's containers. Rules and delay lines live in their namespaces."""

import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.e2e.cloud import docker

#: In each direction, so a round trip takes twice as long.
DELAY_MS, JITTER_MS = 20, 5

_ROUND_TRIP = """
import socket, sys, time
times = []
for _ in range(21):
    start = time.monotonic()
    socket.create_connection((sys.argv[1], int(sys.argv[2])), 10).close()
    times.append(time.monotonic() - start)
print(1000 * sorted(times)[10])
"""


@dataclass(frozen=True)
class Host:
    """A running container, and its address on the network that it shares with the others."""

    container: str
    address: str
    site: str


class Wan:
    """Delays what hosts receive from other sites. This machine's own connections to them are not delayed.

    Not what they send: TCP throttles a socket whose packets have not left its own host.
    """

    def __init__(self) -> None:
        self._hosts: Sequence[Host] = ()
        self._pids: dict[Host, str] = {}
        self._lines: dict[str, subprocess.Popen[str]] = {}

    def connect(self, hosts: Sequence[Host]) -> None:
        """Call it again whenever a container has started."""
        self._hosts = hosts
        self._pids = {host: docker("inspect", "--format", "{{.State.Pid}}", host.container) for host in hosts}
        for host, pid in self._pids.items():
            if pid not in self._lines:
                program = [sys.executable, "-IS", str(Path(__file__).with_name("delay_line.py"))]
                line = self._lines[pid] = subprocess.Popen(
                    [*self._enter(host), *program, str(DELAY_MS), str(JITTER_MS)],
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    text=True,
                )
                assert line.stdout
                assert line.stdout.readline() == "ready\n", "this kernel cannot delay packets"
        for host in hosts:
            self._set_rules(host)

    @contextmanager
    def cut_off(self, site: str) -> Iterator[None]:
        """Silently drops all packets between that site and the others."""
        inside = [host for host in self._hosts if host.site == site]
        for host in inside:
            self._set_rules(host, cut=True)
        try:
            yield
        finally:
            for host in inside:
                self._set_rules(host)

    def round_trip_ms(self, source: Host, target: Host, port: int) -> float:
        """Return the median time of a TCP handshake."""
        return float(self._run(source, sys.executable, "-ISc", _ROUND_TRIP, target.address, str(port)))

    def close(self) -> None:
        """Remove the delays, so that hosts which still run reach each other directly."""
        for line in self._lines.values():
            line.communicate()

    def _set_rules(self, host: Host, *, cut: bool = False) -> None:
        """Replace all rules at once. Docker has no rules in the table mangle."""
        rules = []
        for far in (other.address for other in self._hosts if other.site != host.site):
            assert re.fullmatch(r"[\d.]+", far), f"a container has no address: {self._hosts}"
            if cut:
                rules += [f"-A PREROUTING -s {far} -j DROP", f"-A POSTROUTING -d {far} -j DROP"]
            rules.append(f"-A PREROUTING -s {far} -j NFQUEUE --queue-bypass")
        self._run(host, "iptables-restore", stdin="\n".join(["*mangle", *rules, "COMMIT", ""]))

    def _enter(self, host: Host) -> list[str]:
        assert self._pids[host] != "0", f"{host.container} does not run"
        return ["nsenter", "--target", self._pids[host], "--net"]

    def _run(self, host: Host, *command: str, stdin: str = "") -> str:
        done = subprocess.run(
            [*self._enter(host), *command],
            input=stdin,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        assert done.returncode == 0, f"{command[0]} in {host.container}: {done.stderr}"
        return done.stdout
