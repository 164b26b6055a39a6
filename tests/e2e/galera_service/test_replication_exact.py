"""Replication stops at what it cannot apply exactly, single tables are copied again, and a cutover is
verified.

The tests follow one MariaDB source, whose machine runs in local time, in order.
"""

import re
import shlex
from collections.abc import Iterator

import pytest

from galera_swarm.services.replication.replication_agent.errors import SqlError
from tests.e2e.galera_service.followers import Followers, Shop, cluster
from tests.e2e.galera_service.members import eventually
from tests.e2e.galera_service.sources import Source, source_server

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ALL = (1, 2)
SCHEMA = (
    "CREATE DATABASE other",
    "CREATE TABLE other.t (id INT PRIMARY KEY)",
    "CREATE TABLE shop.audit (id INT PRIMARY KEY)",
    "CREATE TRIGGER other.tr AFTER INSERT ON other.t FOR EACH ROW INSERT INTO shop.audit VALUES (NEW.id)",
    "CREATE TABLE shop.parent (id INT PRIMARY KEY)",
    "CREATE TABLE shop.child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE)",
    "CREATE TRIGGER shop.kept BEFORE INSERT ON shop.child FOR EACH ROW SET NEW.id = NEW.id",
    "INSERT INTO shop.parent VALUES (1), (2), (3)",
    "INSERT INTO shop.child VALUES (1), (2), (3)",
    "CREATE EVENT shop.nightly ON SCHEDULE EVERY 1 DAY STARTS '2036-01-01 03:00:00' DO DO 1",
    "CREATE TABLE shop.MyISAM (id INT PRIMARY KEY, t TEXT, FULLTEXT (t)) ENGINE = MyISAM SELECT 1 AS id",
    "CREATE TABLE shop.MEMORY (id INT PRIMARY KEY, t CHAR(9), KEY (t)) ENGINE = MEMORY SELECT 1 AS id",
)


@pytest.fixture(scope="module")
def target(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Followers]:
    with cluster(tmp_path_factory.mktemp("target"), *ALL, server_id=1000) as made:
        yield made


@pytest.fixture(scope="module")
def source(target: Followers) -> Iterator[Source]:
    with source_server("mariadb:10.11", target.members.prefix, "--sql-mode=", zone="JST-9") as made:
        made.sql(*Shop.SCHEMA, *SCHEMA)
        target.start(made.login, *ALL, databases=["shop"])
        target.awaited("following")
        yield made


def equal(target: Followers) -> None:
    target.awaited("following")
    status, output = target.run("compare")
    assert (status, "on galera-1, galera-2" in output) == (0, True)


def survives_heartbeats(target: Followers) -> None:
    """Check that the replica's connection lasts through two heartbeats of the idle source."""
    counter = "SHOW GLOBAL STATUS LIKE 'Slave_received_heartbeats'"
    n = int(target.report().server)

    def received() -> int:
        return int(str(target.members.sql(n, counter)[0][1]))

    before = received()
    eventually("two heartbeats arrive", lambda: received() >= before + 2)
    assert "heartbeat is not compatible" not in target.members.log(n)


def take_way_out(target: Followers, message: str) -> None:
    """Runs the command that the message names."""
    (command,) = re.findall(r"`galera-swarm (recopy[^`]*)`", message)
    assert target.run(*shlex.split(command))[0] == 0


def stopped(target: Followers, cause: str) -> str:
    """Return the message, once the stop is stored."""
    stored = "SELECT value FROM mysql.galera_swarm_replication WHERE name = 'stopped'"
    eventually("it has stopped permanently", lambda: target.members.sql(1, stored) != (("null",),))
    return target.awaited("error", containing=cause).problems[0]


def test_other_settings_are_named_with_their_lines_and_prevent_the_cutover(
    target: Followers, source: Source
) -> None:
    lines = {"default_time_zone='+09:00'", "sql_mode=''"}
    assert lines <= set("\n".join(target.awaited("following").warnings).splitlines())
    for command in ("describe", "cutover"):
        status, output = target.run(command)
        assert (status, lines - set(output.splitlines())) == (1, set())
    assert source.sql("SELECT @@read_only") == [(0,)]


@pytest.mark.parametrize("zone", ["-05:00", "SYSTEM"])
def test_ddl_runs_in_the_sources_time_zone_on_every_member(
    target: Followers, source: Source, zone: str
) -> None:
    source.sql(
        f"SET time_zone = '{zone}'",
        "CREATE OR REPLACE TABLE shop.booking (id INT PRIMARY KEY, starts DATETIME NOT NULL)",
        "INSERT INTO shop.booking VALUES (1, '2026-01-10 08:00:00')",
        "ALTER TABLE shop.booking ADD created DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP",
        "ALTER TABLE shop.booking MODIFY starts TIMESTAMP NULL DEFAULT '2026-01-01 00:00:00'",
        "CREATE OR REPLACE EVENT shop.later ON SCHEDULE AT '2036-01-01 03:00:00' DO DO 1",
    )
    survives_heartbeats(target)  # the zone makes these statements longer than they are in the source's log
    equal(target)
    for query in (
        "SELECT UNIX_TIMESTAMP(starts), created FROM shop.booking",
        "SELECT name, starts, execute_at FROM mysql.event ORDER BY 1",  # in UTC
    ):
        assert [list(target.members.sql(n, query)) for n in ALL] == [source.sql(query)] * len(ALL)


def test_tables_of_other_engines_are_copied_followed_and_compared_as_innodb(
    target: Followers, source: Source
) -> None:
    source.sql("create table shop.Aria (id INT PRIMARY KEY) ENGINE = Aria", "INSERT shop.Aria VALUES (1)")
    for name in ("MyISAM", "MEMORY", "Aria"):
        source.sql("BEGIN", f"INSERT INTO shop.{name} (id) VALUES (2)", "DELETE FROM shop.audit", "ROLLBACK")
        with pytest.raises(SqlError, match="Duplicate"):  # the source keeps the first row
            source.sql(f"INSERT INTO shop.{name} (id) VALUES (3), (1)")
    with Shop(Shop.at(source.address)):
        equal(target)
    for n in ALL:
        for name in ("MyISAM", "MEMORY", "Aria"):
            assert target.members.sql(n, f"SELECT id FROM shop.{name} ORDER BY id") == ((1,), (2,), (3,))
    source.sql("SET sql_log_bin = 0", "UPDATE shop.MyISAM SET t = 'unlogged'")
    status, output = target.run("compare")
    assert (status, "`MyISAM` has 3 rows on both sides, but their values differ" in output) == (2, True)
    take_way_out(target, output)
    target.awaited("copying")
    equal(target)


#: Statements on the source, words of the cause, and the command that the message names.
INEXACT = {
    "MyISAM": (
        (
            "CREATE TABLE shop.m (id INT PRIMARY KEY)",
            "ALTER TABLE shop.m ENGINE = MyISAM",
            "INSERT INTO shop.m VALUES (1), (2), (3)",
            "CREATE VIEW shop.over_m AS SELECT * FROM shop.m",
            "ALTER TABLE shop.m ENGINE = InnoDB",
        ),
        "engine MYISAM: ALTER TABLE shop.m",
        "recopy --table shop.m`",
    ),
    "statement format": (
        (
            "SET binlog_format = STATEMENT",
            "INSERT INTO other.t VALUES (1)",
            "USE shop",
            "SELECT 7 INTO OUTFILE '/tmp/rows'",
            "LOAD DATA INFILE '/tmp/rows' INTO TABLE parent",
            "SET binlog_format = ROW",
            "DELETE FROM shop.audit WHERE id = 1",
            "INSERT INTO other.t VALUES (2)",
        ),
        "instead of its rows: INSERT INTO other.t",
        "recopy --differing`",
    ),
    "renamed across the filter": (
        (
            "CREATE TABLE other.prices (id INT PRIMARY KEY) SELECT 1 AS id",
            "ALTER TABLE other.prices RENAME TO shop.prices",
            "RENAME TABLE shop.m TO other.m",
            "DROP VIEW shop.over_m",
        ),
        "involves `other`.`prices`, which is not replicated",
        "recopy --table shop.prices`",
    ),
    "random default on a parent": (
        (
            "SET sql_mode = 'NO_BACKSLASH_ESCAPES'",
            r"ALTER TABLE shop.parent COMMENT 'C:\', ADD token CHAR(36) DEFAULT (UUID()) COMMENT 'x'",
            "DELETE FROM shop.parent WHERE id = 2",
        ),
        "its own values",
        "recopy --table shop.parent`",
    ),
}


@pytest.mark.parametrize("case", INEXACT)
def test_it_stops_until_the_affected_tables_are_copied(target: Followers, source: Source, case: str) -> None:
    statements, cause, command = INEXACT[case]
    untouched = "SELECT table_id FROM information_schema.innodb_sys_tables WHERE name = 'shop/orders'"
    before = target.members.sql(1, untouched)
    with Shop(Shop.at(source.address)) as shop:
        source.sql(*statements)
        message = stopped(target, cause)
        assert command in message
        assert "replication is not running" in target.run("cutover", "--skip-check")[1]
        take_way_out(target, message)
        equal(target)
    shop.verify(target.login(*ALL))
    assert target.members.sql(1, untouched) == before


def test_with_the_sources_settings_the_cutover_is_described(target: Followers, source: Source) -> None:
    for n in ALL:
        target.members.sql(n, "SET GLOBAL time_zone = '+09:00', GLOBAL sql_mode = ''")
    target.start(source.login, *ALL, databases=["shop"])
    target.awaited("following")
    status, output = target.run("describe")
    assert status == 0
    for part in ("become read-only too: other.", "can still write there: 'migrate'@'%'"):
        assert part in output


def test_a_difference_on_any_member_prevents_the_cutover(target: Followers, source: Source) -> None:
    other = 3 - int(target.awaited("following").server)
    with target.login(other, user="galera_swarm_agent").connect(20) as session:
        session.rows("SET wsrep_on = OFF, sql_log_bin = OFF")
        session.rows("DELETE FROM shop.prices")
        session.rows("ALTER TABLE shop.booking ADD INDEX stray (created)")
    status, output = target.run("cutover")
    assert status == 1
    assert f"`prices` has 1 rows on the source and 0 on galera-{other}" in output
    assert f"index `stray` of table `shop`.`booking` exists only on galera-{other}" in output
    assert source.sql("SELECT @@read_only") == [(0,)]
    take_way_out(target, output)
    target.awaited("copying")
    equal(target)


def test_a_source_that_refuses_a_connection_is_not_taken_for_fenced(
    target: Followers, source: Source
) -> None:
    dumps = "SELECT id FROM information_schema.processlist WHERE command = 'Binlog Dump'"
    before = source.sql(dumps)
    source.sql("ALTER USER migrate WITH MAX_USER_CONNECTIONS 2", "KILL USER migrate")
    try:
        eventually("it has reconnected", lambda: source.sql(dumps) not in ([], before))
        target.awaited("following")
        status, output = target.run("cutover", "--skip-check")
    finally:
        source.sql("ALTER USER migrate WITH MAX_USER_CONNECTIONS 0")
    assert (status, "max_user_connections" in output) == (1, True)
    assert target.members.sql(1, "SELECT @@read_only") != ((0,),)


def test_a_source_that_lost_transactions_stops_it_although_it_has_reused_their_numbers(
    target: Followers, source: Source
) -> None:
    file, size, *_ = source.sql("SHOW MASTER STATUS")[0]
    source.sql(*(f"INSERT INTO shop.audit VALUES ({n})" for n in range(100, 105)))
    equal(target)
    source.sql(
        "SET sql_log_bin = 0", "ALTER USER migrate ACCOUNT LOCK", "DELETE FROM shop.audit WHERE id >= 100"
    )
    source.lose_log_after(file, size)
    source.sql(*(f"INSERT INTO shop.audit VALUES ({n})" for n in range(200, 210)))
    source.sql("SET sql_log_bin = 0", "ALTER USER migrate ACCOUNT UNLOCK")
    message = stopped(target, "went back")
    assert target.members.sql(1, "SELECT id FROM shop.audit WHERE id >= 200") == ()
    take_way_out(target, message)
    target.awaited("copying")
    equal(target)


def test_a_reset_of_the_binary_log_stops_it_although_the_connection_stays(
    target: Followers, source: Source
) -> None:
    source.sql("RESET MASTER", *(f"INSERT INTO shop.audit VALUES ({n})" for n in range(300, 400)))
    assert target.run("compare")[0] == 1
    take_way_out(target, stopped(target, "has been reset"))
    target.awaited("copying")
    equal(target)


def test_a_cutover_compares_what_ddl_changed_last_and_recopy_then_refuses(
    target: Followers, source: Source
) -> None:
    with Shop(Shop.at(source.address), Shop.at(target.members.address(1))) as shop:
        job = "BEGIN FOR n IN 1..10 DO TRUNCATE shop.audit; DO SLEEP(0.08); END FOR; END"
        source.sql(
            f"CREATE EVENT other.job ON SCHEDULE EVERY 1 SECOND DO {job}", "SET GLOBAL event_scheduler = ON"
        )
        output = target.cut_over()
        shop.progresses(on=1)
    assert (output.count("comparing `shop`.`audit`") > 1, "locked there: app@%" in output) == (True, True)
    status, output = target.run("recopy")
    assert (status, "only current copy of shop" in output) == (1, True)
    target.awaited("detached")
    shop.verify(target.login(*ALL))
