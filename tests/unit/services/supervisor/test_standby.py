"""How a member follows the table that makes its cluster read-only. The role and the state are real."""

import os
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.services.supervisor import demotion
from galera_swarm.services.supervisor.member import Mark
from galera_swarm.services.supervisor.rules import Stage
from galera_swarm.services.supervisor.standby import Standby
from tests.unit.services.supervisor.fakes import TIMED_OUT, FakeMember, FakeSession, Rows, notified

_NAMES = {
    demotion.DEMOTE: "demotes",
    demotion.RESTORE: "restores",
    "INSERT IGNORE": "confirms",
    "STOP SLAVE": "stops",
}


class FakeAccount(FakeSession):
    """It is its own connection and cursor, and notes the statements that matter in the member's `seen`."""

    def __init__(self, member: Following) -> None:
        super().__init__()
        self._member, self._rows = member, list[tuple[Any, ...]]()

    def open(self) -> Any:
        return self

    def cursor(self) -> object:
        return nullcontext(self)

    def rows(self, statement: str) -> Rows:
        for name in (name for start, name in _NAMES.items() if statement.startswith(start)):
            self._member.seen.append(name)
            if name == self._member.failing:
                raise TIMED_OUT
        return [(self._member.server.is_writable,)] if "@@global.read_only" in statement else []

    def execute(self, statement: str) -> None:
        self._rows = list(self.rows(statement))

    def fetchall(self) -> Rows:
        return self._rows

    def nextset(self) -> None:
        pass


class Following(FakeMember):
    """Plays steps, which are separated by semicolons. Each is a method's name and its arguments."""

    failing = ""

    def play(self, steps: str) -> str:
        account = FakeAccount(self)
        self.standby = Standby(self.state, self.role, self.clock, root=account, mysql=account)
        self.table = self.state.volume.data / "mysql/galera_swarm_read_only.frm"
        self.table.parent.mkdir(parents=True)
        self.server.is_writable = not self.policy.is_enforced or self.role.is_writer
        for step in steps.split(";"):
            name, *arguments = step.split()
            getattr(self, name)(*arguments)
        return " ".join(self.seen)

    def create(self, second: str = "1") -> None:
        self.table.touch()
        os.utime(self.table, (0, int(second)))

    def drop(self) -> None:
        self.table.unlink()

    def data(self, table: str, text: str) -> None:
        self.table.with_name(f"{table}.MAD").write_bytes(b"\0\xff" + text.encode())

    def mark(self, mark: str) -> None:
        self.state.mark = Mark(mark)

    def reports(self, *words: str) -> None:
        self.state.notified = notified(" ".join(words))

    def lose_quorum(self) -> None:
        self.state.has_lost_quorum = True

    def restart(self) -> None:
        self.state.epoch = "second"

    def set(self, name: str, value: str = "yes") -> None:
        assert hasattr(self.server, name)
        setattr(self.server, name, value == "yes")

    def fail(self, name: str = "") -> None:
        self.failing = name

    def closed(self) -> None:
        self.create()
        self.standby.turn()
        self.seen.clear()

    def claim(self) -> None:
        self.reach(Stage.WRITER)
        self._note_state()

    def turn(self, second: str = "0") -> None:
        self.clock.now = float(second)
        self.standby.turn()
        self._note_state()

    def _note_state(self) -> None:
        """In brackets: the mark, and whether clients can write."""
        state = [self.state.mark, "writes" * self.server.is_writable]
        self.seen.append(f"[{' '.join(filter(None, state))}]")


_STARTED = "set is_writable no; mark starting"
_NO_QUORUM = "reports synced no"
_CLOSES = "demotes disconnects confirms [on]"
_ALL_WRITE = {
    "no table": ("turn; set is_writable no; turn 99", "[writes] []"),
    "the table appears": ("create; turn; turn 14", f"{_CLOSES} [on]"),
    "new accounts are demoted": ("closed; turn 15", "demotes confirms [on]"),
    "it was opened by hand": ("closed; set is_writable; turn 15", _CLOSES),
    "the table was replaced": ("closed; create 2; turn", "demotes confirms [on]"),
    "it has started read-only": (f"{_STARTED}; create; turn", "demotes confirms [on]"),
    "its server has restarted": (f"closed; {_STARTED}; turn", "demotes confirms [on]"),
    "its peers' answers were outdated": (f"{_STARTED}; turn", "restores [writes]"),
    "it has yet to get the table": (f"{_STARTED}; reports joiner yes; turn", "[starting]"),
    "the demotion fails": (
        "create; fail demotes; turn; fail; turn",
        f"demotes [switching writes] {_CLOSES}",
    ),
    "read_only fails": ("create; set is_frozen; turn", "demotes disconnects [switching writes]"),
    "its row fails": ("create; fail confirms; turn; fail; turn", f"{_CLOSES} demotes confirms [on]"),
    "it became read-only before the sessions ended": (
        "create; fail demotes; turn; fail; set is_writable no; turn",
        f"demotes [switching writes] {_CLOSES}",
    ),
    "the table is dropped": ("closed; drop; turn; turn", "restores [writes] [writes]"),
    "it opens before the accounts are restored": (
        "closed; drop; fail restores; turn; fail; turn",
        "restores [switching writes] restores [writes]",
    ),
    "it loses quorum": (
        f"closed; {_NO_QUORUM}; turn; turn; reports synced yes; turn; {_NO_QUORUM}; turn",
        "stops [on] [on] [on] stops [on]",
    ),
    "a cluster that is no standby loses quorum": (f"{_NO_QUORUM}; turn", "[writes]"),
    "restored data has marks": (
        "data db galera-swarm-demoted; turn; turn 99; restart; turn 99",
        "restores [writes] [writes] restores [writes]",
    ),
    "data has the role of 0.5.0": (
        "data global_priv galera_swarm_writer; fail restores; turn; fail; turn 14; turn 15",
        "restores [writes] [writes] restores [writes]",
    ),
    "other data": ("data db shop; data global_priv galera_swarm_agent; turn", "[writes]"),
}


@pytest.mark.parametrize(("steps", "seen"), _ALL_WRITE.values(), ids=_ALL_WRITE)
def test_a_member_follows_the_table(tmp_path: Path, steps: str, seen: str) -> None:
    assert Following(tmp_path).play(steps) == seen


_ONE_WRITES = {
    "the writer closes and opens": (
        "claim; create; turn; drop; turn",
        f"[writes] {_CLOSES} restores [writes]",
    ),
    "a follower closes its sessions too": ("create; turn", _CLOSES),
    "a standby's writer": ("closed; claim; drop; turn", "[on] restores [writes]"),
    "it is the writer only afterwards": ("closed; drop; turn; claim", "restores [] [writes]"),
    "it is the writer just before": ("closed; drop; claim; turn", "[on] restores [writes]"),
    "only the role has seen the table": ("create; claim; drop; turn", "[new] restores [writes]"),
    "the writer has lost quorum": (
        "closed; claim; drop; lose_quorum; turn",
        "[on] restores [switching]",
    ),
    "the writer cannot be opened": (
        "closed; claim; drop; set is_frozen; turn; set is_frozen no; turn",
        "[on] restores [switching] restores [writes]",
    ),
    "the table returns while the accounts are restored": (
        "closed; drop; fail restores; turn; create; turn",
        f"restores [switching] {_CLOSES}",
    ),
}


@pytest.mark.parametrize(("steps", "seen"), _ONE_WRITES.values(), ids=_ONE_WRITES)
def test_a_single_writer_follows_the_table(tmp_path: Path, steps: str, seen: str) -> None:
    assert Following(tmp_path, is_enforced=True).play(steps) == seen


@pytest.mark.parametrize(("writers", "switches"), [("all", True), ("one", False)])
def test_a_follower_opens_after_a_standby_only_if_all_write(
    tmp_path: Path, writers: str, *, switches: bool
) -> None:
    member = Following(tmp_path, is_enforced=writers == "one")
    member.play("set is_writable no; mark on; turn")
    assert (member.server.is_writable, member.state.is_standby) == (switches, False)


@pytest.mark.parametrize(
    ("steps", "lines"),
    [
        ("create; fail demotes; turn; turn; fail; turn; turn 15", ["now read-only", "Cannot follow"]),
        ("closed; drop; turn; turn", ["now read-only", "accepts writes again"]),
        (f"{_STARTED}; turn", []),
    ],
)
def test_each_change_is_logged_once(
    tmp_path: Path, capfd: pytest.CaptureFixture[str], steps: str, lines: list[str]
) -> None:
    Following(tmp_path).play(steps)
    logged = capfd.readouterr().out.splitlines()
    assert len(logged) == len(lines)
    assert all(text in line for text, line in zip(lines, logged, strict=True))
