"""When a member that lacks processes or file descriptors restarts its server. /proc is a fake."""

import threading
import time
from collections.abc import Iterable
from pathlib import Path
from signal import SIGTERM

import pytest

from galera_swarm.services.supervisor.data.grastate import read_grastate, write_grastate
from galera_swarm.services.supervisor.lifecycle import resources
from galera_swarm.services.supervisor.lifecycle.resources import ResourceGuard
from galera_swarm.services.supervisor.lifecycle.server_process import LogCopy, ServerProcess
from galera_swarm.services.supervisor.member import NO_ANSWER, NULL_UUID, Health, Notified, Result
from galera_swarm.services.supervisor.sql import SqlError
from tests.unit.services.supervisor.fakes import FakeSession
from tests.unit.services.supervisor.lifecycle.members import UUID_A, UUID_B, parts_in, run_fake_server

SYNCED = "Shifting JOINER -> JOINED (TO: 7)\nShifting JOINED -> SYNCED (TO: 7)\n"
LOST = "[ERROR] WSREP: Notification command failed: {}: notify\n"


def server(status: str, *view: str) -> dict[str, list[tuple[str, ...]]]:
    return {"STATUS": [("", word) for word in status.split()], "members": [(uuid,) for uuid in view]}


class Guarded:
    """Its server is in a view that it has not notified."""

    def __init__(self, root: Path) -> None:
        self.state = parts_in(root).state
        self.state.log.write_text(SYNCED)
        self.signals = run_fake_server(self.state)
        self.state.view_now = f"{UUID_A} {UUID_A}/galera-1/10.0.0.1:3306"
        self.session = FakeSession(server("Primary Synced", UUID_A, UUID_B))
        process = ServerProcess(self.state, LogCopy(self.state.log), list)
        self.guard = ResourceGuard(self.state, process, self.session, str(root / "proc"))

    def restarts(self, turns: int = 40) -> bool:
        for _ in range(turns):
            self.guard.turn()
        assert self.signals == [SIGTERM] * ("[v1 out-of-resources]" in self.state.incident)
        assert self.state.steps_down or not self.signals
        return bool(self.signals)


@pytest.fixture
def member(tmp_path: Path) -> Guarded:
    return Guarded(tmp_path)


def allow_threads(monkeypatch: pytest.MonkeyPatch, outcomes: Iterable[bool] = ()) -> None:
    """After these, no thread can start."""
    remaining = iter(outcomes)

    def start(_thread: threading.Thread) -> None:
        if not next(remaining, False):
            raise RuntimeError

    monkeypatch.setattr(resources.threading.Thread, "start", start)


def told(status: str) -> dict[str, Notified]:
    return {"notified": Notified(status=status, is_primary=True)}


STATES = {
    "Synced": (SYNCED, {}, True),
    "Synced, but notify has failed": (SYNCED, told("joiner"), True),
    "without quorum": (SYNCED + "Shifting SYNCED -> OPEN (TO: 7)\n", {}, True),
    "with quorum again": ("Shifting SYNCED -> OPEN (TO: 7)\nRestored state OPEN -> SYNCED (7)\n", {}, True),
    "Synced, with a truncated log": ("", {}, True),
    "a donor": (SYNCED + "Shifting SYNCED -> DONOR/DESYNCED (TO: 7)\n", {}, False),
    "a donor with a truncated log": ("", told("donor"), False),
    "a joiner": ("Shifting PRIMARY -> JOINER (TO: 7)\n", {}, False),
    "catching up": ("Shifting JOINER -> JOINED (TO: 7)\n", {}, False),
    "starting": ("InnoDB: Starting crash recovery\n", told(""), False),
    "stopping": (SYNCED, {"activity": "stopping"}, False),
    "stopping for an election": (SYNCED, {"steps_down": True}, False),
}


@pytest.mark.parametrize(("log", "attributes", "is_restarted"), STATES.values(), ids=STATES)
def test_a_lack_of_processes_interrupts_no_work(
    member: Guarded,
    monkeypatch: pytest.MonkeyPatch,
    log: str,
    attributes: dict[str, object],
    is_restarted: bool,
) -> None:
    member.state.log.write_text(log)
    for name, value in attributes.items():
        setattr(member.state, name, value)
    allow_threads(monkeypatch)
    assert member.restarts() == is_restarted


def test_only_a_lasting_lack_of_processes_counts(member: Guarded, monkeypatch: pytest.MonkeyPatch) -> None:
    allow_threads(monkeypatch, [*[False] * 28, True])
    assert not member.restarts(turns=60)
    assert member.restarts(turns=5)
    assert "ran out of processes" in member.state.incident


@pytest.mark.parametrize(
    ("limit", "poll", "is_restarted"),
    [
        (3, Result(Health.NO, NO_ANSWER), True),
        (3, Result(Health.YES, "Synced"), False),
        (100, Result(Health.NO, NO_ANSWER), False),
    ],
)
def test_only_a_silent_server_without_a_free_descriptor_is_restarted(
    member: Guarded, limit: int, poll: Result, is_restarted: bool
) -> None:
    process = Path(member.guard.proc, str(member.state.server_pid))
    for descriptor in range(3):
        (process / f"fd/{descriptor}").mkdir(parents=True)
    (process / "limits").write_text(f"Max open files            {limit}     4096     files\n")
    member.state.last_poll, member.state.progress = poll, (time.monotonic() + 300, 7, "")
    assert member.restarts() == member.state.lacked_descriptors == is_restarted


@pytest.mark.parametrize(
    ("failure", "is_restarted"),
    [
        ("24 (Too many open files)", True),
        ("13 (Permission denied)", True),
        ("2 (No such file or directory)", True),
        ("1 (Operation not permitted)", False),
    ],
)
def test_a_lost_notification_restarts_the_server(member: Guarded, failure: str, is_restarted: bool) -> None:
    member.state.log.write_text(SYNCED + LOST.format(failure))
    assert member.restarts() == is_restarted


@pytest.mark.parametrize(
    ("replies", "status", "is_primary", "is_restarted"),
    [
        (server("Primary Synced", UUID_A), "synced", True, False),
        (server("Primary Synced", UUID_B), "synced", True, True),
        (server("Primary Synced", UUID_A), "donor", True, True),
        (server("Primary Synced", UUID_A), "synced", False, True),
        (server("Primary Joined"), "joined", True, False),
        (server("Disconnected Joining"), "initialized", True, False),
        (server("non-Primary Initialized"), "synced", True, True),
        (server("non-Primary Initialized"), "connected", False, False),
        ({"": SqlError(1040, "Too many connections")}, "synced", True, False),
    ],
)
def test_the_server_must_confirm_a_lost_notification(member, replies, status, is_primary, is_restarted):
    member.state.log.write_text(SYNCED + LOST.format("11 (Resource temporarily unavailable)"))
    member.session.replies, member.state.notified = replies, Notified(status=status, is_primary=is_primary)
    assert member.restarts() == is_restarted


@pytest.mark.parametrize(
    ("log", "uuid"),
    [
        (LOST.format("24 (Too many open files)") + "WSREP: Ignoring error 'Table'", NULL_UUID),
        (LOST.format("24 (Too many open files)"), UUID_A),
        ("Too many open files\nWSREP: Ignoring error 'Table'", UUID_A),
    ],
    ids=["ignored error", "no error", "not restarted"],
)
def test_a_schema_change_that_may_have_failed_leads_to_an_sst(member: Guarded, log: str, uuid: str) -> None:
    write_grastate(member.state.volume, UUID_A, 50)
    member.state.log.write_text(SYNCED + log)
    member.restarts()
    member.guard.distrust_skipped_ddl()
    assert read_grastate(member.state.volume).uuid == uuid


def test_a_flood_in_the_log_hides_no_verdict(tmp_path: Path) -> None:
    member = Guarded(tmp_path)
    verdict = "2027-01-01 12:00:00 2 [ERROR] WSREP: Inconsistency detected: by consensus\n"
    member.state.log.write_text(verdict + "x" * (9 << 20))
    member.guard.process.log.copy()
    assert not member.restarts(5)
    assert (member.state.volume.read("../galera-swarm-mark"), member.state.log.read_text()) == (
        "inconsistent",
        "",
    )
