"""The catalogue, and the choice of a backup and logs for a restore."""

import json
import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.services.agent_common.gtid import Gtid
from galera_swarm.services.backup.backup_agent.catalogue import Catalogue, read_catalogue
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.plan import PlanError, Target, parse_target, plan, plan_lines
from galera_swarm.services.backup.backup_agent.rebuild import alternative
from tests.unit.services.backup.made import catalogue, histories, snapshot

#: The logs of two members overlap; then there is a gap; then the cluster was restored, and reuses GTIDs.
STORE = """\
aa full member=g3 line=x.1.s name=n1 at=1000 gtid=1-1-50 version=10.11
bb full member=g3 line=x.1.s name=n2
be end of=n2 at=2000 gtid=1-1-150
5e rows of=n2 gtid=1-1-151
11 logs line=x.1.s member=g3 first=0 last=120 at=1500
22 logs line=x.1.s member=g3 first=0 last=140 at=1800
33 logs line=x.1.s member=g2 first=130 last=170 at=2500
44 logs line=x.1.s member=g2 first=175 last=180 at=2600
cc full member=g3 line=y.1.s name=n3 at=3000 gtid=1-1-9
55 logs line=y.1.s member=g3 first=0 last=9 at=3300
ff full member=g3 line=y.1.s name=n4
"""
#: Members with differing GTIDs. The log of g2 was archived only briefly.
APART = """\
aa full member=g3 line=x.1.g3@7.s at=1000 gtid=1-1-50
11 logs line=x.1.g3@7.s member=g3 first=0 last=90 at=3000
bb full member=g2 line=x.1.g2@8.s at=2000 gtid=1-1-60
22 logs line=x.1.g2@8.s member=g2 first=0 last=65 at=2100
"""
LATE = """\
aa full line=x.1.s at=1000 gtid=1-1-3000000050
11 logs line=x.1.s first=0 last=3000000060 at=999
22 logs line=x.1.s first=3000000060 last=3000000090 at=1520
33 logs line=x.1.s first=3000000090 last=3000000095 at=1580
"""
#: The cluster replicates domain 0 until a cutover, and is then restored into a stack with other IDs.
FOREIGN = """\
aa full line=x.1.s at=1000 gtid=1-1-5
11 logs line=x.1.s first=1 last=8 at=1500 foreign=0-7-500
bb full line=x.1.s at=1600 gtid=1-1-9 foreign=0-7-520+0-8-530
22 logs line=x.1.s first=8 last=9 at=1700 foreign=0-8-600
33 logs line=x.1.s first=9 last=30 at=2000 foreign=0-8-700
cc full line=x.1.s at=2100 gtid=1-1-31 foreign=0-8-700
dd full line=y.40.s at=3000 gtid=40-40-3 foreign=0-8-700+1-1-20
"""


def way(store: str, wanted: str, target: str) -> str:
    found = catalogue(store)
    try:
        lines = plan_lines(found, plan(found, wanted, parse_target(target)))
    except PlanError as exc:
        return str(exc)
    return ", ".join(
        [" ".join(lines[0].split()[:2]), *(line for line in lines[1:] if not line.startswith("space"))]
    )


@pytest.mark.parametrize(
    ("store", "wanted", "target", "steps"),
    [
        (STORE, "-", "backup", "full cc, until 3000 1-1-9"),
        (STORE, "-", "-", "full cc, until 3300 1-1-9"),
        (STORE, "aa", "backup", "full aa, ended 2600, until 1000 1-1-50"),
        (STORE, "aa", "-", "full aa, log 22, log 33, ended 2600, until 2500 1-1-170"),
        (STORE, "-", "@1000", "full aa, log 22, ended 2600, until 1800 1-1-140"),
        (STORE, "-", "@2400", "full bb, log 33, ended 2600, until 2500 1-1-170"),
        (STORE, "-", "@2550", "the archived binary log ends at 1970-01-01 00:41:40 UTC, with 1-1-170"),
        (STORE, "-", "@3200", "full cc, until 3300 1-1-9"),
        (STORE, "-", "@900", "no backup is as old as that"),
        (STORE, "-", "@0", "no backup is as old as that"),
        (STORE, "-", "1-1-135", "full aa, log 22, ended 2600, until 1800 1-1-140"),
        (STORE, "-", "1-1-150", "full bb, ended 2600, until 2000 1-1-150"),
        (STORE, "-", "1-1-171", "the transaction 1-1-171 is not in the archived binary log"),
        (STORE, "-", "1-1-0", "no backup is as old as that"),
        (STORE, "-", "2-1-135", "2-1-135 is not in the cluster's GTID domain, 1"),
        (STORE, "-", "yesterday", "yesterday is neither a moment nor a GTID"),
        (STORE, "ff", "-", "there is no backup ff"),
        (STORE, "bb", "@1700", "the backup bb is of 1970-01-01 00:33:20 UTC, at 1-1-150: later"),
        (STORE, "bb", "1-1-149", "the backup bb is of 1970-01-01 00:33:20 UTC, at 1-1-150: later"),
        ("", "-", "-", "there is no backup in the repository yet"),
        (APART, "-", "@2050", "full bb, log 22, counted g2, until 2100 1-1-65"),
        (APART, "-", "@2500", "full aa, log 11, counted g3, until 3000 1-1-90"),
        (APART, "-", "1-1-80", "full aa, log 11, counted g3, until 3000 1-1-90"),
        (APART, "-", "-", "full aa, log 11, counted g3, until 3000 1-1-90"),
        (FOREIGN, "-", "0-7-400", "full aa, log 11, ended"),
        (FOREIGN, "-", "0-8-530", "full aa, log 11, log 22, ended"),
        (FOREIGN, "-", "0-8-531", "full bb, log 33, ended"),
        (FOREIGN, "-", "0-8-700", "full bb, log 33, ended"),
        (FOREIGN, "-", "1-1-9", "full aa, log 11, log 22, ended"),
        (FOREIGN, "-", "1-1-20", "full bb, log 33, ended"),
        (FOREIGN.partition("33 logs")[0], "bb", "-", "full bb, log 22, until 1700 1-1-9"),
        (FOREIGN, "-", "-", "full dd, until 3000 40-40-3"),
        (
            FOREIGN,
            "-",
            "0-8-701",
            "the transaction 0-8-701 is not in the archived binary log, which ends with 0-8-700",
        ),
        (FOREIGN, "cc", "0-8-700", "the backup cc is of 1970-01-01 00:35:00 UTC, at 1-1-31,0-8-700: later"),
        (FOREIGN, "-", "3-8-1", "3-8-1 is not in the cluster's GTID domain, 40, nor in one that it has"),
        (LATE, "-", "@1495", "full aa, log 11, log 22, log 33, until 1580 1-1-3000000095"),
        (LATE, "-", "@1400", "full aa, log 11, log 22, until 1520"),
        (LATE, "-", "@1581", "the archived binary log ends at"),
    ],
)
def test_the_route_to_a_target(store: str, wanted: str, target: str, steps: str) -> None:
    assert way(store, wanted, target).startswith(steps)
    assert way("\n".join(reversed(store.splitlines())), wanted, target).startswith(steps)


@given(histories(), st.integers(0, 60))
def test_a_transaction_is_planned_for_exactly_if_a_backup_and_logs_hold_all_before_it(
    found: Catalogue, number: int
) -> None:
    def holds(logs: object, start: int) -> bool:
        assert isinstance(logs, list | tuple)
        return all(any(log.first < n <= log.last for log in logs) for n in range(start + 1, number + 1))

    possible = [
        entry
        for entry in found.backups
        if entry.gtid.number <= number
        and holds([log for log in found.logs if log.line == entry.line], entry.gtid.number)
    ]
    if not possible:
        with pytest.raises(PlanError):
            plan(found, "-", Target(gtid=Gtid(1, 1, number)))
        return
    lines = {log.line for log in found.logs if log.first < number <= log.last}
    if len(lines | {entry.line for entry in found.backups if entry.gtid.number == number}) > 1:
        with pytest.raises(PlanError, match="is ambiguous"):
            plan(found, "-", Target(gtid=Gtid(1, 1, number)))
        return
    route = plan(found, "-", Target(gtid=Gtid(1, 1, number)))
    assert route.backup == possible[-1]
    assert holds(route.logs, route.backup.gtid.number)
    assert {log.line for log in route.logs} <= {route.backup.line}
    assert [log.last for log in route.logs] == sorted({log.last for log in route.logs})


def test_snapshots_of_every_release_and_foreign_snapshots_are_read() -> None:
    listed = [
        snapshot("a" * 64, "full", "line=x.1.s", "at=5", "gtid=", path="/galera.xbstream", size=700),
        snapshot("b" * 64, "full", "line=x.1.s", "at=9", "gtid=1-1-4", "size=900", "whole", size=300),
        snapshot("c" * 64, "holiday", "at=noon"),
        {"id": "d" * 64, "time": "2026-01-01T00:00:00Z", "paths": ["/etc"]},
    ]
    found = read_catalogue(json.dumps(listed))
    assert [(entry.short, entry.path, entry.size, entry.gtid.number) for entry in found.backups] == [
        ("aaaaaaaa", "/galera.xbstream", 700, 0),
        ("bbbbbbbb", "/galera.xbstream.zst", 900, 4),
    ]
    assert (found.logs, found.parts) == ([], [])


@pytest.mark.parametrize("text", ["repo already locked", '[{"tags": ["logs", "at=1"], "id": "a"}]'])
def test_an_unreadable_list_is_not_mistaken_for_an_empty_one(text: str) -> None:
    with pytest.raises(BackupError, match="cannot be read"):
        read_catalogue(text)


def test_a_damaged_backup_names_its_neighbour_as_an_alternative() -> None:
    found, alone = catalogue(STORE), catalogue(LATE)
    assert [alternative(found, entry).split()[4] for entry in found.backups] == ["bb,", "aa,", "bb,"]
    assert alternative(alone, alone.backups[0]) == "there is no other one in the repository"


def test_a_gtid_that_two_timelines_have_needs_a_backup() -> None:
    store = (
        "aa full at=100 gtid=1-1-100 line=a.1.s\n11 logs at=200 first=100 last=200 line=a.1.s\n"
        "bb full at=300 gtid=1-1-105 line=b.1.s\n22 logs at=400 first=101 last=300 line=b.1.s"
    )
    choices = way(store, "-", "1-1-180")
    assert ["is ambiguous" in choices, "--backup aa" in choices, "--backup bb" in choices] == [True] * 3
    assert "no backup leads to the one before" in way(store, "-", "1-1-103")
    assert way(store, "aa", "1-1-180").startswith("full aa")
    assert way(store, "-", "1-1-250").startswith("full bb")


@pytest.mark.parametrize(
    ("other", "wanted", "is_refused"),
    [
        ("line=x.1.s first=0 last=5 at=15000", "-", True),
        ("line=x.1.s first=0 last=5 at=15000", "b", False),
        ("line=x.1.s first=0 last=5 at=9200", "-", False),  # archived just after the backup
        ("line=x.1.s first=0 last=10 at=15000", "-", False),  # an idle cluster
        ("line=x.1.s first=10 last=15 at=15000", "-", False),
        ("line=x.1.s first=10 last=20 at=15000", "-", False),
        ("line=y.1.s first=0 last=5 at=15000", "-", False),
    ],
)
def test_only_misplaced_dates_refuse_a_moment(other: str, wanted: str, is_refused: bool) -> None:
    store = f"""b full line=x.1.s gtid=1-1-10 at=9000
        o logs {other}
        l logs line=x.1.s first=10 last=20 at=20000 rank=20001"""
    assert way(store, wanted, "@19000").startswith("a server's clock" if is_refused else "full b")


def test_a_gap_names_the_transactions_that_are_missing() -> None:
    store = """b full line=x.1.s gtid=1-1-10 at=1000
        k logs line=x.1.s first=15 last=20 at=2000
        l logs line=x.1.s first=20 last=30 at=3000"""
    assert "it lacks transactions 11 to 15." in way(store, "-", "-")


def test_an_ambiguous_gtid_names_the_backup_of_each_timeline() -> None:
    store = """a full line=x.1.s gtid=1-1-1 at=60
        k logs line=x.1.s first=1 last=20 at=120
        b full line=y.1.s gtid=1-1-5 at=180
        l logs line=y.1.s first=5 last=20 at=240"""
    assert re.search(r"--backup a [^;]*00:02:00 UTC; --backup b [^;]*00:04:00", way(store, "-", "1-1-9"))


@pytest.mark.parametrize(
    ("start", "target", "is_refused"), [(10, 20, False), (10, 25, True), (22, 30, False), (22, 35, True)]
)
def test_a_gtid_is_refused_beyond_the_first_missing_transactions(
    start: int, target: int, is_refused: bool
) -> None:
    store = f"""a full line=x.1.s gtid=1-1-{start} at=100
        l logs line=x.1.s first=0 last=40 at=400 unknown=20.22.200+30.32.300"""
    assert way(store, "-", f"1-1-{target}").startswith("the archive has a gap" if is_refused else "full a")


@pytest.mark.parametrize(
    ("result", "wanted", "warns"),
    [
        ("a until=150 failed=why", "a", True),
        ("a until=0 failed=why", "a", True),
        ("b until=250 failed=why", "a", True),
        ("b until=0 failed=why", "a", False),  # that backup failed, not the log
        ("a until=150 failed=why", "b", False),
        ("a until=200", "a", False),
    ],
)
def test_a_failed_restore_test_on_the_way_is_named(result: str, wanted: str, warns: bool) -> None:
    store = f"""a full name=a line=x.1.s gtid=1-1-10 at=100
        b full name=b line=x.1.s gtid=1-1-20 at=200
        l logs line=x.1.s first=0 last=40 at=400
        p proof of={result}"""
    assert (", failed" in way(store, wanted, "-")) == warns
