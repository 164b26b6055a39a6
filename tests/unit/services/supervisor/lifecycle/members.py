"""A member's real parts in a temporary directory, with fakes of DNS, the server and the image's programs."""

import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Any

from galera_swarm.services.supervisor.data.recovery import Recovery
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.flavors.choice import flavor_of
from galera_swarm.services.supervisor.member import Notified
from galera_swarm.services.supervisor.settings import Paths, Settings
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.wiring.parts import Parts

UUID_A, UUID_B = "aaaaaaaa-1111-1111-1111-aaaaaaaaaaaa", "bbbbbbbb-2222-2222-2222-bbbbbbbbbbbb"
VIEW = "galera-1,galera-2,galera-3"


@dataclass
class FakeResolver:
    listed: Sequence[str] = ()

    def addresses(self, seconds: float) -> list[str]:
        return list(self.listed)


@dataclass
class FakeSession:
    """reply: returns a statement's rows, or raises SqlError."""

    reply: Callable[[str], Sequence[tuple[Any, ...]]] = lambda _: []
    statements: list[str] = field(default_factory=list)

    def rows(self, statement: str) -> Sequence[tuple[Any, ...]]:
        self.statements.append(statement)
        return self.reply(statement)

    def close(self) -> None:
        """It can be used again."""


@dataclass
class FakeClock:
    """on_sleep: is called after each pause."""

    now: float = 0
    on_sleep: Callable[[], object] = lambda: None

    def __call__(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds
        self.on_sleep()


def parts_in(root: Path, member: str = "galera-1", **settings: Any) -> Parts:
    """Return a member that has just started, with an empty volume that has room."""
    paths = Paths(**{each.name: root / each.name for each in fields(Paths)})
    for directory in (paths.data / ".galera-swarm/peers", paths.run, paths.secrets, paths.tls, paths.config):
        directory.mkdir(parents=True)
    paths.log.touch()
    (paths.secrets / "galera_exchange_token").write_text("token\n")
    parts = Parts(flavor_of(Settings(cluster="test", member=member, **settings), paths, "10.11.14"))
    parts.discovery.resolver = FakeResolver()
    parts.state.is_in_group = lambda: False
    set_free_space(parts.state, 1 << 20)
    return parts


def set_free_space(state: State, kib: int) -> None:
    state.volume.space_kib = lambda: (kib, 1 << 21)


def make_unwritable(state: State) -> None:
    def refuse(*_: object, **__: object) -> None:
        raise OSError(28, "No space left on device")

    state.volume.write = refuse


def park(parts: Parts, seqno: int = 50, view: str = VIEW) -> Parts:
    """Let it have recovered that position, with that last view."""
    parts.own.recovered = (parts.state.epoch, Data(kind="position", uuid=UUID_A, seqno=seqno, safe="0"))
    parts.state.volume.write("view", f"{UUID_A} 10 {view}")
    parts.state.activity = "parked"
    return parts


def run_fake_server(state: State, status: str = "synced", *, is_primary: bool = True) -> list[int]:
    """Give it a server that has been Primary. Return the signals to it, of which the first ends it."""
    signals, has_exited = [], threading.Event()

    def fake_kill(_pid: int, signal: int) -> None:
        signals.append(signal)
        state.server_pid = 0
        has_exited.set()

    state.kill, state.has_exited, state.server_pid = fake_kill, has_exited, 7
    state.activity, state.was_primary = "joining", True
    state.notified = Notified(status=status, is_primary=is_primary, uuid=UUID_A)
    return signals


def recovery_of(parts: Parts) -> Recovery:
    return Recovery(parts.state, parts.own.history, parts.kept, parts.flavor)
