"""A server's clock jumps, and is corrected, under a running member and its agent.

The member is alone, so no other clock overrules the wrong one. libfaketime shifts neither restic's clock nor
the times of files. A backup's snapshot takes its date from a file, so only the unit tests misdate that.
"""

import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from galera_swarm.cli.operations.backup import archiving
from galera_swarm.cli.operations.backup.target import planned
from tests.e2e.alarms import Diary
from tests.e2e.galera_service.backups import Agents, last_gtid, run
from tests.e2e.galera_service.degraded_backups import (
    CREATE,
    INSERT,
    PRELOAD,
    SETTINGS,
    newest_is_the_present,
    prepared,
)
from tests.e2e.galera_service.members import NOTES
from tests.e2e.galera_service.watching import Watching

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1200)]

CLOCK = [*PRELOAD, "FAKETIME_TIMESTAMP_FILE=/run/secrets/clock", "FAKETIME_CACHE_DURATION=1"]
DAY = 86400


def set_clock(agents: Agents, days: int) -> None:
    draft = agents.members.scratch / "secrets/clock.new"
    draft.write_text(f"{days:+}d\n")
    draft.rename(draft.with_suffix(""))


@pytest.fixture(scope="module")
def agents(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Agents]:
    """Provide the agents. Backups are daily, so one is due after each jump."""
    with prepared(tmp_path_factory) as made:
        set_clock(made, 0)
        made.members.settings = [*made.members.settings, *CLOCK]
        made.members.bootstrap(1)
        run(made.members, "CREATE DATABASE d", CREATE)
        made.start(1, more=[*SETTINGS, *CLOCK, "BACKUP_SCHEDULE=0 3 * * *"])
        made.await_first_test()
        yield made


def jump(agents: Agents, days: int) -> None:
    """Sets the clock, and waits for a backup with that date and for the cleanup after it."""
    set_clock(agents, days)

    def has_backed_up() -> bool:
        noted = agents.noted()
        return abs(noted["full"] - time.time() - days * DAY) < DAY / 2 and "job" not in noted

    agents.until("a backup", has_backed_up, 300)
    tidied = f"test -e {NOTES}/backup/untidy || echo yes"
    agents.until("the cleanup", lambda: bool(agents.members.inside(1, tidied)), 300)


@pytest.mark.parametrize("error", [-365, 1])  # with the corrections, a year and a day in each direction
def test_nothing_stops_and_every_write_stays_restorable(
    agents: Agents, monkeypatch: pytest.MonkeyPatch, error: int
) -> None:
    members, first = agents.members, agents.backups(1)[0].gtid
    monkeypatch.setattr(archiving, "server_time", lambda _: int(members.inside(1, "date +%s")))
    points = [first]
    for days in (error, 0):
        jump(agents, days)
        members.sql(1, INSERT)
        points.append(last_gtid(members))
        newest = planned(agents.named(1), "-", "-")
        assert not newest.unarchived
        assert int(newest.gtid.split("-")[2]) >= int(points[-1].split("-")[2])
    for point in points:
        assert agents.do(1, "ask", "plan", "-", point).startswith("full")
    newest_is_the_present(agents)
    assert {"gap", "failure", "unproven"}.isdisjoint(agents.noted())


def test_the_alert_needs_no_backup_agent(agents: Agents, tmp_path: Path) -> None:
    agents.remove(1)
    with closing(Watching(agents.members, tmp_path, runs_etcd=False)) as seen:
        seen.start(1)
        agents.until("monitoring", lambda: 1.0 in seen.up(), 300)
        diary = Diary(seen.alarms)
        diary.caused("a member's clock is a day behind", "ClockSkew")
        set_clock(agents, -1)
        diary.await_came("ClockSkew")
