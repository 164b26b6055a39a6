"""Acknowledged writes that MariaDB Galera loses without any of our scripts or options.

Each test asserts a loss that docs/explanation/guarantees.md names. If a release fixes one, update that page.
"""

import contextlib
import fcntl
import os
import secrets
import signal
import struct
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pymysql
import pytest

from galera_swarm.sandbox.nodes.power_cut import await_unmounted
from galera_swarm.workstation.install import packages
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import docker, eventually

pytestmark = [pytest.mark.faults, pytest.mark.timeout(600)]

IMAGE, DATA = "mariadb:11.8", "/var/lib/mysql"
SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, struct.pack("I", 2)
#: Creates the data, or recovers its position as MariaDB's systemd unit does.
START = f"""
exec 2>&1
chown mysql: {DATA}
set -- --no-defaults --user=mysql --datadir={DATA} --innodb-flush-log-at-trx-commit=1 --sync-binlog=1 \
    --wsrep-on --wsrep-provider=/usr/lib/galera/libgalera_smm.so --binlog-format=ROW "$@"
if [ -d {DATA}/mysql ]; then
    mariadbd "$@" --wsrep-recover 2>&1 | tee /tmp/recovery
    set -- "$@" --wsrep-start-position="$(sed -n 's/.*Recovered position: //p' /tmp/recovery)"
else
    printf "FLUSH PRIVILEGES;\nGRANT ALL ON *.* TO tester IDENTIFIED BY 'tester';\n" >/tmp/account
    mariadb-install-db --no-defaults --user=mysql --datadir={DATA} --skip-test-db --extra-file=/tmp/account
fi
exec mariadbd "$@"
"""


def run(*words: object) -> str:
    return subprocess.run(list(map(str, words)), check=True, capture_output=True, text=True).stdout.strip()


class Server:
    """mariadbd as the main process of a container."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.start()

    def start(self) -> None:
        docker("start", self.name)
        fields = "{{.State.Pid}} {{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"
        self.pid, self.address = docker("inspect", "--format", fields, self.name).split()
        self.data = Path(f"/proc/{self.pid}/root{DATA}")
        eventually(f"{self.name} is Synced", self.is_synced)

    def sql(self, *statements: str) -> list[tuple[Any, ...]]:
        """Runs the statements in one session, and returns the rows of the last."""
        with pymysql.connect(host=self.address, user="tester", password="tester", autocommit=True) as session:
            cursor = session.cursor()
            for statement in statements:
                cursor.execute(statement)
            return list(cursor.fetchall())

    def status(self, name: str) -> str:
        return str(self.sql(f"SHOW STATUS LIKE 'wsrep_{name}'")[0][1])

    def is_synced(self) -> bool:
        assert Path("/proc", self.pid).exists(), f"{self.name} has exited"
        with contextlib.suppress(pymysql.OperationalError):
            return self.status("local_state_comment") == "Synced"
        return False

    def kill(self) -> None:
        os.kill(int(self.pid), signal.SIGKILL)  # `docker kill` would leave InnoDB time to write its log
        docker("wait", self.name)

    def cut_power(self, loop: Path) -> None:
        """Shuts the file system down without a flush, so that all unsynced writes are lost."""
        directory = os.open(self.data, os.O_RDONLY | os.O_DIRECTORY)
        try:
            source = run("findmnt", "--task", self.pid, "-no", "SOURCE", "--mountpoint", DATA)
            assert source == str(loop), "only the test's own file system may be shut down"
            fcntl.ioctl(directory, SHUTDOWN, NO_LOG_FLUSH)
        finally:
            os.close(directory)
        docker("kill", self.name, check=False)  # it may have aborted already
        docker("wait", self.name)
        await_unmounted(loop)


class Servers(contextlib.ExitStack):
    """Starts servers on a network of their own, and removes everything at the end."""

    def __init__(self) -> None:
        super().__init__()
        self.network = f"plain-{secrets.token_hex(3)}"
        docker("network", "create", self.network)
        self.callback(docker, "network", "rm", self.network)

    def start(self, *options: str, joins: str = "", **volume: str) -> Server:
        name = f"{self.network}-{secrets.token_hex(2)}"
        mount = ",".join([f"dst={DATA}", *(f"volume-opt={key}={value}" for key, value in volume.items())])
        docker(
            *("create", "--name", name, "--network", self.network, "--mount", mount),
            *("--entrypoint=sh", IMAGE, "-ec", START, "sh", f"--wsrep-cluster-address=gcomm://{joins}"),
            *options,
        )
        self.callback(docker, "rm", "--force", "--volumes", name)
        self.callback(lambda: print(docker("logs", name)))
        return Server(name)

    def disk(self, file: Path, filesystem: str) -> Path:
        packages.provide(filesystem, [f"mkfs.{filesystem}"])
        run("truncate", "--size=1G", file)
        self.callback(file.unlink)
        run(f"mkfs.{filesystem}", "-q", file)
        loop = run("losetup", "--find", "--show", file)
        self.callback(run, "losetup", "--detach", loop)
        return Path(loop)


@pytest.fixture(scope="module", autouse=True)
def whole() -> None:
    """Replace the fixture that repairs the stack, since these tests need only the image."""
    build_image(IMAGE)


@pytest.fixture
def servers() -> Iterator[Servers]:
    with Servers() as made:
        yield made


def test_a_full_member_skips_an_alter_and_drops_the_new_values(servers: Servers) -> None:
    writer = servers.start()
    full = servers.start(joins=writer.address, type="tmpfs", device="tmpfs", o="size=512m")
    eventually("the donor is Synced", writer.is_synced)
    writer.sql(
        "CREATE DATABASE d",
        "CREATE TABLE d.t (id INT PRIMARY KEY, filler TEXT)",
        "INSERT INTO d.t SELECT seq, REPEAT('x', 1000) FROM d.seq_1_to_4000",
    )
    caught_up = "SET wsrep_sync_wait = 1"
    assert full.sql(caught_up, "SELECT COUNT(*), @@wsrep_ignore_apply_errors FROM d.t") == [(4000, 7)]
    space = os.statvfs(full.data)
    run("fallocate", "--length", space.f_bavail * space.f_frsize - 2**20, full.data / "ballast")

    writer.sql("ALTER TABLE d.t ADD COLUMN added INT, ALGORITHM=COPY")
    full.sql(caught_up, "SELECT COUNT(*) FROM d.t")
    assert "Ignoring error 'The table 't' is full'" in docker("logs", full.name)
    (full.data / "ballast").unlink()
    writer.sql(
        "INSERT INTO d.t VALUES (0, 'new', 7)", "UPDATE d.t SET filler = 'old', added = 8 WHERE id = 1"
    )

    rows = "SELECT * FROM d.t WHERE id < 2 ORDER BY id"
    assert writer.sql(rows) == [(0, "new", 7), (1, "old", 8)]
    assert full.sql(caught_up, rows) == [(0, "new"), (1, "old")]
    assert (full.is_synced(), full.status("cluster_size")) == (True, "2")


def test_a_power_cut_undoes_schema_changes(servers: Servers, tmp_path: Path) -> None:
    """On btrfs, the default for data disks. Other file systems lose fewer of these."""
    loop = servers.disk(tmp_path / "disk", "btrfs")
    server = servers.start(type="btrfs", device=str(loop))
    server.sql(
        *(f"CREATE DATABASE {name} CHARACTER SET greek" for name in ("d", "altered", "dropped")),
        "CREATE TABLE d.t (id INT PRIMARY KEY)",
        "CREATE VIEW d.v AS SELECT 1",
    )

    def schema() -> set[tuple[Any, ...]]:
        databases = "SELECT schema_name, default_character_set_name FROM information_schema.schemata"
        return {*server.sql(databases), *server.sql("SHOW TABLES FROM d")}

    before = schema()
    for statement in (
        "CREATE DATABASE created",
        "ALTER DATABASE altered CHARACTER SET latin2",
        "DROP DATABASE dropped",
        "DROP VIEW d.v",
        "DROP TABLE d.t",
    ):
        run("sync", "--file-system", server.data)
        server.sql(statement)
        assert schema() != before, statement
        position = server.status("last_committed")
        server.cut_power(loop)
        server.start()
        assert schema() == before, statement
        # The position includes the statement, so no IST would repeat it.
        assert server.sql("SELECT @@wsrep_start_position")[0][0].endswith(f":{position}"), statement
    with pytest.raises(pymysql.Error, match="doesn't exist in engine"):
        server.sql("SELECT * FROM d.t")


def test_a_kill_rolls_back_the_last_unlogged_commit(servers: Servers) -> None:
    server = servers.start("--log-bin")
    server.sql("CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY)")

    def survives(row: int, sql_log_bin: int) -> bool:
        server.sql(f"SET sql_log_bin = {sql_log_bin}", f"INSERT INTO d.t VALUES ({row})")
        server.kill()
        server.start()
        return (row,) in server.sql("SELECT id FROM d.t")

    assert survives(0, sql_log_bin=1)
    # InnoDB writes its log once a second, which may happen just before the kill.
    assert not all(survives(row, sql_log_bin=0) for row in (1, 2, 3))
