"""Per-member behaviour: events run on only one member, and tables that differ are reported."""

import itertools
import time
from collections.abc import Iterator
from datetime import datetime
from functools import partial
from types import SimpleNamespace

import pytest

from galera_swarm.services.supervisor.findings import tables_that_may_differ
from galera_swarm.services.supervisor.register import Register
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import NOTES, Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

EVERY = 4
"""Seconds between two due times of the event in the dump.

MariaDB's scheduler leaves a due time out when it is later than that, as it may be while a donor holds
writes back on a busy machine.
"""
DUMP = f"""
CREATE DATABASE jobs; USE jobs;
CREATE TABLE run (event VARCHAR(20), member VARCHAR(20), at TIMESTAMP(6) DEFAULT CURRENT_TIMESTAMP(6));
DELIMITER ;;
CREATE EVENT dumped ON SCHEDULE EVERY {EVERY} SECOND
    DO INSERT INTO run (event, member) VALUES ('dumped', @@wsrep_node_name);;
CREATE EVENT off ON SCHEDULE EVERY 1 SECOND DISABLE
    DO INSERT INTO run (event, member) VALUES ('off', @@wsrep_node_name);;
DELIMITER ;
"""


@pytest.fixture(scope="module")
def members(
    database_image: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Members]:
    """Yield three members bootstrapped with a dump, whose events are enabled in the data of each."""
    for made in closed_at_the_end(Members(tmp_path_factory.mktemp("events")), request):
        # With streaming replication, a write would wait for its turn before its COMMIT.
        streaming = "wsrep_trx_fragment_unit = rows\nwsrep_trx_fragment_size = 1\n"
        (made.scratch / "user.cnf").write_text(f"[mysqld]\nevent_scheduler = ON\n{streaming}")
        scripts = f"{NOTES}/birth/initdb.d"
        made.in_volume(1, f"mkdir -p {scripts} && cat >{scripts}/10-jobs.sql <<'END'\n{DUMP}\nEND")
        made.bootstrap(1, 2, 3)
        goes_on(made, 1)
        made.sql(1, "TRUNCATE jobs.run")  # ignore what came due during the bootstrap
        yield made


def runs(members: Members, n: int, event: str) -> list[tuple[str, float]]:
    """Return who ran an event and when, in seconds since it was first due."""
    starts = members.sql(n, f"SELECT starts FROM information_schema.EVENTS WHERE event_name = '{event}'")
    rows = members.sql(n, f"SELECT member, at FROM jobs.run WHERE event = '{event}' ORDER BY at")
    first = starts[0][0]
    assert isinstance(first, datetime)
    return [(str(who), (at - first).total_seconds()) for who, at in rows if isinstance(at, datetime)]


def runners(members: Members, n: int) -> list[str]:
    """Return who ran the event of the dump, in order: once for each due time since the first, and never
    before.
    """
    found = runs(members, n, "dumped")
    first = found[0][1] // EVERY * EVERY
    early = [at for number, (_, at) in enumerate(found) if at < first + number * EVERY - 0.01]
    assert not early, f"ran more often than it was due, at {early} s: {found}"
    due = int((found[-1][1] - first) // EVERY) + 1
    assert len(found) == due, f"was due {due} times and ran {len(found)} times: {found}"
    return [who for who, _ in itertools.groupby(who for who, _ in found)]


def goes_on(members: Members, n: int, event: str = "dumped") -> None:
    """Waits until the event has run twice more."""
    enough = len(runs(members, n, event)) + 2
    eventually(f"{event} runs", lambda: len(runs(members, n, event)) >= enough)


def await_due_time(members: Members, n: int) -> None:
    """Wait until half a second before the dump's event is due, so that this time falls into a handover."""
    asked = "SELECT UNIX_TIMESTAMP(NOW(6)) - UNIX_TIMESTAMP(starts) FROM information_schema.EVENTS"
    since = float(str(members.sql(n, f"{asked} WHERE event_name = 'dumped'")[0][0]))
    time.sleep((EVERY - 0.5 - since) % EVERY)


def test_an_event_of_a_dump_runs_on_one_member(members: Members) -> None:
    goes_on(members, 1)
    assert runners(members, 1) == ["galera-1"]
    assert [members.sql(n, "SELECT @@event_scheduler")[0][0] for n in (1, 2, 3)] == ["ON", "OFF", "OFF"]


def test_a_statement_on_another_member_takes_effect(members: Members) -> None:
    body = "INSERT INTO jobs.run (event, member) VALUES ('made', @@wsrep_node_name)"
    members.sql(3, f"CREATE EVENT jobs.made ON SCHEDULE EVERY 1 SECOND DO {body}")
    goes_on(members, 1, "made")
    assert {who for who, _ in runs(members, 1, "made")} == {"galera-1"}
    members.sql(2, "ALTER EVENT jobs.made DISABLE")
    status = "SELECT status FROM information_schema.EVENTS WHERE event_name = 'made'"
    eventually("alike", lambda: {members.sql(n, status) for n in (1, 2, 3)} == {(("DISABLED",),)})
    goes_on(members, 1)  # what had begun by then is there
    before = len(runs(members, 1, "made"))
    goes_on(members, 1)
    assert len(runs(members, 1, "made")) == before
    members.sql(2, "DROP EVENT jobs.made")


def test_the_next_member_goes_on_when_one_stops_dies_or_is_cut_off(members: Members) -> None:
    members.sql(
        1,
        "CREATE EVENT jobs.once ON SCHEDULE AT NOW() + INTERVAL 2 SECOND ON COMPLETION PRESERVE"
        " DO INSERT INTO jobs.run (event, member) VALUES ('once', @@wsrep_node_name)",
    )
    goes_on(members, 1)
    await_due_time(members, 1)
    members.stop(1)
    goes_on(members, 2)
    members.start(1)
    members.synced(1, 2, 3)
    await_due_time(members, 2)
    members.kill(2)
    goes_on(members, 3)
    members.start(2)
    members.synced(1, 2, 3)
    await_due_time(members, 3)
    docker("network", "disconnect", members.prefix, members.name(3))
    try:
        goes_on(members, 1)
    finally:
        alias = f"--alias={members.prefix}-peers"
        docker("network", "connect", alias, members.prefix, members.name(3))
    members.synced(1, 2, 3)
    # The one that was cut off is the oldest still, and takes the writes again.
    eventually("the oldest", lambda: members.sql(3, "SELECT @@event_scheduler") == (("ON",),))
    goes_on(members, 1)
    assert runners(members, 1) == [f"galera-{n}" for n in (1, 2, 3, 1, 3)]
    assert members.sql(1, "SELECT COUNT(*) FROM jobs.run WHERE event = 'once'") == ((1,),)
    assert members.sql(1, "SELECT COUNT(*) FROM jobs.run WHERE event = 'off'") == ((0,),)


def test_the_scheduler_is_one_switch_for_the_cluster(members: Members) -> None:
    def on() -> list[int]:
        return [n for n in (1, 2, 3) if members.sql(n, "SELECT @@event_scheduler") == (("ON",),)]

    def switch() -> object:
        register = "SELECT ran FROM mysql.galera_swarm_events WHERE db = '' AND name = 'runner'"
        return members.sql(1, register)[0][0]

    (runner,) = on()
    members.sql(runner, "SET GLOBAL event_scheduler = OFF")
    eventually("off", lambda: switch() == 0)
    assert on() == []
    members.sql(runner % 3 + 1, "SET GLOBAL event_scheduler = ON")
    eventually("on, where it was", lambda: switch() == 1 and on() == [runner])
    goes_on(members, 1)


def test_an_event_keeps_its_name_definer_and_character_set(members: Members) -> None:
    with members.connection(2, 60) as client:
        client.query("SET NAMES latin1")
        client.query(
            "CREATE DEFINER = `o'dd`@`%` EVENT jobs.`ä``%s` ON SCHEDULE EVERY 1 DAY"
            " STARTS NOW() + INTERVAL 1 DAY DO DO 0".encode("latin1")
        )
    asked = "SELECT name, definer, character_set_client, status FROM mysql.event WHERE interval_field = 'DAY'"
    expected = (("ä`%s", "o'dd@%", "latin1", "ENABLED"),)
    eventually("enabled", lambda: all(members.sql(n, asked) == expected for n in (1, 2, 3)), 30)
    members.sql(2, "DROP EVENT jobs.`ä``%s`")


def test_a_slow_drop_database_ends_while_an_event_starts(members: Members) -> None:
    """DROP DATABASE needs mysql.event last. A write that waits behind it must not hold that table."""
    members.sql(1, "CREATE EVENT jobs.frequent ON SCHEDULE EVERY 1 SECOND DO DO 1")
    members.sql(1, "CREATE DATABASE doomed")
    for n in range(40):
        members.sql(1, f"CREATE TABLE doomed.t{n} (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 20")
    members.sql(1, "DROP DATABASE doomed", seconds=40)
    members.sql(1, "DROP EVENT jobs.frequent", seconds=20)
    eventually("dropped", lambda: not any(members.sql(n, "SHOW DATABASES LIKE 'doomed'") for n in (1, 2, 3)))
    assert not any("ERROR 1205" in members.log(n) for n in (1, 2, 3))


def test_tables_that_differ_are_named(members: Members) -> None:
    members.sql(1, "CREATE DATABASE shop")
    with members.unrestricted(1, 2, 3):
        members.sql(1, "CREATE TABLE shop.`l'og` (id INT PRIMARY KEY, v INT) ENGINE=MyISAM")

    def tables() -> list[list]:
        return sorted(members.ask(n, "status", with_tables=True)["tables"] for n in (1, 2, 3))

    assert tables() == [[], [], [["engine", 1, "shop.l'og", "MyISAM"], ["key", 1, "jobs.run", "-"]]]
    with members.connection(1) as connection:
        hasty = SimpleNamespace(rows=lambda statement: values_of(connection, statement))
        assert ("late", 0, "-", "-") in tables_that_may_differ(hasty, 0.00001)
    members.sql(1, "ALTER TABLE shop.`l'og` ENGINE=InnoDB")
    assert "MyISAM" not in str(tables())


def values_of(connection, statement):
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.fetchall()


def test_a_members_session_forgets_dropped_events(members: Members) -> None:
    """Only its own session sees that table, so this test opens another with the member's code."""
    seen = "SELECT name FROM mysql.galera_swarm_seen WHERE name = 'job_1'"
    with members.connection(1, 20) as connection:
        register = Register(SimpleNamespace(open=lambda: connection, rows=partial(values_of, connection)))
        members.sql(1, "CREATE EVENT jobs.job_1 ON SCHEDULE AT NOW() + INTERVAL 1 DAY DO DO 0")
        eventually("its record", lambda: bool(members.sql(1, seen.replace("seen", "events"))))
        register.record(starts=False)
        assert values_of(connection, seen)
        members.sql(1, "DROP EVENT jobs.job_1")
        register.record(starts=False)
        assert not values_of(connection, seen)


def test_the_events_outlast_the_runners_supervisor(members: Members) -> None:
    (runner,) = (n for n in (1, 2, 3) if members.sql(n, "SELECT @@event_scheduler") == (("ON",),))
    members.signal_supervisor(runner)
    eventually("its restart", lambda: "The supervisor has died" in members.evidence(runner))
    members.synced(1, 2, 3)
    goes_on(members, runner)
    assert runs(members, runner, "dumped")[-1][0] != f"galera-{runner}"
