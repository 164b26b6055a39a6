"""Tests what the relay keeps from the replica, and that everything else arrives unchanged."""

import struct
import zlib
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.services.replication.replication_agent.errors import StopError
from galera_swarm.services.replication.replication_agent.exactness import Scope, judge
from galera_swarm.services.replication.replication_agent.relay import pass_events
from galera_swarm.services.replication.replication_agent.schema_changes import ddl_in
from galera_swarm.services.replication.replication_agent.snapshot import Coordinates
from galera_swarm.services.replication.replication_agent.stream import (
    GTID,
    HEARTBEAT,
    QUERY,
    QUERY_COMPRESSED,
    Query,
    Rewriter,
)
from galera_swarm.services.replication.replication_agent.zones import Zones

ROWS, XID = 23, 16


def event(kind: int, body: bytes, *, checksum: bool = True) -> bytes:
    data = struct.pack("<IBIIIH", 1, kind, 1, 19 + len(body) + 4 * checksum, 4711, 0) + body
    return data + zlib.crc32(data).to_bytes(4, "little") * checksum


def query(text: bytes, *, kind: int = QUERY, error: int = 0, checksum: bool = True) -> bytes:
    return event(kind, struct.pack("<IIBHH", 7, 0, 4, error, 3) + b"\0\0\0shop\0" + text, checksum=checksum)


def gtid(flags: int, number: int = 5, domain: int = 0) -> bytes:
    return event(GTID, struct.pack("<QIB6x", number, domain, flags))


@pytest.mark.parametrize(
    ("statement", "default", "expected"),
    [
        ("CREATE USER a IDENTIFIED BY 'x'", "shop", False),
        ("create or replace\n role r", "", False),
        ("/* ticket 7 */ GRANT ALL ON shop.* TO a", "shop", False),
        ("-- why\n# and more\nREVOKE ALL ON shop.* FROM a", "shop", False),
        ("/*!50001 DROP USER a */", "", False),
        ("SET STATEMENT sql_mode = '' FOR ALTER USER root ACCOUNT LOCK", "", False),
        ("SET PASSWORD FOR 'root'@'localhost'='*0'", "", False),
        ("SET DEFAULT ROLE r FOR a", "", False),
        ("RENAME USER a TO b", "", False),
        ("CREATE TABLE user (id INT)", "other", True),
        ("RENAME TABLE role TO user", "shop", True),
        ("/* GRANT */ DROP TABLE grants", "shop", True),
        ("CREATE DEFINER=`root`@`%` PROCEDURE `other`.`p`() DO 1", "shop", False),
        ("CREATE DEFINER=`a PROCEDURE other.`@`%` PROCEDURE `shop`.`p`() DO 1", "other", True),
        ("CREATE DEFINER=`root`@`%` AGGREGATE FUNCTION `f`() RETURNS INT RETURN 1", "other", False),
        ("CREATE OR REPLACE DEFINER=root@10.0.0.1 EVENT IF NOT EXISTS other . e ON SCHEDULE", "shop", False),
        ("CREATE DEFINER=`root`@`%` TRIGGER t BEFORE INSERT ON x FOR EACH ROW CALL other.p()", "shop", True),
        ("DROP PROCEDURE IF EXISTS p", "shop", True),
        ("DROP PROCEDURE IF EXISTS p", "other", False),
        ("ALTER EVENT mysql.e DISABLE", "shop", False),
        ("CREATE DATABASE /*!32312 IF NOT EXISTS*/ `other`", "other", False),
        ("DROP SCHEMA shop", "other", True),
        ("DROP DATABASE `grö``ße`", "", True),
        ("ALTER DATABASE CHARACTER SET latin1", "other", False),
        ("ALTER DATABASE DEFAULT CHARACTER SET latin1", "shop", True),
        ("BEGIN", "other", True),
    ],
)
def test_statements(statement: str, default: str, expected: bool) -> None:
    assert bool(judge(statement, default, Scope(["shop", "grö`ße"]))) is expected


def test_without_a_list_all_but_the_systems_databases_are_wanted() -> None:
    assert [bool(judge("DROP PROCEDURE p", name, Scope())) for name in ("other", "sys")] == [True, False]


@pytest.mark.parametrize("checksum", [True, False])
@pytest.mark.parametrize("is_compressed", [True, False])
def test_a_blanked_event_keeps_its_length_and_expects_no_error(checksum: bool, is_compressed: bool) -> None:
    text = b"GRANT ALL ON *.* TO a"
    body, kind = (b"\x81\x15" + zlib.compress(text), QUERY_COMPRESSED) if is_compressed else (text, QUERY)
    taken = Rewriter(Scope(), 9).take(query(body, kind=kind, error=1396, checksum=checksum))
    assert taken == [query(b"#".ljust(len(body)), checksum=checksum)]


def test_create_table_select_becomes_a_repeatable_statement_and_a_transaction() -> None:
    rewriter = Rewriter(Scope(), 9)
    rest = [event(ROWS, b"rows"), event(XID, b"12345678")]
    taken = [
        event
        for given in (gtid(32), query(b"CREATE TABLE `t` (id INT)"), *rest)
        for event in rewriter.take(given)
    ]
    assert Query(taken[1]).text == b"CREATE OR REPLACE TABLE `t` (id INT)"
    number = int.from_bytes(taken[0][19:27], "little")
    assert [taken[0], *taken[2:]] == [gtid(33, number, 9), gtid(0), *rest]


def in_zone(zone: bytes, text: bytes) -> bytes:
    variables = b"\0\0\0\0\0\6\3std\4\41\0\41\0\10\0\5" + bytes([len(zone)]) + zone + b"\7\0\0"
    return event(QUERY, struct.pack("<IIBHH", 7, 0, 4, 0, len(variables)) + variables + b"shop\0" + text)


ALTER = b"ALTER TABLE t MODIFY d TIMESTAMP"
EVENT = b"CREATE EVENT e ON SCHEDULE AT '2036-01-01' DO DO 1"


@pytest.mark.parametrize(
    ("zones", "given", "expected"),
    [
        (Zones(), (b"SYSTEM", ALTER), (b"SYSTEM", b"SET STATEMENT time_zone = 'SYSTEM' FOR " + ALTER)),
        (Zones(), (b"-05:00", ALTER), (b"-05:00", b"SET STATEMENT time_zone = '-05:00' FOR " + ALTER)),
        (Zones("+09:00"), (b"SYSTEM", EVENT), (b"+09:00", EVENT)),
        (Zones("Europe/Rome", frozenset({"Europe/Rome"})), (b"SYSTEM", EVENT), (b"Europe/Rome", EVENT)),
    ],
)
def test_ddl_keeps_its_time_zone(
    zones: Zones, given: tuple[bytes, bytes], expected: tuple[bytes, bytes]
) -> None:
    assert Rewriter(Scope(), 9, zones).take(in_zone(*given)) == [in_zone(*expected)]


@pytest.mark.parametrize(
    ("rewriter", "given"),
    [
        (Rewriter(Scope(), 9, Zones("")), in_zone(b"SYSTEM", ALTER)),
        (Rewriter(Scope(), 9, keeps_lengths=True), in_zone(b"-05:00", ALTER)),
        (Rewriter(Scope(), 9), query(ALTER, error=1317)),
    ],
)
def test_ddl_that_cannot_be_repeated_names_its_table(rewriter: Rewriter, given: bytes) -> None:
    with pytest.raises(StopError, match=r"ALTER TABLE t .* --table shop\.t`"):
        rewriter.take(given)


@pytest.mark.parametrize(
    ("rewriter", "fix"),
    [
        (Rewriter(Scope(), 9, Zones("")), "default_time_zone='REGION/CITY'"),
        (Rewriter(Scope(), 9, Zones(""), keeps_lengths=True), "default_time_zone='REGION/CITY'"),
        (Rewriter(Scope(), 9, Zones("Europe/Rome"), keeps_lengths=True), "by the same name"),
    ],
)
def test_a_stop_at_a_time_zone_names_the_setting(rewriter: Rewriter, fix: str) -> None:
    with pytest.raises(StopError, match=fix):
        rewriter.take(in_zone(b"SYSTEM", EVENT))


class FakeSocket:
    def __init__(self, data: bytes = b"", piece: int = 1) -> None:
        self.data, self._piece, self._at = data, piece, 0

    def recv(self, _most: int) -> bytes:
        self._at += self._piece
        return self.data[self._at - self._piece : self._at]

    def sendall(self, data: bytes) -> None:
        self.data += data


def relayed(payloads: list[bytes], piece: int) -> tuple[bytes, bytes]:
    numbered = enumerate(payloads, start=1)
    sent = b"".join(
        len(event).to_bytes(3, "little") + bytes([number % 256]) + event for number, event in numbered
    )
    replica = FakeSocket()
    with suppress(EOFError):
        pass_events(FakeSocket(sent, piece), replica, Rewriter(Scope(), 9))
    return sent, replica.data


GROUPS = st.sampled_from(
    [
        [gtid(33), query(b"CREATE TABLE t (id INT)")],
        [gtid(32), event(ROWS, b"held back for one event")],
        [gtid(0), query(b"BEGIN"), event(ROWS, b"GRANT ALL"), event(XID, b"12345678")],
    ]
)


@given(st.lists(GROUPS, max_size=120), st.integers(1, 400))
def test_other_events_arrive_unchanged_however_they_are_cut(groups: list[list[bytes]], piece: int) -> None:
    sent, arrived = relayed([*(b"\0" + event for group in groups for event in group), b"\xfe\0\0\2\0"], piece)
    assert arrived == sent


@pytest.mark.parametrize("checksum", [True, False])
def test_a_heartbeat_is_never_behind_statements_that_have_grown(checksum: bool) -> None:
    heartbeat = event(HEARTBEAT, b"log.000001", checksum=checksum)
    arrived = relayed([b"\0" + heartbeat], 100)[1][5:]
    body = heartbeat[:13] + b"\xff" * 4 + heartbeat[17 : 19 + 10]
    assert arrived == body + zlib.crc32(body).to_bytes(4, "little") * checksum
    assert Rewriter(Scope(), 9, keeps_lengths=True).take(heartbeat) == [heartbeat]


def in_mode(text: str, sql_mode: int) -> bytes:
    return event(
        QUERY, struct.pack("<IIBHHBIBQ", 7, 0, 4, 0, 14, 0, 0, 1, sql_mode) + b"shop\0" + text.encode()
    )


@pytest.mark.parametrize(
    ("sql_mode", "statement"),
    [
        (1 << 20, r"ALTER TABLE t ADD a TEXT DEFAULT 'C:\', ADD b TEXT DEFAULT UUID() COMMENT 'x'"),
        (1 << 2, r'ALTER TABLE t ADD "a\" INT, ADD b TEXT DEFAULT UUID(), ADD "c" INT'),
        (1 << 10, "ALTER TABLE [t] ADD [it's] INT, ADD b TEXT DEFAULT UUID() COMMENT 'x'"),
        (0, r"ALTER TABLE t ADD a TEXT DEFAULT '\'', ADD b TEXT DEFAULT UUID() COMMENT 'x'"),
        (0, "ALTER TABLE t ADD a INT DEFAULT (2*/* it's */3), ADD b TEXT DEFAULT UUID() COMMENT 'x'"),
    ],
    ids=["NO_BACKSLASH_ESCAPES", "ANSI_QUOTES", "MSSQL", "escaped quote", "comment after a star"],
)
def test_quoting_does_not_hide_a_random_default(sql_mode: int, statement: str) -> None:
    with pytest.raises(StopError, match="its own values") as stopped:
        Rewriter(Scope(), 9).take(in_mode(statement, sql_mode))
    assert stopped.value.tables == [("shop", "t")]
    assert Rewriter(Scope(), 9).take(in_mode(statement.replace("UUID()", "'UUID()'"), sql_mode))


def test_a_copy_reads_names_in_their_sql_mode() -> None:
    events = [b"\0" + in_mode("TRUNCATE [my table]", 1 << 10)]
    ((_, statement),) = ddl_in(events, Coordinates(1, 4, "log.1"), Coordinates(2, 4, "log.2"), 4)
    assert statement.may_change("shop", "my table")


def test_the_rest_of_a_large_event_is_not_taken_for_an_event() -> None:
    first = (b"\0" + event(ROWS, b"")).ljust(0xFFFFFF, b"x")
    sent, arrived = relayed([first, b"\0" + query(b"DROP USER a")], 1 << 22)
    assert arrived == sent


def test_all_before_a_refused_statement_arrives_and_nothing_after_it() -> None:
    events = [gtid(0), event(ROWS, b"rows"), query(b"DELETE FROM t"), event(XID, b"12345678")]
    packets = [
        (len(event) + 1).to_bytes(3, "little") + bytes([n, 0]) + event for n, event in enumerate(events, 1)
    ]
    replica = FakeSocket()
    with pytest.raises(StopError):
        pass_events(FakeSocket(b"".join(packets), 1 << 16), replica, Rewriter(Scope(), 9))
    assert replica.data == b"".join(packets[:2])


@pytest.mark.parametrize(
    ("collation", "encoding", "database"),
    [(8, "cp1252", "größe"), (51, "cp1251", "магазин"), (45, "utf-8", "größe"), (2304, "utf-8", "магазин")],
)
def test_a_statement_is_read_in_its_clients_character_set(collation, encoding, database) -> None:
    variables = b"\0" + bytes(4) + b"\6\3std" + struct.pack("<BHHH", 4, collation, 45, 45)
    text = f"DROP PROCEDURE `{database}`.p".encode(encoding)
    logged = event(QUERY, struct.pack("<IIBHH", 7, 0, 0, 0, len(variables)) + variables + b"\0" + text)
    (sent,) = Rewriter(Scope([database]), 9).take(logged)
    assert Query(sent).text == text
