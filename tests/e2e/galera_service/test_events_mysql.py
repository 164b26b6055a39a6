"""The supervisor's statements for Percona's events, on MySQL, which has the same events but no Galera."""

from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pymysql
import pytest

from galera_swarm.services.agent_common.login import SESSION
from galera_swarm.services.supervisor.event_rules import Reading, Scheduler
from galera_swarm.services.supervisor.register import Register
from galera_swarm.services.supervisor.sql import Session
from tests.e2e.galera_service.members import eventually
from tests.e2e.galera_service.sources import ROOT_PASSWORD, Source, source_server
from tests.e2e.ledger import Connection

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


class FakeGaleraCursor(pymysql.cursors.Cursor):
    """Sets user variables in place of Galera's."""

    def execute(self, query: Any, args: object = None) -> int:
        if isinstance(query, str) and "wsrep_" in query:
            query = query.replace("SESSION ", "").replace("wsrep_", "@wsrep_")
            query = query.replace("= ON", "= 1").replace("= OFF", "= 0")
        return super().execute(query, args)


class FakeGaleraSession(Session):
    def __init__(self, address: str) -> None:
        super().__init__("", (), 20)
        self._address = address

    def _log_in(self, logins: object) -> Any:
        return Connection(
            host=self._address,
            user="root",
            password=ROOT_PASSWORD,
            autocommit=True,
            init_command=SESSION,
            cursorclass=FakeGaleraCursor,
        )


@pytest.fixture(scope="module")
def server() -> Iterator[Source]:
    with source_server("mysql:8", "bridge", "--event-scheduler=OFF") as made:
        made.sql("CREATE DATABASE jobs", "CREATE TABLE jobs.run (id SERIAL PRIMARY KEY)")
        yield made


@pytest.fixture
def register(server: Source) -> Iterator[Register]:
    with closing(FakeGaleraSession(server.address)) as session:
        made = Register(session)
        made.create()
        yield made
    server.sql("SET GLOBAL event_scheduler = OFF", "DROP TABLE mysql.galera_swarm_events")


def test_the_runner_changes_hands(register: Register) -> None:
    register.want("m2")
    register.replace_runner("-", "m1")
    register.replace_runner("-", "m3")
    register.switch(is_on=False)
    assert register.read() == Reading(runner="m1", wanted="m2", is_on=False)
    register.forget_wanted()
    assert register.read() == Reading(runner="m1", is_on=False)


def test_a_new_runner_starts_what_fell_due_and_keeps_the_definitions(
    server: Source, register: Register
) -> None:
    def has_run(times: int) -> bool:
        return server.sql("SELECT COUNT(*) FROM jobs.run") == [(times,)]

    def await_a_full_second() -> None:
        ((now,),) = server.sql("SELECT UNIX_TIMESTAMP()")
        eventually("a second", lambda: server.sql(f"SELECT UNIX_TIMESTAMP() > {now} + 1") == [(1,)])

    with Connection(host=server.address, user="root", password=ROOT_PASSWORD, charset="latin1") as client:
        client.query(
            "CREATE EVENT jobs.`ä``%s` ON SCHEDULE EVERY 1 HOUR STARTS NOW() + INTERVAL 2 SECOND"
            " DO INSERT jobs.run VALUES ()"
        )
        client.query("CREATE DEFINER = `o'dd`@`%` EVENT jobs.off ON SCHEDULE EVERY 1 SECOND DISABLE DO DO 0")
    events = "FROM information_schema.events"
    definitions = f"SELECT event_name, definer, character_set_client, status {events} ORDER BY 1"
    before = server.sql(definitions)
    register.record(starts=False)
    eventually(
        "a missed due time",
        lambda: server.sql(f"SELECT MAX(starts) + INTERVAL 1 SECOND < NOW() {events}") == [(1,)],
    )
    for _ in range(2):  # The second runner has nothing to catch up on.
        assert (register.start_scheduler(), register.apply_statuses()) == ([], [])
        eventually("its run", lambda: has_run(1), 20)
        await_a_full_second()
        assert register.read() == Reading(scheduler=Scheduler.ON)
        register.stop_scheduler()
        register.record(starts=True)
    assert (has_run(1), server.sql(definitions)) == (True, before)
    server.sql("DROP DATABASE jobs")
    register.record(starts=True)
    assert server.sql("SELECT name FROM mysql.galera_swarm_events") == [("runner",)]
