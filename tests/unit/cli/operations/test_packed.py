"""`sql` does not report a truncated dump as loaded."""

import gzip
import io

import pytest

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.shell.packed import unpacked

BEGINNING = b"/*M!999999 sandbox */\n-- MariaDB dump 10.19\nINSERT INTO t VALUES (1);\n"
WHOLE = BEGINNING + b"-- Dump completed on 2027-01-05 12:00:00\n"


def source(data: bytes) -> io.BufferedReader:
    return io.BufferedReader(io.BytesIO(data))


@pytest.mark.parametrize("pack", [bytes, gzip.compress])
@pytest.mark.parametrize(
    ("whole_lines", "rest"),
    [(BEGINNING, b""), (BEGINNING, b"INSERT INTO t VALUES (2)"), (WHOLE + b"-- MySQL dump 10.13\n", b"")],
    ids=["between lines", "within a line", "the second of two"],
)
def test_a_truncated_dump_fails_and_its_half_line_is_not_run(pack, whole_lines: bytes, rest: bytes) -> None:
    passed = []
    with pytest.raises(OperationError, match="truncated dump"):
        passed += unpacked(source(pack(whole_lines + rest)))
    assert b"".join(passed) == whole_lines


@pytest.mark.parametrize("data", [WHOLE, WHOLE.rstrip(), WHOLE * 2, WHOLE + b"DO 1", b"DO 1", b""])
def test_other_input_passes_unchanged(data: bytes) -> None:
    assert b"".join(unpacked(source(data))) == data
