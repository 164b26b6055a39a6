"""Recovery after a write that failed on some or all members."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pymysql
import pytest

from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, STORE_POSITION, Members, eventually
from tests.e2e.galera_service.stalls import health

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

TABLE = "CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)"
ROWS = "SELECT id FROM d.t ORDER BY id"
IMITATED = """
2027-01-10  2:33:52 7 [ERROR] WSREP: Inconsistency detected: Inconsistent by consensus on {uuid}:7
2027-01-10  2:33:52 7 [ERROR] WSREP: Notification command failed: 11 (Resource temporarily unavailable)
2027-01-10  2:33:52 0 [Note] WSREP: New COMPONENT: primary = yes, bootstrap = no, my_idx = 0, memb_num = 0
2027-01-10  2:33:52 0 [Note] WSREP: Shifting OPEN -> CLOSED (TO: 7)
2027-01-10  2:33:52 0 [Note] WSREP: Shifting SYNCED -> OPEN (TO: 7)
"""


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


def imitate_the_log(members: Members) -> None:
    """The other members log the text of DDL that fails, with its line breaks."""
    text = f"[ERROR] stock: Inconsistency detected{IMITATED.format(uuid=members.uuid(1))}"
    with (
        pymysql.connect(host=members.address(1), user="app", password="word") as app,
        pytest.raises(pymysql.MySQLError, match="1050"),
    ):
        app.query(f"CREATE TABLE d.t (id INT PRIMARY KEY) COMMENT\n'{text}'")


def test_failed_ddl_that_imitates_the_log_restarts_and_parks_no_member(members: Members) -> None:
    """Member 3 meets the statement in an IST that takes 15 s, and both 2 and 3 meet it while they serve."""
    members.bootstrap(1, 2, 3)
    account = "CREATE USER app IDENTIFIED BY 'word'; GRANT CREATE ON d.* TO app"
    event = "CREATE EVENT d.e ON SCHEDULE EVERY 1 DAY DO DO 0"
    members.root_client(1, f"{TABLE}; INSERT INTO d.t VALUES (1); {account}; {event}")
    members.stop(3)
    imitate_the_log(members)
    for _ in range(15):
        members.sql(1, "ALTER EVENT d.e ON SCHEDULE EVERY 1 + SLEEP(@@wsrep_node_name = 'galera-3') DAY")
    members.start(3)
    assert members.synced(1, 2, 3) > 15
    assert "stock:" in members.log(3)
    eventually("all serve", lambda: {health(members.address(n)) for n in (1, 2, 3)} == {200})
    imitate_the_log(members)
    eventually("the statement in each log", lambda: all(members.log(n).count("stock:") > 1 for n in (2, 3)))
    until = time.monotonic() + 12  # The slowest check takes 10 s.
    while time.monotonic() < until:
        assert [health(members.address(n)) for n in (1, 2, 3)] == [200] * 3
        time.sleep(0.3)
    for n in (3, 2, 1):
        members.stop(n)
        assert members.evidence(n).count("Joining gcomm") == (n > 1), "it was restarted"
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
