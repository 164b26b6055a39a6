"""A member with a real state and a real role, whose server and clock are fakes."""

import asyncio
import errno
import hashlib
import re
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.services.supervisor.balancers import Balancers
from galera_swarm.services.supervisor.health_port import Request
from galera_swarm.services.supervisor.member import Health, Notified, Result
from galera_swarm.services.supervisor.role import WriterRole
from galera_swarm.services.supervisor.routes import Routes
from galera_swarm.services.supervisor.rules import Policy, Stage, questions
from galera_swarm.services.supervisor.run_files import RunFiles
from galera_swarm.services.supervisor.server import Server
from galera_swarm.services.supervisor.sql import Session, SqlError
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import Volume

Rows = Sequence[tuple[Any, ...]]
BALANCER, PID = "172.16.100.20", 100
LOST, TIMED_OUT, DENIED = SqlError(2013, "Lost"), SqlError(1205, "Timeout"), SqlError(1045, "Denied")
#: The view of member m2, as the state holds it.
VIEW = "history " + ",".join(
    f"0000000{age}-e5b1-11f1-8e0a-3f2f5b1c7d11/m{age}/{address}:3306"
    for age, address in enumerate(("old", "own", "young"), start=1)
)


def notified(text: str) -> Notified:
    """text: the status, and `yes` if the server is Primary."""
    status, is_primary = text.split()
    return Notified(status=status, is_primary=is_primary == "yes", uuid="u")


def polled(text: str) -> Result:
    health, _, reason = text.partition(" ")
    return Result(Health(health), reason)


def fake_state(root: Path, name: str = "m2", **attributes: Any) -> State:
    """Return one that publishes in `root`, has its volume below it, and signals no real process."""
    volume = Volume(root / "data")
    volume.keep.mkdir(parents=True, exist_ok=True)
    return State(
        name, volume, root / "mariadbd.log", RunFiles(root).publish, kill=lambda *_: None, **attributes
    )


class FakeClock:
    now = 0.0

    def __call__(self) -> float:
        return self.now


class FakeSession(Session):
    """Records statements. replies: by pattern, the rows, an error, or a function that returns one of them."""

    def __init__(self, replies: dict[str, Rows | SqlError | Callable[[], Rows | SqlError]] | None = None):
        self.replies, self.connection = replies or {}, object()
        self.statements: list[str] = []
        self.login_errors: list[SqlError] = []

    def open(self) -> Any:
        if self.login_errors:
            raise self.login_errors.pop(0)
        return self.connection

    def close(self) -> None:
        pass

    def rows(self, statement: str) -> Rows:
        self.open()
        self.statements.append(statement)
        reply = next((reply for pattern, reply in self.replies.items() if re.search(pattern, statement)), [])
        result = reply() if callable(reply) else reply
        if isinstance(result, SqlError):
            raise result
        return result

    def matching(self, pattern: str) -> list[str]:
        return [statement for statement in self.statements if re.search(pattern, statement)]


class FakeServer(Server):
    """Notes what clients would notice in `seen`."""

    def __init__(self, seen: list[str]) -> None:
        self.seen = seen
        self.on_catch_up: Callable[[], object] = lambda: None
        self.is_behind = self.has_readers = self.is_writable = self.is_frozen = False

    def catch_up(self, *, or_refused: bool) -> bool:
        self.on_catch_up()
        return not self.is_behind

    def accept_writes(self) -> bool:
        self.is_writable = not self.is_frozen
        return self.is_writable

    def refuse_writes(self) -> bool:
        if not self.is_frozen:
            self.is_writable = False
        return not self.is_writable

    def close_to_clients(self) -> bool:
        self.seen.append("disconnects")
        return self.refuse_writes()

    def stay_read_only(self) -> None:
        self.is_writable = False

    def close_read_only_sessions(self, _balancers) -> None:
        pass

    def allow_local_reads(self) -> None:
        pass

    def has_local_readers(self) -> bool:
        return self.has_readers

    def kill_local_readers(self) -> None:
        self.seen.append("kills")

    def close_writer_sessions(self, balancers: Sequence[str]) -> None:
        self.seen.append("closes")

    def kill_replicas(self, balancers: Sequence[str]) -> None:
        pass

    def kill_cut_sessions(self, balancers: Sequence[str]) -> None:
        pass


class FakeMember:
    """Member m2, which is Synced, and has reached that stage. notes: the changes to its state after that.

    The load balancers have their own clock, so their checks stay recent. signals: those sent to its server.
    """

    def __init__(
        self, root: Path, *, is_enforced: bool = False, stage: Stage = Stage.FOLLOWER, **notes: object
    ) -> None:
        self.state = fake_state(
            root,
            activity="joining",
            server_pid=PID,
            has_exited=threading.Event(),
            notified=notified("synced yes"),
            was_primary=True,
            view_now=VIEW,
            last_poll=polled("yes Synced"),
        )
        self.seen: list[str] = []
        self.signals: list[tuple[int, int]] = []
        self.state.kill = lambda pid, signal: self.signals.append((pid, signal))
        self.clock, self.balancers_clock, self.server = FakeClock(), FakeClock(), FakeServer(self.seen)
        self.policy, self.balancers = (
            Policy(is_enforced=is_enforced),
            Balancers("token", self.balancers_clock),
        )
        self.role = WriterRole(self.policy, self.state, self.server, self.balancers, self.clock)
        self.routes = Routes(
            state=self.state,
            role=self.role,
            balancers=self.balancers,
            metrics=lambda: "some metrics",
            close_balancer=self.seen.append,
            make_read_only=self._make_read_only,
        )
        self.reach(stage)
        self.note(**notes)

    def reach(self, stage: Stage) -> None:
        """Let the role take its turns while no other member serves."""
        for _ in Stage:
            if self.role.stage is not stage:
                member = self.state.observe()
                self.role.act(member, dict.fromkeys(questions(self.role.stage, member), 503))
        assert self.role.stage is stage

    async def _make_read_only(self, session_id: int) -> bool:
        self.seen.append(f"read-only {session_id}")
        return True

    def note(self, **attributes: object) -> None:
        for name, value in attributes.items():
            assert hasattr(self.state, name)
            setattr(self.state, name, value)

    def answer(self, path: str, headers: dict[str, str] | None = None, address: str = BALANCER) -> str:
        status, reason = asyncio.run(self.routes.answer(Request(address, path, headers or {})))
        return f"{status} {reason}"


def credential(address: str = BALANCER, token: str = "token") -> str:  # noqa: S107 -- a fake
    key = hashlib.sha256(f"load-balancer/{token}".encode()).hexdigest()
    return f"2 {hashlib.sha256(f'{address}/{key}'.encode()).hexdigest()}"


class FakePeers:
    """answers: each as KEY=VALUE words. meanwhile: runs during a query."""

    def __init__(self, *answers: str, is_one_outside: bool = False) -> None:
        self.answers, self.is_one_outside = [each for each in answers if each], is_one_outside
        self.meanwhile: Callable[[], object] = lambda: None

    def ask_all(self, waited: float = 0) -> list[dict[str, str]]:
        self.meanwhile()
        return [dict(word.split("=") for word in answer.split()) for answer in self.answers]

    def has_one_outside_view(self) -> bool:
        return self.is_one_outside


def _fail_for_space(*_: object, **__: object) -> None:
    raise OSError(errno.ENOSPC, "No space left on device")


def fill_directory(monkeypatch: pytest.MonkeyPatch) -> None:
    """As on a full tmpfs, where only files that exist or stay empty can be written."""
    write = RunFiles.write
    monkeypatch.setattr(
        RunFiles, "write", lambda files, name, text: _fail_for_space() if text else write(files, name, "")
    )


def fill_volume(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Volume, "write", _fail_for_space)
