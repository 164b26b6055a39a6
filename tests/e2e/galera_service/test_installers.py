"""Real applications' installers run on one MariaDB and through the writer port, and the results are compared.

Every difference here is a row of docs/reference/applications.md.
"""

import io
import re
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import pytest

from bench.database import sysbench
from galera_swarm.cli.operations.shell.script import Script
from galera_swarm.settings.grants import OF_APPLICATION
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]

SCHEMAS = "galera-swarm-application-schemas"
PASSWORD = "of-the-test"
PRIVILEGES = ", ".join(OF_APPLICATION)
COLUMNS = """SELECT table_name, column_name, column_type, collation_name, column_default, is_nullable, extra
    FROM information_schema.columns WHERE table_schema = DATABASE() ORDER BY 1, 2"""
OBJECTS = """SELECT table_name, table_type, engine FROM information_schema.tables
        WHERE table_schema = DATABASE()
    UNION SELECT table_name, index_name, column_name FROM information_schema.statistics
        WHERE table_schema = DATABASE()
    UNION SELECT trigger_name, 'trigger', '' FROM information_schema.triggers
        WHERE trigger_schema = DATABASE()
    UNION SELECT name, type, '' FROM mysql.proc WHERE db = DATABASE() ORDER BY 1, 2, 3"""
UPSERT = "INSERT INTO ids.roles (name) VALUES {} ON DUPLICATE KEY UPDATE name = VALUES(name)"
#: For each application: the privileges that it needs besides, and how its database differs on another member.
APPLICATIONS: dict[str, tuple[str, set[str]]] = {
    "Bacula": ("", set()),
    "Cacti": ("", set()),
    "FreeRADIUS": ("", set()),
    "Icinga2": ("", {"IDs"}),
    "IcingaDB": ("", {"IDs"}),
    "Kea": ("TRIGGER", set()),
    "phpMyAdmin": ("", set()),
    "PowerDNS": ("", set()),
    "RequestTracker": ("", set()),
    "Roundcube": ("", set()),
    "Zabbix": ("TRIGGER", set()),
}


@dataclass(frozen=True)
class Server:
    """A port, which the client in the single server's container reaches."""

    client: str
    host: str
    port: int

    def run(self, script: bytes, *words: str, user: str = "admin") -> subprocess.CompletedProcess[bytes]:
        login = (f"--host={self.host}", f"--port={self.port}", f"--user={user}", f"--password={PASSWORD}")
        command = ["docker", "exec", "-i", self.client, "mariadb", *login, "-NB", *words]
        return subprocess.run(command, input=script, capture_output=True, timeout=600, check=False)

    def rows(self, statements: str, *words: str) -> list[list[str]]:
        done = self.run(statements.encode(), *words)
        assert done.returncode == 0, done.stderr
        return [line.split("\t") for line in done.stdout.decode().splitlines()]

    def install(self, script: bytes, privileges: str) -> str:
        """Runs the script in an empty database `app`, and returns the number of its error, if any."""
        self.rows(
            "SET foreign_key_checks = OFF; DROP DATABASE IF EXISTS app; CREATE DATABASE app;"
            f" CREATE OR REPLACE USER app IDENTIFIED BY '{PASSWORD}'; GRANT {privileges} ON app.* TO app"
        )
        done = self.run(script, "app", user="app")
        print(done.stderr.decode()[-300:])
        return re.findall(r"ERROR (\d+)", done.stderr.decode())[0] if done.returncode else ""

    def installed(self) -> dict[str, object]:
        columns, objects = self.rows(COLUMNS, "app"), self.rows(OBJECTS, "app")
        tables = [name for name, kind, _ in objects if kind == "BASE TABLE"]
        assert tables
        ids = (
            f"SELECT '{table}', `{column}` FROM `{table}` ORDER BY 2;"
            for table, column, *_, extra in columns
            if extra == "auto_increment"
        )
        return {
            "schema": (columns, objects),
            "rows": self.rows("".join(f"SELECT COUNT(*) FROM `{name}`;" for name in tables), "app"),
            "IDs": self.rows("".join(ids), "app"),
        }


@pytest.fixture(scope="module")
def servers(lasting: Members) -> Iterator[tuple[Server, Server, Server]]:
    """Yield one MariaDB without Galera, the writer port, and a member that is not the writer."""
    sysbench.build(SCHEMAS, Path(__file__).with_name("applications"))
    lasting.settings = DEFAULT_TIMEOUTS
    (lasting.scratch / "user.cnf").write_text("[mysqld]\nlog_bin\nlog_slave_updates\nwsrep_sync_wait=1\n")
    lasting.bootstrap(1, 2, 3)
    admin = f"GRANT ALL ON *.* TO admin IDENTIFIED BY '{PASSWORD}' WITH GRANT OPTION;\n"
    lasting.sql(1, admin)
    (lasting.scratch / "admin.sql").write_text(admin)
    name = f"{lasting.prefix}-single"
    start = "mariadb-install-db --user=mysql --datadir=/data && exec mariadbd --user=mysql --datadir=/data"
    try:
        docker(
            *("run", "--detach", f"--name={name}", f"--network={lasting.prefix}", "--entrypoint=bash"),
            *(f"--volume={lasting.scratch}/admin.sql:/admin.sql:ro", "--tmpfs=/data", lasting.image, "-c"),
            f"{start} --skip-name-resolve --bind-address=0.0.0.0 --init-file=/admin.sql",
        )
        single = Server(name, name, 3306)
        with closing(Balancers(lasting, lasting.scratch)) as balancers:
            balancers.start(1)
            eventually("the oldest member writes", lambda: balancers.writers() == {"galera-1"})
            eventually("the single server", lambda: single.run(b"DO 0").returncode == 0)
            yield single, Server(name, balancers.endpoints[0].host, 3306), Server(name, lasting.name(2), 3306)
    finally:
        docker("rm", "-f", "-v", name, check=False)


@pytest.mark.parametrize("application", APPLICATIONS)
def test_an_installer_has_only_the_documented_differences(
    servers: tuple[Server, Server, Server], application: str
) -> None:
    single, writer, other = servers
    needed, differences = APPLICATIONS[application]
    read = ["docker", "run", "--rm", "--network=none", "--entrypoint=cat", SCHEMAS, f"/schemas/{application}"]
    script = subprocess.run(read, capture_output=True, timeout=120, check=True).stdout
    if application == "Cacti":
        assert writer.install(script, PRIVILEGES) == "4165"
        script = b"".join(piece for piece in Script().pieces(io.BytesIO(script)) if isinstance(piece, bytes))
    assert single.install(script, "ALL") == ""
    assert writer.install(script, PRIVILEGES) == ("1142" if needed else "")
    if needed:
        assert writer.install(script, f"{PRIVILEGES}, {needed}") == ""
    expected, found = single.installed(), other.installed()
    seen = {what for what in expected if expected[what] != found[what]}
    assert differences - {"IDs"} <= seen <= differences  # on one of the members, the first ID is 1


@pytest.mark.usefixtures("servers")
@pytest.mark.parametrize(
    ("control", "statement", "names"),
    [
        ("ON", UPSERT, {"first", "second", "other"}),
        ("OFF", UPSERT, {"first", "second"}),
        ("OFF", "INSERT IGNORE INTO ids.roles (name) VALUES {}", {"first", "other"}),
    ],
    ids=["default", "overwritten", "ignored"],
)
def test_with_consecutive_ids_writes_on_two_members_can_lose_a_row(
    lasting: Members, control: str, statement: str, names: set[str]
) -> None:
    """This is why `wsrep_auto_increment_control` stays on with `writers: all`. No client gets an error."""
    lasting.sql(1, "CREATE OR REPLACE DATABASE ids")
    lasting.sql(1, "CREATE TABLE ids.roles (id SERIAL PRIMARY KEY, name TEXT)")
    waiting = "SELECT 1 FROM information_schema.processlist WHERE state = 'User lock'"
    rows = "('first'), (IF(GET_LOCK('gate', 100), 'second', ''))"  # reserves two IDs at its first row
    try:
        for n in (1, 2):
            lasting.sql(n, f"SET GLOBAL wsrep_auto_increment_control = {control}")
        assert lasting.sql(2, "SELECT name FROM ids.roles") == ()
        with ThreadPoolExecutor() as pool, lasting.connection(2, 60) as gate:
            gate.query("DO GET_LOCK('gate', 0)")
            slow = pool.submit(lasting.sql, 2, statement.format(rows), 200)
            eventually("its second row waits", lambda: bool(lasting.sql(2, waiting)))
            with lasting.connection(1, 60) as other:
                for text in ("BEGIN", "INSERT INTO ids.roles (name) VALUES ('undone')", "ROLLBACK"):
                    other.query(text)
                other.query("INSERT INTO ids.roles (name) VALUES ('other')")
            assert lasting.sql(2, "SELECT name FROM ids.roles") == (("other",),)
            gate.query("DO RELEASE_LOCK('gate')")
            slow.result()
        assert {name for (name,) in lasting.sql(1, "SELECT name FROM ids.roles")} == names
    finally:
        for n in (1, 2):
            lasting.sql(n, "SET GLOBAL wsrep_auto_increment_control = ON")
