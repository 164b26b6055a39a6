"""The choice of the writer, with two load balancers and three members as plain containers."""

import contextlib
import select
import socket
from collections.abc import Iterator

import pymysql
import pytest
from pymysql.converters import escape_string

from galera_swarm.cli.operations.drill.ledger import is_alive
from galera_swarm.services.agent_common.login import AGENT_USER, EXTRA_PORT
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import ASK_STATE, Members, cut_off, docker, eventually
from tests.e2e.galera_service.stalls import health
from tests.e2e.ledger import Endpoint, Ledger, ask, connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

#: Longest time without an acknowledged write on a busy machine; the aim on a quiet one is 3 s.
KILLED_LIMIT_SECONDS = 20.0
#: The first byte of a server's greeting, which is the protocol's version.
GREETING = b"\x0a"


@pytest.fixture(scope="module")
def balancers(
    database_image: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Balancers]:
    """Provide three members and two load balancers for this module. Each test leaves all of them running."""
    scratch = tmp_path_factory.mktemp("writer")
    for members in closed_at_the_end(Members(scratch), request):
        made = Balancers(members, scratch)
        try:
            members.bootstrap(1, 2, 3)
            made.start(2)
            yield made
        finally:
            for number in range(1, len(made.endpoints) + 1):
                print(f"--- balancer {number}\n{docker('logs', made.name(number), check=False)[-3000:]}")
            made.close()


def writes(ledger: Ledger, more: int) -> None:
    enough = len(ledger.acknowledged) + more
    eventually(f"{more} writes", lambda: len(ledger.acknowledged) >= enough)


def test_the_statistics_begin_with_the_members_under_their_names(balancers: Balancers) -> None:
    names = ["galera-1", "galera-2", "galera-3"]
    eventually("all members", lambda: balancers.shown() == {"Writes": names, "Reads": names})


def test_the_oldest_member_takes_the_writes_and_does_not_get_them_back(balancers: Balancers) -> None:
    members = balancers.members
    assert balancers.agreed() == "galera-1", "it is the one that bootstrapped"
    eventually("the one that bootstrapped", lambda: balancers.writers() == {"galera-1"})
    with Ledger(balancers.endpoints, members.password, name="killed") as ledger:
        writes(ledger, 100)
        members.kill(1)
        writes(ledger, 100)
        assert balancers.agreed() == "galera-2", "the next oldest"
        members.start(1)
        members.synced(1, 2, 3)
        writes(ledger, 200)
        assert balancers.agreed() == "galera-2"
    print(f"killed: {ledger.longest_pause_seconds:.1f} s without a write")
    assert ledger.longest_pause_seconds <= KILLED_LIMIT_SECONDS
    for number in (1, 2, 3):
        assert ledger.lost_on(Endpoint(f"galera-{number}", members.address(number), 3306)) == set()


def test_a_client_that_connects_while_there_is_no_writer_waits_for_the_next(balancers: Balancers) -> None:
    """The former writer takes no new clients, and the next one waits for an open transaction."""
    members = balancers.members
    number = int(balancers.agreed().removeprefix("galera-"))
    with contextlib.ExitStack() as stack:
        with connect(balancers.endpoints[0], members.password) as held:
            held.query("CREATE DATABASE gap")
            held.query("CREATE TABLE gap.t (n INT PRIMARY KEY)")
            held.begin()
            held.query("INSERT INTO gap.t VALUES (1)")
            docker("kill", "--signal=TERM", members.name(number))
            eventually("no writer", balancers.lack_writer)
            addresses = [(endpoint.host, endpoint.port) for endpoint in balancers.endpoints]
            clients = [stack.enter_context(socket.create_connection(each, timeout=20)) for each in addresses]
            assert not select.select(clients, [], [], 0.5)[0], "neither greeted nor refused"
        assert [client.recv(4096)[4:5] for client in clients] == [GREETING] * len(clients)
    docker("wait", members.name(number))
    members.start(number)
    members.synced(1, 2, 3)


def test_members_that_stop_gracefully_refuse_no_write(balancers: Balancers) -> None:
    """In the worst order that a swarm may choose: always the writer.

    No restarted member takes writes before the last one stops, so no newer server writes to an older one.
    """
    members, waiting = balancers.members, {"galera-1", "galera-2", "galera-3"}
    balancers.agreed()
    with Ledger(balancers.endpoints, members.password, name="rolled", pings=True) as ledger:
        writes(ledger, 100)
        while waiting:
            writer = balancers.agreed()
            assert writer in waiting
            waiting.remove(writer)
            number = int(writer.removeprefix("galera-"))
            took = members.stop(number)
            print(f"{writer} stopped in {took:.1f} s; {balancers.agreed()} takes the writes")
            members.start(number)
            members.synced(1, 2, 3)
            writes(ledger, 50)
    print(f"{len(ledger.acknowledged)} writes, {ledger.longest_pause_seconds:.1f} s without one at most")
    assert ledger.refusals == []
    for number in (1, 2, 3):
        assert ledger.lost_on(Endpoint(f"galera-{number}", members.address(number), 3306)) == set()


def test_a_second_stop_signal_does_not_interrupt_the_drain(balancers: Balancers) -> None:
    members = balancers.members
    number = int(balancers.agreed().removeprefix("galera-"))
    twice = f"""kill 1; while {ASK_STATE} | grep -q '"draining": ""'; do sleep 0.02; done; kill 1"""
    with Ledger(balancers.endpoints, members.password, name="twice", pings=True) as ledger:
        writes(ledger, 100)
        members.inside(number, twice)
        docker("wait", members.name(number))
        writes(ledger, 50)
    members.start(number)
    members.synced(1, 2, 3)
    assert ledger.refusals == []


def test_a_member_with_an_outdated_root_password_refuses_no_write_when_it_stops(
    balancers: Balancers,
) -> None:
    members = balancers.members
    number = int(balancers.agreed().removeprefix("galera-"))
    with Ledger(balancers.endpoints, members.password, name="changed", pings=True) as ledger:
        writes(ledger, 100)
        set_roots_password(balancers, f"another-{members.password}")
        try:
            members.stop(number)
            text = members.evidence(number)
            writes(ledger, 50)
        finally:
            set_roots_password(balancers, members.password)
        members.start(number)
        members.synced(1, 2, 3)
    assert ledger.refusals == []
    assert "Draining client connections" in text
    assert "never idle between transactions" not in text


def set_roots_password(balancers: Balancers, password: str) -> None:
    """Sets the password of root@localhost, which members use; root over TCP is another account."""
    balancers.agreed()
    text = f"ALTER USER root@localhost IDENTIFIED BY '{escape_string(password)}'"
    ask(balancers.endpoints[0], balancers.members.password, text)


def test_a_load_balancer_that_stops_gracefully_refuses_no_write(balancers: Balancers) -> None:
    balancers.agreed()
    password = balancers.members.password
    with Ledger(balancers.endpoints, password, name="walked", pings=True, tries_next_endpoint=True) as ledger:
        writes(ledger, 100)
        for number in (1, 2):
            took = balancers.restart(number)
            print(f"load balancer {number} stopped in {took:.1f} s")
            writes(ledger, 50)
    print(f"{len(ledger.acknowledged)} writes, {ledger.longest_pause_seconds:.1f} s without one at most")
    assert ledger.refusals == []


def test_a_member_taken_out_by_hand_gives_the_writes_away(balancers: Balancers) -> None:
    writer = balancers.agreed()
    number = int(writer.removeprefix("galera-"))
    balancers.members.sql(number, "SET GLOBAL wsrep_desync=ON")
    eventually("the next oldest", lambda: balancers.agreed() != writer)
    balancers.members.sql(number, "SET GLOBAL wsrep_desync=OFF")
    eventually("the oldest again", lambda: balancers.agreed() == writer)


def fill(held: contextlib.ExitStack, endpoint: Endpoint) -> None:
    """Take more sessions than a member has."""
    for _ in range(100):
        held.enter_context(contextlib.closing(connect(endpoint, "a-word", user="visitor")))


def polling_session(root: pymysql.Connection) -> int:
    """Return the newest session in which a member polls its own server; 0 if there is none."""
    asked = (
        "SELECT IFNULL(MAX(id), 0) FROM information_schema.processlist WHERE user = 'galera_swarm_monitor'"
    )
    with root.cursor() as cursor:
        cursor.execute(asked)
        return int(cursor.fetchone()[0])


def test_a_members_poller_reconnects_without_a_new_client(balancers: Balancers) -> None:
    members = balancers.members
    number = int(balancers.agreed().removeprefix("galera-"))
    sessions: dict[str, set[int]] = {}

    def one_client_had_several() -> bool:
        client = members.supervisor(number)
        if session := polling_session(root):
            sessions.setdefault(client, set()).add(session)
        return len(sessions.get(client, ())) > 2  # the client may have changed between the two questions

    with members.connection(number, 60) as root:
        eventually("one client with several sessions", one_client_had_several)
    balancers.await_checks(number, "yes Synced")


def test_a_member_full_of_clients_refuses_the_next_and_keeps_those_it_has(balancers: Balancers) -> None:
    members = balancers.members
    number = int(balancers.agreed().removeprefix("galera-"))
    endpoint = balancers.endpoints[0]
    # A user without access to the one further connection that MariaDB allows an administrator.
    members.sql(number, "CREATE USER IF NOT EXISTS visitor@'%' IDENTIFIED BY 'a-word'")
    with contextlib.ExitStack() as held:
        kept = held.enter_context(contextlib.closing(connect(endpoint, "a-word", user="visitor")))
        with pytest.raises(pymysql.err.OperationalError, match="Too many connections"):
            fill(held, endpoint)
        root = held.enter_context(members.connection(number, 60, EXTRA_PORT))
        # By then the member's own poller has had to reconnect.
        before = polling_session(root)
        eventually("another look", lambda: polling_session(root) > before)
        balancers.await_checks(number, "yes ")
        with kept.cursor() as cursor:
            cursor.execute("SELECT @@wsrep_node_name")
            assert cursor.fetchall() == ((f"galera-{number}",),)
    assert balancers.agreed() == f"galera-{number}"


def test_writes_that_return_to_a_thawed_member_take_their_sessions_along(balancers: Balancers) -> None:
    members = balancers.members
    oldest = balancers.agreed()
    number = int(oldest.removeprefix("galera-"))
    docker("pause", members.name(number))
    try:
        eventually("another writer", lambda: balancers.writers().isdisjoint({oldest, "nobody"}))
        held = connect(balancers.endpoints[0], members.password, seconds=60)
    finally:
        docker("unpause", members.name(number))
    members.synced(1, 2, 3)
    eventually("the oldest again", lambda: balancers.writers() == {oldest})
    try:
        eventually("the end of the session with the other one", lambda: not is_alive(held))
    finally:
        print(*(members.evidence(number)[-1500:] for number in (1, 2, 3)), sep="\n---\n")


@pytest.mark.parametrize(
    ("lock", "applier_must_wait"),
    [("FLUSH TABLES WITH READ LOCK", False), ("LOCK TABLES locked.visits READ", True)],
)
def test_a_locked_writer_that_is_cut_off_serves_no_old_rows(
    balancers: Balancers, lock: str, applier_must_wait: bool
) -> None:
    """Its server goes on reporting a Primary component, and the load balancers still reach it."""
    members, writer = balancers.members, balancers.agreed()
    number = int(writer.removeprefix("galera-"))
    others = [n for n in (1, 2, 3) if n != number]
    address, visit = members.address(number), "INSERT INTO locked.visits VALUES ()"
    members.sql(number, "CREATE OR REPLACE DATABASE locked")
    members.sql(number, "CREATE TABLE locked.visits (id SERIAL PRIMARY KEY)")
    # A former writer closes every other account's session, which would end the lock.
    with connect(Endpoint(writer, address, 3306), members.password, user=AGENT_USER, seconds=60) as dump:
        dump.query(lock)
        if applier_must_wait:
            members.sql(others[0], visit)
            eventually("no new readers", lambda: health(address) == 404)
        with cut_off(members.name(number), f"-s {','.join(map(members.address, others))}"):
            members.synced(*others)
            members.sql(others[0], visit)
            eventually("it refuses clients", lambda: health(address) == 503, 60)
            eventually("another writer", lambda: balancers.writers().isdisjoint({writer, "nobody"}))
        members.synced(*others, size=3)
        balancers.await_checks(number, " no ")
        assert health(address) == 503, "it has not caught up"
    members.synced(1, 2, 3)
    eventually("it serves again", lambda: health(address) == 200)
    eventually("the oldest again", lambda: balancers.writers() == {writer})


def test_without_load_balancers_a_member_stops_at_once(members: Members) -> None:
    members.bootstrap(1)
    members.stop(1)
    assert "Draining client connections" not in members.evidence(1)
