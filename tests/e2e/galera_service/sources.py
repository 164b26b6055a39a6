"""Real MariaDB and MySQL servers as plain containers, for a cluster to replicate from."""

import secrets
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.services.replication.replication_agent.errors import SqlError
from galera_swarm.services.replication.replication_agent.server import Login
from tests.e2e.cloud import alone, build_image, sandbox
from tests.e2e.galera_service.members import IMAGE, address_of, docker, eventually
from tests.source_grants import grant_statements

KINDS = ("mariadb:10.11", "mariadb:11.8", "mysql:8")
MYSQL_VERSION = "8.4.2"
ROOT_PASSWORD = "source-root-word"
PASSWORD = "migrate's wörd"

_COMMON = ("--user=mysql", "--datadir=/var/lib/mysql", "--innodb-buffer-pool-size=32M")
_OPTIONS = (
    "--socket=/tmp/server.sock",
    "--pid-file=/tmp/server.pid",
    "--skip-name-resolve",
    "--server-id=1",
    "--log-bin=source-log",
    "--binlog-format=ROW",
)
_MARIADB = (
    "mariadbd",
    "--no-defaults",
    *_COMMON,
    "--character-set-server=utf8mb4",
    "--aria-pagecache-buffer-size=8M",
)
# conda-forge's build defaults to utf8mb3, unlike the official ones. --no-defaults would disable SET PERSIST.
_MYSQL = (
    *("mysqld", "--defaults-file=/dev/null", *_COMMON, "--mysqlx=OFF", "--performance-schema=OFF"),
    *("--character-set-server=utf8mb4", "--collation-server=utf8mb4_0900_ai_ci"),
)
_INSTALL_MARIADB = ("mariadb-install-db", "--no-defaults", *_COMMON, "--skip-test-db", "--skip-name-resolve")


@dataclass
class Source:
    """The container outlives its server process, and so keeps its address."""

    kind: str
    name: str
    address: str
    options: Sequence[str]
    zone: str = "UTC"
    """The machine's time zone, as in the variable TZ."""

    @property
    def login(self) -> Login:
        """Return an account with the documented privileges and no others."""
        return Login(hosts=[self.address], user="migrate", password=PASSWORD)

    @property
    def root(self) -> Login:
        return Login(hosts=[self.address], user="root", password=ROOT_PASSWORD)

    def sql(self, *statements: str) -> list[tuple[Any, ...]]:
        """Runs the statements as root in one session; returns the rows of the last."""
        with self.root.connect(300) as session:
            return [session.rows(statement) for statement in statements][-1]

    def start(self, *options: str) -> None:
        """Returns when the server answers. options: for this start only."""
        server = _MYSQL if self.kind == "mysql:8" else _MARIADB
        logged = '"$@" >/tmp/server.log 2>&1; rm -f /tmp/server.pid; touch /tmp/exited'
        docker("exec", self.name, "rm", "-f", "/tmp/exited")
        words = (*server, *_OPTIONS, *self.options, *options)
        docker("exec", "--detach", f"--env=TZ={self.zone}", self.name, "sh", "-c", logged, "sh", *words)
        eventually(f"{self.kind} answers", self._answers)

    def stop(self, signal: str = "TERM") -> None:
        """Returns when the server has exited. `KILL` makes it a crash."""
        docker("exec", self.name, "sh", "-c", f"kill -{signal} $(cat /tmp/server.pid)")
        eventually(f"{self.kind} exits", self._has_exited)

    def lose_log_after(self, file: str, size: int) -> None:
        """Simulate a power cut before the end of the binary log has reached the disk."""
        self.stop("KILL")
        docker("exec", self.name, "truncate", f"--size={size}", f"/var/lib/mysql/{file}")
        self.start()

    def log(self) -> str:
        """Return the server's error log since its last start."""
        return docker("exec", self.name, "cat", "/tmp/server.log")

    def _has_exited(self) -> bool:
        return bool(docker("exec", self.name, "ls", "/tmp/exited", check=False))

    def _answers(self) -> bool:
        try:
            self.root.connect(10).close()
        except SqlError:
            assert not self._has_exited(), f"{self.kind} did not start:\n{self.log()}"
            return False
        return True


@contextmanager
def source_server(kind: str, network: str, *options: str, zone: str = "UTC") -> Iterator[Source]:
    """Yield a new server with a row binlog and server_id 1. options: such as `--server-id=7`; they win."""
    assert kind in KINDS, kind
    is_mysql = kind == "mysql:8"
    image, name = _mysql_image() if is_mysql else _at_hand(kind), f"source-{secrets.token_hex(4)}"
    install = (*_MYSQL, "--initialize-insecure") if is_mysql else _INSTALL_MARIADB
    try:
        docker(
            *("run", "--detach", "--init", f"--name={name}", f"--network={network}"),
            *("--entrypoint=sleep", image, "infinity"),
        )
        fixed = [option for option in options if option.replace("_", "-").startswith("--lower-case-table")]
        docker("exec", name, *install, *fixed, timeout=600)
        docker("exec", "-i", name, "sh", "-c", "cat >/tmp/accounts.sql", stdin=_accounts(is_mysql))
        source = Source(kind, name, address_of(name, network), options, zone)
        source.start("--init-file=/tmp/accounts.sql")
        yield source
    finally:
        docker("rm", "-f", "-v", name, check=False)


def _accounts(is_mysql: bool) -> str:
    password = PASSWORD.replace("'", "''")
    statements = (
        "SET NAMES utf8mb4",
        "SET sql_log_bin = 0",
        f"CREATE USER 'migrate'@'%' IDENTIFIED BY '{password}'",
        *grant_statements("'migrate'@'%'", is_mysql=is_mysql),
        f"CREATE USER 'root'@'%' IDENTIFIED BY '{ROOT_PASSWORD}'",
        "GRANT ALL ON *.* TO 'root'@'%' WITH GRANT OPTION",
    )
    return "".join(f"{statement};\n" for statement in statements)


def _at_hand(image: str) -> str:
    if not docker("images", "--quiet", image):
        build_image(image)
    return image


def _mysql_image() -> str:
    """Return the MySQL image: built once from conda-forge, or the official one without micromamba."""
    image, official = f"galera-swarm-mysql:{MYSQL_VERSION}", f"mysql:{MYSQL_VERSION}"
    if docker("images", "--quiet", image):
        return image
    conda = shutil.which("micromamba")
    if not conda:
        if sandbox("images", official).returncode != 0:
            pytest.skip(f"no registry provides {official}, and micromamba is not installed to build it")
        return official
    base = _at_hand(IMAGE)
    with alone(), tempfile.TemporaryDirectory() as scratch:
        if not docker("images", "--quiet", image):
            place = f"{scratch}/mysql"
            create = [conda, "create", "-y", "-q", f"--prefix={place}", "--override-channels"]
            create += ["-c", "conda-forge", f"mysql-server={MYSQL_VERSION}"]
            made = subprocess.run(create, capture_output=True, text=True, timeout=600, check=False)
            assert made.returncode == 0, made.stdout + made.stderr
            recipe = Path(__file__).with_name("mysql") / "Dockerfile"
            docker("build", f"--build-arg=BASE={base}", f"-f={recipe}", f"-t={image}", place, timeout=600)
    return image
