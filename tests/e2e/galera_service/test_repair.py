"""Members that DDL leaves different get the writer's data without an operator. The tests run in order."""

import random
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace
from functools import partial
from threading import Event

import pymysql
import pytest

from galera_swarm.cli.status.checks import paragraphs
from galera_swarm.services.backup.backup_agent import notebook
from galera_swarm.services.checks.checks_agent import checksums
from galera_swarm.services.checks.checks_agent.sql import rows
from galera_swarm.services.checks.checks_agent.table_copy import can_copy, copy_table
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.writers import WRITERS_VARIABLE
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.checks import Checks, checked
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, NOTES, Members, docker, eventually
from tests.e2e.ledger import connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ALL, READERS = (1, 2, 3), (2, 3)
LOCALLY = "SET STATEMENT wsrep_on = OFF, sql_log_bin = OFF FOR"
CURRENT = "SET STATEMENT wsrep_sync_wait = 1 FOR"
#: A column of each type whose literal needs care, with an awkward value.
COLUMNS = {
    "FLOAT": "1.23456789e-7",
    "DOUBLE": "0.1e0 + 0.2e0",
    "DECIMAL(65, 30)": "-1 / 3",
    "BIT(64)": "~0",
    "ENUM('2', '1', '😀')": "'1'",
    "SET('a', 'b')": "''",
    "CHAR(9) CHARSET latin1": "_latin1 x'E427205C'",
    "VARCHAR(9) CHARSET utf16": "'😀 '",
    "BINARY(3)": "x'00FF'",
    "LONGBLOB": "x'EDA080'",
    "JSON": "'[\"ü\"]'",
    "GEOMETRY": "ST_GeomFromText('POINT(1 2)', 4326)",
    "TIMESTAMP(6) NULL ON UPDATE NOW(6)": "'2026-10-25 01:30:00.000001'",
    "DATE": "'0000-00-00'",
    "YEAR": "0",
    "TIME(2)": "'-838:59:59.5'",
    "INET6": "'::1'",
    "VECTOR(2)": "VEC_FromText('[1, 2]')",
    "INT INVISIBLE": "7",
    "TEXT": "NULL",
}


@pytest.fixture(scope="module")
def cluster(lasting: Members) -> Iterator[Balancers]:
    lasting.image, lasting.settings = "mariadb:11.8", [*DEFAULT_TIMEOUTS, f"{WRITERS_VARIABLE}=one"]
    build_image(lasting.image)
    (lasting.scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
    lasting.bootstrap(*ALL)
    docker("update", "--restart", "always", *map(lasting.name, ALL))  # as the swarm does
    lasting.root_client(1, notebook._creating("galera-1"))
    lasting.sql(1, "CREATE DATABASE app")
    lasting.sql(1, "GRANT ALL ON app.* TO app IDENTIFIED BY 'word'")
    with closing(Balancers(lasting, lasting.scratch)) as made:
        made.start(1)
        made.await_first_writer()
        yield made


@pytest.fixture(scope="module")
def members(cluster: Balancers) -> Members:
    return cluster.members


@pytest.fixture(scope="module")
def checks(members: Members) -> Iterator[Checks]:
    with checked(members, is_hasty=False) as made:
        yield made


def settle(cluster: Balancers, checks: Checks) -> None:
    begun = time.time()

    def is_green() -> bool:
        report = checks.report()
        return report.time > begun + 3 and not (report.rows.is_outdated or checks.differences())

    eventually("no difference", is_green, 600)
    eventually("two readers", lambda: sum(cluster.servers("reader").values()) == 2)


def on_port(cluster: Balancers, port: int):
    return connect(replace(cluster.endpoints[0], port=port), "word", "app", user="app", seconds=60)


def distinct(members: Members, query: str) -> set[object]:
    return {members.sql(n, f"{CURRENT} {query}") for n in ALL}


@contextmanager
def busy(members: Members, table: str, largest: int) -> Iterator[None]:
    """A client changes, deletes and adds rows all over the table. None of its statements may fail."""
    stop, chance = Event(), random.Random(97)  # noqa: S311 - reproducible

    def work() -> None:
        with members.connection(1, 60) as session:
            while not stop.wait(0.01):
                row = chance.randrange(largest)
                session.query(f"UPDATE {table} SET n = n + 1 WHERE id = {row}")
                session.query(f"DELETE FROM {table} WHERE id = {row + 1}")
                session.query(f"INSERT IGNORE INTO {table} (id) VALUES ({row + 2})")

    with ThreadPoolExecutor() as pool:
        client = pool.submit(work)
        try:
            yield
        finally:
            stop.set()
        client.result()


def test_a_copy_is_exact_while_a_client_writes_and_keeps_the_old_rows(members: Members) -> None:
    columns = ", ".join(f"c{at} {kind}" for at, kind in enumerate(COLUMNS))
    names, values = ", ".join(f"c{at}" for at in range(len(COLUMNS))), ", ".join(COLUMNS.values())
    for statement in (
        "CREATE TABLE app.odd (id INT AUTO_INCREMENT PRIMARY KEY, n INT DEFAULT 0, g INT AS (n) STORED,"
        f" {columns})",
        "SET STATEMENT sql_mode = 'NO_AUTO_VALUE_ON_ZERO' FOR"
        f" INSERT INTO app.odd (id, {names}) SELECT seq, {values} FROM app.seq_0_to_9000",
        "CREATE TABLE app.child (id INT PRIMARY KEY REFERENCES app.odd (id) ON DELETE CASCADE)",
        "INSERT INTO app.child VALUES (0)",
        "ALTER TABLE app.odd ADD token UUID DEFAULT UUID() UNIQUE",
    ):
        members.sql(1, statement, 120)
    # The sessions below do not wait, and a copy ends early if the table changes under it.
    assert distinct(members, "SELECT COUNT(token) FROM app.odd") == {((9001,),)}

    def session(n: int, stack: ExitStack):
        opened = stack.enter_context(members.connection(n, 60))
        for setting in checksums.SESSION.split(";"):
            opened.query(setting)
        return opened

    with pytest.raises(pymysql.MySQLError, match="not the writer's"):
        copy_table("`app`.`odd`", partial(session, 3), partial(session, 2), "mysql.from_a_reader")
    old = members.sql(2, f"{CURRENT} SELECT token FROM app.odd WHERE id = 9000")
    with busy(members, "app.odd", 8000):
        for n in READERS:
            copy_table("`app`.`odd`", partial(session, 1), partial(session, n), "mysql.old_odd")
    with ExitStack() as stack:
        (table,) = checksums.tables(session(1, stack), "`app`.`odd`").values()
    assert len(distinct(members, table.query)) == 1
    assert distinct(members, "SELECT id FROM app.child") == {((0,),)}
    assert members.sql(2, "SELECT token FROM mysql.old_odd WHERE id = 9000") == old
    members.sql(1, "DROP TABLE IF EXISTS app.child, app.odd, mysql.old_odd, mysql.from_a_reader")


@pytest.mark.parametrize(
    ("definition", "is_safe"),
    [
        ("TABLE app.t (n INT)", True),
        ("TABLE app.t (n INT); CREATE TRIGGER app.g BEFORE UPDATE ON app.t FOR EACH ROW DO 0", True),
        ("TABLE app.t (n INT); CREATE TRIGGER app.g AFTER DELETE ON app.t FOR EACH ROW DO 0", False),
        ("TABLE app.t (n INT) WITH SYSTEM VERSIONING", False),
        ("SEQUENCE app.t NOCACHE", False),
    ],
)
def test_only_plain_tables_are_copied(members: Members, definition: str, is_safe: bool) -> None:
    members.root_client(1, f"CREATE {definition}")
    with members.connection(1, 60) as writer:
        assert can_copy(writer, "`app`.`t`") == is_safe
        writer.query("DROP TABLE app.t")


@pytest.mark.parametrize("column", ["UUID NOT NULL DEFAULT UUID()", "DATETIME(6) DEFAULT NOW(6)"])
def test_the_reader_port_gets_the_writers_values_without_a_restart(
    cluster: Balancers, members: Members, checks: Checks, column: str
) -> None:
    settle(cluster, checks)
    view, query = members.status(1)["wsrep_cluster_conf_id"], "SELECT added FROM app.people ORDER BY id"
    members.sql(1, f"DELETE FROM {notebook.TABLE} WHERE what = 'due'")
    with on_port(cluster, 6446) as writer, ExitStack() as sessions:
        pool = [sessions.enter_context(on_port(cluster, 6447))]
        writer.query("CREATE OR REPLACE TABLE people (id INT PRIMARY KEY) SELECT seq AS id FROM seq_1_to_3")
        writer.query(f"ALTER TABLE people ADD added {column}")
        answered = rows(writer, query)
        assert rows(pool[0], query) != answered

        def reads_the_same() -> bool:
            with suppress(pymysql.OperationalError):
                return rows(pool[0], query) == answered
            pool[0] = sessions.enter_context(on_port(cluster, 6447))
            return False

        print(f"a reader's session was wrong for {eventually('the same values', reads_the_same):.1f} s")
    settle(cluster, checks)
    assert distinct(members, query) == {tuple(answered)}
    assert members.status(1)["wsrep_cluster_conf_id"] == view
    for n, entry in zip(READERS, checks.report().repaired[-2:], strict=True):
        assert (entry.member, entry.source) == (f"galera-{n}", "galera-1")
        assert members.sql(n, f"SELECT COUNT(*) FROM {entry.kept}") == ((3,),)
    assert members.sql(1, f"SELECT member FROM {notebook.TABLE} WHERE what = 'due'") == (("cluster-checks",),)


def test_a_member_that_is_taken_out_delays_only_its_own_repair(
    cluster: Balancers, members: Members, checks: Checks
) -> None:
    query = f"{CURRENT} SELECT token FROM app.people ORDER BY id"
    members.sql(3, "SET GLOBAL wsrep_desync = ON")
    try:
        eventually(
            "a comparison of two", lambda: checks.report().schemas.members == ["galera-1", "galera-2"], 40
        )
        members.sql(1, "ALTER TABLE app.people ADD token UUID DEFAULT UUID()")
        eventually("the other reader's repair", lambda: members.sql(2, query) == members.sql(1, query), 60)
    finally:
        members.sql(3, "SET GLOBAL wsrep_desync = OFF")
    eventually("its own repair", lambda: members.sql(3, query) == members.sql(1, query))
    settle(cluster, checks)


def test_an_operators_ddl_on_the_readers_is_only_reported(
    cluster: Balancers, members: Members, checks: Checks
) -> None:
    for n in READERS:
        members.sql(n, f"{LOCALLY} ALTER TABLE app.people ADD INDEX (added)")
    eventually("the report", lambda: checks.differences() == {"table `app`.`people`": ["galera-1"]})
    assert not checks.report().repairs
    members.sql(1, f"{LOCALLY} ALTER TABLE app.people ADD INDEX (added)")
    settle(cluster, checks)


def test_a_refused_statement_is_undone_by_one_sst_after_the_other(
    cluster: Balancers, members: Members, checks: Checks
) -> None:
    with on_port(cluster, 6446) as writer:
        with pytest.raises(pymysql.OperationalError, match="privilege"):
            writer.query("CREATE DEFINER = root@localhost VIEW stolen AS SELECT 1")
        eventually("the repair", lambda: checks.report().repairs)
        assert checks.differences() == {"view `app`.`stolen`": ["galera-2", "galera-3"]}

        def is_repaired() -> bool:
            assert int(members.status(1)["wsrep_cluster_size"]) >= 2
            writer.query("UPDATE people SET added = NOW(6) WHERE id = 1")  # in the same session throughout
            return not checks.differences()

        eventually("no difference", is_repaired, 600)
    settle(cluster, checks)
    assert distinct(members, "SELECT COUNT(*) FROM information_schema.views WHERE table_schema = 'app'") == {
        ((0,),)
    }
    for n in READERS:
        assert "stolen.frm" in members.inside(n, f"ls {NOTES}/voted-out/*/data/app")
    assert "may have had more privileges" in "".join(paragraphs(checks.report()))
