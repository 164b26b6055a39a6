"""Administration and overload must not close the writer port of a healthy cluster."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import replace

import pymysql
import pytest

from galera_swarm.cli.client.members import query
from galera_swarm.cli.operations.drill.ledger import is_alive
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.fake_ssh import FakeServer
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, Members, docker, eventually
from tests.e2e.ledger import MEMBER_NAME, ask, connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

ALL = (1, 2, 3)


@pytest.fixture(scope="module")
def balancers(lasting: Members) -> Iterator[Balancers]:
    lasting.settings = DEFAULT_TIMEOUTS
    lasting.bootstrap(*ALL)
    lasting.sql(1, "CREATE DATABASE app")
    lasting.sql(1, "CREATE TABLE app.t (id SERIAL)")
    with closing(Balancers(lasting, lasting.scratch)) as made:
        made.start(1)
        yield made


def await_writer(balancers: Balancers, n: int) -> None:
    eventually(f"galera-{n} as the writer", lambda: balancers.writers() == {f"galera-{n}"})
    ask(balancers.endpoints[0], balancers.members.password, "INSERT INTO app.t VALUES ()")


def test_the_last_member_to_be_desynced_keeps_serving(balancers: Balancers) -> None:
    members = balancers.members
    for n in (1, 2):
        members.sql(n, "SET GLOBAL wsrep_desync = ON")
        await_writer(balancers, n + 1)
    with closing(connect(balancers.endpoints[0], members.password, seconds=30)) as held:
        members.sql(3, "SET GLOBAL wsrep_desync = ON")
        balancers.await_checks(3, "desynced")
        await_writer(balancers, 3)
        assert is_alive(held)
    for n in (1, 3):
        members.sql(n, "SET GLOBAL read_only = ON")
    await_writer(balancers, 2)
    for n in (3, 2, 1):
        members.sql(n, "SET GLOBAL read_only = OFF")
        members.sql(n, "SET GLOBAL wsrep_desync = OFF")
        await_writer(balancers, n)


def test_an_overloaded_writer_keeps_its_sessions(balancers: Balancers) -> None:
    members = balancers.members
    await_writer(balancers, 1)
    sessions = [connect(balancers.endpoints[0], members.password, seconds=120) for _ in range(60)]
    busy = "SET STATEMENT max_statement_time = 30 FOR SELECT BENCHMARK(1e10, MD5(1))"
    docker("update", "--cpus", "0.25", members.name(1))
    try:
        with ThreadPoolExecutor(len(sessions)) as pool:
            for session in sessions:
                pool.submit(session.query, busy)
    finally:
        docker("update", "--cpus", "2", members.name(1))
    assert all(map(is_alive, sessions)), docker("logs", balancers.name(1))[-3000:]
    for session in sessions:
        session.close()


def test_a_reader_that_is_far_behind_leaves_the_pool(balancers: Balancers) -> None:
    members = balancers.members
    await_writer(balancers, 1)
    reader = replace(balancers.endpoints[0], port=6447)

    def readers() -> set[str]:
        return {str(ask(reader, members.password, MEMBER_NAME)[0][0]) for _ in range(6)}

    eventually("galera-3 in the pool", lambda: "galera-3" in readers())
    with members.connection(3, 60) as dump, members.connection(1, 60) as writer:
        dump.query("FLUSH TABLES WITH READ LOCK")  # desyncs it, so that its queue has no limit
        for _ in range(200):
            writer.query("INSERT INTO app.t VALUES ()")
        balancers.await_checks(3, "far behind")
        eventually("galera-3 out of the pool", lambda: "galera-3" not in readers())
    eventually("galera-3 back in the pool", lambda: "galera-3" in readers())


def poller_sessions(members: Members) -> set[object]:
    local = "SELECT id FROM information_schema.processlist WHERE host = 'localhost' LIMIT 100"
    return {row[0] for row in members.sql(1, local)}


def end_poller_session(members: Members) -> None:
    """End the poller's session. The poller then logs in again, beginning with the monitor account."""
    for session in poller_sessions(members):
        with suppress(pymysql.OperationalError):  # it has ended by itself
            members.sql(1, f"KILL {session}")


@pytest.mark.parametrize(("name", "value"), [("init_connect", "'CALL app.audit()'"), ("sql_select_limit", 1)])
def test_a_setting_that_breaks_our_poll_closes_no_session(
    balancers: Balancers, name: str, value: object
) -> None:
    members = balancers.members
    await_writer(balancers, 1)
    members.sql(1, "CREATE OR REPLACE PROCEDURE app.audit() DO 0")
    members.sql(1, "GRANT ALL ON app.* TO shop IDENTIFIED BY 'word'")
    with closing(connect(balancers.endpoints[0], "word", user="shop", seconds=30)) as held:
        members.sql(1, f"SET GLOBAL {name} = {value}")
        try:
            assert query(FakeServer(members, 1), members.name(1)).serves, "as `status` asks"
            end_poller_session(members)
            for _ in range(2):  # the first result may be older than the setting
                balancers.await_checks(1, "yes Synced")
            assert is_alive(held)
            assert ask(balancers.endpoints[0], "word", "SELECT @@wsrep_node_name", user="shop") == [
                ("galera-1",)
            ]
        finally:
            members.sql(1, f"SET GLOBAL {name} = DEFAULT")
            end_poller_session(members)


@pytest.mark.parametrize("mode", ["ALL", "ALL_KILL"])
def test_a_member_that_rejects_queries_still_leaves(balancers: Balancers, mode: str) -> None:
    balancers.members.root_client(1, f"SET GLOBAL wsrep_reject_queries = {mode}", check=False)
    try:
        balancers.await_checks(1, "no rejects queries")
        await_writer(balancers, 2)
    finally:
        balancers.members.root_client(1, "SET GLOBAL wsrep_reject_queries = NONE")
    await_writer(balancers, 1)


def local_users(members: Members, n: int) -> set[object]:
    """Return the accounts with a session on the member's socket, where its supervisor polls."""
    listed = "SELECT user FROM information_schema.processlist WHERE host = 'localhost'"
    return {user for (user,) in members.sql(n, listed)}


def test_refused_logins_of_our_own_accounts_close_no_session(balancers: Balancers) -> None:
    members = balancers.members
    await_writer(balancers, 1)
    with closing(connect(balancers.endpoints[0], members.password, seconds=30)) as held:
        members.sql(1, "ALTER USER galera_swarm_monitor@localhost PASSWORD EXPIRE")
        eventually("another login", lambda: "galera_swarm_monitor" not in local_users(members, 2))
        members.sql(2, "SET GLOBAL read_only = ON")
        balancers.await_checks(2, "no read only")
        members.sql(1, "ALTER USER root@localhost ACCOUNT LOCK")
        eventually("a third login", lambda: "galera_swarm_agent" in local_users(members, 3))
        members.sql(3, "SET GLOBAL read_only = ON")
        balancers.await_checks(3, "no read only")
        members.sql(1, "ALTER USER galera_swarm_agent ACCOUNT LOCK")
        balancers.await_checks(1, "spare login refused")
        balancers.await_checks(2, "no login refused")
        await_writer(balancers, 1)
        assert is_alive(held)
    with members.connection(3, 30) as session:
        for statement in (
            "SET wsrep_on = OFF",
            "ALTER USER root@localhost ACCOUNT UNLOCK",
            "SET GLOBAL read_only = OFF",
        ):
            session.query(statement)
    await_writer(balancers, 3)
