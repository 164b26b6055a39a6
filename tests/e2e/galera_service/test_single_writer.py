"""Only one member accepts an application's writes, whatever fails. The members are plain containers."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from typing import Any

import pymysql
import pytest

from galera_swarm.cli.operations.drill.ledger import is_alive
from galera_swarm.services.agent_common.session import forget_tls_errors
from galera_swarm.settings.writers import WRITERS_VARIABLE
from providers.galera.sql import rows
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, Members, cut_off, docker, eventually
from tests.e2e.galera_service.stalls import health
from tests.e2e.ledger import Endpoint, connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

ALL = (1, 2, 3)
READ_ONLY, READ_ONLY_SESSION, NOT_REPLICATED = 1290, 1792, 4165
COM_RESET_CONNECTION = 0x1F
OBJECTS = """SELECT name, body FROM mysql.proc WHERE db = 'app' UNION ALL SELECT name, body FROM mysql.event
    UNION ALL SELECT table_name, '' FROM information_schema.tables WHERE table_schema = 'app'
    UNION ALL SELECT User, JSON_VALUE(Priv, '$.authentication_string') FROM mysql.global_priv ORDER BY 1, 2"""


@pytest.fixture(scope="module")
def cluster(lasting: Members) -> Iterator[Balancers]:
    lasting.image, lasting.settings = "mariadb:11.8", [*DEFAULT_TIMEOUTS, f"{WRITERS_VARIABLE}=one"]
    build_image(lasting.image)
    lasting.bootstrap(*ALL)
    lasting.restart_on_failure(*ALL)
    for statement in (
        "CREATE DATABASE app",
        "CREATE TABLE app.visits (id SERIAL PRIMARY KEY, member VARCHAR(20))",
        "CREATE PROCEDURE app.kept() DO 0",
        "GRANT ALL ON app.* TO app IDENTIFIED BY 'word'",
        "GRANT ALL ON app.* TO support IDENTIFIED BY 'word'",
        "GRANT CONNECTION ADMIN ON *.* TO support",
    ):
        lasting.sql(1, statement)
    with closing(Balancers(lasting, lasting.scratch)) as made:
        made.start(1)
        yield made


@pytest.fixture
def members(cluster: Balancers) -> Members:
    return cluster.members


@pytest.fixture
def writer(cluster: Balancers, members: Members) -> int:
    """Return the writer of a settled cluster, which is its oldest member."""
    members.synced(*ALL)
    ((view,),) = members.sql(1, "SELECT GROUP_CONCAT(node_uuid, node_name) FROM mysql.wsrep_cluster_members")
    oldest = min(str(view).split(","), key=lambda entry: (entry[15:18], entry[9:13], entry[:8]))
    number = int(oldest.rpartition("-")[2])
    eventually("the oldest member writes", lambda: cluster.writers() == {f"galera-{number}"})
    eventually("two readers", lambda: sum(cluster.servers("reader").values()) == 2)
    return number


def session(endpoint: Endpoint, seconds: int = 30, user: str = "app") -> Any:
    return connect(endpoint, "word", "app", user=user, seconds=seconds)


def reset(client: Any) -> None:
    """Do what a pool does with a connection that it gets back."""
    client._execute_command(COM_RESET_CONNECTION, b"")
    client._read_ok_packet()


def objects(members: Members) -> list[object]:
    return [members.sql(n, f"SET STATEMENT wsrep_sync_wait = 1 FOR {OBJECTS}") for n in ALL]


def own_port(members: Members, n: int) -> Endpoint:
    return Endpoint(f"galera-{n}", members.address(n), 3306)


def writes(client: Any) -> bool:
    with suppress(pymysql.Error):
        client.query("INSERT INTO visits (member) VALUES (@@wsrep_node_name)")
        return True
    return False


def accepting(members: Members, *numbers: int) -> list[int]:
    """Return the members on whose own port a new session can write."""

    def accepts(n: int) -> bool:
        with suppress(pymysql.Error), session(own_port(members, n), seconds=10) as client:
            return writes(client)
        return False

    return [n for n in numbers or ALL if accepts(n)]


def others(writer: int) -> list[int]:
    return [n for n in ALL if n != writer]


@contextmanager
def taken_out(members: Members, n: int) -> Iterator[None]:
    members.sql(n, "SET GLOBAL wsrep_desync = ON")
    try:
        yield
    finally:
        members.sql(n, "SET GLOBAL wsrep_desync = OFF")


def test_ids_are_consecutive_and_only_the_writer_accepts_rows(
    cluster: Balancers, members: Members, writer: int
) -> None:
    with session(cluster.endpoints[0]) as client:
        client.query("INSERT INTO visits VALUES (), (), ()")
        assert rows(client, "SELECT id FROM visits") == [(1,), (2,), (3,)]
    assert accepting(members) == [writer]


@pytest.mark.usefixtures("writer")
@pytest.mark.parametrize(("user", "is_reset"), [("app", False), ("app", True), ("support", False)])
@pytest.mark.parametrize(
    ("statement", "error"),
    [
        ("SELECT * FROM visits FOR UPDATE", READ_ONLY),
        ("CREATE TABLE made (id INT)", READ_ONLY),
        ("CREATE PROCEDURE made() DO 0", NOT_REPLICATED),
        ("DROP PROCEDURE kept", NOT_REPLICATED),
        ("CREATE OR REPLACE FUNCTION made() RETURNS INT RETURN 1", NOT_REPLICATED),
        ("CREATE EVENT made ON SCHEDULE EVERY 1 DAY DO DO 0", NOT_REPLICATED),
        ("SET PASSWORD = PASSWORD('another')", NOT_REPLICATED),
    ],
)
def test_a_statement_that_the_reader_port_refuses_changes_no_member(
    cluster: Balancers, members: Members, statement: str, error: int, user: str, is_reset: bool
) -> None:
    before = objects(members)
    with session(replace(cluster.endpoints[0], port=6447), user=user) as reader:
        if is_reset:
            reset(reader)
        with pytest.raises(pymysql.Error) as refusal:
            reader.query(statement)
    assert (refusal.value.args[0], objects(members)) == (error, before)


@pytest.mark.parametrize("passes_addresses", [True, False])
def test_the_reader_port_stays_read_only_on_the_writer(
    cluster: Balancers, members: Members, writer: int, passes_addresses: bool
) -> None:
    cluster.replace(1, client_address=passes_addresses)
    (port,), before, name = cluster.endpoints, objects(members), f"galera-{writer}"
    readers, (first, second) = replace(port, port=6447), others(writer)

    def modes(endpoint: Endpoint) -> list[tuple[object, ...]]:
        with session(endpoint) as client:
            return rows(client, "SELECT @@wsrep_node_name, @@transaction_read_only")

    def reaches_the_writer() -> bool:
        with suppress(pymysql.OperationalError):  # A reader that goes down loses its sessions.
            return modes(readers)[0][0] == name
        return False

    eventually("the writer", lambda: cluster.writers() == {name})
    with taken_out(members, first), taken_out(members, second):
        eventually("no reader", reaches_the_writer)
        with session(readers) as reader, session(port) as client:
            assert writes(client)
            assert rows(reader, "SELECT member FROM visits ORDER BY id DESC LIMIT 1") == [(name,)]
            for statement, error in (
                ("DELETE FROM visits", READ_ONLY_SESSION),
                ("DROP TABLE visits", READ_ONLY_SESSION),
                ("CREATE PROCEDURE made() DO 0", READ_ONLY_SESSION),
                ("SET PASSWORD = PASSWORD('another')", NOT_REPLICATED),
            ):
                with pytest.raises(pymysql.Error, match=str(error)):
                    reader.query(statement)
        with ThreadPoolExecutor(40) as pool:  # As when pools reconnect.
            assert list(pool.map(modes, [readers, port] * 300)) == [[(name, 1)], [(name, 0)]] * 300
        dump = f"MYSQL_PWD=word mariadb-dump -h {port.host} -P 6447 -u app --skip-ssl-verify-server-cert app"
        assert "Dump completed" in members.inside(writer, dump)
    assert objects(members) == before


@pytest.mark.usefixtures("writer")
def test_a_reader_can_use_temporary_tables(cluster: Balancers) -> None:
    with session(replace(cluster.endpoints[0], port=6447)) as reader:
        reader.query("CREATE TEMPORARY TABLE report SELECT 7 AS n")
        assert rows(reader, "SELECT n FROM report") == [(7,)]


@pytest.mark.usefixtures("writer")
def test_a_reader_sees_each_write_after_its_pool_has_reset_it(cluster: Balancers) -> None:
    """The image needs MariaDB's fix of MDEV-41385. The table has no key, so its update is applied slowly."""
    (port,) = cluster.endpoints
    with session(port) as client, session(replace(port, port=6447)) as reader:
        client.query("CREATE TABLE batch SELECT seq AS id, 0 AS n FROM seq_1_to_2000")
        reset(reader)
        client.query("UPDATE batch SET n = 1")
        assert rows(reader, "SELECT MIN(n) FROM batch") == [(1,)]


def test_a_member_that_is_opened_by_hand_is_closed_again(members: Members, writer: int) -> None:
    members.sql(others(writer)[0], "SET GLOBAL read_only = OFF")
    eventually("one writer", lambda: accepting(members) == [writer], 30)


def test_a_handover_moves_the_writes_and_the_events(
    cluster: Balancers, members: Members, writer: int
) -> None:
    def runs_events(n: int) -> bool:
        return members.sql(n, "SELECT member FROM app.ticks") == ((f"galera-{n}",),)

    with session(cluster.endpoints[0]) as client:
        client.query("CREATE TABLE ticks (id INT PRIMARY KEY, member VARCHAR(20))")
        client.query(
            "CREATE EVENT tick ON SCHEDULE EVERY 1 SECOND DO REPLACE ticks VALUES (1, @@wsrep_node_name)"
        )
    members.sql(others(writer)[0], "SET GLOBAL event_scheduler = ON")
    eventually("an event on the writer", lambda: runs_events(writer))
    readers = {n: session(own_port(members, n)) for n in others(writer)}
    administrators = {}
    for n in others(writer):
        with cluster.only_reader(n):
            administrators[n] = connect(replace(cluster.endpoints[0], port=6447), members.password)
    with taken_out(members, writer):
        eventually("another writer", lambda: cluster.agreed() != f"galera-{writer}")
        successor = int(cluster.agreed().removeprefix("galera-"))
        assert accepting(members) == [successor]
        with session(cluster.endpoints[0]) as client:
            reset(client)
            client.query("CREATE OR REPLACE PROCEDURE kept() DO 0")
        eventually("an event on the next writer", lambda: runs_events(successor))
        eventually("the end of its read-only session", lambda: not is_alive(readers[successor]))
        eventually("the end of root's", lambda: not is_alive(administrators[successor]))
        forget_tls_errors()
        (other,) = set(readers) - {successor}
        assert rows(readers[other], "SELECT @@wsrep_node_name") == [(f"galera-{other}",)]
    members.sql(writer, "DROP EVENT app.tick")


def test_no_readers_session_stays_on_the_next_writer(
    cluster: Balancers, members: Members, writer: int
) -> None:
    """Some sessions never leave their transaction, and others begin all through the handover."""
    readers, held = replace(cluster.endpoints[0], port=6447), []

    def begin() -> bool:
        with suppress(pymysql.Error):
            client = session(readers)
            client.query("START TRANSACTION WITH CONSISTENT SNAPSHOT")
            held.append((rows(client, "SELECT @@wsrep_node_name")[0][0], client))
        return True

    eventually("a session on each reader", lambda: begin() and len({name for name, _ in held}) == 2)
    with taken_out(members, writer):
        eventually(
            "another writer", lambda: begin() and cluster.writers().isdisjoint({f"galera-{writer}", "nobody"})
        )
        successor = cluster.agreed()
        eventually("one reader", lambda: begin() and sum(cluster.servers("reader").values()) == 1)
        stayed = [client for name, client in held if name == successor]
        eventually("their end", lambda: not any(map(is_alive, stayed)), 12)
        forget_tls_errors()
        assert all(is_alive(client) for name, client in held if name != successor)
    for _, client in held:
        with suppress(pymysql.Error):
            client.close()


def test_the_next_writer_has_a_commit_that_was_under_way(
    cluster: Balancers, members: Members, writer: int
) -> None:
    """The commit is large, and on the member's own port, where no load balancer waits for it."""
    with session(own_port(members, writer), 100) as client, ThreadPoolExecutor() as pool:
        client.query("CREATE OR REPLACE TABLE bulk (id INT PRIMARY KEY)")
        client.query("BEGIN")
        client.query("INSERT INTO bulk SELECT seq FROM seq_1_to_300000")
        with taken_out(members, writer):
            eventually("its handover", lambda: health(members.address(writer), "/writer") != 200)
            commit = pool.submit(client.commit)
            eventually("another writer", lambda: cluster.agreed() != f"galera-{writer}")
            with session(cluster.endpoints[0], 100) as reader:
                seen = rows(reader, "SELECT COUNT(*) FROM bulk")
            assert commit.exception() or seen == [(300000,)]


def test_a_long_rollback_does_not_keep_the_next_writer_waiting(
    cluster: Balancers, members: Members, writer: int
) -> None:
    """The member is slowed down, so that its rollback takes far longer than the handover."""
    switches = "SELECT @@read_only, @@wsrep_reject_queries"
    modified = "SELECT COALESCE(MAX(trx_rows_modified), 0) > 500000 FROM information_schema.innodb_trx"
    with session(cluster.endpoints[0], 100) as client, ThreadPoolExecutor() as pool:
        client.query(
            "CREATE OR REPLACE TABLE bulk (id INT PRIMARY KEY, n INT, KEY (n)) SELECT 0 AS id, 0 AS n"
        )
        pool.submit(client.query, "INSERT INTO bulk SELECT seq, CRC32(seq) % 1000 FROM seq_1_to_20000000")
        eventually("half a million rows", lambda: members.sql(writer, modified) == ((1,),))
        docker("update", "--cpus", "0.1", members.name(writer))
        try:
            with taken_out(members, writer):
                eventually("another writer", lambda: len(accepting(members, *others(writer))) == 1)
                assert members.sql(writer, switches) == ((0, "ALL"),)
                assert accepting(members, writer) == []
                docker("update", "--cpus", "2", members.name(writer))
                eventually("the rollback's end", lambda: members.sql(writer, switches) == ((1, "NONE"),))
        finally:
            docker("update", "--cpus", "2", members.name(writer))


def test_members_that_cannot_ask_the_writer_do_not_replace_it(members: Members, writer: int) -> None:
    peers = ",".join(map(members.address, others(writer)))
    with cut_off(members.name(writer), f"-s {peers} -p tcp --dport 9200"):
        # Members without a single writer would take the role after 8 s.
        since = members.sql(writer, "SELECT UNIX_TIMESTAMP()")[0][0]

        def has_stayed_alone() -> bool:
            assert accepting(members) == [writer]
            return members.sql(writer, f"SELECT UNIX_TIMESTAMP() > {since} + 20") == ((1,),)

        eventually("20 s with one writer", has_stayed_alone)


def test_a_writer_whose_supervisor_dies_stops_serving_and_returns(
    cluster: Balancers, members: Members, writer: int
) -> None:
    with closing(session(own_port(members, writer))) as client:
        members.signal_supervisor(writer)
        eventually("the end of its sessions", lambda: not is_alive(client), 5)
    eventually("another writer", lambda: len(accepting(members, *others(writer))) == 1)
    members.synced(*ALL)
    assert len(accepting(members)) == 1


@pytest.mark.parametrize("is_supervised", [True, False])
def test_a_writer_that_returns_from_a_partition_is_read_only(
    members: Members, writer: int, is_supervised: bool
) -> None:
    """Its client reaches it throughout, and may keep its session unless the server restarts."""
    peers = ",".join(map(members.address, others(writer)))
    with closing(session(own_port(members, writer))) as client:
        if not is_supervised:
            members.signal_supervisor(writer, "STOP")
        try:
            with cut_off(members.name(writer), f"-s {peers}"):
                eventually("another writer", lambda: len(accepting(members, *others(writer))) == 1)
                if is_supervised:
                    eventually("the fence", lambda: members.sql(writer, "SELECT @@read_only") == ((1,),), 30)

            eventually("its return", lambda: members.is_synced(writer, 3))
            if not is_supervised:
                assert "The supervisor has died or hangs" in members.evidence(writer)
                assert not is_alive(client)
                assert accepting(members, writer) == []
        finally:
            members.signal_supervisor(writer, "CONT")
    eventually("one writer", lambda: len(accepting(members)) == 1)


def test_the_last_member_takes_the_readers_too(cluster: Balancers, members: Members, writer: int) -> None:
    for n in others(writer):
        members.stop(n)
    with session(replace(cluster.endpoints[0], port=6447)) as reader:
        assert rows(reader, "SELECT @@wsrep_node_name") == [(f"galera-{writer}",)]
        assert not writes(reader)
    docker("kill", members.name(writer))
    members.start(*ALL)
    members.synced(*ALL)
    eventually("a writer after the crash", lambda: len(accepting(members)) == 1)
