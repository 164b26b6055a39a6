"""Sessions and their locks end with their client, their load balancer, or their member's time as writer."""

import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import replace
from typing import Any

import pymysql
import pytest

from operations.drill.ledger import is_alive
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import Members, cut_off, eventually
from tests.e2e.ledger import Endpoint, connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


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
    """A session in a transaction, with a row lock and the named lock of the same number."""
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
    ports = ",".join(str(one._sock.getsockname()[1]) for one in of_lost_client)
    with ThreadPoolExecutor() as pool, ExitStack() as faults:
        with members.connection(1, 60) as gate:
            gate.query("DO GET_LOCK('a', 0), GET_LOCK('b', 0)")
            pool.submit(behind_lost[1].query, "DO GET_LOCK('a', 100)")
            pool.submit(of_lost_client[1].query, "DO GET_LOCK('b', 100)")
            for one in (behind_lost[1], of_lost_client[1]):
                faults.callback(one._sock.shutdown, socket.SHUT_RD)  # ends its thread
            eventually("two running statements", lambda: members.sql(1, waiting) == ((2,),))
            faults.enter_context(cut_off(balancers.name(2)))
            faults.enter_context(cut_off(balancers.name(1), f"-p tcp -m multiport --ports {ports}"))
        first = await_free(members, 1, 2, 3)
        print(f"load balancer: {first:.0f} s; client: {first + await_free(members, 1, 4, 5):.0f} s")
    idle.commit()
    assert len(slow_reader.fetchall()) == 3000


def test_no_session_of_the_writer_port_stays_on_the_former_writer(balancers: Balancers) -> None:
    members, endpoint = balancers.members, balancers.endpoints[0]
    members.start(2)
    members.synced(1, 2)
    members.sql(1, "SET GLOBAL read_only = ON")
    eventually("the interim writer", lambda: balancers.writers() == {"galera-2"})
    eventually("one reader", lambda: sorted(balancers.servers("reader").values()) == [False, True])
    balancers.await_checks(1, "no read only")
    short, long, report = holder(endpoint, 7), holder(endpoint, 8), holder(replace(endpoint, port=6447), 9)
    members.sql(1, "SET GLOBAL read_only = OFF")
    eventually("the former writer", lambda: balancers.writers() == {"galera-1"})
    fresh = connect(endpoint, "word", user="shop", seconds=30)
    short.commit()
    print(f"cut after {await_free(members, 2, 8):.0f} s")
    assert [is_alive(one) for one in (short, long, report, fresh)] == [False, False, True, True]
