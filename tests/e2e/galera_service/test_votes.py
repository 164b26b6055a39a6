"""Recovery after a write that failed on some or all members."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pymysql
import pytest

from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, STORE_POSITION, Members, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

TABLE = "CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)"
ROWS = "SELECT id FROM d.t ORDER BY id"


@contextmanager
def paused(members: Members, n: int) -> Iterator[None]:
    with members.connection(n, 60) as session:
        session.cursor().execute("FLUSH TABLES WITH READ LOCK")
        yield


def kill_mariadbd(members: Members, n: int) -> None:
    members.kill_server(n)
    eventually("the container's end", lambda: not members.running(n))


@pytest.mark.parametrize("kill", [kill_mariadbd, Members.kill], ids=["server", "container"])
def test_a_kill_before_the_vote_loses_no_row(members: Members, kill: Callable[[Members, int], None]) -> None:
    members.settings = DEFAULT_TIMEOUTS
    members.bootstrap(1, 2, 3)
    members.root_client(3, f"{TABLE}; SET wsrep_on = OFF, sql_log_bin = OFF; INSERT INTO d.t VALUES (1)")
    with paused(members, 2):  # delays the deciding vote
        with paused(members, 3):  # so that another applier has the second write when the first fails
            members.root_client(1, "INSERT INTO d.t VALUES (1), (2); INSERT INTO d.t VALUES (3)")
        eventually("the vote", lambda: "initiates vote" in members.log(3))
        members.root_client(3, STORE_POSITION)
        assert "Inconsistency detected" not in members.log(3)
        kill(members, 3)
    members.start(3)
    members.synced(1, 2, 3)
    assert members.sql(3, ROWS) == ((1,), (2,), (3,))


def test_failed_ddl_that_quotes_a_verdict_parks_no_member(members: Members) -> None:
    members.bootstrap(1, 2, 3)
    members.root_client(1, f"{TABLE}; INSERT INTO d.t VALUES (1)")
    create = "CREATE PROCEDURE d.p()\nSELECT '[ERROR] stock: Inconsistency detected'"
    members.sql(1, create)
    with pytest.raises(pymysql.MySQLError, match="1304"):
        members.sql(1, create)
    eventually("the statement in each log", lambda: all("stock:" in members.log(n) for n in (1, 2, 3)))
    for n in (3, 2, 1):
        members.stop(n)
    members.start(1, 2, 3)
    members.synced(1, 2, 3)
    assert [members.sql(n, ROWS) for n in (1, 2, 3)] == [((1,),)] * 3


def test_the_cluster_recovers_if_its_last_write_was_failed_ddl(members: Members) -> None:
    """The appliers ignore the error, but save the write set as they do after a failed transaction."""
    members.bootstrap(1, 2, 3)
    members.root_client(3, f"{TABLE}; INSERT INTO d.t VALUES (1)")
    with pytest.raises(pymysql.MySQLError, match="1050"):
        members.sql(3, "CREATE TABLE d.t (id INT PRIMARY KEY)")
    for n in (1, 2, 3):
        members.root_client(n, f"SET wsrep_sync_wait = 1; {ROWS}; {STORE_POSITION}")
    members.kill(1, 2, 3)
    members.start(1, 2, 3)
    members.synced(1, 2, 3)
    assert [members.sql(n, ROWS) for n in (1, 2, 3)] == [((1,),)] * 3
