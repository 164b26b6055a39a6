"""A user's objects move to its account for another host, unchanged and on every member."""

from collections.abc import Iterator
from typing import Any

import pytest

from providers.galera import DatabaseUserProvider
from providers.galera.errors import GaleraError
from tests.e2e.galera_service.declared_user import App
from tests.e2e.galera_service.members import Members

BY = "CREATE DEFINER = app@'%'"
OBJECTS = [
    "CREATE TABLE t (id INT PRIMARY KEY, trail VARCHAR(99) DEFAULT '')",
    f"{BY} FUNCTION `größe %s`() RETURNS TEXT CHARSET utf8mb4 DETERMINISTIC RETURN 'ß%\\\\'",
    f"{BY} VIEW v AS SELECT `größe %s`() AS `ü`",
    "CREATE ALGORITHM = MERGE DEFINER = app@'%' VIEW a_nested AS SELECT * FROM t WHERE id WITH CHECK OPTION",
    f"{BY} TRIGGER `for each row` BEFORE INSERT ON t FOR EACH ROW SET NEW.trail = CONCAT(NEW.trail, 1)",
    "CREATE TRIGGER of_root BEFORE INSERT ON t FOR EACH ROW SET NEW.trail = CONCAT(NEW.trail, 3)",
    "CREATE OR REPLACE DEFINER = app@'%' TRIGGER second BEFORE INSERT ON t for each row PRECEDES of_root"
    " SET NEW.trail = CONCAT(NEW.trail, 2)",
    f"{BY} EVENT `e%` ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DISABLE COMMENT 'it''s 5%' DO DO 1",
    "SET sql_mode = ANSI, NAMES latin1",
    f"{BY} PROCEDURE p() COMMENT 'old' BEGIN SELECT HEX('é' || '') AS \"a\"; END".encode("latin1"),
    "SET sql_mode = ORACLE, NAMES utf8mb4",
    f"{BY} PACKAGE pack AS FUNCTION f RETURN INT; END",
    f"{BY} PACKAGE BODY pack AS FUNCTION f RETURN INT AS BEGIN RETURN 7; END; END",
]
STORED = [
    "SELECT name, type, param_list, returns, body, sql_mode, comment, character_set_client,"
    " collation_connection, db_collation FROM mysql.proc WHERE db = 'shop' ORDER BY 1, 2",
    "SELECT table_name, view_definition, check_option, algorithm, collation_connection"
    " FROM information_schema.views WHERE table_schema = 'shop' ORDER BY 1",
    "SELECT trigger_name, action_order, action_statement, sql_mode, collation_connection"
    " FROM information_schema.triggers WHERE trigger_schema = 'shop' ORDER BY 1",
    "SELECT name, body, starts, comment, time_zone, status = 'ENABLED' FROM mysql.event",
    "SELECT * FROM shop.v",
    "CALL shop.p()",
]
NARROW: dict[str, Any] = {
    "user": "app",
    "host": "10.%",
    "former_host": "%",
    "password": "a password",
    "grants": [{"on": "shop.*", "privileges": ["ALL"]}],
}


@pytest.fixture
def pair(lasting: Members, monkeypatch: pytest.MonkeyPatch) -> Iterator[Members]:
    lasting.bootstrap(1, 2)
    App(lasting, monkeypatch, 1).declare("a password")
    yield lasting
    lasting.sql(1, "DROP DATABASE shop", seconds=60)
    lasting.sql(1, "DROP USER IF EXISTS app@'10.%'", seconds=60)


def run(members: Members, statements: list[Any], n: int = 1) -> list[object]:
    with members.connection(n, 60) as session, session.cursor() as cursor:
        cursor.execute("ALTER DATABASE shop COMMENT ''")  # applied after all that came before
        cursor.execute("USE shop")
        return [(cursor.execute(statement), cursor.fetchall())[1] for statement in statements]


def test_every_kind_of_object_works_without_the_former_account(pair: Members) -> None:
    run(pair, OBJECTS)
    before, provider = [run(pair, STORED, n) for n in (1, 2)], DatabaseUserProvider()
    for _ in range(2):
        provider.create(NARROW)
    provider.delete("app@%", {**NARROW, "host": "%"})
    for n in (1, 2):
        assert run(pair, STORED, n) == before[n - 1]
        uses = [f"INSERT INTO a_nested (id) VALUES ({n})", f"SELECT trail FROM t WHERE id = {n}"]
        uses += ["SELECT definer FROM mysql.event", "SET sql_mode = ORACLE", "SELECT pack.f()"]
        assert [found[0][0] for found in run(pair, uses, n) if found] == ["123", "app@10.%", 7]


@pytest.mark.parametrize(
    ("spoiling", "named"),
    [("ALTER DATABASE shop CHARACTER SET latin2", "function"), ("DROP TABLE t", "view")],
)
def test_an_object_that_would_change_stops_everything(pair: Members, spoiling: str, named: str) -> None:
    run(pair, [*OBJECTS[:4], spoiling])
    with pytest.raises(GaleraError, match=f"app@% was not changed, because {named} `shop`"):
        DatabaseUserProvider().create(NARROW)
    left = [
        "SELECT host FROM mysql.user WHERE user = 'app'",
        "SELECT definer FROM mysql.proc WHERE db = 'shop'",
    ]
    assert run(pair, left) == [(("%",),), (("app@%",),)]
