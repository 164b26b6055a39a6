"""The parts of a copy that need no server: the protocol, batches, definitions and the search for DDL."""

import io
import struct
import zlib
from collections.abc import Sequence
from types import SimpleNamespace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.services.replication.replication_agent.catalog import Column, Name, Table
from galera_swarm.services.replication.replication_agent.copying_rows import batches
from galera_swarm.services.replication.replication_agent.copying_schema import disabled, for_mariadb
from galera_swarm.services.replication.replication_agent.errors import ReplicationError, SqlError
from galera_swarm.services.replication.replication_agent.schema_changes import (
    Statement,
    changed_before,
    ddl_in,
)
from galera_swarm.services.replication.replication_agent.server import Server
from galera_swarm.services.replication.replication_agent.snapshot import Coordinates
from galera_swarm.services.replication.replication_agent.wire import fields, raw_rows

FULL = 0xFFFFFF
END = b"\xfe\0\0\0\0"
NAME = Name("shop", "orders")
SHORT = Table(name=NAME, engine="InnoDB", size=0, columns=[Column("id", "int")])
LONG = Table(name=NAME, engine="InnoDB", size=0, columns=[Column("id", "int"), Column("b", "longblob")])


def encoded(*values: bytes | None) -> bytes:
    def length(size: int) -> bytes:
        if size < 251:
            return bytes([size])
        mark, width = (0xFC, 2) if size < 1 << 16 else (0xFD, 3) if size < 1 << 24 else (0xFE, 8)
        return bytes([mark]) + size.to_bytes(width, "little")

    return b"".join(b"\xfb" if value is None else length(len(value)) + value for value in values)


def framed(*payloads: bytes) -> bytes:
    pieces = [payload[at : at + FULL] for payload in payloads for at in range(0, len(payload) + 1, FULL)]
    return b"".join(len(piece).to_bytes(3, "little") + b"\0" + piece for piece in pieces)


def rows_from(stream: bytes) -> list[bytes]:
    """Reads rows through a fake connection that returns one column and then this stream."""
    answer = io.BytesIO(framed(b"\x01", b"a column", END) + stream)
    fake: Any = SimpleNamespace(_execute_command=lambda *_: None, _rfile=answer)
    return list(raw_rows(Server("source", fake), "SELECT"))


@given(st.lists(st.none() | st.binary() | st.sampled_from([250, 251, 65535, 65536]).map(bytes)))
def test_values_are_read_as_they_were_sent(values: list[bytes | None]) -> None:
    assert fields(encoded(*values)) == values


@pytest.mark.parametrize("size", [FULL - 5, FULL - 4, FULL - 3, FULL + 1, 2 * FULL - 9])
def test_a_row_may_span_packets(size: int) -> None:
    rows = [encoded(bytes(size)), encoded(b"next")]
    assert [len(row) for row in rows_from(framed(*rows, END))] == [len(row) for row in rows]


@pytest.mark.parametrize("size", [10, FULL + 10])
@pytest.mark.parametrize("missing", [1, 9, 10, 12, 19])
def test_a_result_that_is_cut_off_is_never_taken_for_complete(size: int, missing: int) -> None:
    with pytest.raises(SqlError, match="connection was lost"):
        rows_from(framed(encoded(bytes(size)), END)[:-missing])


def test_an_error_among_the_rows_is_raised() -> None:
    with pytest.raises(SqlError, match="source: Query execution was interrupted") as caught:
        rows_from(framed(encoded(b"1"), b"\xff\x25\x05#70100Query execution was interrupted"))
    assert caught.value.code == 1317


@given(st.lists(st.sampled_from([1, 250, 251, 3000, 65536]), max_size=30))
def test_batches_keep_every_row_in_order(sizes: list[int]) -> None:
    rows = [bytes([65 + n]) * size for n, size in enumerate(sizes)]
    made = list(batches(SHORT, map(encoded, rows), 1 << 19))
    assert [row for batch in made for row in batch.values.split(b"),(")] == rows
    assert all(len(batch.values) < 1 << 19 for batch in made)


def test_long_values_are_quoted_and_a_large_row_travels_alone() -> None:
    rows = [encoded(b"1", b"a'\\"), encoded(b"2", bytes(2000)), encoded(b"3", None), encoded(b"4", b"")]
    large, rest = batches(LONG, rows, 4096)
    assert list(large.large) == [b"2", bytes(2000)]
    assert rest.values == b"1,'a\\'\\\\'),(3,NULL),(4,''"


def test_a_row_that_the_source_could_not_format_is_an_error() -> None:
    with pytest.raises(ReplicationError, match=r"`shop`\.`orders` exceeds the source's max_allowed_packet"):
        list(batches(SHORT, [encoded(None)], 4096))


@pytest.mark.parametrize("status", ["ENABLE", "DISABLE", "DISABLE ON SLAVE", "DISABLE ON REPLICA"])
@pytest.mark.parametrize("name", ["`e`", "` ON COMPLETION PRESERVE ENABLE`", '"it\'s"'])
def test_only_the_status_of_an_event_changes(status: str, name: str) -> None:
    event = (
        f"CREATE DEFINER=`a`@`%` EVENT {name} ON SCHEDULE AT '2030-01-01 00:00:00' ON COMPLETION {{}}"
        " DO SELECT ' ON COMPLETION PRESERVE ENABLE'"
    )
    shown = event.format(f"NOT PRESERVE {status}").encode()
    assert disabled(shown).decode() == event.format("NOT PRESERVE DISABLE")
    assert disabled(shown, preserve=True).decode() == event.format("PRESERVE DISABLE")


def test_mysql_columns_stay_invisible_and_constraints_unenforced() -> None:
    shown = (
        b"CREATE TABLE `t` (\n  `a` int DEFAULT NULL /*!80023 INVISIBLE */ COMMENT 'x',\n"
        b"  CONSTRAINT `c` CHECK ((`a` > 0)),\n  CONSTRAINT `d` CHECK ((`a` > 1)) /*!80016 NOT ENFORCED */\n)"
    )
    assert for_mariadb(shown) == (
        b"CREATE TABLE `t` (\n  `a` int DEFAULT NULL INVISIBLE COMMENT 'x',\n"
        b"  CONSTRAINT `c` CHECK ((`a` > 0))\n)"
    )


@pytest.mark.parametrize(
    ("database", "text", "name", "expected"),
    [
        ("shop", b"ALTER TABLE orders ADD x INT", "orders", True),
        ("", b"/* tool */ rename table `Shop`.`ORDERS` to b", "orders", True),
        ("shop", b"SET STATEMENT lock_wait_timeout=1 FOR TRUNCATE/*!50000orders*/", "orders", True),
        ("shop", b"ALTER TABLE p EXCHANGE PARTITION p0 WITH TABLE orders", "orders", True),
        ("shop", b"DROP TABLE `a``b`", "a`b", True),
        ("shop", b"TRUNCATE caf\xe9", "café", True),
        ("", b"DROP DATABASE shop", "", True),
        ("shop", b"TRUNCATE orders_old", "orders", False),
        ("shop", b"TRUNCATE old_orders", "orders", False),
        ("other", b"TRUNCATE orders", "orders", False),
        ("shop", b"GRANT CREATE ON orders TO a", "orders", False),
        ("shop", b"ANALYZE TABLE orders", "orders", False),
        ("shop", b"CREATE TABLE scratch LIKE orders", "orders", False),
        ("shop", b"CREATE VIEW v AS SELECT * FROM orders", "orders", False),
        ("shop", b"CREATE TABLE totals (orders INT)", "orders", False),
        ("shop", b"CREATE TRIGGER t BEFORE INSERT ON orders FOR EACH ROW DO 1", "orders", True),
        ("shop", b"BEGIN", "", False),
    ],
)
def test_which_statements_may_change_a_table(database: str, text: bytes, name: str, expected: bool) -> None:
    statement = Statement(database, text)
    assert (statement.is_ddl and statement.may_change("shop", name)) == expected


def event(kind: int, end: int, body: bytes, trailer: int) -> bytes:
    whole = struct.pack("<IBIIIH", 0, kind, 1, 19 + len(body) + trailer, end, 0) + body
    return b"\0" + whole + struct.pack("<I", zlib.crc32(whole))[:trailer]


def query(end: int, text: bytes, trailer: int, kind: int = 2) -> bytes:
    return event(kind, end, struct.pack("<IIBHH", 1, 0, 4, 0, 3) + b"\1\2\3shop\0" + text, trailer)


@pytest.mark.parametrize("trailer", [0, 4])
def test_ddl_is_found_across_files_and_counts_only_before_the_table_was_read(trailer: int) -> None:
    def at(number: int, offset: int) -> Coordinates:
        return Coordinates.of(f"log.{number:06}", offset)

    events: Sequence[bytes] = [
        query(500, b"BEGIN", trailer),
        query(600, b"TRUNCATE a", trailer),
        event(4, 700, struct.pack("<Q", 4) + b"log.1000000", trailer),
        query(100, b"\x81\x0a" + zlib.compress(b"TRUNCATE b"), trailer, kind=165),
        query(200, b"TRUNCATE c", trailer),
        query(300, b"TRUNCATE d", trailer),
    ]
    changes = list(ddl_in(events, at(999999, 400), at(1000000, 200), trailer))
    assert [statement.text for _, statement in changes] == [b"TRUNCATE a", b"TRUNCATE b", b"TRUNCATE c"]
    read_at = {Name("shop", name): at(1000000, 100) for name in "abc"}
    assert list(changed_before(changes, read_at)) == [Name("shop", "a"), Name("shop", "b")]
