"""Backups continue with expired certificates, a wrong clock, desynced members and parked peers.

The tests share one cluster and run in order.
"""

import time
from collections.abc import Iterator

import pytest

from galera_swarm.cli.operations.backup.target import planned
from tests.e2e.galera_service.backups import Agents, run
from tests.e2e.galera_service.degraded_backups import (
    ALL,
    CREATE,
    INSERT,
    PRELOAD,
    SETTINGS,
    newest_is_the_present,
    prepared,
)
from tests.e2e.galera_service.members import NOTES, docker

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1200)]

YEAR_AHEAD = [*PRELOAD, "FAKETIME=+365d"]


@pytest.fixture(scope="module")
def agents(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Agents]:
    with prepared(tmp_path_factory) as made:
        made.members.bootstrap(*ALL)
        run(made.members, "CREATE DATABASE d", CREATE)
        made.start(*ALL, more=SETTINGS)
        made.await_first_test()
        yield made


def writes_are_archived(agents: Agents) -> None:
    """Asserts that rows among DDL without effect are archived, with no gap and no further backup."""
    before = agents.noted()
    for _ in range(2):
        run(agents.members, INSERT, CREATE, INSERT)
        began = time.monotonic()
        agents.archived()
        print(f"archived after {time.monotonic() - began:.0f} s")
    after = agents.noted()
    assert (after["full"], after.get("gap")) == (before["full"], before.get("gap"))


def restart(agents: Agents, n: int, clock: list[str]) -> None:
    docker("stop", agents.name(n), agents.prover(n))
    agents.members.stop(n)
    agents.members.start(n, more=clock)
    agents.members.restart_on_failure(n)
    agents.until("Synced", lambda: agents.members.status(n).get("wsrep_local_state") == "4", 300)
    agents.start(n, more=[*SETTINGS, *clock])


def test_desynced_members_archive(agents: Agents) -> None:
    for n in ALL:
        agents.members.sql(n, "SET GLOBAL wsrep_desync = ON")
    writes_are_archived(agents)
    assert not planned(agents.named(*ALL), "-", "-").unarchived
    for n in ALL:
        agents.members.sql(n, "SET GLOBAL wsrep_desync = OFF")


def test_a_member_with_a_wrong_clock_is_reported_and_dates_nothing(agents: Agents) -> None:
    restart(agents, 3, YEAR_AHEAD)
    agents.until(
        "the report", lambda: "failed\tthe clock of galera-3 is 36" in agents.do(3, "ask", "health"), 120
    )
    writes_are_archived(agents)
    assert agents.reach().timestamp() <= time.time()


def test_a_member_with_parked_peers_archives(agents: Agents) -> None:
    members = agents.members
    for n in (3, 2):
        docker("stop", agents.name(n), agents.prover(n))
        members.stop(n)
        members.in_volume(n, f"echo 9 $(date +%s) >{NOTES}/sst-failures")
        members.start(n)
        members.parked(n)
    members.sql(1, INSERT)
    agents.archived()
    writes_are_archived(agents)
    assert members.is_synced(1, 1)


def test_a_lone_donor_archives_during_the_sst(agents: Agents) -> None:
    members, hold = agents.members, agents.members.scratch / "secrets/hold"
    agents.remove(2, 3)
    members.wipe(3)
    members.wipe(2)
    hold.touch()
    members.start(2)
    agents.until("a donor", lambda: members.status(1).get("wsrep_local_state") == "2", 120)
    writes_are_archived(agents)
    assert members.status(1)["wsrep_local_state"] == "2"
    hold.unlink()
    members.synced(1, 2)
    members.stop(2)
    writes_are_archived(agents)
    newest_is_the_present(agents)


def backs_up_and_tidies(agents: Agents, clock: list[str]) -> None:
    last, tidied = agents.noted()["full"], f"test -e {NOTES}/backup/untidy || echo yes"
    restart(agents, 1, clock)
    agents.until("a backup", lambda: (at := agents.noted())["full"] != last and "job" not in at, 300)
    agents.until("the cleanup", lambda: bool(agents.members.inside(1, tidied)), 300)


def test_a_lone_members_wrong_clock_deletes_nothing_and_stops_nothing(agents: Agents) -> None:
    members, first = agents.members, agents.backups(1)[0].id
    before = agents.archived()
    for clock in (YEAR_AHEAD, []):
        backs_up_and_tidies(agents, clock)
        members.sql(1, INSERT)
        agents.archived()
        assert agents.do(1, "ask", "plan", first, before).startswith("full")
        assert (agents.reach().timestamp() > time.time()) == bool(clock)
    newest_is_the_present(agents)
