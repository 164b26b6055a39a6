"""The faults of a storm, each a frozen description that is drawn from a seed."""

import random
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

from tests.e2e.galera_service.members import docker
from tests.faults.storm.supervised import NUMBERS, Supervised

#: Log lines after which a fault hurts most: a recovered position, a vote, a bootstrap, a join, an IST, an
#: SST.
MOMENTS = (
    r"galera-swarm: This member holds ",
    r"galera-swarm: (parked|waiting) for ",
    r"galera-swarm: decided after .* to bootstrap",
    r"galera-swarm: Bootstrapping ",
    r"galera-swarm: Joining ",
    r"galera-swarm: This member is Primary",
    r"galera-swarm: Stopping the server for a bootstrap election",
    r"galera-swarm: This member has lost quorum",
    r"WSREP: .*Shifting OPEN -> PRIMARY",
    r"WSREP: .*Shifting PRIMARY -> JOINER",
    r"WSREP: .*Shifting JOINER -> JOINED",
    r"WSREP: .*Receiving IST",
    r"WSREP_SST: ",
    r"Z View:",  # a line of its own, after the time that Docker adds
)
_KILL_TRANSFERS = r"""
transfer='[m]aria(db-)?backup|[m]bstream|[w]srep_sst'
for process in /proc/[0-9]*; do
    tr '\0' ' ' <$process/cmdline | grep -qE "$transfer" && kill -9 ${process#/proc/}
done
"""


@dataclass(frozen=True, kw_only=True)
class Accident:
    """One fault: its kind, its members, and the pause or log line that triggers it."""

    kind: str
    targets: tuple[int, ...]
    pause: float
    after: str = ""
    lasts: float = 0.0

    def __str__(self) -> str:
        when = f"{self.pause:.2f} s after {self.after!r}" if self.after else f"after {self.pause:.2f} s"
        return f"{self.kind} {self.targets} {when}" + (f", for {self.lasts:.1f} s" if self.lasts else "")


def drawn(chance: random.Random) -> Accident:
    """Return the next fault of this seed."""
    kind = chance.choices(
        ("server", "container", "transfer", "stop", "freeze", "cut", "link"), (8, 8, 2, 2, 2, 2, 2)
    )[0]
    most = {"link": 2, "transfer": 3, "freeze": 2, "cut": 2}.get(kind, 3)
    least = {"link": 2, "transfer": 3}.get(kind, 1)
    targets = tuple(sorted(chance.sample(NUMBERS, chance.randint(least, most))))
    lasts = round(chance.uniform(1, 12), 1) if kind in {"freeze", "cut", "link"} else 0.0
    if chance.random() < 0.6:
        return Accident(
            kind=kind,
            targets=targets,
            lasts=lasts,
            after=chance.choice(MOMENTS),
            pause=round(chance.uniform(0, 0.8), 2),
        )
    return Accident(kind=kind, targets=targets, lasts=lasts, pause=round(chance.uniform(0, 5), 2))


class Accidents:
    """Injects the faults."""

    def __init__(self, supervised: Supervised) -> None:
        self.supervised = supervised
        self.counts: dict[str, int] = {}
        self._lasting: list[threading.Thread] = []
        self._acts: dict[str, Callable[[Accident], None]] = {
            "server": self._kill_servers,
            "container": self._kill_containers,
            "transfer": self._kill_transfers,
            "stop": self._stop,
            "freeze": self._freeze,
            "cut": self._cut,
            "link": self._link,
        }

    def happen(self, accident: Accident) -> None:
        logs = self.supervised.logs
        logs.note(f"next: {accident}")
        if accident.after:
            is_logged = logs.await_word(accident.after, seconds=8)
            logs.note("heard" if is_logged else "not heard, but now")
        time.sleep(accident.pause)
        logs.note(f"now: {accident.kind} {accident.targets}")
        act = threading.Thread(target=self._acts[accident.kind], args=(accident,))
        act.start()
        if accident.lasts:
            self._lasting.append(act)
        else:
            act.join()
        self.counts[accident.kind] = self.counts.get(accident.kind, 0) + len(accident.targets)

    def heal(self) -> None:
        """Ends every fault that is still in effect."""
        for lasting in self._lasting:
            lasting.join()
        self._lasting.clear()
        for n in NUMBERS:
            docker("unpause", self.supervised.members.name(n), check=False)
            self._in_network(n, "iptables -w -F")

    def _kill_servers(self, accident: Accident) -> None:
        self.supervised.together(lambda n: self._inside(n, "kill -9 $(pidof mariadbd)"), *accident.targets)

    def _kill_containers(self, accident: Accident) -> None:
        docker("kill", *map(self.supervised.members.name, accident.targets), check=False)

    def _kill_transfers(self, accident: Accident) -> None:
        self.supervised.together(lambda n: self._inside(n, _KILL_TRANSFERS), *accident.targets)

    def _stop(self, accident: Accident) -> None:
        name = self.supervised.members.name
        self.supervised.together(
            lambda n: docker("stop", "--time", "30", name(n), check=False), *accident.targets
        )

    def _freeze(self, accident: Accident) -> None:
        names = [self.supervised.members.name(n) for n in accident.targets]
        with self.supervised.attendance.without(*accident.targets):
            docker("pause", *names, check=False)
            time.sleep(accident.lasts)
            docker("unpause", *names, check=False)

    def _cut(self, accident: Accident) -> None:
        """Isolates each member: it reaches no other member, but clients reach it."""
        network = self.supervised.members.prefix
        gateway = docker("network", "inspect", "--format", "{{(index .IPAM.Config 0).Gateway}}", network)
        with self.supervised.attendance.without(*accident.targets):
            for n in accident.targets:
                for chain, side, way in (("INPUT", "-s", "-i"), ("OUTPUT", "-d", "-o")):
                    for rule in (f"{way} lo -j ACCEPT", f"{side} {gateway} -j ACCEPT", "-j DROP"):
                        self._in_network(n, f"iptables -w -A {chain} {rule}")
            time.sleep(accident.lasts)
            for n in accident.targets:
                self._in_network(n, "iptables -w -F")

    def _link(self, accident: Accident) -> None:
        """Cut the link between two members. Both still reach the third."""
        first, other = accident.targets
        try:
            address = self.supervised.members.address(other)
        except AssertionError, KeyError:
            return
        if address:
            self._in_network(first, f"iptables -w -A INPUT -s {address} -j DROP")
            self._in_network(first, f"iptables -w -A OUTPUT -d {address} -j DROP")
            time.sleep(accident.lasts)
            self._in_network(first, "iptables -w -F")

    def _inside(self, n: int, script: str) -> None:
        docker("exec", self.supervised.members.name(n), "bash", "-c", script, check=False)

    def _in_network(self, n: int, command: str) -> None:
        """Runs a command of this machine in the network of a member, if that runs."""
        process = self.supervised.process(n)
        if process:
            subprocess.run(
                ["nsenter", f"--net=/proc/{process}/ns/net", *command.split()],
                capture_output=True,
                timeout=30,
                check=False,
            )
