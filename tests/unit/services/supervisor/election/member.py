"""One member's parts on a temporary volume, with a fake network and a fake server process."""

import threading
from dataclasses import dataclass, field
from pathlib import Path
from unittest.mock import Mock, patch

from galera_swarm.services.supervisor import network, programs
from galera_swarm.services.supervisor.bootstrap.initial import InitialBootstrap
from galera_swarm.services.supervisor.data.history import History
from galera_swarm.services.supervisor.data.kept import KeptData
from galera_swarm.services.supervisor.data.own_answer import OwnAnswer
from galera_swarm.services.supervisor.data.recovery import Recovery
from galera_swarm.services.supervisor.election.ballot import Ballot
from galera_swarm.services.supervisor.election.rounds import Round
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.flavors.choice import flavor_of
from galera_swarm.services.supervisor.lifecycle.component_watch import ComponentWatch
from galera_swarm.services.supervisor.lifecycle.launch import Launch, Start
from galera_swarm.services.supervisor.member import Notified
from galera_swarm.services.supervisor.settings import Paths, Settings
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import Volume
from tests.unit.services.supervisor.election.tables import UUID_A, Answer

JOIN = Verdict("join", "joining", "")


@dataclass
class FakeNetwork:
    """asked: how long each query has claimed to have waited."""

    answers: list[Answer] = field(default_factory=list)
    is_one_outside: bool = False
    asked: list[float] = field(default_factory=list)

    async def ask_each(self, waited: float) -> list[dict[str, str]]:
        self.asked.append(waited)
        return [each.fields() for each in self.answers]

    def has_one_outside_view(self) -> bool:
        return self.is_one_outside


@dataclass
class FakeProcess:
    """stops: the seconds that each stop has allowed, or None for as long as it makes progress."""

    stops: list[float | None] = field(default_factory=list)
    log: Mock = field(default_factory=Mock)

    def stop_for_election(self, has_exited: threading.Event, seconds: float | None = None) -> None:
        self.stops.append(seconds)
        has_exited.set()

    shut_down = stop_for_election


class Member:
    """signals: those that its server would have received."""

    def __init__(self, root: Path, name: str = "g1", flavor: str = "mariadb") -> None:
        self.paths = Paths(data=root / "data", run=root / "run", config=root / "config")
        self.volume, self.signals, self.now = Volume(self.paths.data), list[int](), 0.0
        self.volume.keep.mkdir(parents=True)
        self.paths.run.mkdir()
        self.paths.log.touch()
        self.state = State(
            name, self.volume, self.paths.log, kill=lambda _pid, signal: self.signals.append(signal)
        )
        self.state.activity = "parked"
        settings = Settings(member=name, flavor=flavor)
        self.history, self.flavor = History(self.volume), flavor_of(settings, self.paths)
        self.own = OwnAnswer(
            settings, self.state, self.history, Ballot(self.state, self.history.widen_view), series=1011
        )
        self.recovery = Recovery(self.state, self.history, KeptData(self.volume), self.flavor)
        self.bootstrap = InitialBootstrap(self.state, self.flavor)
        self.network, self.process = FakeNetwork(), FakeProcess()
        self.watch = ComponentWatch(
            own=self.own,
            peers=self.network,
            process=self.process,
            bootstrap=self.bootstrap,
            clock=lambda: self.now,
        )

    def park(self, seqno: int, view: str = "", view_seqno: int = 0) -> None:
        """Give it data at that position, and a last view."""
        self.own.recovered = (self.state.epoch, Data(kind="position", uuid=UUID_A, seqno=seqno))
        if view:
            self.volume.write("view", f"{UUID_A} {view_seqno} {view}")

    def prepare_start(self, verdict: Verdict, *answers: Answer) -> Start | None:
        launch = Launch(
            own=self.own,
            recovery=self.recovery,
            bootstrap=self.bootstrap,
            version="10.11.14",
            resolve=list,
            tls_options=list,
        )
        held = Round(verdict, [each.fields() | {"address": "10.0.0.2"} for each in answers])
        with (
            patch.object(network, "own_address", return_value="10.0.0.1"),
            patch.object(programs, "find", return_value="fake-server"),
            patch.object(programs, "output_of", return_value=""),
        ):
            return launch.prepare(held)

    def start_server(self) -> None:
        self.state.activity, self.state.server_pid, self.state.has_exited = "joining", 4711, threading.Event()

    def become_primary(self, view: str, view_seqno: int) -> None:
        if not self.state.server_pid:
            self.start_server()
        self.state.was_primary, self.state.view_now = True, f"{UUID_A} {view_seqno}"
        self.state.notified = Notified(status="synced", is_primary=True, uuid=UUID_A)
        self.volume.write("view", f"{UUID_A} {view_seqno} {view}")

    def lose_quorum(self) -> None:
        self.state.notified = Notified(status="connected", is_primary=False, uuid=UUID_A)

    def turns(self, count: int = 1) -> None:
        """Let the watch take that many, a second apart."""
        for _ in range(count):
            self.now += 1
            self.watch.turn()

    def log(self, text: str) -> None:
        with self.paths.log.open("a") as log:
            log.write(text)

    def said(self) -> list[str]:
        """Return what the supervisor has written to the running server's log."""
        lines = (line.partition("galera-swarm: ")[2] for line in self.paths.log.read_text().splitlines())
        return list(filter(None, lines))
