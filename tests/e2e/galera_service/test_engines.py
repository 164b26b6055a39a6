"""Members take no row that Galera would not replicate, and `up` has existing tables converted first."""

import re
from collections.abc import Iterator
from contextlib import nullcontext
from typing import Any

import pymysql
import pytest

from providers.galera import GaleraError, TriedConfigurationProvider, local_tables
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.fake_ssh import FakeServer
from tests.e2e.galera_service.members import Members, docker

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

ODD = "d.`o'd ``ü\\`"
KINDS = "id, f + 0e0, e + 0, b + 0, HEX(g), day, t, n, MD5(large), hidden, twice"
#: What an earlier release has allowed.
OLD = (
    "CREATE TABLE d.kinds (id INT AUTO_INCREMENT PRIMARY KEY, f FLOAT, e ENUM('2', '1'), b BIT(64), g POINT,"
    " day DATE, t TIMESTAMP(6) NULL, n TEXT, large LONGBLOB, hidden INT INVISIBLE, twice INT AS (hidden * 2))"
    " ENGINE = MyISAM",
    f"CREATE TABLE {ODD} (n INT) ENGINE = Aria ROW_FORMAT = PAGE TRANSACTIONAL = 1",
    "CREATE TABLE d.memory (n INT PRIMARY KEY) ENGINE = MEMORY",
    "CREATE TRIGGER d.marks BEFORE INSERT ON d.kinds FOR EACH ROW\nSET NEW.n = CONCAT(NEW.n, 'it''s\\\\');",
)
ROW = (
    "SET STATEMENT sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES' FOR INSERT INTO d.kinds"
    " (id, f, e, b, g, day, t, n, large, hidden) VALUES ({}, 1.2345678, '{}', ~0, POINT(1, 2), '2026-02-31',"
    " '2026-01-01 00:00:00.5', '', REPEAT(0xFF00, 99999), 4)"
)


@pytest.fixture(
    scope="module", params=["mariadb:11.8", pytest.param("mariadb:10.11", marks=pytest.mark.long)]
)
def cluster(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    build_image(request.param)
    made = Members(tmp_path_factory.mktemp("engines"), request.param)
    (made.scratch / "user.cnf").write_text("[mysqld]\nwsrep_sync_wait = 15\n")
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2)
        yield members


@pytest.fixture
def pair(cluster: Members, monkeypatch: pytest.MonkeyPatch) -> Iterator[Members]:
    """Yield two members with an empty database `d`, on servers that the provider reaches."""
    monkeypatch.setattr(local_tables.Target, "from_inputs", int)
    monkeypatch.setattr(local_tables, "connect", lambda n, **_: nullcontext(FakeServer(cluster, n)))
    cluster.sql(1, "CREATE DATABASE d")
    yield cluster
    with cluster.unrestricted(1, 2):
        cluster.sql(1, "DROP DATABASE d")


def refusal(pair: Members, *numbers: int, my_cnf: str = "") -> str:
    """Return the error of a preview with new scripts; empty if there is none."""
    members = [{"member": f"galera-{n}", "service": pair.name(n), "ssh": n} for n in numbers]
    olds: dict[str, Any] = {"members": members, "my_cnf": my_cnf, "scripts": "old"}
    try:
        assert TriedConfigurationProvider().diff("tried", olds, {**olds, "scripts": "new"}).changes
    except GaleraError as exc:
        return str(exc)
    return ""


def follow(pair: Members, message: str) -> None:
    """Run the statements of the message's steps."""
    _, create, fill, swap = (re.findall(r"(?m)^  (.*\n)", step) for step in re.split(r"(?m)^\d\. ", message))
    client = (
        'MYSQL_PWD="$(cat /run/secrets/galera_root_password)" mariadb -uroot --default-character-set=utf8'
    )
    for n, statements in ((1, create), (1, fill), (2, fill), (1, swap)):
        docker("exec", "-i", pair.name(n), "bash", "-c", client, stdin="".join(statements))


@pytest.mark.parametrize("engine", ["MyISAM", "Aria", "MEMORY"])
def test_only_temporary_tables_can_have_another_engine(pair: Members, engine: str) -> None:
    with pair.unrestricted(1, 2):
        pair.sql(1, f"CREATE TABLE d.old (n INT) ENGINE = {engine}")
    with pair.connection(1, 60) as session:
        for statement in (f"CREATE TABLE d.new (n INT) ENGINE = {engine}", "INSERT INTO d.old VALUES (1)"):
            with pytest.raises(pymysql.MySQLError, match="4165"):
                session.query(statement)
        session.query(f"CREATE TEMPORARY TABLE d.own (n INT) ENGINE = {engine}")
        session.query("INSERT INTO d.own VALUES (1)")


@pytest.mark.parametrize("has_new_mode", [False, True], ids=["earlier release", "default mode"])
def test_up_stops_with_statements_that_keep_the_rows_of_all_members(
    pair: Members, has_new_mode: bool
) -> None:
    with pair.unrestricted(1, 2):
        assert refusal(pair, 1, 2) == ""
        for statement in OLD:
            pair.sql(1, statement)
        for n in (1, 2):
            pair.sql(n, ROW.format(0, "1"))  # as an SST leaves it
            pair.sql(n, ROW.format(n, "invalid"))
            pair.sql(n, f"INSERT INTO {ODD} VALUES (0), (0), ({n}), ({n})")
        pair.sql(2, "INSERT INTO d.memory VALUES (7)")
        kinds = {row for n in (1, 2) for row in pair.sql(n, f"SELECT {KINDS} FROM d.kinds")}
        message = refusal(pair, 1, 2)
        if not has_new_mode:
            follow(pair, message)
            assert refusal(pair, 1, 2) == ""
    if has_new_mode:
        follow(pair, message)
    pair.sql(2, "INSERT INTO d.kinds (id, n) VALUES (9, '')")
    for n in (1, 2):
        assert set(pair.sql(n, f"SELECT {KINDS} FROM d.kinds WHERE id < 9")) == kinds
        assert pair.sql(n, "SELECT n FROM d.kinds WHERE id = 9") == (("it's\\",),)
        assert pair.sql(n, f"SELECT GROUP_CONCAT(n ORDER BY n) FROM {ODD}") == (("0,0,1,1,2,2",),)
        assert pair.sql(n, "SELECT n FROM d.memory") == ((7,),)
        assert len(pair.sql(n, "SHOW TABLES FROM d")) == 3


def test_up_goes_on_if_it_takes_nothing_away_or_no_member_answers(pair: Members) -> None:
    with pair.unrestricted(1, 2):
        pair.sql(1, "CREATE TABLE d.t (n INT) ENGINE = MyISAM")
        assert refusal(pair, 1, 2, my_cnf="[mysqld]\nwsrep-mode = REPLICATE_MYISAM\n") == ""
        assert refusal(pair, 3) == ""
        assert "No answer came from galera-3" in refusal(pair, 1, 2, 3)
    assert refusal(pair, 1, 2) == ""


def test_a_table_that_only_one_member_has_gets_no_statements_that_would_evict_the_others(
    pair: Members,
) -> None:
    with pair.unrestricted(1, 2):
        pair.sql(2, "CREATE TABLE d.t ENGINE = MyISAM SELECT 1 AS n")
        message = refusal(pair, 1, 2)
    assert ("`d`.`t` exists only on galera-2" in message, "INSERT" in message) == (True, False)


def test_up_stops_for_the_roles_of_a_finished_migration(pair: Members) -> None:
    state = "mysql.galera_swarm_replication"
    for statement in (
        "CREATE TABLE d.t (n INT PRIMARY KEY)",
        "CREATE ROLE `it's`, nested, own",
        "CREATE USER clerk",
        "GRANT SELECT ON `d%`.* TO clerk",
        "GRANT INSERT ON d.* TO nested",
        "GRANT nested TO `it's`",
        "GRANT `it's` TO clerk",
        "GRANT nested TO own",
        "SET DEFAULT ROLE `it's` FOR clerk",
        "CREATE DEFINER = nested VIEW d.v AS SELECT 1",
        f"CREATE TABLE {state} (name VARCHAR(64) PRIMARY KEY, value LONGTEXT NOT NULL)",
        f"""INSERT INTO {state} VALUES ('phase', 'following'), ('accounts', '["it''s", "nested"]')""",
    ):
        pair.sql(1, statement)
    assert refusal(pair, 1, 2) == ""
    pair.sql(1, f"UPDATE {state} SET value = 'detached' WHERE name = 'phase'")
    message = refusal(pair, 1, 2)
    assert "with an account as DEFINER: view `d`.`v`." in message

    pair.sql(1, message.partition("as your own: ")[2].partition(";")[0])
    assert refusal(pair, 1, 2) == ""
    for statement in re.findall(r"(?m)^  (.*);$", message):
        pair.sql(1, statement)
    assert pair.sql(2, "SHOW GRANTS FOR own")[1:] == (("GRANT INSERT ON `d`.* TO `own`",),)
    assert {line for (line,) in pair.sql(2, "SHOW GRANTS FOR clerk")[1:]} == {
        "GRANT SELECT ON `d%`.* TO `clerk`@`%`",
        "GRANT SELECT, INSERT ON `d`.* TO `clerk`@`%`",
    }
    assert pair.sql(2, "SELECT User FROM mysql.user WHERE Host = '' AND User <> 'PUBLIC'") == (("own",),)
    for statement in ("DROP ROLE own", "DROP USER clerk", f"DROP TABLE {state}"):
        pair.sql(1, statement)
