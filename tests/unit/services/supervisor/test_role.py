"""How a member claims the writer role, and gives it back."""

from pathlib import Path

import pytest

from galera_swarm.services.supervisor.member import Drain
from galera_swarm.services.supervisor.rules import UNREACHABLE, Stage
from tests.unit.services.supervisor.fakes import (
    VIEW,
    FakeMember,
    notified,
    polled,
)

_CHANGES: dict[str, dict[str, object]] = {
    "read-only": {"last_poll": polled("no read only")},
    "stalled": {"stall": (404, "lock")},
    "locked": {"stall": (404, "paused"), "lock_spares_writer": True},
    "drained": {"drain": Drain.ALL},
    "readers-drained": {"drain": Drain.READERS},
    "stopped": {"activity": "stopping"},
    "disconnected": {"notified": notified("disconnecting no")},
    "non-primary": {"notified": notified("synced no")},
    "smaller-view": {"view_now": VIEW.rpartition(",")[0]},
    "lost-quorum": {"has_lost_quorum": True},
    "events": {"runs_events": True},
    "no-events": {"runs_events": False},
}


class Turns(FakeMember):
    """Plays steps, which are separated by semicolons. Each is a method's name and its arguments."""

    def play(self, steps: str) -> str:
        self.statuses = {"old/": 503, "young/": 200, "old/reserved": 202, "young/reserved": 202}
        self.poll("DOWN", "0", "404")
        for step in steps.split(";"):
            name, *arguments = step.split()
            getattr(self, name)(*arguments)
        return " ".join(self.seen)

    def writer(self) -> None:
        self.reach(Stage.WRITER)
        self.seen.clear()
        self.poll("UP", "2", "200")

    def says(self, question: str, status: str) -> None:
        self.statuses[question] = int(status)

    def gets(self, change: str) -> None:
        self.note(**_CHANGES[change])

    def set(self, name: str, value: str = "yes") -> None:
        assert hasattr(self.server, name)
        setattr(self.server, name, value == "yes")

    def on_catch_up(self, change: str) -> None:
        self.server.on_catch_up = lambda: self.gets(change)

    def poll(self, state: str, sessions: str, status: str) -> None:
        self.balancers.record("10.0.0.5", "/writer", int(status), f"{state}; scur={sessions}/9; qcur=0")

    def turn(self, second: str) -> None:
        """Apply the rules. A new candidate only has more to ask, so its next turn belongs to this one."""
        self.clock.now, before = float(second), self.role.stage
        self._act()
        if (before, self.role.stage) == (Stage.FOLLOWER, Stage.CANDIDATE):
            self._act()
        states = {
            "cut": self.role.is_cut,
            "writer": self.state.is_writer,
            "reserved": self.state.has_reserved,
        }
        assert (states["writer"], states["reserved"]) == (self.role.is_writer, self.role.has_reserved)
        state = next((name for name, holds in states.items() if holds), "free")
        self.seen.append(state + ("+writes" if self.policy.is_enforced and self.server.is_writable else ""))

    def _act(self) -> None:
        member = self.state.observe()
        asked = self.role.questions(member)
        self.role.act(member, None if asked is None else {it: self.statuses["".join(it)] for it in asked})


_YIELDS = "writer; says old/ 200; turn 0"
_LOCKED = "writer; gets locked"
_RULES = {
    "1: it cannot serve": ("gets read-only; turn 0", "free"),
    "1: it stalls": ("writer; gets stalled; turn 0", "reserved"),
    "1: a client has locked it": (f"{_LOCKED}; turn 0", "writer"),
    "1: it is locked, and a younger member took over while it was silent": (
        f"{_LOCKED}; says young/reserved {UNREACHABLE}; turn 0; says young/reserved 409; turn 1",
        "writer reserved",
    ),
    "1: it stops": ("writer; gets drained; turn 0", "reserved"),
    "1: its server stops": ("writer; gets stopped; turn 0", "reserved"),
    "1: its server disconnects": ("writer; gets disconnected; turn 0", "reserved"),
    "2: an older member serves": ("says old/ 200; turn 0", "free"),
    "3: only its readers leave": ("writer; gets readers-drained; turn 0", "writer"),
    "4: it drains, and is the last": (
        "gets readers-drained; turn 0; says young/ 503; turn 0; turn 0",
        "free reserved writer",
    ),
    "5: an older member has sessions": ("says old/reserved 409; turn 0; turn 99", "free free"),
    "5: both reserve at once": ("turn 0; says old/reserved 409; turn 0", "reserved free"),
    "5: an earlier release drains": ("says old/reserved 404; turn 0; turn 0", "reserved writer"),
    "5: an older member is silent": (
        f"says old/reserved {UNREACHABLE}; turn 0; turn 3; turn 99; turn 99",
        "free free reserved writer",
    ),
    "6: a younger member has sessions": (
        "says young/reserved 409; turn 0; turn 99; says young/reserved 202; turn 99",
        "reserved reserved writer",
    ),
    "6: it has a backlog": (
        "set is_behind; turn 0; turn 99; set is_behind no; turn 99",
        "reserved reserved writer",
    ),
    "the local readers end": (
        f"set has_readers; {_YIELDS}; poll NOLB 0 404; turn 1; set has_readers no; turn 2",
        "reserved closes reserved free",
    ),
    "a local reader stays in its transaction": (
        f"set has_readers; {_YIELDS}; poll NOLB 0 404; turn 5; turn 11; turn 12",
        "reserved closes reserved kills free kills free",
    ),
    "local readers get no time without quorum": (
        "set has_readers; writer; gets non-primary; says old/ 200; turn 0",
        "kills reserved",
    ),
    "the sessions end": (
        f"{_YIELDS}; poll UP 0 404; turn 1; poll NOLB 10 404; turn 2; poll NOLB 0 404; turn 3",
        "reserved closes reserved reserved free",
    ),
    "the sessions are cut": (
        f"{_YIELDS}; poll NOLB 1 404; turn 1; turn 6; turn 7; poll DOWN 0 410; turn 8",
        "reserved closes reserved reserved cut free",
    ),
    "a load balancer is about to send clients": (f"{_YIELDS}; poll DOWN 0 200; turn 1", "reserved reserved"),
    "a load balancer never lets go": (f"{_YIELDS}; turn 14; turn 15", "reserved cut free"),
    "it becomes the writer again": (f"{_YIELDS}; turn 6; says old/ 503; turn 7", "reserved cut writer"),
}


@pytest.mark.parametrize(("steps", "states"), _RULES.values(), ids=_RULES)
def test_the_rules_and_the_handover(tmp_path: Path, steps: str, states: str) -> None:
    assert Turns(tmp_path).play(steps) == states


_UNUSED = "poll NOLB 0 404"
_SINGLE_WRITER = {
    "it opens when it claims": ("turn 0; turn 0", "reserved writer+writes"),
    "it cannot open": (
        "set is_frozen; turn 0; turn 0; set is_frozen no; turn 1",
        "reserved reserved writer+writes",
    ),
    "its backlog holds another view": (
        "on_catch_up smaller-view; turn 0; turn 0; turn 0",
        "reserved reserved writer+writes",
    ),
    "it loses quorum as it catches up": ("on_catch_up lost-quorum; turn 0; turn 0", "reserved reserved"),
    "sessions write until they end": (f"{_YIELDS}; {_UNUSED}; turn 1", "reserved+writes free"),
    "it cannot be made read-only": (
        f"writer; set is_frozen; says old/ 200; turn 0; {_UNUSED}; turn 99; set is_frozen no; turn 99",
        "reserved+writes reserved+writes free",
    ),
    "its events stop first": (
        f"gets events; {_YIELDS}; {_UNUSED}; turn 1; gets no-events; turn 2",
        "reserved+writes closes reserved+writes free",
    ),
    "it has lost quorum": (
        "writer; gets lost-quorum; turn 0; turn 1",
        "reserved writer+writes",
    ),
    "a follower was made writable": ("says old/ 200; turn 0; set is_writable; turn 2", "free free"),
    "an operator makes the writer read-only": ("writer; set is_writable no; turn 9", "writer"),
}


@pytest.mark.parametrize(("steps", "states"), _SINGLE_WRITER.values(), ids=_SINGLE_WRITER)
def test_only_a_single_writer_accepts_writes(tmp_path: Path, steps: str, states: str) -> None:
    assert Turns(tmp_path, is_enforced=True).play(steps) == states


@pytest.mark.parametrize(("steps", "waits"), [("turn 0", False), ("set is_frozen; turn 0", True)])
def test_a_notification_waits_until_a_former_writer_is_read_only(
    tmp_path: Path, steps: str, *, waits: bool
) -> None:
    member = Turns(tmp_path, is_enforced=True)
    member.play(f"writer; gets lost-quorum; {steps}")
    assert member.state.has_lost_quorum == waits


@pytest.mark.parametrize(("is_enforced", "states"), [(False, "free free"), (True, "reserved writer+writes")])
def test_without_load_balancers_only_a_single_writer_is_chosen(
    tmp_path: Path, states: str, *, is_enforced: bool
) -> None:
    member = Turns(tmp_path, is_enforced=is_enforced)
    member.play("says old/ 503")
    member.balancers_clock.now = 99
    member.turn("0")
    member.turn("0")
    assert " ".join(member.seen) == states


def test_a_writer_that_no_load_balancer_checks_gives_up_its_role(tmp_path: Path) -> None:
    member = Turns(tmp_path)
    member.play("writer; turn 4")
    member.balancers_clock.now = 99
    member.turn("6")
    assert member.seen == ["writer", "free"]
