"""Members stay equal under DDL that used to split them, and differences are found and repaired."""

import contextlib
import functools
import random
import threading
from collections.abc import Callable, Iterator, Sequence

import pymysql
import pytest
from pymysql.constants import CLIENT

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.consistency import check, repair
from galera_swarm.cli.operations.consistency.comparison import Comparison
from galera_swarm.services.checks.checks_agent import checksums
from galera_swarm.services.checks.checks_agent.barrier import Sessions, open_snapshots
from galera_swarm.services.checks.checks_agent.checksums import Item
from galera_swarm.services.checks.checks_agent.verdict import Verdict
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.time_zone import system_zone
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.checks import Checks, checked
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.fake_ssh import fake_stack
from tests.e2e.galera_service.members import NOTES, Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200)]

WIDE = ", ".join(f"c{n} VARCHAR(250) CHARACTER SET latin1" for n in range(40))
ODD_NAME = "`Sys`.`a ``b``.c%s\\\t'ü€`"
#: One of each kind of object, with unusual names, types and engines.
ZOO = f"""
    CREATE DATABASE Sys; USE Sys;
    CREATE TABLE {ODD_NAME} (`x``y` INT PRIMARY KEY); INSERT INTO {ODD_NAME} VALUES (1);
    CREATE TABLE {"ü" * 40} (id INT PRIMARY KEY);
    CREATE TABLE types (id INT PRIMARY KEY, f FLOAT, b BIT(9), big LONGBLOB, g POINT, j JSON, ip INET6,
        t TIMESTAMP(6) NULL, a VARCHAR(9), z VARCHAR(9), hidden INT INVISIBLE,
        dice DOUBLE AS (RAND()) VIRTUAL);
    INSERT INTO types (id, f, b, big, g, j, ip, t, a, z, hidden) VALUES
        (1, 1.2345678, 5, REPEAT('x', 300000), POINT(1, 2), '[1]', '::1', NOW(6), 'a', NULL, 1);
    CREATE TABLE keyless (n INT); INSERT INTO keyless VALUES (1), (2), (2), (3), (3);
    CREATE TABLE history (id INT PRIMARY KEY, n INT) WITH SYSTEM VERSIONING;
    INSERT INTO history VALUES (1, 1);
    CREATE TABLE parts (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 3;
    CREATE TABLE child (id INT AUTO_INCREMENT PRIMARY KEY, p INT, KEY (p), CONSTRAINT c CHECK (p > 0));
    CREATE TABLE aria (id INT PRIMARY KEY) ENGINE = Aria;
    CREATE SEQUENCE counter INCREMENT BY 0; DO NEXTVAL(counter);
    CREATE VIEW v AS SELECT id FROM types;
    CREATE PROCEDURE p() SELECT 1;
    CREATE FUNCTION p() RETURNS INT RETURN 1;
    CREATE TRIGGER g BEFORE INSERT ON child FOR EACH ROW SET NEW.p = NEW.p;
    CREATE EVENT e ON SCHEDULE EVERY 1 SECOND DO INSERT INTO child (p) VALUES (1);
    CREATE ROLE reader; CREATE USER zoo IDENTIFIED BY 'word'; GRANT reader TO zoo;
    GRANT SELECT (id), INSERT ON types TO zoo; GRANT EXECUTE ON PROCEDURE p TO reader
"""


@pytest.fixture(
    scope="module", params=["mariadb:11.8", pytest.param("mariadb:10.11", marks=pytest.mark.long)]
)
def cluster(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    """Yield three members with the binary log of a stack with backups."""
    build_image(request.param)
    made = Members(scratch=tmp_path_factory.mktemp("consistency"), image=request.param)
    made.settings = ["GALERA_GCACHE_MB=32"]
    (made.scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2, 3)
        with members.unrestricted(1, 2, 3):
            run(members, 1, ZOO)
        # Under Galera the statements of one request share a time, which leaves no history.
        run(members, 1, "UPDATE Sys.history SET n = 2")
        yield members


@pytest.fixture(scope="module")
def checks(cluster: Members) -> Iterator[Checks]:
    with checked(cluster) as made:
        yield made


@pytest.fixture
def outputs(cluster: Members, monkeypatch: pytest.MonkeyPatch) -> Outputs:
    return fake_stack(cluster, monkeypatch, check, repair)


def session(members: Members, n: int, user: str = "root") -> pymysql.Connection[pymysql.cursors.Cursor]:
    return pymysql.connect(
        host=members.address(n),
        user=user,
        password=members.password.encode() if user == "root" else b"word",
        autocommit=True,
        client_flag=CLIENT.MULTI_STATEMENTS,
        read_timeout=120,
        ssl_disabled=True,
    )


def run(members: Members, n: int, script: str, user: str = "root") -> None:
    with session(members, n, user) as made, made.cursor() as cursor:
        cursor.execute(
            f"SET wsrep_sync_wait = 1; DO 0; SELECT 1 FROM mysql.user LIMIT 0; {script}"
            if user == "root"
            else script
        )
        while cursor.nextset():
            pass


def compare(members: Members) -> Verdict:
    return Comparison({f"galera-{n}": functools.partial(session, members, n) for n in (1, 2, 3)}).run()


def assert_equal(members: Members) -> None:
    verdict = compare(members)
    assert (verdict.different, verdict.undecided) == ({}, {})
    assert Item("rows", ODD_NAME) in verdict.equal


def view_number(members: Members) -> str:
    return members.status(1)["wsrep_cluster_conf_id"]


#: What an account with ALL on its own database runs. With MariaDB's defaults each left the members different.
MIGRATIONS = {
    "a system-versioned table is altered": """
        CREATE TABLE prices (id INT PRIMARY KEY, cents INT NOT NULL) WITH SYSTEM VERSIONING;
        INSERT INTO prices SELECT seq, 100 * seq FROM seq_1_to_8; DELETE FROM prices WHERE id = 8;
        SET SESSION system_versioning_alter_history = KEEP;
        ALTER TABLE prices ADD COLUMN currency CHAR(3) NOT NULL DEFAULT 'EUR';
        UPDATE prices SET currency = 'CHF' WHERE id = 3""",
    "a trigger and functions are created": """
        CREATE TABLE people (id INT PRIMARY KEY, name VARCHAR(40));
        CREATE TRIGGER tidy BEFORE INSERT ON people FOR EACH ROW SET NEW.name = TRIM(NEW.name);
        CREATE FUNCTION gross(net INT) RETURNS INT DETERMINISTIC RETURN net * 119 DIV 100;
        CREATE FUNCTION greeting(who VARCHAR(40)) RETURNS VARCHAR(60) RETURN CONCAT('Dear ', who)""",
    "a wide table is created without InnoDB's strict mode": f"""
        SET SESSION innodb_strict_mode = OFF; CREATE TABLE wide (id INT PRIMARY KEY, {WIDE});
        INSERT INTO wide (id) VALUES (1)""",
}


@pytest.fixture
def app(cluster: Members) -> Iterator[Callable[[str], None]]:
    """Runs a script as the owner of the database `app`. No member may leave the cluster meanwhile."""
    before = view_number(cluster)
    run(cluster, 1, "CREATE DATABASE app; CREATE USER app IDENTIFIED BY 'word'; GRANT ALL ON app.* TO app")
    yield lambda script: run(cluster, 1, f"USE app; {script}", user="app")
    run(cluster, 1, "DROP DATABASE app; DROP USER app")
    assert view_number(cluster) == before


@pytest.mark.parametrize("migration", MIGRATIONS)
def test_a_migration_has_the_same_result_on_all(
    cluster: Members, app: Callable[[str], None], migration: str
) -> None:
    app(MIGRATIONS[migration])
    assert_equal(cluster)


def test_every_applier_runs_ddl_in_the_configured_time_zone(members: Members) -> None:
    options = "[mysqld]\ndefault_time_zone = '+02:00'\n"
    (members.scratch / "user.cnf").write_text(options)
    members.settings = [f"TZ={system_zone(options)}"]
    members.bootstrap(1, 2)
    table = "CREATE TABLE z.t{} (id INT PRIMARY KEY, at TIMESTAMP NOT NULL DEFAULT '2020-01-01 12:00:00')"
    run(members, 1, "; ".join(["CREATE DATABASE z", *map(table.format, range(12))]))
    verdict = Comparison({f"galera-{n}": functools.partial(session, members, n) for n in (1, 2)}).run()
    assert (verdict.different, verdict.undecided) == ({}, {})


def test_the_creator_of_a_routine_has_the_same_grants_on_all(
    cluster: Members, app: Callable[[str], None]
) -> None:
    run(cluster, 1, "REVOKE EXECUTE, ALTER ROUTINE ON app.* FROM app")
    app("CREATE PROCEDURE p() SELECT 1")
    assert_equal(cluster)


def test_a_session_can_replicate_again_after_local_writes(
    cluster: Members, app: Callable[[str], None]
) -> None:
    """As the members' own session for events does."""
    app("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1)")
    local = "SET wsrep_on = OFF; BEGIN; INSERT INTO app.t VALUES (9); ROLLBACK; SET wsrep_on = ON"
    with cluster.unrestricted(2):
        run(cluster, 2, f"{local}; UPDATE app.t SET id = 2")
    assert_equal(cluster)


def test_ddl_that_fails_everywhere_evicts_nobody(cluster: Members, app: Callable[[str], None]) -> None:
    app("CREATE TABLE t (id INT PRIMARY KEY, v CHAR(1)); INSERT INTO t VALUES (1, 'a'), (2, 'a')")
    app("CREATE TABLE parent (id INT PRIMARY KEY)")
    for failing in (
        "SET lc_messages = de_DE; CREATE TABLE t (id INT)",
        "ALTER TABLE t ADD UNIQUE (v)",
        "ALTER TABLE t ADD FOREIGN KEY (id) REFERENCES parent (id)",
        "ALTER TABLE t MODIFY v INT",
        "DROP TABLE missing",
    ):
        with pytest.raises(pymysql.MySQLError):
            app(failing)
    assert_equal(cluster)


def test_a_view_that_is_created_twice_evicts_nobody(cluster: Members, app: Callable[[str], None]) -> None:
    """The outcome on the client's member differs from that on the others, but the members stay equal."""
    app("CREATE VIEW IF NOT EXISTS v AS SELECT 1; CREATE VIEW IF NOT EXISTS v AS SELECT 2")
    assert_equal(cluster)


def test_an_exchange_with_a_temporary_table_evicts_nobody(
    cluster: Members, app: Callable[[str], None]
) -> None:
    """The outcomes differ here too."""
    with pytest.raises(pymysql.MySQLError, match="1733"):
        app("""
        CREATE TABLE p (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2;
        CREATE TEMPORARY TABLE t (id INT PRIMARY KEY); ALTER TABLE p EXCHANGE PARTITION p0 WITH TABLE t""")
    assert_equal(cluster)


@contextlib.contextmanager
def load(members: Members, scripts: Sequence[tuple[int, str]]) -> Iterator[list[int]]:
    """Repeats each script on its member; counts how often each succeeded."""
    over, done = threading.Event(), [0] * len(scripts)

    def repeat(index: int, n: int, script: str) -> None:
        dice = random.Random(index)  # noqa: S311
        with session(members, n) as made:
            while not over.wait(0.02):
                # Two members may write the same row.
                with contextlib.suppress(pymysql.OperationalError), made.cursor() as cursor:
                    cursor.execute(script.format(id=dice.randrange(1, 500)))
                    while cursor.nextset():
                        pass
                    done[index] += 1

    threads = [threading.Thread(target=repeat, args=(index, *script)) for index, script in enumerate(scripts)]
    for thread in threads:
        thread.start()
    try:
        yield done
    finally:
        over.set()
        for thread in threads:
            thread.join()


def test_no_false_alarm_while_all_members_take_writes_and_ddl(
    cluster: Members, checks: Checks, app: Callable[[str], None]
) -> None:
    app("CREATE TABLE busy (id INT PRIMARY KEY, n INT); INSERT INTO busy SELECT seq, 0 FROM seq_1_to_500")
    write = "UPDATE app.busy SET n = n + 1 WHERE id = {id}"
    ddl = "CREATE TABLE app.flaps (id INT PRIMARY KEY); DO SLEEP(0.3); DROP TABLE app.flaps; DO SLEEP(0.3)"
    run(cluster, 1, "SET GLOBAL event_scheduler = ON")  # on the member that bootstrapped with it off
    eventually("a member runs the events", lambda: "now runs the cluster's events" in cluster.log(1))
    with load(cluster, [(1, write), (2, write), (3, write), (2, ddl)]) as done:
        eventually("the event runs", lambda: bool(cluster.sql(1, "SELECT 1 FROM Sys.child LIMIT 1")))
        for _ in range(3):
            before = list(done)
            verdict = compare(cluster)
            assert verdict.different == {}
            assert {item.name for item in verdict.undecided} <= {"`app`.`flaps`"}
            assert Item("rows", "`app`.`busy`") in verdict.equal
            assert all(now > then for now, then in zip(done[:3], before, strict=False))
            assert (checks.differences(), checks.report().blockage) == ({}, None)
    run(cluster, 1, "ALTER EVENT Sys.e DISABLE")


def test_ddl_on_a_table_that_was_read_keeps_the_snapshot(
    cluster: Members, app: Callable[[str], None]
) -> None:
    app("CREATE TABLE early (id INT PRIMARY KEY); CREATE TABLE late (id INT PRIMARY KEY)")
    with contextlib.ExitStack() as stack:
        reader, holder, control, sender = (stack.enter_context(session(cluster, 1)) for _ in range(4))
        for made in (reader, holder, control):
            made.query("SET wsrep_sync_wait = 0")
        tables = checksums.tables(control)
        open_snapshots({"galera-1": Sessions(reader=reader, holder=holder, control=control)}, sender)
        readings = checksums.read_rows(reader, [tables["`app`.`early`"], tables["`app`.`late`"]])
        assert not next(readings).failure
        app("TRUNCATE early")
        assert [reading.failure for reading in readings] == [""]


#: Run on galera-2 alone: what has to be named for it.
DAMAGE = {
    f"UPDATE {ODD_NAME} SET `x``y` = 2": Item("rows", ODD_NAME),
    "UPDATE keyless SET n = 4 WHERE n = 2": Item("rows", "`Sys`.`keyless`"),
    "DELETE HISTORY FROM history": Item("rows", "`Sys`.`history`"),
    "INSERT INTO aria VALUES (1)": Item("rows", "`Sys`.`aria`"),
    "ALTER SEQUENCE counter MAXVALUE 99999": Item("rows", "`Sys`.`counter`"),
    f"ALTER TABLE {'ü' * 40} ADD KEY (id)": Item("table", f"`Sys`.`{'ü' * 40}`"),
    "ALTER TABLE parts ADD PARTITION PARTITIONS 1": Item("table", "`Sys`.`parts`"),
    "ALTER TABLE child DROP CONSTRAINT c": Item("table", "`Sys`.`child`"),
    "CREATE DATABASE extra": Item("database", "`extra`"),
    "ALTER VIEW v AS SELECT f FROM types": Item("view", "`Sys`.`v`"),
    "CREATE OR REPLACE FUNCTION p() RETURNS INT RETURN 2": Item("function", "`Sys`.`p`"),
    "DROP TRIGGER g": Item("trigger", "`Sys`.`g`"),
    "ALTER EVENT e DO DO 1": Item("event", "`Sys`.`e`"),
    "ALTER USER zoo IDENTIFIED BY 'other'": Item("account", "`zoo`@`%`"),
    "GRANT SELECT ON Sys.* TO reader": Item("account", "`reader`@``"),
}


@pytest.mark.parametrize(
    ("change", "undo"),
    [
        ("f = 1.2345679", "f = 1.2345678"),
        ("a = 'A'", "a = 'a'"),
        ("a = NULL, z = 'a'", "a = 'a', z = NULL"),
        ("z = 'NULL'", "z = NULL"),
        ("hidden = 2", "hidden = 1"),
        ("big = CONCAT(big, 'y')", "big = REPEAT('x', 300000)"),
        ("g = POINT(2, 1)", "g = POINT(1, 2)"),
    ],
)
def test_the_smallest_change_of_a_value_is_found(cluster: Members, change: str, undo: str) -> None:
    run(cluster, 3, f"SET wsrep_on = OFF, sql_log_bin = OFF; UPDATE Sys.types SET {change}")
    found = compare(cluster).different
    run(cluster, 3, f"SET wsrep_on = OFF, sql_log_bin = OFF; UPDATE Sys.types SET {undo}")
    assert {item: seen.groups[1:] for item, seen in found.items()} == {
        Item("rows", "`Sys`.`types`"): [["galera-3"]]
    }


def test_every_kind_of_difference_is_named_and_a_resync_repairs_it(
    cluster: Members, checks: Checks, outputs: Outputs, capsys: pytest.CaptureFixture[str]
) -> None:
    run(cluster, 2, "SET wsrep_on = OFF, sql_log_bin = OFF; USE Sys; " + "; ".join(DAMAGE))
    verdict = compare(cluster)
    assert {item: seen.groups[1:] for item, seen in verdict.different.items()} == {
        item: [["galera-2"]] for item in DAMAGE.values()
    }
    assert verdict.undecided == {}
    schemas = {f"{kind} {name}": ["galera-2"] for kind, name in DAMAGE.values() if kind != "rows"}
    eventually("the agent finds the schemas", lambda: checks.report().schemas.differences == schemas, 300)

    assert check.check_consistency(outputs, cluster.password, "t") == check.DIFFERENT
    assert "galera-swarm resync --member galera-2 --donor galera-1" in capsys.readouterr().out

    docker("update", "--restart", "always", cluster.name(2))  # as the swarm does
    repair.resync(outputs, "galera-2", "galera-3", lambda _: True)
    assert "Old data: kept in" in capsys.readouterr().out
    cluster.synced(1, 2, 3)
    assert check.check_consistency(outputs, cluster.password, "t") == check.EQUAL
    eventually("no difference is reported", lambda: checks.differences() == {}, 300)
    (kept,) = cluster.findings(2).incidents
    assert "(galera-3)(SYNCED) as donor" in cluster.log(2)
    assert (kept.is_new, kept.data) == (False, "kept")
    cluster.inside(2, f"test -d {NOTES}/voted-out/{kept.time}/data/extra")


def test_a_voted_out_writer_keeps_its_data_and_reports_until_acknowledged(
    cluster: Members, outputs: Outputs
) -> None:
    run(
        cluster, 1, "CREATE DATABASE lost; SET wsrep_on = OFF; CREATE TABLE lost.t (word CHAR(9) PRIMARY KEY)"
    )
    run(cluster, 1, "INSERT INTO lost.t VALUES ('precious')")
    eventually("the vote is recorded", lambda: bool(cluster.findings(1).incidents))
    eventually("the data is moved", lambda: cluster.findings(1).incidents[0].data == "kept")
    cluster.synced(1, 2, 3)
    assert cluster.sql(1, "SHOW TABLES FROM lost") == ()

    cluster.start(1)
    cluster.synced(1, 2, 3)
    (incident,) = cluster.findings(1).incidents
    assert (incident.is_new, incident.statement) == (True, "INSERT INTO lost.t VALUES (?)")
    assert incident.votes.startswith("galera-1: success, galera-2: error 1146")
    assert "precious" in cluster.in_volume(1, SALVAGE.format(time=incident.time))

    repair.acknowledge(outputs, "", delete_data=False, confirm=lambda _: False)
    assert [(incident.is_new, incident.data) for incident in cluster.findings(1).incidents] == [
        (False, "kept")
    ]
    repair.acknowledge(outputs, "galera-1", delete_data=True, confirm=lambda _: True)
    assert cluster.inside(1, f"ls {NOTES}/voted-out") == ""


#: As the runbook does it.
SALVAGE = f"""
    mariadbd --no-defaults --user=mysql --datadir={NOTES}/voted-out/{{time}}/data --socket=/tmp/old.sock \\
        --skip-networking --skip-grant-tables >/dev/null 2>&1 &
    mariadb-admin --no-defaults --socket=/tmp/old.sock --wait=30 ping
    mariadb-dump --no-defaults --socket=/tmp/old.sock lost
    mariadb-admin --no-defaults --socket=/tmp/old.sock shutdown; wait
"""


def test_ddl_that_fails_on_one_member_only_is_reported(cluster: Members, checks: Checks) -> None:
    """The client is refused, and the other members, which apply it with all privileges, create the view."""
    run(cluster, 3, "CREATE USER limited IDENTIFIED BY 'word'; GRANT ALL ON Sys.* TO limited")
    with pytest.raises(pymysql.MySQLError):
        run(cluster, 3, "CREATE DEFINER = root@localhost VIEW Sys.refused AS SELECT 1", user="limited")
    eventually("the difference", lambda: checks.differences() == {"view `Sys`.`refused`": ["galera-3"]}, 300)
    run(cluster, 3, "DROP VIEW IF EXISTS Sys.refused")
    eventually("no difference", lambda: checks.differences() == {}, 300)
    assert_equal(cluster)
