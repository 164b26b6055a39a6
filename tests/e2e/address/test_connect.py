"""Tests what `galera-swarm connect` prints, given unchanged to the real drivers."""

import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import pymysql
import pytest

from galera_swarm.settings.model.database import Database
from galera_swarm.settings.model.load_balancer import LoadBalancer
from tests.e2e.address.driver_programs import DRIVERS, connector_j, needs
from tests.e2e.address.site import ADDRESS, Site
from tests.e2e.cloud import docker
from tests.e2e.stack import await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(2400)]

QUERY = (
    "SELECT CONCAT_WS(' ', CURRENT_USER(), DATABASE(), @@wsrep_node_name,"
    " IF(variable_value = '', 'plain', 'TLS'))"
    " FROM information_schema.session_status WHERE variable_name = 'Ssl_cipher'"
)


def mariadb(room: Path, printed: str) -> Sequence[str]:
    (room / "client.cnf").write_text(printed)
    place = ["--network=host", f"--volume={room}:/app:ro", "--workdir=/app", "--entrypoint=mariadb"]
    client = ["--defaults-extra-file=client.cnf", "--password", "-NBe", QUERY]
    return ["docker", "run", "--rm", "-i", *place, Database().effective_image, *client]


def jdbc(room: Path, printed: str) -> Sequence[str]:
    return ["java", "-cp", connector_j(room), str(DRIVERS / "Probe.java"), printed.strip(), QUERY]


def sqlalchemy(room: Path, printed: str) -> Sequence[str]:
    (room / "database.py").write_text(printed)
    ask = "database.make_engine(input()).connect().exec_driver_sql(sys.argv[1]).scalar()"
    return [sys.executable, "-Bc", f"import sys, database; print({ask})", QUERY]


def go(room: Path, printed: str) -> Sequence[str]:
    needs("go")
    for name in ("go.mod", "go.sum", "probe.go"):
        shutil.copy(DRIVERS / name, room)
    (room / "database.go").write_text(printed)
    return ["go", "run", ".", QUERY]


def run(command: Sequence[str], room: Path, password: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command, cwd=room, input=f"{password}\n", capture_output=True, text=True, timeout=900, check=False
    )


@pytest.mark.parametrize("driver", [mariadb, jdbc, sqlalchemy, go])
def test_a_driver_verifies_the_writer_and_tries_every_endpoint(
    site: Site, tmp_path: Path, driver: Callable[[Path, str], Sequence[str]]
) -> None:
    printed = site.run("connect", "--format", driver.__name__)
    (tmp_path / "ca.pem").write_text(site.run("connect", "--format", "ca"))
    servers = [server["privateIp"] for server in site.outputs["servers"]]
    assert all(address in printed for address in (ADDRESS, *servers))
    # Nothing listens on port 6445, so only the last endpoint is left.
    only_last = re.sub(r"(:|', )6446", r"\g<1>6445", printed)
    only_last = re.sub(rf"({re.escape(servers[-1])}(:|', ))6445", r"\g<1>6446", only_last)
    assert only_last.count("6445") == len(servers)
    for settings in (printed, only_last):
        done = run(driver(tmp_path, settings), tmp_path, site.outputs["databaseUserPasswords"]["demo@%"])
        assert done.stdout.split()[-4:] == ["demo@%", "demo", site.writer().name, "TLS"], done.stderr

    stranger = [
        "-newkey",
        "ed25519",
        "-nodes",
        "-keyout",
        "key.pem",
        "-out",
        "ca.pem",
        "-subj",
        "/CN=another",
    ]
    subprocess.run(["openssl", "req", "-x509", *stranger], cwd=tmp_path, capture_output=True, check=True)
    # Without a password, since Connector/J accepts an unknown certificate that a password vouches for.
    printed = site.run("connect", "--format", driver.__name__, "--user", "guest")
    site.cluster.ask(site.writer(), "CREATE USER IF NOT EXISTS guest")
    done = run(driver(tmp_path, printed), tmp_path, "")
    assert done.returncode != 0
    assert re.search("certif|TLS|SSL", done.stderr), done.stderr


def test_the_overview_has_every_format_and_no_password(site: Site) -> None:
    printed = site.run("connect", "--user", "root", "--reader")
    formats = re.findall(r"(?m)^### (\w+)", printed)
    assert formats == ["url", "mariadb", "jdbc", "sqlalchemy", "go", "haproxy", "ca"]
    assert f"sequential://{ADDRESS}:6447," in printed
    assert site.outputs["databaseRootPassword"] not in printed


@contextmanager
def haproxy(room: Path) -> Iterator[None]:
    mount = f"--volume={room / 'haproxy.cfg'}:/usr/local/etc/haproxy/haproxy.cfg:ro"
    command = [
        "--entrypoint=haproxy",
        LoadBalancer().image,
        "-db",
        "-f",
        "/usr/local/etc/haproxy/haproxy.cfg",
    ]
    container = docker("run", "--detach", "--network=host", mount, *command)
    try:
        yield
    finally:
        docker("rm", "--force", container)


def test_haproxy_on_the_applications_host_passes_a_load_balancer_that_is_down(
    site: Site, tmp_path: Path
) -> None:
    (tmp_path / "haproxy.cfg").write_text(site.run("connect", "--format", "haproxy"))
    (tmp_path / "haproxy.cfg").chmod(0o644)
    (tmp_path / "ca.pem").write_text(site.run("connect", "--format", "ca"))
    first, writer = site.cluster.members[0], site.writer().name

    def leads_to_the_writer() -> bool:
        try:
            with pymysql.connect(
                host="127.0.0.1", port=6446, user="root", password=site.cluster.password, read_timeout=20,
                ssl_ca=str(tmp_path / "ca.pem"), ssl_verify_cert=True, ssl_verify_identity=True,
            ) as connection:  # fmt: skip
                return bool(connection.cursor().execute("SELECT 1 WHERE @@wsrep_node_name = %s", (writer,)))
        except pymysql.OperationalError:
            return False

    with haproxy(tmp_path):
        await_condition("the writer", leads_to_the_writer, timeout=60)
        site.cluster.on(first, "docker service scale --detach load-balancer-1=0")
        try:
            await_condition(
                "its end", lambda: not site.cluster.on(first, "pidof haproxy || true"), timeout=90
            )
            await_condition("the writer, by another server", leads_to_the_writer, timeout=60)
        finally:
            site.cluster.on(first, "docker service scale --detach load-balancer-1=1")
            site.cluster.await_recovered()
    await_condition("one holder", lambda: len(site.holders()) == 1, timeout=60)
