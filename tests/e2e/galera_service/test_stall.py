"""A member that stops applying leaves the reader pool and frees the cluster; a busy one is left alone."""

import os
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pymysql
import pytest
from pymysql.constants import COMMAND

from galera_swarm.cli.operations.drill.ledger import is_alive
from galera_swarm.services.agent_common.locks import IS_LOCKED
from galera_swarm.settings.model.backup import Backup
from providers.galera.reports import parse_report
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import NOTES, Ledger, Members, docker, eventually
from tests.e2e.galera_service.small_disks import fill, leave_free, make_room, small_disks
from tests.e2e.galera_service.stalls import frozen_appliers, health

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

NUMBERS = (1, 2, 3)
#: Without the watchdog a stall never ends. `make faults` measures against the targets of 5 s and 10 s.
LIMIT_SECONDS = 40.0
#: Well beyond the time after which a stalled member is restarted.
BUSY_SECONDS = 12.0


@pytest.fixture(scope="module")
def cluster(
    database_image: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Members]:
    """Yield three members on small disks, with the binary log that backups turn on."""
    made = Members(tmp_path_factory.mktemp("stall"), settings=["GALERA_GCACHE_MB=64"])
    (made.scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
    for members in closed_at_the_end(made, request):
        with small_disks(members, NUMBERS):
            members.bootstrap(*NUMBERS)
            grow_ledger_file(members)
            yield members


def grow_ledger_file(members: Members) -> None:
    """Grow the ledger's table file in advance.

    On a full disk, the binary log stalls the member, but a table that must grow gets it voted out.
    """
    Ledger(members, (1,))  # creates the table
    members.sql(1, "INSERT INTO ledger.rows_ SELECT SHA1(seq) FROM ledger.seq_1_to_20000")
    members.sql(1, "DELETE FROM ledger.rows_")


@pytest.fixture
def members(cluster: Members) -> Iterator[Members]:
    """Provide the members.

    A member that was stalled gets a new container: it would delay its next join after a second stall.
    """
    cluster.synced(*NUMBERS)
    yield cluster
    make_room(cluster, *NUMBERS)
    for n in NUMBERS:
        if code(cluster, n, "incident"):
            cluster.stop(n)
            cluster.start(n)
            cluster.synced(*NUMBERS)


def code(members: Members, n: int, report: str = "reason") -> str:
    return parse_report(members.state(n, report)).code


def await_relief(members: Members, ledger: Ledger, *stalled: int) -> None:
    since = time.monotonic()
    for n in stalled:
        eventually("out of the pool", lambda n=n: health(members.address(n)) != 200, LIMIT_SECONDS)  # type: ignore[misc]
    out = time.monotonic() - since
    ledger.await_writes()
    print(f"out of the pool after {out:.1f} s; no write for {ledger.longest_gap(since):.1f} s")


def await_return(members: Members, ledger: Ledger) -> None:
    members.synced(*NUMBERS)
    for n in NUMBERS:
        eventually("back in the pool", lambda n=n: health(members.address(n)) == 200)  # type: ignore[misc]
        eventually("no reason left", lambda n=n: not code(members, n))  # type: ignore[misc]
    ledger.verify(*NUMBERS)


@pytest.mark.parametrize(
    ("full", "written"),
    [((3,), (1,)), ((1,), (1, 2)), pytest.param((2, 3), (1,), marks=pytest.mark.long)],
    ids=["reader", "writer", "two"],
)
def test_a_full_disk(members: Members, full: tuple[int, ...], written: tuple[int, ...]) -> None:
    with Ledger(members, written) as ledger:
        ledger.await_writes(20)
        fill(members, *full)
        await_relief(members, ledger, *full)
        for n in full:
            eventually("the cause", lambda n=n: code(members, n) == "disk-full")  # type: ignore[misc]
        ledger.await_writes()
        assert [members.status(n) for n in full] == [{}] * len(full), "joined again on a full disk"
    make_room(members, *full)
    await_return(members, ledger)


def test_a_table_that_cannot_grow_on_a_full_disk(members: Members) -> None:
    count = "SET STATEMENT wsrep_sync_wait=1 FOR SELECT COUNT(*) FROM ledger.one_page"
    members.sql(1, "CREATE TABLE ledger.one_page (n INT PRIMARY KEY, b BLOB)")
    members.sql(1, "INSERT INTO ledger.one_page VALUES (1, SPACE(8000)), (2, SPACE(8000))")
    assert members.sql(3, count) == ((2,),)
    # On a full btrfs, Galera's further writes to this file fail, and only the log tells of the vote.
    members.inside(3, "cd /var/lib/mysql && cp -p grastate.dat copy && mv copy grastate.dat")
    assert members.inside(3, "stat -f -c %T /dev/shm/galera-swarm/mariadbd.log") == "tmpfs"
    fill(members, 3)
    members.sql(1, "INSERT INTO ledger.one_page VALUES (3, SPACE(400))")
    # Its crash recovery either waits for space or fails.
    eventually("the cause", lambda: code(members, 3) in ("disk-full", "no-room"))
    assert "has left the cluster by itself" in members.evidence(3)
    make_room(members, 3)
    members.synced(*NUMBERS)
    assert members.sql(3, count) == ((3,),)
    assert members.inside(3, f"ls {NOTES}/voted-out/*/data/ledger/one_page.ibd")
    members.inside(3, f"rm -r {NOTES}/voted-out")


def test_a_table_lock_pauses_nobody_and_ends_only_at_a_limit(members: Members) -> None:
    """As mariadb-dump takes it without --single-transaction."""
    with Ledger(members, (1,)) as ledger, members.connection(3, 30) as session, untouched(members):
        session.cursor().execute("LOCK TABLES ledger.rows_ READ")
        await_relief(members, ledger, 3)
        ledger.await_writes(int(BUSY_SECONDS * 12))
        assert is_alive(session)
        assert [members.sql(n, f"SELECT {IS_LOCKED}") for n in (1, 3)] == [((0,),), ((1,),)]
        leave_free(members, 3, 50)
        eventually("the session is closed", lambda: not is_alive(session), LIMIT_SECONDS)
    assert code(members, 3, "incident") == "stalled-lock"
    make_room(members, 3)
    await_return(members, ledger)
    eventually("flow control", lambda: members.sql(3, f"SELECT {IS_LOCKED}") == ((0,),))


def test_a_deadlock_of_a_write_lock_and_an_applier_is_not_taken_for_a_dump(members: Members) -> None:
    """The applier waits for the lock, and the commit of the lock's holder waits for the applier."""
    with Ledger(members, (1,)) as ledger, members.connection(3, 300) as session:
        session.cursor().execute("LOCK TABLES ledger.rows_ WRITE")
        ledger.await_writes(10)
        with pytest.raises(pymysql.OperationalError, match="Lost connection"):
            session.cursor().execute("INSERT INTO ledger.rows_ VALUES (UUID())")
    assert code(members, 3, "incident")
    await_return(members, ledger)


def test_a_deadlock_of_lock_tables_and_ddl_ends_although_it_pauses_nobody(members: Members) -> None:
    """The DDL waits for the lock, and the commit of the lock's holder waits for the DDL."""
    members.sql(1, "CREATE DATABASE dumped")
    members.sql(1, "CREATE TABLE dumped.t (id INT PRIMARY KEY)")
    waiting = "SELECT 1 FROM information_schema.processlist WHERE state = 'Waiting for schema metadata lock'"
    with ThreadPoolExecutor() as pool, members.connection(1, 300) as session:
        session.cursor().execute("LOCK TABLES dumped.t WRITE")
        pool.submit(members.sql, 1, "CREATE DATABASE IF NOT EXISTS dumped", 300)
        eventually("the DDL waits", lambda: bool(members.sql(1, waiting)))
        with pytest.raises(pymysql.OperationalError, match="Lost connection"):
            session.cursor().execute("INSERT INTO dumped.t VALUES (1)")
    assert code(members, 1, "incident") == "stalled-lock"
    members.synced(*NUMBERS)
    assert len({members.sql(n, "SELECT id FROM dumped.t") for n in NUMBERS}) == 1


def test_appliers_that_hang_while_clients_read(members: Members) -> None:
    reads = "SELECT BENCHMARK(1e12, MD5('a'))"
    with Ledger(members, (1,)) as ledger, members.connection(3) as reader:
        reader._execute_command(COMMAND.COM_QUERY, reads)  # type: ignore[attr-defined]  # not awaited
        with frozen_appliers(members, 3):
            await_relief(members, ledger, 3)
    assert code(members, 3, "incident") == "stalled"
    await_return(members, ledger)


def test_a_member_paused_for_a_backup_gets_no_new_readers_and_keeps_its_sessions(members: Members) -> None:
    with Ledger(members, (1,)) as ledger, members.connection(3) as session, untouched(members):
        for stage in ("START", "BLOCK_COMMIT"):
            session.cursor().execute(f"BACKUP STAGE {stage}")
        eventually("no new readers", lambda: health(members.address(3)) == 404, LIMIT_SECONDS)
        eventually("the cause", lambda: code(members, 3) == "paused", LIMIT_SECONDS)
        ledger.await_writes(int(BUSY_SECONDS * 12))
        session.cursor().execute("BACKUP STAGE END")
    await_return(members, ledger)


@contextmanager
def untouched(members: Members) -> Iterator[None]:
    """Assert that no server is restarted meanwhile."""

    def servers() -> list[str]:
        return [members.inside(n, "cat /run/mysqld/mysqld.pid") for n in NUMBERS]

    before = servers()
    yield
    assert servers() == before


@contextmanager
def unsuspected(members: Members) -> Iterator[None]:
    """Assert that no member reports a stall meanwhile."""

    def stalls() -> list[int]:
        return [members.evidence(n).count("stopped applying") for n in NUMBERS]

    before = stalls()
    with untouched(members):
        yield
    assert stalls() == before


def lagging(members: Members, n: int) -> Callable[[], float]:
    """Returns a function that gives the longest time for which the member has paused the cluster."""
    began: dict[str, float] = {}
    longest, over = [0.0], threading.Event()

    def poll() -> None:
        while not over.wait(0.5):
            if (status := members.status(n)).get("wsrep_flow_control_requested") == "true":
                now = time.monotonic()
                longest.append(now - began.setdefault(status["wsrep_last_committed"], now))

    threading.Thread(target=poll, daemon=True).start()
    return lambda: over.set() or max(longest)  # type: ignore[func-returns-value]


def only_on(members: Members, n: int, rows: int) -> None:
    """Return a table that is large on one member alone, so that an ALTER takes long only there."""
    members.sql(1, "CREATE OR REPLACE TABLE ledger.big (n INT PRIMARY KEY)")
    eventually("the table", lambda: members.sql(n, "SELECT COUNT(*) FROM ledger.big") == ((0,),))
    filled = f"INSERT INTO ledger.big SELECT seq FROM ledger.seq_1_to_{rows}"
    members.root_client(n, f"SET SESSION wsrep_on = OFF, sql_log_bin = OFF; {filled}")


@pytest.mark.parametrize("origin", [1, pytest.param(3, marks=pytest.mark.long)], ids=["applied", "sent"])
def test_an_alter_that_takes_long_on_one_member_is_no_stall(members: Members, origin: int) -> None:
    costly = "SHA2(REPEAT(n, 1000000), 512)"
    with Ledger(members, (1,)) as ledger, unsuspected(members):
        rows, paused = 400, 0.0
        while paused < BUSY_SECONDS * 0.6:
            only_on(members, 3, rows)
            longest = lagging(members, 3)
            members.sql(origin, f"ALTER TABLE ledger.big ADD c CHAR(128) AS ({costly}) STORED", seconds=300)
            eventually("the column", lambda: len(members.sql(3, "DESCRIBE ledger.big", seconds=300)) == 2)
            ledger.await_writes()
            paused = longest()
            rows = int(rows * BUSY_SECONDS / max(paused, 2.0))
        members.sql(1, "DROP TABLE ledger.big")
    await_return(members, ledger)


@pytest.mark.long
def test_a_large_transaction_on_a_member_starved_of_cpu_is_no_stall(members: Members) -> None:
    with Ledger(members, (1,)) as ledger, unsuspected(members):
        members.sql(1, "CREATE OR REPLACE TABLE ledger.many (n INT PRIMARY KEY)")
        longest = lagging(members, 3)
        docker("update", "--cpus", "0.15", members.name(3))
        try:
            members.sql(1, "INSERT INTO ledger.many SELECT seq FROM ledger.seq_1_to_1000000", seconds=300)
            enough = len(ledger.acknowledged) + 100
            eventually("writes", lambda: len(ledger.acknowledged) >= enough, 300)
        finally:
            docker("update", "--cpus", str(os.cpu_count()), members.name(3))
        assert longest() > 6, "it was not slow enough to prove anything"
        members.sql(1, "DROP TABLE ledger.many")
    await_return(members, ledger)


@pytest.mark.long
def test_an_sst_under_writes_restarts_nobody(members: Members) -> None:
    with Ledger(members, (1, 2)) as ledger:
        members.stop(3)
        members.in_volume(3, "find /var/lib/mysql -mindepth 1 -delete")
        members.start(3)
        members.synced(*NUMBERS)
    assert [code(members, n, "incident") for n in NUMBERS] == [""] * 3
    await_return(members, ledger)
