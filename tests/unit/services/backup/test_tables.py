"""The position at which a backup's checksums were taken."""

import pytest

from services.backup.backup_agent import tables


class FakeMember:
    """Has no tables. One answer to SHOW STATUS is that of another session."""

    name = "galera-1"

    def __init__(self, replaced: int) -> None:
        self._replaced = replaced

    def query(self, statements, seconds=None, *, force=False):
        offsets = ["400"] * statements.count("SHOW STATUS")
        if offsets:
            offsets[self._replaced] = "900"
        file = ["Binlog_snapshot_file", "log.000001"]
        return [row for offset in offsets for row in (file, ["Binlog_snapshot_position", offset])]

    def value(self, statement, seconds):
        return "1-1-4" if ", 400)" in statement else "1-1-9"


@pytest.mark.parametrize("replaced", [0, -1])
def test_another_sessions_show_status_does_not_move_the_position(replaced: int) -> None:
    assert str(tables.record(FakeMember(replaced), 1)[1][1]) == "1-1-4"


def test_a_float_is_checksummed_in_full_unless_an_earlier_release_recorded_it() -> None:
    listed, columns = ["d", "t", "BASE TABLE", "InnoDB", "", "1"], ["d", "t", "v", "NEVER", "float", ""]
    assert "CRC32(CAST(`v` AS DOUBLE))" in tables._summing(0, *tables._described([listed], [columns]))
    earlier = '{"format": 1, "tables": [{"schema": "d", "name": "t", "columns": ["v"]}]}'
    assert "CRC32(`v`)" in tables._summing(0, *tables._recorded(earlier, []))
