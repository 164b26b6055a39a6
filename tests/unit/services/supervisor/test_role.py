"""How a member claims the writer role, and gives it back."""

from pathlib import Path

import pytest

from galera_swarm.services.supervisor.rules import UNREACHABLE, Stage
from tests.unit.services.supervisor.fakes import VIEW, FakeMember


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
        self.note(writer="", reserved="")
        self.server.is_writable = True
        self.start()
        self.poll("UP", "2", "200")

    def says(self, question: str, status: str) -> None:
        self.statuses[question] = int(status)

    def write(self, name: str, *words: str) -> None:
        self.note(**{name: " ".join(words)})

    def remove(self, name: str) -> None:
        (self.files.run_dir / name).unlink()

    def set(self, name: str, value: str = "yes") -> None:
        assert hasattr(self.server, name)
        setattr(self.server, name, value == "yes")

    def on_catch_up(self, name: str, *words: str) -> None:
        self.server.on_catch_up = lambda: self.write(name, *words)

    def poll(self, state: str, sessions: str, status: str) -> None:
        self.balancers.record("10.0.0.5", "/writer", int(status), f"{state}; scur={sessions}/9; qcur=0")

    def turn(self, second: str) -> None:
        """Apply the rules. A new candidate only has more to ask, so its next turn belongs to this one."""
        self.clock.now, before = float(second), self.role.stage
        self._act()
        if (before, self.role.stage) == (Stage.FOLLOWER, Stage.CANDIDATE):
            self._act()
        states = {"cut": self.role.is_cut, **{name: self.files.has(name) for name in ("writer", "reserved")}}
        assert (states["writer"], states["reserved"]) == (self.role.is_writer, self.role.has_reserved)
        state = next((name for name, holds in states.items() if holds), "free")
        self.seen.append(state + ("+writes" if self.policy.is_enforced and self.server.is_writable else ""))

    def _act(self) -> None:
        member = self.files.observe()
        asked = self.role.questions(member)
        self.role.act(member, None if asked is None else {it: self.statuses["".join(it)] for it in asked})


_YIELDS = "writer; says old/ 200; turn 0"
_LOCKED = "writer; write locked yes; write stalled 404 paused"
_RULES = {
    "1: it cannot serve": ("write serves 1 no read only; turn 0", "free"),
    "1: it stalls": ("writer; write stalled 404 lock; turn 0", "reserved"),
    "1: a client has locked it": (f"{_LOCKED}; turn 0", "writer"),
    "1: it is locked, and a younger member took over while it was silent": (
        f"{_LOCKED}; says young/reserved {UNREACHABLE}; turn 0; says young/reserved 409; turn 1",
        "writer reserved",
    ),
    "1: it stops": ("writer; write draining leaving; turn 0", "reserved"),
    "1: its server stops": ("writer; write phase stopping; turn 0", "reserved"),
    "1: its server disconnects": ("writer; write status disconnecting no u; turn 0", "reserved"),
    "2: an older member serves": ("says old/ 200; turn 0", "free"),
    "3: only its readers leave": ("writer; write draining handing-over; turn 0", "writer"),
    "4: it drains, and is the last": (
        "write draining handing-over; turn 0; says young/ 503; turn 0; turn 0",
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
        f"set has_readers; write status synced no u; {_YIELDS}",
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
        f"on_catch_up view_now {VIEW.rpartition(',')[0]}; turn 0; turn 0; turn 0",
        "reserved reserved writer+writes",
    ),
    "it loses quorum as it catches up": ("on_catch_up lost-quorum; turn 0; turn 0", "reserved reserved"),
    "sessions write until they end": (f"{_YIELDS}; {_UNUSED}; turn 1", "reserved+writes free"),
    "it cannot be made read-only": (
        f"set is_frozen; {_YIELDS}; {_UNUSED}; turn 99; set is_frozen no; turn 99",
        "reserved+writes reserved+writes free",
    ),
    "its events stop first": (
        f"write runs-events; {_YIELDS}; {_UNUSED}; turn 1; remove runs-events; turn 2",
        "reserved+writes closes reserved+writes free",
    ),
    "it has lost quorum": (
        "writer; write lost-quorum; turn 0; turn 1",
        "reserved writer+writes",
    ),
    "a follower was made writable": ("says old/ 200; turn 0; set is_writable; turn 2", "free free"),
    "an operator makes the writer read-only": ("writer; set is_writable no; turn 9", "writer"),
    "its supervisor died in a handover": (
        f"{_YIELDS}; start; turn 1; {_UNUSED}; turn 2",
        "reserved+writes reserved+writes free",
    ),
}


@pytest.mark.parametrize(("steps", "states"), _SINGLE_WRITER.values(), ids=_SINGLE_WRITER)
def test_only_a_single_writer_accepts_writes(tmp_path: Path, steps: str, states: str) -> None:
    assert Turns(tmp_path, is_enforced=True).play(steps) == states


@pytest.mark.parametrize(("steps", "waits"), [("turn 0", False), ("set is_frozen; turn 0", True)])
def test_notify_waits_until_a_former_writer_is_read_only(tmp_path: Path, steps: str, *, waits: bool) -> None:
    member = Turns(tmp_path, is_enforced=True)
    member.play(f"writer; write lost-quorum; {steps}")
    assert member.files.has("lost-quorum") == waits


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


def test_a_new_supervisor_gives_the_load_balancers_time_to_check(tmp_path: Path) -> None:
    member = Turns(tmp_path)
    member.play("writer")
    member.balancers_clock.now = 99
    member.turn("4")
    member.turn("6")
    assert member.seen == ["writer", "free"]
