"""A backup's checksums: their position, their stored forms and their memory."""

import json
import re
import tracemalloc
from pathlib import Path

import pytest

from galera_swarm.services.backup.backup_agent import tables
from galera_swarm.services.backup.backup_agent.errors import BrokenError


class FakeMember:
    """Has tables of 20 FLOAT columns. One answer to SHOW STATUS is that of another session."""

    name = "galera-1"

    def __init__(self, count: int = 0, replaced: int = 0) -> None:
        self._replaced, self.rows, self.last_sum = replaced, "5", ""
        self.before = self.after = range(count)

    def stream(self, statements, seconds=None, *, force=False):
        if isinstance(statements, str):
            has_columns = "information_schema.columns" in statements
            for n in self.before if has_columns else self.after:
                yield ["d", f"t{n}", "BASE TABLE", "InnoDB", "", "16", *["0"] * has_columns]
                for place in range(1, 21 * has_columns):
                    yield ["d", f"t{n}", f"c{place}", "NEVER", "float", "0", str(place)]
            return
        offsets = []
        for statement in statements:
            offsets += ["400"] * statement.count("SHOW STATUS")
            if index := re.match(r"SELECT (\d+)", statement):
                self.last_sum = statement
                yield [index[1], "1", self.rows, "0"]
        offsets[self._replaced] = "900"
        yield from (["Binlog_snapshot_position", offset] for offset in offsets)

    def value(self, statement, seconds):
        return "1-1-4" if ", 400)" in statement else "1-1-9"


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "rows"


@pytest.mark.parametrize("replaced", [0, -1])
def test_another_sessions_show_status_does_not_move_the_position(replaced: int, path: Path) -> None:
    assert str(tables.record(FakeMember(replaced=replaced), 1, path)[1]) == "1-1-4"


def test_a_float_is_checksummed_in_full_unless_an_earlier_release_recorded_it(path: Path) -> None:
    tables.record(member := FakeMember(1), 1, path)
    assert "CRC32(CAST(`c1` AS DOUBLE))" in member.last_sum
    earlier = json.loads(path.read_text())
    del earlier["tables"][0]["floats"]
    path.write_text(json.dumps(earlier))
    tables.compare(member, path)
    assert "CRC32(`c1`)" in member.last_sum


@pytest.mark.parametrize(
    ("stored", "sizes"),
    [
        pytest.param(lambda _: "d.t0\t5\nd.t1\t5\n", {}, id="0.2.0"),
        pytest.param(
            lambda text: json.dumps(json.loads(text)), {("d", "t0"): 16, ("d", "t1"): 16}, id="0.4.0"
        ),
        pytest.param(lambda text: text, {("d", "t0"): 16, ("d", "t1"): 16}, id="0.5.0"),
    ],
)
def test_each_stored_form_reveals_lost_rows_and_tables(path: Path, stored, sizes) -> None:
    tables.record(member := FakeMember(2), 1, path)
    path.write_text(stored(path.read_text()))
    assert tables.compare(member, path).compared == 2
    assert tables.sizes(path) == sizes
    member.rows = "4"
    with pytest.raises(BrokenError, match="`t1` has 4 rows"):
        tables.compare(member, path)
    with pytest.raises(BrokenError, match=r"lacks tables.*t1"):
        tables.compare(FakeMember(1), path)


def test_tables_that_are_dropped_or_created_meanwhile_are_named(path: Path) -> None:
    member = FakeMember(2)
    member.after = range(1, 3)
    tables.record(member, 1, path)
    found = tables.compare(member, path)
    assert (found.compared, found.skipped) == (1, ["`d`.`t0`", "`d`.`t2`"])


def test_a_further_table_takes_only_a_few_hundred_bytes(path: Path) -> None:
    peaks = []
    for member in (FakeMember(60), FakeMember(600)):
        tracemalloc.start()
        tables.record(member, 1, path)
        tables.compare(member, path)
        peaks.append(tracemalloc.get_traced_memory()[1])
        tracemalloc.stop()
    assert (peaks[1] - peaks[0]) / 540 < 500
