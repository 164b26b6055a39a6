"""A member with real files and a real role, whose server and clock are fakes."""

import asyncio
import errno
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from galera_swarm.services.supervisor.balancers import Balancers
from galera_swarm.services.supervisor.health_port import Request
from galera_swarm.services.supervisor.role import WriterRole
from galera_swarm.services.supervisor.routes import Routes
from galera_swarm.services.supervisor.rules import Policy
from galera_swarm.services.supervisor.run_files import RunFiles
from galera_swarm.services.supervisor.server import Server
from galera_swarm.services.supervisor.sql import Session, SqlError

Rows = Sequence[tuple[Any, ...]]
BALANCER = "172.16.100.20"
LOST, TIMED_OUT, DENIED = SqlError(2013, "Lost"), SqlError(1205, "Timeout"), SqlError(1045, "Denied")
#: The view of member m2, as `notify` writes it.
VIEW = "history " + ",".join(
    f"0000000{age}-e5b1-11f1-8e0a-3f2f5b1c7d11/m{age}/{address}:3306"
    for age, address in enumerate(("old", "own", "young"), start=1)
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

    def assume_writer(self) -> None:
        pass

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
    """Member m2, which is Synced. notes: its state files. A `writer` or `reserved` among them is resumed.

    The load balancers have their own clock, so their checks stay recent.
    """

    def __init__(self, root: Path, *, is_enforced: bool = False, **notes: str) -> None:
        self.files, self.policy = RunFiles("m2", root, root / "data"), Policy(is_enforced=is_enforced)
        self.seen: list[str] = []
        self.clock, self.balancers_clock, self.server = FakeClock(), FakeClock(), FakeServer(self.seen)
        self.balancers = Balancers("token", self.balancers_clock)
        self.note(phase="joining", status="synced yes u", was_primary="yes", view_now=VIEW)
        self.note(**{"serves": "1 yes Synced"} | notes | ({"reserved": ""} if "writer" in notes else {}))
        self.start()

    def start(self) -> None:
        self.role = WriterRole(self.policy, self.files, self.server, self.balancers, self.clock)
        self.routes = Routes(
            files=self.files,
            role=self.role,
            balancers=self.balancers,
            metrics=lambda: "some metrics",
            close_balancer=self.seen.append,
            make_read_only=self._make_read_only,
        )

    async def _make_read_only(self, session_id: int) -> bool:
        self.seen.append(f"read-only {session_id}")
        return True

    def note(self, **texts: str) -> None:
        for name, text in texts.items():
            (self.files.run_dir / name).write_text(f"{text}\n")

    def answer(self, path: str, headers: dict[str, str] | None = None, address: str = BALANCER) -> str:
        status, reason = asyncio.run(self.routes.answer(Request(address, path, headers or {})))
        return f"{status} {reason}"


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


def fill_directory(files: RunFiles) -> None:
    """As on a full tmpfs, where only files that exist or stay empty can be written."""

    def fail(_name: str, _text: str) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    files.write = fail
