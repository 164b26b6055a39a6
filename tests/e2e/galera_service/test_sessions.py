"""Sessions and their locks end with their client, their load balancer, or their member's time as writer."""

import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import pymysql
import pytest
from pymysql.constants import COMMAND

from bench.database import sysbench
from galera_swarm.cli.operations.drill.ledger import is_alive
from tests.e2e import pools
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import LIMIT_SECONDS, Members, cut_off, docker, eventually
from tests.e2e.ledger import Endpoint, connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

HIKARI = "galera-swarm-hikari"


@pytest.fixture(scope="module")
def balancers(lasting: Members) -> Iterator[Balancers]:
    lasting.bootstrap(1)
    lasting.sql(1, "CREATE DATABASE app")
    lasting.sql(1, "CREATE TABLE app.stock (id INT PRIMARY KEY, n INT)")
    lasting.sql(1, "INSERT INTO app.stock SELECT seq, 0 FROM app.seq_1_to_9")
    lasting.sql(1, "GRANT SELECT, UPDATE ON app.* TO shop IDENTIFIED BY 'word'")
    with closing(Balancers(lasting, lasting.scratch)) as made:
        made.start(2)
        made.agreed()
        yield made


def holder(endpoint: Endpoint, row: int) -> Any:
    """Return a session in a transaction, with a row lock and the named lock of the same number."""
    session = connect(endpoint, "word", "app", user="shop", seconds=200)
    for statement in (f"DO GET_LOCK('{row}', 0)", "BEGIN", f"UPDATE stock SET n = n + 1 WHERE id = {row}"):
        session.query(statement)
    return session


def await_free(members: Members, n: int, *rows: int) -> float:
    """Waits until the locks of these holders are gone, and their changes with them."""
    free = "SELECT " + " AND ".join(f"IS_FREE_LOCK('{row}')" for row in rows)
    took = eventually(f"the locks {rows} free", lambda: members.sql(n, free) == ((1,),))
    for row in rows:
        assert members.sql(n, f"SELECT n FROM app.stock WHERE id = {row} FOR UPDATE") == ((0,),)
    return took


def test_the_locks_of_a_lost_load_balancer_or_client_are_freed_and_no_others(balancers: Balancers) -> None:
    """Of each pair, one session is idle. The other never acknowledges a reply, which suspends keepalive."""
    members, (alive, lost) = balancers.members, balancers.endpoints
    idle, behind_lost = holder(alive, 1), [holder(lost, 2), holder(lost, 3)]
    of_lost_client = [holder(alive, 4), holder(alive, 5)]
    slow_reader = holder(alive, 6).cursor(pymysql.cursors.SSCursor)
    slow_reader.execute("SET net_write_timeout = 600")
    slow_reader.execute("SELECT REPEAT('x', 10000) FROM seq_1_to_3000")
    waiting = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User lock'"
    ports = ",".join(str(session._sock.getsockname()[1]) for session in of_lost_client)
    with ThreadPoolExecutor() as pool, ExitStack() as faults:
        with members.connection(1, 60) as gate:
            gate.query("DO GET_LOCK('a', 0), GET_LOCK('b', 0)")
            pool.submit(behind_lost[1].query, "DO GET_LOCK('a', 100)")
            pool.submit(of_lost_client[1].query, "DO GET_LOCK('b', 100)")
            for session in (behind_lost[1], of_lost_client[1]):
                faults.callback(session._sock.shutdown, socket.SHUT_RD)  # ends its thread
            eventually("two running statements", lambda: members.sql(1, waiting) == ((2,),))
            faults.enter_context(cut_off(balancers.name(2)))
            faults.enter_context(cut_off(balancers.name(1), f"-p tcp -m multiport --ports {ports}"))
        first = await_free(members, 1, 2, 3)
        print(f"load balancer: {first:.0f} s; client: {first + await_free(members, 1, 4, 5):.0f} s")
    idle.commit()
    assert len(slow_reader.fetchall()) == 3000


def move_writes(balancers: Balancers, to: int) -> None:
    """Move the writes by taking the older member, galera-1, out of service or putting it back."""
    members = balancers.members
    if 2 not in members.started:
        members.start(2)
        members.synced(1, 2)
    members.sql(1, f"SET GLOBAL read_only = {to != 1}")
    eventually(f"the writer galera-{to}", lambda: balancers.writers() == {f"galera-{to}"})


def test_the_next_writer_starts_when_the_writer_ports_sessions_have_ended(balancers: Balancers) -> None:
    members, (first, second) = balancers.members, balancers.endpoints
    move_writes(balancers, 2)
    eventually("one reader", lambda: sorted(balancers.servers("reader").values()) == [False, True])
    balancers.await_checks(1, "no read only")
    idle = connect(first, "word", user="shop", seconds=30)
    busy, report = holder(first, 8), holder(replace(first, port=6447), 9)
    # Neither client awaits its answer. Unlike SLEEP, a wait for a row lock does not notice a lost client.
    running, reading = holder(first, 7), holder(replace(first, port=6447), 2)
    for session in (running, reading):
        session.query("SET innodb_lock_wait_timeout = 600")
        session._execute_command(COMMAND.COM_QUERY, "SELECT n FROM stock WHERE id = 9 FOR UPDATE")
    members.sql(1, "SET GLOBAL read_only = OFF")
    other = replace(balancers, endpoints=[second])
    print(f"handed over in {eventually('the writer', lambda: other.writers() == {'galera-1'}):.1f} s")
    assert [is_alive(session) for session in (busy, idle, report)] == [False, False, True]
    await_free(members, 2, 7, 8)
    report.close()
    assert reading._read_query_result() == 1


@pytest.fixture
def direct(balancers: Balancers) -> list[Endpoint]:
    """Provide both members' own ports. The pools' account exists, and galera-1 is the writer."""
    move_writes(balancers, 1)
    pools.create_account(balancers.endpoints[0], balancers.members.password)
    return [Endpoint(f"galera-{n}", balancers.members.address(n), 3306) for n in (1, 2)]


def test_no_lock_of_hikaricp_has_two_holders(balancers: Balancers, direct: list[Endpoint]) -> None:
    members, source = balancers.members, Path(__file__).with_name("hikari")
    name, login = f"{members.prefix}-hikari", f"{pools.DATABASE}?user={pools.USER}&password={pools.PASSWORD}"

    def tenures() -> list[pools.Tenure]:
        lines = map(str.split, docker("logs", name).splitlines())
        latest = {(member, float(since)): float(until) for member, since, until in lines}
        return [pools.Tenure(pools.LEADER, *key, until) for key, until in latest.items()]

    def leads_on(n: int) -> bool:
        return any(
            tenure.member == f"galera-{n}" and tenure.until > tenure.since + 2 for tenure in tenures()[-1:]
        )

    sysbench.build(HIKARI, source)
    try:
        docker(
            *("run", "--detach", f"--name={name}", f"--network={members.prefix}"),
            *(
                f"--volume={source}:/source:ro",
                HIKARI,
                "java",
                "-XX:TieredStopAtLevel=1",
                "/source/Leaders.java",
            ),
            *(f"jdbc:mariadb://{endpoint.host}:{endpoint.port}/{login}" for endpoint in balancers.endpoints),
        )
        for n in (1, 2, 1):
            move_writes(balancers, n)
            eventually(f"a leader on galera-{n}", partial(leads_on, n))
        assert list(pools.double_holders(tenures())) == []
    finally:
        docker("rm", "-f", name)
    assert list(pools.Pools([]).orphans(direct, members.password, LIMIT_SECONDS)) == []


def test_no_lock_of_sqlalchemy_has_two_holders_or_is_orphaned(
    balancers: Balancers, direct: list[Endpoint]
) -> None:
    """The soak's clients and checks, while the writes move there and back and a load balancer is lost."""
    clients = pools.Pools(balancers.endpoints)
    with ExitStack() as faults:
        with clients.running():
            for n in (1, 2, 1):
                move_writes(balancers, n)
                for _ in range(3):
                    clients.await_commits([pools.LEADER], LIMIT_SECONDS, f"galera-{n}")
            clients.await_commits(clients.locks, LIMIT_SECONDS)
            faults.enter_context(cut_off(balancers.name(2)))
        orphans = list(clients.orphans(direct, balancers.members.password, LIMIT_SECONDS))
    assert [*pools.double_holders(clients.tenures), *orphans] == []


@pytest.mark.usefixtures("direct")
def test_no_lock_has_two_holders_when_the_writer_stops(balancers: Balancers) -> None:
    clients = pools.Pools(balancers.endpoints)
    with clients.running():
        clients.await_commits(clients.locks, LIMIT_SECONDS, "galera-1")
        balancers.members.stop(1)
        clients.await_commits(clients.locks, LIMIT_SECONDS, "galera-2")
    assert list(pools.double_holders(clients.tenures)) == []
