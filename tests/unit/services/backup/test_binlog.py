"""Tests which bytes of the archived binary log a restore replays."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.services.agent_common.gtid import Gtid, parse_position, without
from galera_swarm.services.backup.backup_agent import binlog
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.plan import Target
from galera_swarm.services.backup.backup_agent.selection import Selection
from tests.unit.services.backup.made import DESCRIPTION, event, log, transaction

LOCAL = 2


def selected(
    files: list[bytes], start: str, local: int | None = LOCAL, *, number: int = 0, moment: int | None = None
) -> bytes:
    position = parse_position(start)
    selection = Selection(position.get(1, Gtid(1, 1, 0)), without(position.values(), 1, LOCAL))
    selection.aim(Target(gtid=Gtid(1, 1, number) if number else None, moment=moment))
    return b"".join(data[a:b] for data in files for a, b in selection.select(data, local))


@given(
    st.lists(
        st.tuples(st.sampled_from([1, 1, 1, LOCAL, 7]), st.binary(max_size=30), st.booleans()), max_size=25
    ),
    st.data(),
)
def test_overlapping_logs_give_each_replicated_transaction_once_and_byte_for_byte(
    written: list[tuple[int, bytes, bool]], data: st.DataObject
) -> None:
    numbers, positions, logged = dict.fromkeys((1, LOCAL, 7), 0), [""], []
    for domain, rows, is_ddl in written:
        numbers[domain] += 1
        logged.append(transaction(f"{domain}-1-{numbers[domain]}", rows, is_ddl=is_ddl))
        positions.append(
            ",".join(f"{domain_id}-1-{number}" for domain_id, number in numbers.items() if number)
        )
    backup = data.draw(st.integers(0, len(logged)))
    files, covered = [], backup
    while covered < len(logged):  # each file is another member's, and may begin earlier
        first, covered = data.draw(st.integers(0, covered)), data.draw(st.integers(covered + 1, len(logged)))
        files.append(log(positions[first], logged[first:covered]))
    stops = [index + 1 for index in range(backup, len(logged)) if written[index][0] == 1]
    stop = data.draw(st.sampled_from([*stops, 0]))
    number = parse_position(positions[stop])[1].number if stop else 0
    wanted = [logged[index] for index in range(backup, stop or len(logged)) if written[index][0] != LOCAL]
    assert selected(files, positions[backup], number=number) == b"".join(wanted)


def test_of_logs_that_do_not_name_their_local_domain_only_the_clusters_is_replayed() -> None:
    ours = transaction("1-1-6")
    assert selected([log("1-1-5,2-1-9", [transaction("2-1-10"), ours])], "1-1-5", local=None) == ours


def test_a_moment_ends_before_the_first_later_transaction() -> None:
    logged = [transaction(f"1-1-{n}", time=time) for n, time in enumerate((10, 20, 21, 20), start=1)]
    assert selected([log("", logged[:3]), log("1-1-3", logged[3:])], "", moment=20) == b"".join(logged[:2])


@pytest.mark.parametrize("moment", [20, 49])
def test_a_moment_during_ddl_is_refused_with_both_choices(moment: int) -> None:
    logged = [transaction("1-1-1", time=10), transaction("1-1-2", time=20, is_ddl=True, duration=30)]
    with pytest.raises(BackupError, match="--to 1-1-1 to stop before it, or --to 1-1-2 to include it"):
        selected([log("", logged)], "", moment=moment)


@pytest.mark.parametrize(
    ("gtid", "duration", "moment", "count"),
    [("1-1-2", 30, 19, 1), ("1-1-2", 30, 50, 2), ("1-1-2", -5, 20, 2), ("7-1-1", 30, 30, 2)],
    ids=["before", "after", "false timestamp", "replicated late"],
)
def test_other_moments_near_ddl_are_restored(gtid: str, duration: int, moment: int, count: int) -> None:
    logged = [transaction("1-1-1", time=10), transaction(gtid, time=20, is_ddl=True, duration=duration)]
    assert selected([log("", logged)], "", moment=moment) == b"".join(logged[:count])


@pytest.mark.parametrize("listed", ["1-1-9", ""], ids=["listed", "after an SST"])
def test_missing_transactions_are_never_skipped(listed: str) -> None:
    with pytest.raises(BackupError, match="transactions 7 to 9 are missing"):
        selected([log("1-1-5", [transaction("1-1-6")]), log(listed, [transaction("1-1-10")])], "1-1-5")


@given(st.booleans(), st.data())
def test_a_transaction_that_a_crash_cut_short_is_left_out(is_ddl: bool, data: st.DataObject) -> None:
    whole, last = transaction("1-1-1"), transaction("1-1-2", is_ddl=is_ddl)
    kept = data.draw(st.integers(0, len(last)))
    assert selected([log("", [whole, last[:kept]], is_closed=False)], "") == whole + last * (
        kept == len(last)
    )


def test_the_text_of_a_huge_statement_is_not_replayed(tmp_path: Path) -> None:
    plain, rows = transaction("1-1-1"), event(23, b"rows")
    data = log("", [plain.replace(rows, event(binlog.ANNOTATE, bytes(3 << 20)) + rows)])
    binlog.write_relay_log(data, Selection(Gtid(1, 1, 0)).select(data, LOCAL), tmp_path / "relay")
    assert (tmp_path / "relay").read_bytes() == DESCRIPTION + plain


@pytest.mark.parametrize(
    ("content", "words"),
    [
        (b"", "is not a binary log"),
        (DESCRIPTION + event(binlog.START_ENCRYPTION), "encrypted"),
        (log("", [transaction("1-1-1"), event(binlog.INCIDENT)]), "incident"),
    ],
)
def test_what_cannot_be_replayed_is_refused(tmp_path: Path, content: bytes, words: str) -> None:
    (tmp_path / "log").write_bytes(content)
    with pytest.raises(BackupError, match=words), binlog.opened(tmp_path / "log") as data:
        Selection(Gtid(1, 1, 0)).select(data, LOCAL)


@pytest.mark.parametrize(
    ("files", "outcome"),
    [
        ({1400: [1100, 99999, 1200], 1700: [1450, 1600]}, "1-1-4 at 1450"),
        ({1400: [1100, 99999], 1700: [1600]}, "1-1-2 at 1400"),
        ({1700: [1100, 99999, 1200, 1600]}, "1-1-3 at 1200"),
        ({1510: [1490], 1700: [5, 1600]}, "1-1-1 at 1490"),
        ({1510: [1490], 1700: [99999]}, "1-1-1 at 1490"),
        ({1700: [1490, 1501, 1497]}, "1-1-1 at 1490"),
        ({1500: [1490, 1501]}, "1-1-1 at 1490"),
        ({1700: [1490, 99999, 5, 1600]}, "Use --to 1-1-1 to stop before it, or --to 1-1-3 to include it"),
    ],
)
def test_a_timestamp_that_cannot_be_true_does_not_decide(files: dict[int, list[int]], outcome: str) -> None:
    """files: the times of their transactions, by when they were closed. The target is 1500."""
    selection, number = Selection(Gtid(1, 1, 0)), 0
    selection.aim(Target(moment=1500))
    try:
        for closed, times in files.items():
            logged = [transaction(f"1-1-{number + n}", time=time) for n, time in enumerate(times, start=1)]
            selection.select(log(f"1-1-{number}", logged), LOCAL, closed)
            number += len(times)
        result = f"{selection.last} at {selection.time}"
    except BackupError as exc:
        result = str(exc)
    assert result.endswith(outcome)
