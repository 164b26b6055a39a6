"""DDL statements in a binary log, and the target for just before each."""

import struct
import zlib

import pytest

from services.backup.backup_agent import binlog
from services.backup.backup_agent.gtid import Gtid
from services.backup.backup_agent.search import before
from services.backup.backup_agent.statements import Statement, statements
from tests.unit.services.backup import made


def logged(text: bytes, *, is_compressed: bool = False) -> list[Statement]:
    body = b"\x82" + struct.pack(">H", len(text)) + zlib.compress(text) if is_compressed else text
    query = struct.pack("<8xB2xH", 4, 3) + b"varshop\0" + body
    events = [
        made.event(binlog.FORMAT, b"format\x01"),
        made.transaction("1-1-6", b"DROP TABLE in_a_row"),
        made.event(binlog.GTID, struct.pack("<QIB6x", 7, 1, 33), 500),
        made.event(binlog.QUERY_COMPRESSED if is_compressed else binlog.QUERY, query),
    ]
    return list(statements([binlog.MAGIC + b"".join(events)], lambda _: True))


@pytest.mark.parametrize("is_compressed", [False, True])
@pytest.mark.parametrize(
    ("raw", "text"),
    [
        ("DROP\r\n  TABLE `größe`".encode(), "DROP TABLE `größe`"),
        ("DROP TABLE größe".encode("latin1"), "DROP TABLE größe"),
        (b"CREATE USER a IDENTIFIED\nBY 'hush', b IDENTIFIED BY 'hush'", "CREATE USER a IDENTIFIED BY ***"),
        (b"SET PASSWORD FOR 'a'@'%'='*HUSH'", "SET PASSWORD ***"),
    ],
)
def test_a_statement_is_one_line_without_passwords(raw: bytes, text: str, is_compressed: bool) -> None:
    wanted = Statement(gtid=Gtid(1, 1, 7), time=500, database="shop", text=text, previous=Gtid(1, 1, 6))
    assert logged(raw, is_compressed=is_compressed) == [wanted]


@pytest.mark.parametrize(
    ("words", "is_match"),
    [
        ("", True),
        ("drop table orders", True),
        ("DROP shop.orders", True),
        ("table drop", False),
        (".*", False),
    ],
)
def test_words_match_in_their_order(words: str, is_match: bool) -> None:
    assert logged(b"DROP TABLE IF EXISTS `orders`")[0].matches(words) == is_match


@pytest.mark.parametrize(
    ("log", "number", "time", "target"),
    [(1, 25, 450, "1-1-24"), (1, 15, 450, "@449"), (0, 15, 150, "@149"), (0, 5, 50, None)],
    ids=[
        "the present timeline",
        "a GTID that was used before",
        "the same GTID before a restore",
        "before the first backup",
    ],
)
def test_the_target_leads_into_the_statements_timeline(
    log: int, number: int, time: int, target: str | None
) -> None:
    catalogue = made.catalogue(
        "b1 full at=100 gtid=1-1-10 line=a.1.s\nl1 logs at=300 first=0 last=20 line=a.1.s\n"
        "b2 full at=400 gtid=1-1-12 line=b.1.s\nl2 logs at=600 first=12 last=30 line=b.1.s"
    )
    statement = Statement(gtid=Gtid(1, 1, number), time=time, database="", text="")
    assert before(catalogue, catalogue.logs[log], statement) == target


def test_the_target_before_a_statement_is_the_last_replayed_transaction_of_any_domain() -> None:
    def ddl(gtid: str) -> bytes:
        return made.transaction(gtid, struct.pack("<8xB2xH", 0, 0) + b"\0DROP", time=150, is_ddl=True)

    catalogue = made.catalogue(
        "b full at=100 gtid=1-1-10 line=a.1.s\n"
        "l logs at=300 first=11 last=12 line=a.1.s local=2 foreign=0-7-90\n"
        "k logs at=200 first=9 last=11 line=a.1.s local=2"
    )
    files = [
        made.log("1-1-10,0-7-3", [ddl("0-7-40"), made.transaction("1-1-11"), ddl("0-7-55")]),
        made.log("", [made.transaction("2-1-4"), ddl("1-1-12"), ddl("0-7-90")]),
    ]
    log = catalogue.logs[1]
    found = [before(catalogue, log, one) for one in statements(files, log.replays)]
    assert found == ["@149", "1-1-11", "0-7-55", "1-1-12"]
