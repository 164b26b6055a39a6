"""Backups of a cluster that follows another server: before, during and after the cutover.

The tests are one story and run in this order. They start the replica by hand, without replication agents.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

import pymysql
import pytest

from galera_swarm.cli.operations.backup.extract import extract, read_request
from galera_swarm.cli.operations.backup.search import search
from galera_swarm.services.agent_common.gtid import Gtid, parse_position
from galera_swarm.settings.model.database import Database
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import Agents, restored, survives_a_crash
from tests.e2e.galera_service.members import Members, docker, eventually
from tests.e2e.galera_service.random_sql import rows

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200)]

SOURCE = 8
STATE = "(name VARCHAR(64) PRIMARY KEY, value TEXT NOT NULL) ENGINE = InnoDB"


@dataclass
class Source:
    """A plain server in domain 0. orders: the GTID of each row of far.orders, whose IDs count from 0."""

    members: Members
    server_id: int = 70
    orders: list[str] = field(default_factory=list)
    before_drop: int = 0

    def run(self, *statements: str) -> str:
        """Returns the GTID of the last one."""
        with self.members.connection(SOURCE, 60) as connection:
            for statement in (f"SET server_id = {self.server_id}", *statements):
                rows(connection, statement)
            return str(rows(connection, "SELECT @@last_gtid")[0][0])

    def order(self, *settings: str) -> str:
        """After a transaction that the cluster filters out."""
        insert = f"INSERT INTO {{}}.orders VALUES ({len(self.orders)})"
        self.orders.append(self.run(*settings, insert.format("filtered"), insert.format("far")))
        return self.orders[-1]

    @contextmanager
    def busy(self) -> Iterator[None]:
        stop = threading.Event()

        def write() -> None:
            while not stop.wait(0.1):
                self.order()

        writer = threading.Thread(target=write)
        writer.start()
        try:
            yield
        finally:
            stop.set()
            writer.join()

    def follow(self, n: int, position: str) -> None:
        for statement in (
            f"SET GLOBAL gtid_slave_pos = '{position}'",
            "SET GLOBAL replicate_wild_do_table = 'far.%'",
            f"CHANGE MASTER TO master_host = '{self.members.name(SOURCE)}', master_user = 'anybody',"
            " master_ssl = 0, master_use_gtid = slave_pos",
            "START SLAVE",
        ):
            self.members.root_client(n, statement)

    def leave(self, n: int) -> None:
        for statement in ("STOP SLAVE", "RESET SLAVE ALL"):
            self.members.root_client(n, statement)


@pytest.fixture(scope="module")
def source(backed_up: Members, agents: Agents) -> Iterator[Source]:
    """Provide a source.

    The cluster has a copy of its first transactions, is read-only, and follows it through galera-2.
    """
    build_image(image := Database().effective_image)
    options = "--no-defaults --user=mysql --datadir=/var/lib/mysql"
    script = (
        f"mariadb-install-db {options} --skip-test-db && exec mariadbd {options} --skip-grant-tables"
        " --socket=/run/mysqld/mysqld.sock --log-bin=log --binlog-format=ROW --skip-ssl --server-id=70"
    )
    name, made = backed_up.name(SOURCE), Source(backed_up)
    docker("run", "-d", "--name", name, "--network", backed_up.prefix, "--entrypoint=sh", image, "-c", script)
    try:
        eventually("the source answers", lambda: bool(backed_up.status(SOURCE)))
        schema = ("CREATE DATABASE {}", "CREATE TABLE {}.orders (id INT PRIMARY KEY)")
        copied = made.run(
            *(statement.format(database) for database in ("filtered", "far") for statement in schema)
        )
        for statement in (
            *(statement.format("far") for statement in schema),
            f"CREATE TABLE mysql.galera_swarm_replication {STATE}",
            "INSERT INTO mysql.galera_swarm_replication VALUES ('phase', 'following')",
            f"CREATE TABLE mysql.galera_swarm_read_only {STATE}",
        ):
            backed_up.sql(1, statement)
        await_role(backed_up, read_only=True)
        made.follow(2, copied)
        yield made
    finally:
        docker("rm", "-f", "-v", name)


def await_role(members: Members, *, read_only: bool) -> None:
    """Wait until all members have the role, and root's privilege to ignore it agrees with it."""
    asked = (
        "SELECT @@read_only NOT IN ('0', 'OFF'), COUNT(*) FROM information_schema.user_privileges"
        " WHERE grantee LIKE '_root_@_\\\\%_' AND privilege_type = 'READ_ONLY ADMIN'"
    )
    wanted = "1\t0" if read_only else "0\t1"
    eventually(
        f"read-only: {read_only}",
        lambda: all(members.root_client(n, asked, check=False) == wanted for n in (1, 2, 3)),
    )


def position(members: Members, n: int) -> dict[int, Gtid]:
    return parse_position(str(members.sql(n, "SELECT @@gtid_binlog_pos")))


def await_archived(agents: Agents, gtid: str) -> None:
    agents.until(
        f"{gtid} is archived", lambda: agents.do(1, "ask", "plan", "-", gtid).startswith("full"), 180
    )


def orders(connection: pymysql.Connection[pymysql.cursors.Cursor], database: str = "far") -> int:
    """Return how many there are, none missing."""
    found = [row[0] for row in rows(connection, f"SELECT id FROM {database}.orders ORDER BY id")]
    assert found == list(range(len(found)))
    return len(found)


def test_backups_stay_whole_while_the_archiving_and_the_replicating_member_change(
    backed_up: Members, agents: Agents, source: Source
) -> None:
    first = agents.backups(1)[0].id
    with source.busy():
        agents.remove(3)
        backed_up.wipe(3)
        backed_up.start(3)
        backed_up.synced(1, 2, 3)
        agents.start(3)
        source.leave(2)
        source.server_id = 71
        source.follow(1, str(position(backed_up, 2)[0]))
        await_role(backed_up, read_only=True)
        status, output = agents.run(3, "take")
        assert status == "0", output
    last = source.order()
    await_archived(agents, last)
    status, output = agents.run(3, "prove", "-")
    assert (status, "rows of 1 compared" in output) == ("0", True), output
    agents.until("no gap", lambda: agents.do(1, "ask", "plan", first, last).startswith("full"), 180)
    with agents.fetched(source.orders[-2], first) as data:
        assert orders(data) == len(source.orders) - 1
        assert rows(data, "SELECT @@gtid_slave_pos") == [(source.orders[-2],)]
        assert rows(data, "SHOW TABLES FROM mysql LIKE '%read_only'")
        assert rows(data, "SELECT value FROM mysql.galera_swarm_replication") == [("following",)]
    with agents.fetched("backup") as data:
        resumed = parse_position(str(rows(data, "SELECT @@gtid_slave_pos")))[0]
        numbers = [parse_position(position)[0].number for position in source.orders]
        assert orders(data) == sum(number <= resumed.number for number in numbers)
    assert "gap" not in agents.noted()


def test_a_replicated_mistake_is_found_and_undone_in_a_new_database(
    backed_up: Members, agents: Agents, source: Source
) -> None:
    source.run("SET gtid_domain_id = 5", "CREATE TABLE far.notes (id INT PRIMARY KEY)")
    before, source.before_drop = source.order(), len(source.orders)
    source.run("CREATE TABLE filtered.other (id INT)")
    drop = source.run("DROP TABLE far.notes")
    await_archived(agents, source.order())
    (found,) = search(agents.named(1, 2, 3), "DROP TABLE notes")
    assert found.gtid == drop
    assert found.before == before or str(found.before).startswith("1-")  # an agent may write between them
    extract(agents.named(1, 2, 3), read_request([], ["far"], "undone"), to=str(found.before), backup="")
    with backed_up.connection(1, 60) as data:
        assert orders(data, "undone") == source.before_drop
        assert rows(data, "SHOW TABLES FROM undone") == [("notes",), ("orders",)]


def test_a_time_is_the_sources_and_one_member_may_have_another_server_id(
    backed_up: Members, agents: Agents, source: Source
) -> None:
    """The cutover follows transactions that arrive late."""
    options = backed_up.scratch / "user.cnf"
    options.write_text(options.read_text() + "server_id=44\n")
    backed_up.stop(3)
    backed_up.start(3)
    backed_up.synced(1, 2, 3)
    await_role(backed_up, read_only=True)
    status, output = agents.run(3, "take")
    assert status == "0", output
    assert parse_position(agents.backups(1)[0].gtid)[1].number > 0

    def clock() -> int:
        return int(str(backed_up.sql(SOURCE, "SELECT UNIX_TIMESTAMP()")[0][0]))

    source.order()
    eventually("it arrives", lambda: str(position(backed_up, 3).get(0)) == source.orders[-1])
    backed_up.root_client(1, "STOP SLAVE")
    moment, count = clock(), len(source.orders)
    eventually("the next second", lambda: clock() > moment)
    last = source.order()
    backed_up.root_client(1, "START SLAVE")
    eventually("it arrives", lambda: str(position(backed_up, 3)[0]) == last)
    source.leave(1)
    backed_up.root_client(1, "DROP TABLE mysql.galera_swarm_read_only")
    await_role(backed_up, read_only=False)
    backed_up.sql(3, f"INSERT INTO far.orders VALUES ({len(source.orders)})")
    agents.archived(3)
    with agents.fetched(f"@{moment}") as data:
        assert orders(data) == count
    with agents.fetched("-") as data:
        assert orders(data) == len(source.orders) + 1


def test_the_archive_survives_a_crash_after_the_cutover(backed_up: Members, agents: Agents) -> None:
    """The member that bootstraps has a new server_id by then, and must not count its GTIDs apart."""
    survives_a_crash(agents)
    for n in (1, 2, 3):
        assert (position(backed_up, n)[1].server, backed_up.sql(n, "SELECT @@server_id")) == (1, ((44,),))
    assert "apart" not in agents.noted()


def test_a_stack_with_other_ids_restores_a_moment_before_the_cutover_and_stays_writable(
    backed_up: Members, agents: Agents, source: Source, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The members read their new IDs when the restore starts them."""
    options, gtid = backed_up.scratch / "user.cnf", source.orders[source.before_drop - 1]
    options.write_text(options.read_text() + "server_id=900\nwsrep_gtid_domain_id=900\ngtid_domain_id=901\n")
    restored(backed_up, agents, monkeypatch, to=gtid)
    await_role(backed_up, read_only=False)
    for n in (1, 2, 3):
        with backed_up.connection(n, 60) as data:
            assert orders(data) == source.before_drop
            assert rows(data, "SELECT value FROM mysql.galera_swarm_replication") == [("detached",)]
            resumed = parse_position(str(rows(data, "SELECT @@gtid_slave_pos")))
            assert (set(resumed), str(resumed[0])) == ({0, 1, 5}, gtid)
        for domain, logged in position(backed_up, n).items():
            assert domain >= 900 or logged.number <= resumed[domain].number
    agents.follow_a_restore()
    backed_up.sql(1, f"INSERT INTO far.orders VALUES ({source.before_drop})")
    await_archived(agents, own := str(position(backed_up, 1)[900]))
    with agents.fetched(own) as data:
        assert orders(data) == source.before_drop + 1
        assert parse_position(str(rows(data, "SELECT @@gtid_slave_pos"))) == resumed
