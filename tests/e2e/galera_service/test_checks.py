"""`cluster-checks` notices blocked writes and rows that differ, and leaves a healthy cluster alone."""

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from itertools import product

import pymysql
import pytest

from galera_swarm.services.agent_common.orders import CHECKS_TABLE
from galera_swarm.services.checks.checks_agent.report import Blockage, UsedUp
from galera_swarm.services.checks.checks_agent.rows import Job, _next_range
from galera_swarm.services.checks.checks_agent.sql import rows
from galera_swarm.services.checks.checks_agent.writes import BLOCKED_SECONDS
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from tests.e2e.alarms import Diary
from tests.e2e.cloud import ROOT, build_image
from tests.e2e.galera_service.checks import Checks, checked
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import Ledger, Members, docker, eventually
from tests.e2e.galera_service.watching import Watching

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

LOCALLY = "SET STATEMENT wsrep_on = OFF, sql_log_bin = OFF FOR"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    build_image(image := Database().effective_image)
    made = Members(tmp_path_factory.mktemp("checks"), image=image, settings=["GALERA_GCACHE_MB=64"])
    (made.scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2, 3)
        members.sql(1, "CREATE DATABASE shop")
        yield members


@pytest.fixture(scope="module")
def checks(cluster: Members) -> Iterator[Checks]:
    with checked(cluster) as made:
        yield made


@pytest.fixture(scope="module")
def diary(checks: Checks, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Diary]:
    watching = Watching(checks.members, tmp_path_factory.mktemp("watching"), checks=checks.name)
    try:
        watching.start(1, 2, 3)
        eventually("everybody up", lambda: watching.up() == {1.0}, 300)
        yield Diary(watching.alarms)
    finally:
        watching.close()


def await_blockage(checks: Checks) -> Blockage:
    seen: list[Blockage | None] = []
    took = eventually("blocked writes", lambda: seen.append(checks.report().blockage) or bool(seen[-1]))
    print(f"reported after {took:.0f} s: {seen[-1]}")
    return seen[-1]


def stays_green(checks: Checks) -> None:
    """Assert that the agent reports no problem for longer than it takes to report blocked writes."""
    until = time.time() + BLOCKED_SECONDS + 8

    def is_over() -> bool:
        report = checks.report()
        assert (report.blockage, report.blind, checks.differences()) == (None, "", {})
        return report.time > until

    eventually("further reports", is_over)


def test_an_idle_read_only_cluster_is_green_and_gets_no_writes(cluster: Members, checks: Checks) -> None:
    eventually("the first pass", lambda: checks.report().rows.members == ["galera-1", "galera-2", "galera-3"])
    pairs = "(name VARCHAR(64) PRIMARY KEY, value TEXT NOT NULL)"
    cluster.sql(1, f"CREATE TABLE mysql.galera_swarm_read_only {pairs}")
    stopped = "SELECT COUNT(*) FROM mysql.galera_swarm_read_only"
    eventually("all are read-only", lambda: cluster.root_client(1, stopped, check=False) == "3")
    position = cluster.status(1)["wsrep_last_committed"]
    stays_green(checks)
    assert cluster.status(1)["wsrep_last_committed"] == position
    cluster.root_client(1, "DROP TABLE mysql.galera_swarm_read_only")
    eventually(
        "writable", lambda: all(cluster.sql(n, "SELECT @@read_only + 0") == ((0,),) for n in (1, 2, 3))
    )


def test_the_objects_that_are_reported_for_their_definer_are_those_that_fail(
    cluster: Members, checks: Checks
) -> None:
    grants = {"everywhere": "*.*", "pattern": "`sho%`.*", "table": "shop.by_table", "elsewhere": "other.*"}
    definers = [*grants, "by_role", "missing"]
    statements = ["CREATE ROLE writing", "GRANT TRIGGER ON shop.* TO writing", "CREATE USER by_role"]
    statements += ["GRANT writing TO by_role", "SET DEFAULT ROLE writing FOR by_role"]
    for name in definers:
        statements += [
            f"CREATE TABLE shop.by_{name} (id INT PRIMARY KEY)",
            f"CREATE DEFINER = `{name}`@`%` TRIGGER shop.`{name}`"
            f" AFTER INSERT ON shop.by_{name} FOR EACH ROW DO 0",
        ]
    for name, on in grants.items():
        statements += [f"CREATE USER `{name}`", f"GRANT TRIGGER ON {on} TO `{name}`"]
    statements += [
        f"CREATE DEFINER = {definer} EVENT shop.of_{definer} ON SCHEDULE EVERY 1 DAY DO DO 0"
        for definer in ("root", "pattern")
    ]
    failing = {"`shop`.`of_pattern`"}
    with cluster.connection(1, 60) as session:
        for statement in statements:
            session.query(statement)
        for name in definers:
            try:
                session.query(f"INSERT INTO shop.by_{name} VALUES (1)")
            except pymysql.OperationalError:
                failing.add(f"`shop`.`{name}`")
        assert len(failing) == 4
        eventually("reported", lambda: {broken.name for broken in checks.report().broken_definers} == failing)
        session.query(f"DROP TABLE {', '.join(f'shop.by_{name}' for name in definers)}")
        session.query("DROP USER everywhere, pattern, `table`, elsewhere, by_role")
        for statement in ("DROP ROLE writing", "DROP EVENT shop.of_root", "DROP EVENT shop.of_pattern"):
            session.query(statement)
    eventually("cleared", lambda: not checks.report().broken_definers)


def test_the_views_and_routines_that_are_reported_for_their_definer_are_those_that_fail(
    cluster: Members, checks: Checks
) -> None:
    failing = set()
    with cluster.connection(1, 60) as session:
        for statement in ("CREATE DATABASE code", "USE code", "CREATE USER coder", "GRANT ALL ON * TO coder"):
            session.query(statement)
        for definer, security in product(("coder", "missing"), ("DEFINER", "INVOKER")):
            name, by, mode = (
                f"{definer}_{security}",
                f"CREATE DEFINER = {definer}@'%'",
                f"SQL SECURITY {security}",
            )
            objects = {
                "view": (f"{by} {mode} VIEW {name} AS SELECT 1", f"SELECT * FROM {name}"),
                "procedure": (f"{by} PROCEDURE {name}() {mode} DO 1", f"CALL {name}()"),
                "function": (
                    f"{by} FUNCTION {name}() RETURNS INT NO SQL {mode} RETURN 1",
                    f"SELECT {name}()",
                ),
            }
            for kind, (create, use) in objects.items():
                session.query(create)
                try:
                    session.query(use)
                except pymysql.OperationalError:
                    failing.add((kind, f"`code`.`{name}`"))
        assert len(failing) == 3
        eventually(
            "reported",
            lambda: {(found.kind, found.name) for found in checks.report().broken_definers} == failing,
        )
        session.query("DROP DATABASE code")
        session.query("DROP USER coder")
    eventually("cleared", lambda: not checks.report().broken_definers)


def start_pass(checks: Checks) -> None:
    """Start the next pass as if it were due."""
    docker("stop", checks.name)
    checks.members.sql(
        1, f"UPDATE {CHECKS_TABLE} SET value = JSON_SET(value, '$.due', 0) WHERE name = 'rows'"
    )
    checks.start()


#: Each is large enough for several ranges, but for the last, which has no key to split it by.
KEYS = {
    "numbers": "id BIGINT UNSIGNED PRIMARY KEY, n INT) SELECT 18446744073709500000 + seq AS id",
    "words": "id VARCHAR(40) PRIMARY KEY, n INT) SELECT CONCAT(IF(seq % 2, 'Ä''%', 'a\\\\'), seq) AS id",
    "bytes": "id BINARY(16) PRIMARY KEY, n INT) SELECT UNHEX(MD5(seq)) AS id",
    "pairs": "a INT, id INT, n INT, PRIMARY KEY (a, id)) SELECT seq % 3 AS a, seq AS id",
    "times": "id DATETIME(3) PRIMARY KEY, n INT) SELECT '2026-01-01' + INTERVAL seq / 4 SECOND AS id",
    "keyless": "id INT, n INT) SELECT seq AS id",
}


def test_rows_that_differ_are_found_remembered_and_cleared(
    cluster: Members, checks: Checks, diary: Diary
) -> None:
    diary.caused("the tests restart cluster-checks", "KeepsRestarting")
    for name, definition in KEYS.items():
        cluster.sql(1, f"CREATE TABLE shop.{name} ({definition}, seq AS n FROM shop.seq_1_to_9000")
    with Ledger(cluster, (1, 2)):
        begun = time.time()
        start_pass(checks)
        eventually("a pass under writes", lambda: checks.report().rows.time > begun)
        assert (checks.differences(), checks.report().rows.skipped) == ({}, {})

    diary.caused("rows changed on one member", "MembersDiffer")
    for name in ("words", "bytes"):
        cluster.sql(2, f"{LOCALLY} UPDATE shop.{name} SET n = 0 WHERE n = 8999")
    start_pass(checks)
    expected = {f"rows of table `shop`.`{name}`": ["galera-2"] for name in ("words", "bytes")}
    eventually("the differences", lambda: checks.differences() == expected, 300)
    diary.await_came("MembersDiffer")
    checks.start()
    eventually("a new agent knows them", lambda: checks.differences() == expected)
    cluster.stop(2)
    cluster.sql(1, "ALTER TABLE shop.words COMMENT 'compared again, without galera-2'")
    eventually("the others are compared", lambda: len(checks.report().schemas.members) == 2)
    cluster.start(2)
    cluster.synced(1, 2, 3)
    eventually("they are still known", lambda: checks.differences() == expected)

    cluster.sql(2, f"{LOCALLY} UPDATE shop.words SET n = 8999 WHERE n = 0")

    def is_cleared() -> bool:
        cluster.sql(1, "DROP TABLE IF EXISTS shop.bytes")  # without DDL, the agent looks every two minutes
        return checks.differences() == {}

    eventually("no difference", is_cleared, 300)


@pytest.mark.parametrize("key", ["a, b, id", "a, b DESC, id"])
def test_ranges_of_a_composite_key_are_short_and_cover_every_row(cluster: Members, key: str) -> None:
    values = "SELECT 'x, y' AS a, seq % 2 AS b, seq AS id FROM shop.seq_1_to_5000"
    columns = f"a VARCHAR(9), b INT, id INT, PRIMARY KEY ({key})"
    cluster.sql(1, f"CREATE TABLE shop.tenants ({columns}) {values}")
    job, counts = Job("`shop`.`tenants`"), []
    with cluster.connection(1, 60) as reader:
        rows(reader, "BEGIN")
        while job.after or not counts:
            part, job.after = _next_range(reader, job)
            counts.append(rows(reader, part.query)[0][0])
        rows(reader, "ROLLBACK")
    cluster.sql(1, "DROP TABLE shop.tenants")
    assert counts == [1001] * 4 + [996]


def test_ddl_with_another_outcome_on_one_member_is_reported_without_waiting_for_a_pass(
    cluster: Members, checks: Checks
) -> None:
    cluster.sql(1, "CREATE TABLE shop.emptied (id INT PRIMARY KEY) SELECT 1 AS id")
    cluster.sql(1, "CREATE TABLE shop.dice (id INT PRIMARY KEY) SELECT 1 AS id")
    begun, view = time.time(), cluster.status(1)["wsrep_cluster_conf_id"]
    eventually("the agent knows the tables", lambda: checks.report().schemas.time > begun, 300)
    cluster.sql(3, f"{LOCALLY} TRUNCATE shop.emptied")
    cluster.sql(1, "ALTER TABLE shop.dice ADD token CHAR(36) DEFAULT UUID()")
    tables = {"rows of table `shop`.`emptied`", "rows of table `shop`.`dice`"}
    eventually("the differences", lambda: set(checks.differences()) == tables, 300)
    assert cluster.status(1)["wsrep_cluster_conf_id"] == view
    cluster.sql(1, "DROP TABLE shop.emptied, shop.dice")
    eventually("no difference", lambda: checks.differences() == {}, 300)


def test_a_write_behind_a_lock_is_named_without_its_values(
    cluster: Members, checks: Checks, diary: Diary
) -> None:
    diary.caused("a session keeps a table locked", "WritesBlocked")
    with ThreadPoolExecutor() as pool, cluster.connection(1, 60) as holder:
        holder.cursor().execute("LOCK TABLES shop.numbers WRITE")
        write = pool.submit(
            cluster.sql, 1, b"/* app */ INSERT INTO shop.numbers VALUES (1, LENGTH('\xed\xa0\x80'))", 600
        )
        blockage = await_blockage(checks)
        assert (blockage.member, blockage.statement) == ("galera-1", "INSERT INTO shop.numbers ...")
        diary.await_came("WritesBlocked")
    write.result()
    eventually("writes commit", lambda: not checks.report().blockage)


def test_the_manual_adds_a_primary_key_under_writes(cluster: Members, checks: Checks) -> None:
    manual = (ROOT / "docs/how-to/schema-changes.md").read_text().partition("## Add a primary key")[2]
    script = manual.partition("```sql\n")[2].partition("```")[0]
    cluster.sql(1, "CREATE TABLE shop.hits (at INT NOT NULL, page VARCHAR(99), KEY (at))")
    cluster.sql(1, "INSERT INTO shop.hits SELECT seq DIV 2, 'old' FROM shop.seq_1_to_100000")
    client = 'MYSQL_PWD="$(cat /run/secrets/galera_root_password)" mariadb -uroot'
    written = 0
    with ThreadPoolExecutor() as pool, cluster.connection(1, 60) as session:
        change = pool.submit(docker, "exec", "-i", cluster.name(1), "bash", "-c", client, stdin=script)
        while not change.done():
            with suppress(pymysql.OperationalError):  # the swap may abort a write
                written += session.cursor().execute("INSERT INTO shop.hits VALUES (70000, 'new')")
        change.result()
    counts = "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT COUNT(*), COUNT(DISTINCT row_id) FROM shop.hits"
    assert {cluster.sql(n, counts) for n in (1, 2, 3)} == {((100_000 + written,) * 2,)}
    assert written > 0


def test_a_used_up_limit_is_named_with_its_account(cluster: Members, checks: Checks, diary: Diary) -> None:
    """One account has the most sessions, and another has the prepared statements."""
    diary.caused("an account uses up a limit", "LimitUsedUp", "ConnectionsRunningOut")
    limits = "SET GLOBAL max_connections = {}, GLOBAL max_prepared_stmt_count = {}"
    cluster.sql(3, "CREATE USER pool, leak")
    cluster.sql(3, limits.format(30, 300))
    address = cluster.address(3)
    with ExitStack() as held:
        leak = held.enter_context(pymysql.connect(host=address, user="leak", ssl_disabled=True))
        for n in range(300):
            rows(leak, f"PREPARE s{n} FROM 'SELECT ?'")
        with pytest.raises(pymysql.MySQLError, match="max_prepared_stmt_count"):
            rows(leak, "PREPARE more FROM 'SELECT ?'")

        def are_both_named() -> bool:
            with suppress(pymysql.OperationalError):
                for _ in range(30):
                    held.enter_context(pymysql.connect(host=address, user="pool", ssl_disabled=True))
            return checks.report().used_up == [
                UsedUp(member="galera-3", limit="max_connections", value=30, account="pool"),
                UsedUp(member="galera-3", limit="max_prepared_stmt_count", value=300, account="leak"),
            ]

        eventually("both limits", are_both_named)
        diary.await_came("LimitUsedUp")
    eventually("no limit", lambda: not checks.report().used_up)
    cluster.sql(3, limits.format(200, "DEFAULT"))


def test_a_stopped_agent_is_no_good_news(checks: Checks, diary: Diary) -> None:
    diary.caused("cluster-checks stopped", "ClusterUnchecked")
    docker("stop", checks.name)
    assert checks.report().blind
    diary.await_came("ClusterUnchecked")
    checks.start()


def test_a_delete_without_a_primary_key_is_named(cluster: Members, checks: Checks) -> None:
    """The other members would need hours, so this test is the last."""
    cluster.sql(1, "CREATE TABLE shop.log (kind INT NOT NULL, n INT NOT NULL, KEY (kind))")
    cluster.sql(1, "INSERT INTO shop.log SELECT 0, seq FROM shop.seq_1_to_300000")
    cluster.sql(1, "DELETE FROM shop.log ORDER BY n DESC LIMIT 150000")
    eventually("the cause", lambda: "without a primary key" in await_blockage(checks).cause)
    blockage = await_blockage(checks)
    assert blockage.member in ("galera-2", "galera-3")
    assert blockage.statement.startswith("DELETE FROM shop.log ORDER BY n")
    cluster.kill(1, 2, 3)
