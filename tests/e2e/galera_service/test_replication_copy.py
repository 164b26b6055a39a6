"""The copy of a live source into a cluster, and their comparison, on real servers of each kind."""

import random
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import contextmanager, suppress
from typing import Any

import pytest

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.replication.replication_agent import copying_schema
from galera_swarm.services.replication.replication_agent.catalog import Name
from galera_swarm.services.replication.replication_agent.compare import Comparison, compare
from galera_swarm.services.replication.replication_agent.copying import Progress, Selection, copy_databases
from galera_swarm.services.replication.replication_agent.errors import ReplicationError, SqlError
from galera_swarm.services.replication.replication_agent.position import Position
from galera_swarm.services.replication.replication_agent.server import Login, Server
from galera_swarm.services.replication.replication_agent.snapshot import (
    allow_releasing,
    current_position,
    locate_snapshot,
)
from galera_swarm.settings.model.backup import Backup
from tests.e2e.cloud import build_image
from tests.e2e.galera_service import awkward
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import Members, eventually
from tests.e2e.galera_service.sources import KINDS, Source, source_server

IMAGE = "mariadb:11.8"
#: Different from the sources'.
IDS = "[mysqld]\nserver_id=1000\nwsrep_gtid_domain_id=1000\ngtid_domain_id=1001\n"
#: Read through the client library, so that a fault in the agent's own expressions cannot hide itself.
VALUES = (
    "SELECT id, CAST(f AS DOUBLE), d, CAST(r AS DOUBLE), n, u, z, b, y FROM shop.numbers",
    "SELECT id, CONCAT(d), CONCAT(t), CONCAT(dt), CONCAT(ts) FROM shop.times",
    "SELECT id, u, HEX(l), HEX(s), HEX(w), HEX(lw), HEX(ls), b, e, e + 0, m FROM shop.texts",
    "SELECT id, p, g FROM shop.shapes",
    "SELECT *, hidden FROM shop.derived",
    "SELECT id, SHA1(a), SHA1(b), c FROM shop.blobs",
    "SELECT * FROM shop.many",
    f"SELECT * FROM {identifier(awkward.ODD)}.elsewhere",
    f"CALL {identifier(awkward.ODD)}.greet()",
    f"SELECT * FROM {identifier(awkward.ODD)}.é",
)
MARIADB_VALUES = (
    "SELECT * FROM shop.special",
    "SELECT *, row_start, IF(row_end < NOW(6), row_end, NULL) FROM shop.prices FOR SYSTEM_TIME ALL",
    "SELECT id, since FROM shop.rates",
    "SELECT next_not_cached_value FROM shop.tickets",
)
DEFINITIONS = (
    "SELECT schema_name, default_collation_name FROM information_schema.schemata WHERE schema_name IN %s",
    "SELECT table_name, column_name, collation_name FROM information_schema.columns"
    " WHERE table_schema IN %s AND table_name IN ('texts', 'many', 'a `%%s''.é')",
    "SELECT table_name, definer, security_type FROM information_schema.views WHERE table_schema IN %s",
    "SELECT routine_name, definer, sql_mode, collation_connection, database_collation"
    " FROM information_schema.routines WHERE routine_schema IN %s",
    "SELECT trigger_name, action_order, sql_mode FROM information_schema.triggers WHERE trigger_schema IN %s",
    "SELECT event_name, time_zone, starts FROM information_schema.events WHERE event_schema IN %s",
)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    build_image(IMAGE)
    made = Members(scratch=tmp_path_factory.mktemp("cluster"), image=IMAGE)
    (made.scratch / "user.cnf").write_text(IDS + Backup(enabled=True).server_options(IDS))
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2)
        yield members


@pytest.fixture(scope="module", params=KINDS)
def source(cluster: Members, request: pytest.FixtureRequest) -> Iterator[Source]:
    """Provide a source. The account `replica` needs no client plugin, which the members' image may lack."""
    is_mysql = request.param == "mysql:8"
    with source_server(request.param, cluster.prefix, *["--mysql-native-password=ON"] * is_mysql) as made:
        with made.root.connect() as session:
            plugin = "WITH mysql_native_password" if is_mysql else ""
            session.rows(f"CREATE USER IF NOT EXISTS replica IDENTIFIED {plugin} BY 'replica-word'")
            session.rows("GRANT REPLICATION SLAVE ON *.* TO replica")
            awkward.create(session)
        yield made


def login(cluster: Members, n: int = 1) -> Login:
    return Login(hosts=[cluster.address(n)], user="root", password=cluster.password)


def copy(
    source: Source,
    cluster: Members,
    databases: Sequence[str],
    progress: Callable[[Progress], None] = lambda _: None,
) -> Position:
    return copy_databases(source.login.connect, login(cluster).connect, databases, progress)


@contextmanager
def repeating(*work: tuple[Login, Callable[[Server], object]]) -> Iterator[None]:
    """Repeat each statement in a session of its own until the block ends."""
    stop = threading.Event()

    def run(account: Login, step: Callable[[Server], object]) -> None:
        with account.connect(120) as session:
            while not stop.wait(0.005):
                step(session)

    with ThreadPoolExecutor(len(work)) as pool:
        running = [pool.submit(run, *job) for job in work]
        try:
            yield
        finally:
            stop.set()
    for future in running:
        future.result()


def transfer(session: Server) -> None:
    low, high = sorted(random.sample(range(awkward.ACCOUNTS), 2))
    session.rows("BEGIN")
    session.rows("UPDATE shop.accounts SET balance = balance - 7 WHERE id = %s", low)
    session.rows("UPDATE shop.accounts SET balance = balance + 7 WHERE id = %s", high)
    session.rows("INSERT INTO shop.transfers (account, note) VALUES (%s, 'n')", low)
    session.rows("COMMIT")


@contextmanager
def replica(source: Source, cluster: Members, position: Position) -> Iterator[Callable[..., Comparison]]:
    """Let member 1 replicate from that position. Yield the comparison, which takes `progress`."""
    with login(cluster).connect() as control:
        start = (
            f"MASTER_USE_GTID = no, MASTER_LOG_FILE = '{position.file}', MASTER_LOG_POS = {position.offset}"
        )
        if not position.file:
            control.rows("SET GLOBAL gtid_slave_pos = %s", position.gtids)
            start = "MASTER_USE_GTID = slave_pos"
        control.rows(
            "CHANGE MASTER TO MASTER_HOST = %s, MASTER_USER = 'replica', MASTER_PASSWORD = 'replica-word',"
            f" MASTER_SSL = 0, {start}",
            source.address,
        )

        def has_reached(target: Position) -> bool:
            (status,) = control.records("SHOW SLAVE STATUS")
            assert not status["Last_SQL_Error"] + status["Last_IO_Error"]
            applied = Position(file=status["Relay_Master_Log_File"], offset=status["Exec_Master_Log_Pos"])
            return applied == target or status["Slave_SQL_Running"] == "No"

        def catch_up(target: Position) -> None:
            until = f"MASTER_LOG_FILE = '{target.file}', MASTER_LOG_POS = {target.offset}"
            control.rows(
                f"START SLAVE UNTIL {until if target.file else f'MASTER_GTID_POS = {target.gtids!r}'}"
            )
            eventually("the replica reaches the position", lambda: has_reached(target))
            control.rows("STOP SLAVE")

        def compared(databases: Sequence[str], progress: Callable[[str], None] = print) -> Comparison:
            control.rows("STOP SLAVE")
            with source.login.connect() as theirs, login(cluster).connect() as ours:
                return compare(
                    theirs, ours, databases, catch_up, lambda: control.value("START SLAVE"), progress
                )

        try:
            yield compared
        finally:
            control.rows("STOP SLAVE")
            control.rows("RESET SLAVE ALL")


def answers(server: Server, query: str, *values: object) -> list[tuple[Any, ...]]:
    return sorted(server.rows(query, *values), key=repr)


def test_everything_arrives_and_replication_continues_from_the_position(
    source: Source, cluster: Members
) -> None:
    cluster.sql(1, "CREATE DATABASE IF NOT EXISTS shop")
    cluster.sql(1, "CREATE OR REPLACE TABLE shop.of_an_earlier_attempt (id INT PRIMARY KEY)")
    seen: list[Progress] = []
    with repeating(*[(source.root, transfer)] * 2):
        position = copy(source, cluster, awkward.DATABASES, seen.append)
        with replica(source, cluster, position) as compared:
            comparison = compared(awkward.DATABASES)
    assert comparison.differences == []
    assert comparison.tables == (12 if source.kind == "mysql:8" else 15)
    assert comparison.rows > 8500
    assert seen[-1].done_bytes == seen[-1].total_bytes > 23_000_000
    with source.root.connect() as theirs, login(cluster, 2).connect() as ours:
        ours.rows("SET wsrep_sync_wait = 15")
        for query in (*VALUES, *(() if theirs.is_mysql else MARIADB_VALUES)):
            assert answers(ours, query) == answers(theirs, query), query
        for query in DEFINITIONS:
            assert answers(ours, query, awkward.DATABASES) == answers(theirs, query, awkward.DATABASES), query
        assert ours.value("SELECT status FROM information_schema.events").endswith("DISABLED")
        ours.rows("INSERT INTO shop.vacant (id) VALUES (1)")
        assert ours.value("SELECT mood FROM shop.vacant") == "😀?"
        assert "AUTO_INCREMENT=5000" in ours.value("SHOW CREATE TABLE shop.times")


@pytest.fixture
def small(source: Source) -> Source:
    """Provide the source with a new database `small`."""
    source.sql(
        *("DROP DATABASE IF EXISTS small", "CREATE DATABASE small", "USE small"),
        *(
            f"CREATE TABLE {name} (id INT PRIMARY KEY, x VARCHAR(9), y VARCHAR(9), f FLOAT)"
            for name in "abcdef"
        ),
        *(f"INSERT INTO {name} VALUES (1, '{name}', '', 1.0000001), (2, 'p', 'q', 0)" for name in "abcdef"),
        "CREATE VIEW v AS SELECT 1",
    )
    return source


def test_everything_arrives_in_a_cluster_with_the_sources_time_zone(small: Source, cluster: Members) -> None:
    small.sql(
        "SET time_zone = '+09:00', sql_mode = ''",
        "CREATE TABLE small.days (id INT PRIMARY KEY, at TIMESTAMP(6) NULL, day DATE AS (DATE(at)) STORED)",
        "INSERT INTO small.days (id, at) VALUES (1, '2026-01-10 03:00:00.000001'), (2, NULL), (3, 0)",
    )
    cluster.sql(1, "SET GLOBAL time_zone = '+09:00'")
    try:
        copy(small, cluster, ["small"])
    finally:
        cluster.sql(1, "SET GLOBAL time_zone = SYSTEM")
    query = "SELECT id, CONCAT(at), CONCAT(day) FROM small.days"
    with login(cluster).connect() as ours:
        assert ours.rows(query) == small.sql(query)


def test_planted_differences_are_found(small: Source, cluster: Members) -> None:
    position = copy(small, cluster, ["small"])
    for statement in (
        "UPDATE small.a SET y = NULL WHERE id = 1",
        "UPDATE small.b SET f = 1 WHERE id = 1",
        "UPDATE small.c SET x = 'q', y = 'p' WHERE id = 2",
        "UPDATE small.d SET x = IF(id = 1, 'p', 'd')",
        "DELETE FROM small.e WHERE id = 2",
        "ALTER TABLE small.f DROP COLUMN y",
        "ALTER TABLE small.f MODIFY x VARCHAR(8) FIRST",
        "DROP VIEW small.v",
        "CREATE PROCEDURE small.p() DO 1",
    ):
        cluster.sql(1, statement)
    small.sql("UPDATE small.a SET f = 2 WHERE id = 2")
    with replica(small, cluster, position) as compared:
        assert [text.partition(":")[0] for text in compared(["small"]).differences] == [
            "procedure `small`.`p` exists only in the cluster",
            "view `small`.`v` is missing in the cluster",
            *(f"table `small`.`{name}` has 2 rows on both sides, but their values differ" for name in "abcd"),
            "table `small`.`e` has 2 rows on the source and 1 in the cluster",
            "the columns of table `small`.`f` have another order in the cluster",
            "column `x` of table `small`.`f` is defined differently in the cluster",
            "column `y` of table `small`.`f` is missing in the cluster",
        ]


def test_tables_altered_during_a_comparison_are_not_compared(small: Source, cluster: Members) -> None:
    def alter(line: str) -> None:
        if "`b`" in line:  # neither side may still hold a lock on `a`
            small.sql(
                *("USE small", "SET lock_wait_timeout = 30", "ALTER TABLE a ADD z INT"),
                *(
                    "RENAME TABLE c TO t, d TO c, t TO d",
                    "TRUNCATE e",
                    "CREATE TABLE last (id INT PRIMARY KEY)",
                ),
            )
            eventually(
                "the member has applied it", lambda: bool(cluster.sql(1, "SHOW TABLES IN small LIKE 'last'"))
            )

    position = copy(small, cluster, ["small"])
    small.sql("UPDATE small.a SET f = 2 WHERE id = 2")
    with replica(small, cluster, position) as compared:
        comparison = compared(["small"], alter)
    assert [text.partition(",")[0] for text in comparison.differences] == [
        f"table `small`.`{name}` was not compared" for name in "cde"
    ]
    assert (comparison.tables, comparison.rows) == (3, 6)


@pytest.mark.parametrize(
    "change", ["RENAME TABLE c TO t, d TO c, t TO d", "TRUNCATE c", "ALTER TABLE c RENAME COLUMN x TO z"]
)
def test_ddl_before_a_table_is_read_fails_the_copy(
    small: Source, cluster: Members, change: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    create = copying_schema.Builder.before_rows

    def change_meanwhile(builder: copying_schema.Builder) -> None:
        small.sql("FLUSH BINARY LOGS", "USE small", change)
        create(builder)

    monkeypatch.setattr(copying_schema.Builder, "before_rows", change_meanwhile)
    with pytest.raises(ReplicationError, match=r"table `small`\.`c` was changed by DDL"):
        copy(small, cluster, ["small"])


def test_a_job_that_recreates_a_scratch_table_does_not_fail_the_copy(
    small: Source, cluster: Members, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = ("USE small", "DROP TABLE IF EXISTS scratch", "CREATE TABLE scratch LIKE a")
    create = copying_schema.Builder.before_rows

    def run_job_meanwhile(builder: copying_schema.Builder) -> None:
        small.sql(*job, "CREATE VIEW over_b AS SELECT * FROM b")
        create(builder)

    small.sql(*job)
    monkeypatch.setattr(copying_schema.Builder, "before_rows", run_job_meanwhile)
    position = copy(small, cluster, ["small"])
    with replica(small, cluster, position) as compared:
        assert compared(["small"]).differences == []


@contextmanager
def stuck_in_a_table(source: Source, cluster: Members, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Start a copy of `small` that cannot load the rows of its table `wide`, and so keeps reading it."""
    source.sql("CREATE TABLE small.wide (id INT PRIMARY KEY, b LONGBLOB) SELECT id, a AS b FROM shop.blobs")
    create = copying_schema.Builder.before_rows
    with login(cluster).connect() as blocker:

        def block_meanwhile(builder: copying_schema.Builder) -> None:
            create(builder)
            blocker.rows("BEGIN")
            blocker.rows("SELECT * FROM small.wide FOR UPDATE")

        monkeypatch.setattr(copying_schema.Builder, "before_rows", block_meanwhile)
        yield


def test_the_caller_can_stop_a_copy(small: Source, cluster: Members, monkeypatch: pytest.MonkeyPatch) -> None:
    def stop(progress: Progress) -> None:
        if progress.table == "small.wide":
            raise InterruptedError

    with stuck_in_a_table(small, cluster, monkeypatch), pytest.raises(InterruptedError):
        copy(small, cluster, ["small"], stop)
    assert [thread for thread in threading.enumerate() if thread.name == "copy"] == []


def test_a_copy_gives_way_to_ddl(small: Source, cluster: Members, monkeypatch: pytest.MonkeyPatch) -> None:
    altering = []

    def alter(progress: Progress) -> None:
        if progress.table == "small.wide" and not altering:
            altering.append(pool.submit(small.sql, "ALTER TABLE small.wide ADD z INT"))

    with (
        ThreadPoolExecutor(1) as pool,
        stuck_in_a_table(small, cluster, monkeypatch),
        pytest.raises(ReplicationError, match=r"table `small`\.`wide` was changed by DDL"),
    ):
        copy(small, cluster, ["small"], alter)
    altering[0].result()


def test_what_cannot_arrive_exactly_is_refused(small: Source, cluster: Members) -> None:
    small.sql("CREATE TABLE small.faces (id INT PRIMARY KEY, e ENUM('?', '😀'))")
    small.sql("INSERT INTO small.faces VALUES (1, '😀')")
    with pytest.raises(ReplicationError, match=r"cannot store a value of `small`\.`faces`"):
        copy(small, cluster, ["small"])
    small.sql("DROP TABLE small.faces", "CREATE TABLE small.sheet (id INT NOT NULL) ENGINE = CSV")
    with pytest.raises(ReplicationError, match=r"`small`\.`sheet` .* convert it to InnoDB"):
        copy(small, cluster, ["small"])


@pytest.mark.parametrize("engine", ["MyISAM", "MEMORY"])
def test_a_table_without_a_snapshot_arrives_as_innodb_with_the_rows_of_the_position(
    small: Source, cluster: Members, engine: str
) -> None:
    small.sql(f"CREATE TABLE small.old (id INT PRIMARY KEY, t CHAR(9) CHARSET latin1) ENGINE = {engine}")
    small.sql("INSERT INTO small.old VALUES (1, 'é')")

    def write_after_the_snapshot(_: Position) -> None:
        small.sql("DELETE FROM small.old")

    cluster.sql(1, "CREATE OR REPLACE DATABASE small")
    selection = Selection(frozenset({Name("small", "old")}), write_after_the_snapshot)
    copy_databases(small.login.connect, login(cluster).connect, ["small"], lambda _: None, selection)
    assert cluster.sql(2, "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT * FROM small.old") == ((1, "é"),)


def test_a_snapshot_lets_writes_pass_while_a_long_query_runs(small: Source) -> None:
    def long_query() -> list[tuple[Any, ...]]:
        return small.sql(
            "SELECT id FROM information_schema.processlist WHERE info LIKE 'SELECT SL%' AND time > 0"
        )

    with ThreadPoolExecutor(2) as pool, small.login.connect() as session:
        pool.submit(small.sql, "SELECT SLEEP(100) FROM small.a LIMIT 1")
        eventually("the long query runs", lambda: bool(long_query()))
        snapshot = pool.submit(lambda: locate_snapshot(session)[0])
        wait([snapshot], 3)
        small.sql("SET lock_wait_timeout = 10", "UPDATE small.a SET f = 5")
        small.sql(f"KILL QUERY {long_query()[0][0]}")
        assert snapshot.result().file or snapshot.result().gtids


def test_snapshots_of_a_galera_node_match_their_positions(cluster: Members) -> None:
    """Every transaction adds one row and takes one GTID, whichever member it is written on."""

    def write(session: Server) -> None:
        with suppress(SqlError):
            session.rows("INSERT INTO counted.rows_ VALUES ()")

    def surplus(position: Position) -> int:
        (gtid,) = (gtid for gtid in position.gtids.split(",") if gtid.startswith("1000-"))
        return int(gtid.rpartition("-")[2]) - int(session.value("SELECT COUNT(*) FROM counted.rows_"))

    cluster.sql(1, "CREATE DATABASE counted")
    cluster.sql(1, "CREATE TABLE counted.rows_ (id BIGINT AUTO_INCREMENT PRIMARY KEY)")
    with login(cluster).connect() as session:
        assert allow_releasing(session)
        expected, positions = surplus(current_position(session)), set()
        writers = [(login(cluster, n), write) for n in (1, 1, 2, 2)]
        with repeating(*writers, (login(cluster), lambda other: other.rows("SHOW GLOBAL STATUS"))):
            while len(positions) < 200:
                positions.add(position := locate_snapshot(session)[0])
                assert surplus(position) == expected
                session.rows("ROLLBACK")
