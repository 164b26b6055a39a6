"""No read misses an acknowledged write, on any port, and also when the writer changes."""

from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from typing import Any

import pymysql
import pytest

from galera_swarm.cli.operations.drill.ledger import is_alive
from providers.galera.sql import rows
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, Members, docker, eventually
from tests.e2e.ledger import Endpoint, connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

#: The table has no key, so the other members need seconds to apply this.
BACKLOG = "UPDATE batch SET n = n + 1"


@pytest.fixture(scope="module")
def balancers(lasting: Members) -> Iterator[Balancers]:
    lasting.settings = DEFAULT_TIMEOUTS
    (lasting.scratch / "user.cnf").write_text("[mysqld]\ninit_connect=SET @own = 'ran'\n")
    lasting.bootstrap(1, 2, 3)
    for statement in (
        "CREATE DATABASE app",
        "CREATE TABLE app.counter (id INT PRIMARY KEY, n INT) SELECT 1 AS id, 0 AS n",
        "CREATE TABLE app.seats (id SERIAL PRIMARY KEY, seat INT)",
        "CREATE TABLE app.batch (id INT, n INT) SELECT seq AS id, 0 AS n FROM app.seq_1_to_6000",
        "GRANT SELECT, INSERT, UPDATE ON app.* TO app IDENTIFIED BY 'word'",
    ):
        lasting.sql(1, statement)
    with closing(Balancers(lasting, lasting.scratch)) as made:
        made.start(1)
        made.await_first_writer()
        yield made


def session(endpoint: Endpoint) -> Any:
    return connect(endpoint, "word", "app", user="app", seconds=100)


def own_port(members: Members, n: int) -> Endpoint:
    return Endpoint(f"galera-{n}", members.address(n), 3306)


def writer_of(balancers: Balancers) -> int:
    balancers.members.synced(1, 2, 3)
    return int(balancers.agreed().removeprefix("galera-"))


def count(writer: Any) -> int:
    writer.query("UPDATE counter SET n = LAST_INSERT_ID(n + 1)")
    return int(writer.insert_id())


def test_each_read_sees_the_write_before_it(balancers: Balancers) -> None:
    members, (port,) = balancers.members, balancers.endpoints
    writer_of(balancers)
    endpoints = [*(own_port(members, n) for n in (1, 2, 3)), *[replace(port, port=6447)] * 3]
    with ExitStack() as sessions:
        writer, *readers = (sessions.enter_context(session(endpoint)) for endpoint in (port, *endpoints))
        readers += [
            sessions.enter_context(connect(endpoint, members.password, "app")) for endpoint in endpoints
        ]
        for reader in readers * 100:
            written = count(writer)
            assert rows(reader, "SELECT n FROM counter") == [(written,)]


def test_only_the_writers_sessions_do_not_wait_and_the_users_init_connect_runs(balancers: Balancers) -> None:
    writer = writer_of(balancers)
    for n in (1, 2, 3):
        with session(own_port(balancers.members, n)) as client:
            assert rows(client, "SELECT @@wsrep_sync_wait, @own") == [(int(n != writer), "ran")]


def test_a_session_of_a_former_writer_is_closed_before_it_can_miss_a_write(balancers: Balancers) -> None:
    members, former = balancers.members, writer_of(balancers)
    with session(own_port(members, former)) as reader:
        members.sql(former, "SET GLOBAL wsrep_desync = ON")
        try:
            eventually("another writer", lambda: balancers.agreed() != f"galera-{former}")
            assert not is_alive(reader)
            with session(own_port(members, former)) as later:
                assert rows(later, "SELECT @@wsrep_sync_wait") == [(1,)]
        finally:
            members.sql(former, "SET GLOBAL wsrep_desync = OFF")
    eventually("the former writer", lambda: balancers.agreed() == f"galera-{former}")


@pytest.mark.parametrize("end", ["TERM", "KILL"])
def test_the_next_writer_has_applied_its_backlog(balancers: Balancers, end: str) -> None:
    """The sale is one statement without a read before it, so wsrep_sync_wait does not protect it."""
    members, (port,), former = balancers.members, balancers.endpoints, writer_of(balancers)
    sellers: list[str] = []

    def sell() -> bool:
        with suppress(pymysql.OperationalError), session(port) as client:
            client.query("INSERT INTO seats (seat) SELECT COALESCE(MAX(seat), 0) + 1 FROM seats")
            sellers.append(rows(client, "SELECT @@wsrep_node_name")[0][0])
        return bool(sellers) and sellers[-1] != f"galera-{former}"

    with session(port) as client:
        client.query(BACKLOG)
    sell()
    docker("kill", f"--signal={end}", members.name(former))
    eventually("a sale by the next writer", sell)
    with session(port) as client:
        assert rows(client, "SELECT COUNT(*) - COUNT(DISTINCT seat) FROM seats") == [(0,)]
    eventually("its end", lambda: not members.running(former))
    members.start(former)
    members.synced(1, 2, 3)
