"""Tests which windows of the log await a restore test, and what `backups` shows for each."""

import pytest

from galera_swarm.services.backup.backup_agent import windows
from galera_swarm.services.backup.backup_agent.catalogue import Keep
from galera_swarm.services.backup.backup_agent.retention import expired
from galera_swarm.services.backup.backup_agent.throttle import share_of_time
from galera_swarm.services.backup.backup_agent.tidy import next_portion
from tests.unit.services.backup.made import catalogue

STORE = """\
a full name=a at=100 gtid=1-1-10 line=x.1.s
b full name=b at=200 gtid=1-1-20 line=x.1.s
rb rows of=b gtid=1-1-22
c full name=c at=300 gtid=1-1-30 line=x.1.s
l logs at=400 first=0 last=40 line=x.1.s
"""
A, B = "pa proof of=a until=200 gtid=1-1-22\n", "pb proof of=b until=300 gtid=1-1-30\n"
BROKEN = "pf proof of=b until=250 gtid=1-1-25 failed=it%2C%20stops\n"


@pytest.mark.parametrize(
    ("results", "still_open", "restorable", "proven"),
    [
        ("", "abc", [400, 400, 400], [0, 0, 0]),
        ("p proof of=a until=190 gtid=1-1-21", "abc", [400, 400, 400], [190, 0, 0]),
        (B, "ac", [400, 400, 400], [0, 300, 0]),
        (A + B + "pc proof of=c until=400 gtid=1-1-40", "", [400, 400, 400], [400, 400, 400]),
        (A + BROKEN, "c", [250, 250, 400], [250, 250, 0]),
        (A + BROKEN.replace("failed", "retry failed"), "bc", [250, 250, 400], [250, 250, 0]),
        (A + BROKEN + B, "c", [400, 400, 400], [300, 300, 0]),
        (A + "p proof of=b until=0 gtid=1-1-20 failed=unreadable", "c", [400, 0, 400], [200, 0, 0]),
    ],
)
def test_how_far_each_backup_leads(
    results: str, still_open: str, restorable: list[int], proven: list[int]
) -> None:
    found = catalogue(STORE + results)
    reaches = [windows.reaches(found)[name] for name in "abc"]
    assert "".join(entry.id for entry in found.backups if windows.is_open(found, entry)) == still_open
    assert [reach[:3] for reach in reaches] == list(zip([400] * 3, restorable, proven, strict=True))


@pytest.mark.parametrize("result", [B, BROKEN])
def test_a_test_result_covers_nothing_beyond_the_remaining_logs(result: str) -> None:
    without_logs = STORE.partition("l logs")[0]
    assert windows.reaches(catalogue(without_logs + result))["b"][:3] == (200, 200, 200)


def test_retention_keeps_the_latest_test_result_and_foreign_snapshots() -> None:
    found = catalogue(STORE + B + BROKEN + "s state")
    assert expired(found, Keep(3, 7, 0, 0), now=500, since=0, running_from=0) == {"pb"}
    assert windows.reaches(found)["b"].failed == "it, stops"


@pytest.mark.parametrize(("results", "gone"), [(B, {"b", "c"}), (BROKEN, set())])
def test_retention_keeps_a_failed_window_and_the_backup_after_it(results: str, gone: set[str]) -> None:
    found = catalogue(f"{STORE}{results}d full name=d at=350 gtid=1-1-35 line=x.1.s")
    assert expired(found, Keep(1, 1, 0, 0), now=500, since=0, running_from=0) & set("abcd") == gone


@pytest.mark.parametrize(("fixed", "mib_a_second"), [(1, 50), (31, 50), (120, 10)])
def test_repacking_takes_most_of_a_prune_however_long_the_rest_takes(fixed: int, mib_a_second: int) -> None:
    portion = 256
    for _ in range(10):
        portion = next_portion(portion, fixed + portion / mib_a_second, fixed)
    assert fixed <= portion / mib_a_second <= max(30, 2 * fixed)


def test_a_restore_test_yields_only_to_a_busy_member() -> None:
    assert [share_of_time(load, cores=2) for load in (0, 0.25, 1, 50)] == [1, 1, 0.1, 0.1]
