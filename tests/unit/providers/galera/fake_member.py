"""A fake member whose state follows a timeline. It replaces its server, its manager and its SQL."""

import dataclasses
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

import pytest

from providers.galera import SyncedMemberProvider, synced_provider, synced_wait
from providers.galera.member_view import SqlView
from providers.ssh import Session
from providers.swarm.docker_view import LocalSwarm
from providers.swarm.task_view import TaskView
from tests.unit.providers.galera.fake_server import FakeClock

UUID = "bd20a5df-e562-11f1-9d00-2b39ce0b5308"
SYNCED = SqlView(
    state="Synced",
    component="Primary",
    uuid=UUID,
    size=3,
    is_ready=True,
    committed="7",
    version="10.11.19-MariaDB",
    address="10.77.0.4",
)
PROPS: dict[str, Any] = {
    "ssh": {"host": "10.140.0.2", "port": 22.0, "privateKey": "p"},
    "manager_ssh": [{"host": "10.140.0.1", "port": 22.0, "privateKey": "p"}],
    "member": "galera-2",
    "service": "galera-2",
    "port": 3306.0,
    "cluster_name": "galera",
    "cluster_uuid": UUID,
    "password": "secret",
    "triggers": ["a"],
    "timeout_seconds": 60.0,
}


class FakeRolledMember:
    """Another member, which the rolling update is restarting."""

    words = ""

    def __init__(self) -> None:
        self.received = lambda: 0

    def listen(self, _manager: Session, _service: str) -> int:
        received = self.received()
        self.words = f"db-3: SST: {received} KiB received"
        return received


class FakeMember:
    """A member that changes with the clock. Each timeline is a list of (from this second on, the value)."""

    def __init__(self, clock: FakeClock, monkeypatch: pytest.MonkeyPatch) -> None:
        self.clock = clock
        self.tasks: list[tuple[float, TaskView | Exception]] = [(0, view("task1"))]
        self.sql: list[tuple[float, SqlView | Exception]] = [(0, SYNCED)]
        self.ssh: list[tuple[float, Exception | None]] = [(0, None)]
        self.services = 3
        self.port = 3306
        self.kilobytes = lambda: 1024
        self.work: Callable[[], list[tuple[str, str, str]]] = lambda: [("1 MiB", "galera-1", "start")]
        self.spec = "spec-1"
        self.tables: list[tuple[float, str | None]] = [(0, "fit")]
        self.to_be_upgraded: list[str] = []
        self.resumed: list[float] = []
        self.rolled = FakeRolledMember()
        self.polls: list[float] = []
        self.connections = 0
        for name, fake in {
            "connect": self._connect,
            "any_manager": self._any_manager,
            "local_swarm": lambda _server: LocalSwarm(state="active"),
            "task_view": lambda _manager, _service, _node_id: self._now(self.tasks),
            "spec_digest": lambda _manager, _service: self.spec,
            "current_port": lambda _server, _port: self.port,
            "sql": self._sql,
            "sql_view": lambda _connection: self._now(self.sql),
            "expected_size": lambda _manager, _cluster, absent: self.services - len(absent),
            "own_tables": lambda _server, _container: self._now(self.tables),
            "resume_roll": self._resume,
            "RolledMember": lambda: self.rolled,
            "awaits_upgrade": lambda *_asked: self.to_be_upgraded,
            "data_kilobytes": lambda _server, _container: self.kilobytes(),
            "recent_work": lambda _manager, _cluster: self.work(),
            "last_words": lambda _server, _service: ["SST: 5 KiB received"],
            "evidence": lambda _server, _service: "\n  galera-swarm: parked for 9 s: galera-1 is silent",
        }.items():
            for module in (synced_provider, synced_wait):
                if hasattr(module, name):
                    monkeypatch.setattr(module, name, fake)

    def _now(self, story: Sequence[tuple[float, Any]]) -> Any:
        seen = [what for since, what in story if since <= self.clock.now][-1]
        if isinstance(seen, Exception):
            raise seen
        return seen

    def _resume(self, _manager: Session, service: str, cluster: str, members: int) -> bool:
        assert (service, cluster, members) == ("galera-2", "galera", self.services)
        self.resumed.append(self.clock.now)
        return True

    @contextmanager
    def _connect(self, _target: object, *, deadline_seconds: float) -> Iterator[Session]:
        self.connections += 1
        self._now(self.ssh)
        yield Session(None, "10.140.0.2")  # type: ignore[arg-type]

    @contextmanager
    def _any_manager(self, _managers: object, *, patience_seconds: float) -> Iterator[tuple[Session, None]]:
        yield Session(None, "10.140.0.1"), None  # type: ignore[arg-type]

    @contextmanager
    def _sql(self, _server: Session, port: int, password: str) -> Iterator[None]:
        assert (port, password) == (self.port, "secret")
        self.polls.append(self.clock.now)
        self._now(self.sql)
        yield None


def view(task: str, phase: str = "running", is_current: bool = True) -> TaskView:
    return TaskView(task=task, container=f"c-{task}", phase=phase, is_current=is_current)


def like(**changes: Any) -> SqlView:
    return dataclasses.replace(SYNCED, **changes)


def created(**more: Any) -> dict[str, Any]:
    outs = SyncedMemberProvider().create({**PROPS, **more}).outs
    assert outs is not None
    return outs
