"""Programs that were written for one server, above all the dump tools, work through the load balancers."""

import os
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import pymysql
import pytest

from bench.database import sysbench
from galera_swarm.cli.operations.drill.ledger import is_alive
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, Members, docker, eventually
from tests.e2e.galera_service.stalls import health
from tests.e2e.galera_service.toolkit_image import TOOLKIT
from tests.e2e.ledger import ask, connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

WRITER_PORT, READER_PORT = 6446, 6447
PASSWORD = "of-the-test"
#: MariaDB runs no init_connect for an administrator, whose locking dumps therefore need the writer port.
ACCOUNTS = {WRITER_PORT: "tools", READER_PORT: "dumper"}
#: Longer than every step against a stall that pauses the cluster, and than a handover after the first step.
HELD_SECONDS = 22
FLOW_CONTROL = (
    "SELECT REGEXP_SUBSTR(@@wsrep_provider_options, 'gcs.fc_limit = [0-9]+'), @@wsrep_slave_threads"
)


@pytest.fixture(scope="module")
def balancers(lasting: Members) -> Iterator[Balancers]:
    """Provide load balancers in front of members with test data.

    The table `big` overfills the buffers of a dump's output, and is dumped between two equal counters.
    """
    lasting.settings = DEFAULT_TIMEOUTS
    options = ("log_bin", "log_slave_updates", "net_write_timeout=600", "lock_wait_timeout=10")
    (lasting.scratch / "user.cnf").write_text("\n".join(["[mysqld]", *options, ""]))
    lasting.bootstrap(1, 2, 3)
    for statement in (
        "CREATE DATABASE shop",
        *(f"CREATE TABLE shop.{name} (id INT PRIMARY KEY, n INT) SELECT 1 id, 0 n" for name in "az"),
        "CREATE TABLE shop.visits (id SERIAL PRIMARY KEY)",
        "CREATE TABLE shop.big (id INT PRIMARY KEY, body TEXT)",
        "INSERT INTO shop.big SELECT seq, REPEAT(MD5(seq), 200) FROM shop.seq_1_to_5000",
        *(f"GRANT ALL ON *.* TO {user} IDENTIFIED BY '{PASSWORD}'" for user in ACCOUNTS.values()),
        f"REVOKE SUPER, CONNECTION ADMIN ON *.* FROM {ACCOUNTS[READER_PORT]}",
    ):
        lasting.sql(1, statement, 200)
    with closing(Balancers(lasting, lasting.scratch)) as made:
        made.start(1)
        made.agreed()
        eventually("the oldest member writes", lambda: made.writers() == {"galera-1"})
        yield made


@pytest.fixture(autouse=True)
def undisturbed(balancers: Balancers) -> Iterator[None]:
    """Assert that the writer keeps its role, no member closes its sessions, and flow control ends as it
    began.
    """
    members = balancers.members
    assert balancers.agreed() == "galera-1"
    before = members.sql(1, FLOW_CONTROL), members.evidence(1).count("hands the writer role over")
    yield
    for n in (1, 2, 3):
        eventually("flow control as before", lambda n=n: members.sql(n, FLOW_CONTROL) == before[0])  # type: ignore[misc]
        eventually("back in the pool", lambda n=n: health(members.address(n)) == 200)  # type: ignore[misc]
        assert "UTC: " not in members.evidence(n), "an incident"
    assert members.evidence(1).count("hands the writer role over") == before[1]


@contextmanager
def application(balancers: Balancers) -> Iterator[list[float]]:
    """Raises both counters through one session of the writer port. Yields the times of its commits.

    Another client writes through galera-2, as the backup agents and clients of the reader port do.
    """
    commits, errors, stop = [time.monotonic()], [], threading.Event()

    def repeat(session: pymysql.Connection[pymysql.cursors.Cursor], sql: str, times: list[float]) -> None:
        try:
            while not stop.wait(0.05):
                session.query(sql)
                times.append(time.monotonic())
        except pymysql.Error as error:
            errors.append(error)

    with (
        connect(balancers.endpoints[0], PASSWORD, "shop", user="tools", seconds=300) as session,
        balancers.members.connection(2, 300) as other,
    ):
        session.query("SET lock_wait_timeout = 600")  # the appliers keep the server's short limit
        clients = [
            threading.Thread(
                target=repeat, args=(session, "UPDATE a, z SET a.n = a.n + 1, z.n = z.n + 1", commits)
            ),
            threading.Thread(target=repeat, args=(other, "INSERT INTO shop.visits VALUES ()", [])),
        ]
        for client in clients:
            client.start()
        try:
            yield commits
        finally:
            stop.set()
            for client in clients:
                client.join()
    assert not errors


def client(balancers: Balancers, image: str, program: str, port: int, *mounts: str) -> list[str]:
    """Return the arguments of `docker` that run a client of a load balancer's port."""
    return [
        *("run", "--rm", f"--network={balancers.members.prefix}", *mounts, f"--entrypoint={program}", image),
        *(
            f"--host={balancers.endpoints[0].host}",
            f"--port={port}",
            f"--user={ACCOUNTS[port]}",
            f"--password={PASSWORD}",
        ),
    ]


@contextmanager
def slow_dump(balancers: Balancers, port: int, options: str) -> Iterator[None]:
    """Start a dump, and do not read its output during the block or for HELD_SECONDS. Then restore it."""
    members = balancers.members
    command = ["docker", *client(balancers, members.image, "mariadb-dump", port), *options.split(), "shop"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as dump:
        assert dump.stdout
        start, since = os.read(dump.stdout.fileno(), 1), time.monotonic()
        try:
            yield
            eventually("a long dump", lambda: time.monotonic() - since > HELD_SECONDS)
        finally:
            rest, errors = dump.communicate()
    assert dump.returncode == 0, errors
    verify_restore(members, (start + rest).decode())


def verify_restore(members: Members, script: str) -> None:
    """Loads a dump into the database `copy` on galera-2 alone, and compares it."""
    prelude = "SET wsrep_on = OFF, sql_log_bin = OFF; CREATE OR REPLACE DATABASE copy; USE copy;\n"
    login = ("--socket=/run/mysqld/mysqld.sock", "--user=tools", f"--password={PASSWORD}")
    docker("exec", "-i", members.name(2), "mariadb", *login, stdin=prelude + script, timeout=300)
    ((first, last),) = members.sql(2, "SELECT a.n, z.n FROM copy.a, copy.z")
    assert first == last
    assert len({checksum for _, checksum in members.sql(2, "CHECKSUM TABLE shop.big, copy.big")}) == 1


@pytest.mark.parametrize("options", ["", "--lock-all-tables"])
def test_a_locking_dump_through_the_writer_port_makes_writes_wait(balancers: Balancers, options: str) -> None:
    members = balancers.members
    with application(balancers), slow_dump(balancers, WRITER_PORT, options):
        eventually("no new readers", lambda: health(members.address(1)) == 404)
        assert balancers.writers() == {"galera-1"}


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("", 404),
        ("--master-data=2", 404),
        pytest.param("--single-transaction --master-data=2 --routines --events", 200, marks=pytest.mark.long),
    ],
)
def test_a_dump_through_the_reader_port_stops_neither_writes_nor_readers(
    balancers: Balancers, options: str, expected: int
) -> None:
    reader = replace(balancers.endpoints[0], port=READER_PORT)
    with (
        balancers.only_reader(3),
        connect(reader, PASSWORD, user="tools", seconds=30) as bystander,
        application(balancers) as commits,
    ):
        with slow_dump(balancers, READER_PORT, options):
            enough = len(commits) + 200  # far more than flow control lets a member queue
            eventually("writes during the dump", lambda: len(commits) > enough)
            eventually("its health", lambda: health(balancers.members.address(3)) == expected)
        assert is_alive(bystander)
    print(f"no write for {max(b - a for a, b in pairwise(commits)):.1f} s")


@pytest.mark.parametrize("port", [WRITER_PORT, READER_PORT])
def test_mydumper(balancers: Balancers, port: int, tmp_path: Path) -> None:
    """Its connections must all reach one member, as they do by default.

    This release sends no program name, so the members cannot exempt it from wsrep_sync_wait.
    """
    (tmp_path / "my.cnf").write_text(
        "[mydumper]\n" + "init-command=SET wsrep_sync_wait=0\n" * (port == READER_PORT)
    )
    members = balancers.members
    sysbench.build(TOOLKIT, Path(__file__).with_name("toolkit"))
    mydumper = client(balancers, TOOLKIT, "mydumper", port, f"--volume={tmp_path}:/dump")
    with balancers.only_reader(3), application(balancers):
        docker(*mydumper, "--defaults-file=/dump/my.cnf", "--database=shop", "--outputdir=/dump", timeout=300)
    files = sorted(tmp_path.glob("shop.*.sql"), key=lambda file: not file.name.endswith("-schema.sql"))
    verify_restore(members, "".join(file.read_text() for file in files))


def test_the_mysql_port_of_a_load_balancer_is_the_writer_port(balancers: Balancers) -> None:
    usual = replace(balancers.endpoints[0], port=3306)
    assert {ask(usual, PASSWORD, "SELECT @@wsrep_node_name", user="tools")[0] for _ in range(6)} == {
        ("galera-1",)
    }
