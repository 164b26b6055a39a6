"""Following the log of a member that the swarm restarts on another server."""

from pathlib import Path

import pytest

from providers.galera import GaleraError
from providers.galera.rolled_member import RolledMember
from providers.swarm.task_view import MOST_RESTARTS
from tests.unit.providers.galera.fake_server import FakeServer

_DOCKER = """#!/bin/sh
case "$1 $2" in
"service ps") cat "${0%/*}/tasks" ;;
"service logs") [ "$6" != t1 ] && cat "${0%/*}/log" ;;
esac
"""
#: As members without reason codes log it, and with a code and any text.
FAILS = [
    "galera-swarm: the server's own tables could not be upgraded: ERROR 1114: The table is full",
    "galera-swarm: other words: ERROR 1114: The table is full [v1 upgrade-failed]",
]


@pytest.fixture
def manager(tmp_path: Path) -> FakeServer:
    made = FakeServer(tmp_path, "10.140.0.1")
    (tmp_path / "docker").write_text(_DOCKER)
    (tmp_path / "tasks").write_text("t1 db-1 Running 2 minutes ago\nt2 db-2 Starting 9 seconds ago\n")
    return made


def test_its_state_transfer_is_progress_and_its_last_line_is_reported(manager: FakeServer) -> None:
    member = RolledMember()
    manager.set_output("2026-01-01 [Note] WSREP: joins", "galera-swarm: SST: 5 KiB received")
    first = member.listen(manager, "galera")
    assert member.words == "db-2: SST: 5 KiB received"
    assert member.listen(manager, "galera") == first
    manager.set_output("galera-swarm: SST: 5 KiB received", "galera-swarm: SST: 9 KiB received")
    assert member.listen(manager, "galera") > first


def test_the_code_decides_what_is_progress_whatever_the_text(manager: FakeServer) -> None:
    member = RolledMember()
    manager.set_output("galera-swarm: SST: failed [v1 server-exited]")
    assert member.listen(manager, "galera") == 0
    manager.set_output(
        "galera-swarm: got 5 KiB [v1 sst-progress]", "galera-swarm: step 2 [v1 upgrade-progress]"
    )
    assert (member.listen(manager, "galera"), member.words) == (2, "db-2: step 2")


def test_a_parked_member_makes_no_progress(manager: FakeServer) -> None:
    member = RolledMember()
    for seconds in (5, 9):
        manager.set_output(f"galera-swarm: parked for {seconds} s: db-1 is silent")
        assert member.listen(manager, "galera") == 0
    assert member.words == "db-2: parked for 9 s: db-1 is silent"


def test_one_that_starts_again_and_again_ends_the_wait(manager: FakeServer) -> None:
    member = RolledMember()
    manager.set_output("galera-swarm: the server ended with status 1")
    for number in range(MOST_RESTARTS):
        (manager.root / "tasks").write_text(f"new{number} db-2 Starting 2 seconds ago\n")
        member.listen(manager, "galera")
    (manager.root / "tasks").write_text("last db-2 Starting 2 seconds ago\n")
    with pytest.raises(GaleraError, match=r"galera on db-2 started 7 times, .*(?s:\n.*ended with status 1)"):
        member.listen(manager, "galera")


def test_no_log_is_read_while_all_members_run(manager: FakeServer) -> None:
    (manager.root / "tasks").write_text("t1 db-1 Running 2 minutes ago\n")
    manager.set_output("galera-swarm: is Primary")
    member = RolledMember()
    assert (member.listen(manager, "galera"), member.words) == (0, "")


@pytest.mark.parametrize("fails", FAILS)
def test_an_upgrade_that_fails_again_and_again_ends_the_wait(manager: FakeServer, fails: str) -> None:
    """One that failed before this wait may succeed with the next try."""
    member = RolledMember()
    for tries in (1, 2, 3):
        manager.set_output(*[fails] * tries)
        member.listen(manager, "galera")
    member.listen(manager, "galera")
    manager.set_output(*[fails] * 4)
    with pytest.raises(GaleraError, match=r"galera on db-2: mariadb-upgrade fails, .*: ERROR 1114"):
        member.listen(manager, "galera")
    again = RolledMember()
    again.listen(manager, "galera")
