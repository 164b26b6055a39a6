"""Tests when a backup or a restore test is due, whose turn it is, and when something is late."""

from datetime import UTC, datetime

import pytest

from galera_swarm.cli.status.backup import read_health
from galera_swarm.services.backup.backup_agent import health
from galera_swarm.services.backup.backup_agent.schedule import (
    Note,
    Notes,
    Standing,
    candidates,
    is_backup_due,
    is_test_due,
    latest_due,
    may_retry,
    right_candidates,
)
from galera_swarm.settings.cron import expanded

DAY = 86400


def notes(**rows: int | tuple[int, str]) -> Notes:
    given = {"born": 500, "line": 500, **rows}
    return Notes(
        {what: Note("g", *(row if isinstance(row, tuple) else (row,))) for what, row in given.items()}
    )


@pytest.mark.parametrize(
    ("schedule", "now", "due"),
    [
        ("17 3 * * *", "2026-12-22 03:17", "2026-12-22 03:17"),
        ("17 3 * * *", "2026-12-22 03:16", "2026-12-21 03:17"),
        ("*/15 * * * *", "2026-12-22 00:14", "2026-12-22 00:00"),
        ("50 23 * * *", "2027-01-01 00:00", "2026-12-31 23:50"),
        ("0 4 29 2 *", "2028-03-01 00:00", "2028-02-29 04:00"),
        ("0 4 * * sun", "2026-12-22 12:00", "2026-12-20 04:00"),
        ("0 4 1 * sun", "2026-12-02 12:00", "2026-12-01 04:00"),
        ("0 4 30 2 *", "2026-12-22 12:00", "1970-01-01 00:00"),
    ],
)
def test_the_last_due_time(schedule: str, now: str, due: str) -> None:
    moment = int(datetime.fromisoformat(now).replace(tzinfo=UTC).timestamp())
    assert f"{datetime.fromtimestamp(latest_due(moment, expanded(schedule)), UTC):%Y-%m-%d %H:%M}" == due


@pytest.mark.parametrize(
    ("members", "names"),
    [
        ([(10, 4), (30, 4), (20, 4)], "23"),
        ([(10, 4), (30, 2), (20, 4)], "3"),
        ([(10, 4)], "1"),
        ([(10, 1)], ""),
        ([], ""),
    ],
)
def test_the_youngest_synced_member_first_and_the_writer_only_if_alone(
    members: list[tuple[int, int]], names: str
) -> None:
    standings = [
        Standing(str(n), f"{joined:08x}-c6f2-11f0-9d6e-0242ac110002", state)
        for n, (joined, state) in enumerate(members, start=1)
    ]
    assert "".join(candidates(standings)) == names


@pytest.mark.parametrize(("writable", "names"), [("1", "32"), ("3", "21"), ("123", "32"), ("", "32")])
def test_the_only_writable_member_is_the_writer_whatever_its_age(writable: str, names: str) -> None:
    standings = [Standing(name, name, 4, is_writable=name in writable) for name in "123"]
    assert "".join(candidates(standings)) == names


DUE = {
    "just switched on": (notes(born=1000, line=1000), True),
    "done": (notes(full=(950, "1-1-5 11.8.9 ab.x")), False),
    "by the schedule": (notes(full=(850, "1-1-5 11.8.9")), True),
    "restored": (notes(line=960, full=950), True),
    "a timeline began while it ran": (notes(line=940, full=(950, "1-1-5 11.8.9 cd.x")), True),
    "a gap after it": (notes(full=950, gap=960), True),
    "a gap before it": (notes(full=950, gap=940), False),
    "another patch release": (notes(full=(950, "1-1-5 11.8.2")), False),
    "another series": (notes(full=(950, "1-1-5 11.4.9")), True),
    "of an unknown position": (notes(full=(950, "- - ab.x")), False),
}


@pytest.mark.parametrize("case", DUE)
def test_when_a_backup_is_due(case: str) -> None:
    assert is_backup_due(DUE[case][0], due=900, version="11.8.9", line="ab.x") == DUE[case][1]


@pytest.mark.parametrize(("count", "pause"), [(1, 30), (2, 60), (5, 300), (999, 300)])
def test_failed_backups_are_retried_with_back_off(count: int, pause: int) -> None:
    failed = notes(failure=(1000, f"{count} why"))
    assert [may_retry(failed, 1000 + seconds) for seconds in (pause - 1, pause)] == [False, True]


@pytest.mark.parametrize(
    ("rows", "due"),
    [
        (notes(born=1000), False),
        (notes(born=1000, full=1010), True),
        (notes(full=990, proof=950), False),
        (notes(full=990, proof=850), True),
        (notes(full=990, proof=850, untested=9000), False),
        (notes(full=990, proof=850, untested=950), True),
        (notes(full=940, proof=850, unproven=950), False),
        (notes(full=990, proof=850, unproven=950), True),
    ],
)
def test_when_a_restore_test_is_due(rows: Notes, due: bool) -> None:
    assert is_test_due(rows, due=900, now=9100) == due


NOW, DAILY = 10 * DAY + 7 * 3600, expanded("0 0 * * *")


@pytest.mark.parametrize(
    ("rows", "backup", "test"),
    [
        (notes(born=NOW - 60), ("none", ""), ("none", "")),
        (notes(), ("late", ""), ("late", "")),
        (notes(full=NOW - 3600, proof=NOW - DAY), ("good", ""), ("good", "")),
        (notes(full=NOW - DAY, proof=NOW, failure=(NOW, "2 no\tway")), ("late", "no way"), ("good", "")),
        (notes(full=NOW, proof=NOW - 9, unproven=(NOW, "differs")), ("good", ""), ("failed", "differs")),
        (
            notes(full=NOW, proof=NOW, unproven=(NOW - 9, "differs"), room=(NOW, "7 full")),
            ("good", "full"),
            ("good", ""),
        ),
    ],
)
def test_what_status_reads(rows: Notes, backup: tuple[str, str], test: tuple[str, str]) -> None:
    lines = health.of_backups(rows, NOW, schedule=DAILY, verify=DAILY)
    assert [(line.state, line.trouble) for line in read_health("\n".join(map(str, lines)))] == [backup, test]


@pytest.mark.parametrize(
    ("rows", "age", "found"),
    [
        (notes(), 119, ("good", "")),
        (notes(), 120, ("late", "")),
        (notes(full=5, gap=(9, "lost")), 0, ("failed", "lost")),
        (notes(full=9, gap=(5, "lost"), apart=(1, "they differ")), 0, ("good", "they differ")),
    ],
)
def test_the_archive_is_late_after_two_minutes_or_behind_a_gap(
    rows: Notes, age: int, found: tuple[str, str]
) -> None:
    assert health.of_archive(rows, NOW, NOW - age, "")[2:] == found


def test_metrics_keep_their_names_and_an_agent_that_does_not_archive_vouches_for_no_log() -> None:
    text = health.metrics([health.Health("backup", 7, "good"), health.Health("proof", 5, "failed", 'a "b"')])
    assert {
        'galera_swarm_backup_time_seconds{what="backup"} 7',
        'galera_swarm_backup_late{what="backup"} 0',
        'galera_swarm_backup_late{what="log"} 1',
        'galera_swarm_backup_failed{what="proof"} 1',
    } <= set(text.splitlines())


@pytest.mark.parametrize(
    ("text", "fields", "written"),
    [
        ("1-1-5 11.8.9 ab.x 77", ("1-1-5", "11.8.9", "ab.x", 77), "1-1-5 11.8.9 ab.x 77"),
        ("- - ab.x", ("", "", "ab.x", 0), "- - ab.x 0"),
    ],
)
def test_the_last_backup_keeps_its_stored_text(text: str, fields: tuple[object, ...], written: str) -> None:
    last = notes(full=(1, text)).last_backup
    assert (last, str(last)) == (fields, written)


@pytest.mark.parametrize(("different", "names"), [("", "32"), ("3", "2"), ("23", "1"), ("123", "32")])
def test_a_member_that_differs_from_the_writer_is_not_backed_up(different: str, names: str) -> None:
    standings = [Standing(name, name, 4, is_different=name in different) for name in "123"]
    assert "".join(right_candidates(standings)) == names
