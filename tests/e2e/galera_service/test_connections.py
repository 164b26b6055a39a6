"""Clients have used up every connection of a member, and everything of galera-swarm still gets in."""

import shlex
import subprocess
import sys
import threading
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pymysql
import pytest

from components.galera.python_volume import PYTHON_VOLUME
from galera_swarm.cli.client.members import query
from galera_swarm.cli.operations.shell import local_client, sql
from galera_swarm.settings.model.backup import Backup
from providers.members.root_client import ROOT_CLIENT
from tests.e2e.alarms import Diary
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.backups import Agents
from tests.e2e.galera_service.checks import checked
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.fake_ssh import FAKE_HOST, FakeServer, fake_stack
from tests.e2e.galera_service.followers import Shop, cluster
from tests.e2e.galera_service.members import Members, docker, eventually
from tests.e2e.galera_service.watching import Watching

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

CROWDED = "/dev/shm/galera-swarm/crowded.cnf"
_SUPERVISOR_PYTHON = f"cd /opt/galera-swarm && {PYTHON_VOLUME.target}/python -B"
_CLOSE_OWN_SESSIONS = """
from galera_swarm.services.supervisor import sessions, settings, sql
logins = sql.logins(settings.first_line("/run/secrets/galera_root_password"), "")
session = sql.Session("/run/mysqld/mysqld.sock", logins, 30)
sessions.close_between_transactions(session, "host LIKE '127.%:%'", is_urgent=False)
"""


@contextmanager
def exhausted(members: Members, n: int, user: str = "root") -> Iterator[None]:
    """Use up all connections during the block, even the administrator's, and take any that is freed."""
    held, refusals, stop = [], list[str](), threading.Event()
    address, password = members.address(n), members.password.encode() * (user == "root")

    def crowd() -> None:
        while not stop.is_set():
            try:
                held.append(pymysql.connect(host=address, user=user, password=password))
            except pymysql.Error as exc:
                refusals.append(str(exc))
                stop.wait(0.02)

    members.root_client(n, "SET GLOBAL max_connections = 20")
    thread = threading.Thread(target=crowd)
    thread.start()
    try:
        eventually("error 1040", lambda: any("Too many connections" in refusal for refusal in refusals))
        eventually("the member notices", lambda: bool(members.inside(n, f"cat {CROWDED}")))
        yield
        assert "Too many connections" in refusals[-1]
    finally:
        stop.set()
        thread.join()
        for connection in held:
            with suppress(pymysql.Error):
                connection.close()
    eventually("the socket is used again", lambda: not members.inside(n, f"cat {CROWDED}"))


@pytest.fixture(
    scope="module", params=["mariadb:11.8", pytest.param("mariadb:10.11", marks=pytest.mark.long)]
)
def member(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    """Yield one member with a binary log, which refuses clients without TLS."""
    build_image(request.param)
    made = Members(tmp_path_factory.mktemp("full"), image=request.param)
    (made.scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
    authority = Authority(tmp_path_factory.mktemp("tls"))
    authority.lay("clients.pem", names=(made.name(1),))
    authority.lay("members.pem")
    authority.put("members-authority.pem", authority.certificate)
    authority.put("clients", "required\n")
    authority.put("demanded", "")
    made.mounts = [f"{authority.directory}:/etc/galera-swarm/tls:ro"]
    made.settings = ["GALERA_TLS_CLIENTS=optional", "GALERA_TLS_MEMBERS=required"]
    for members in closed_at_the_end(made, request):
        members.bootstrap(1)
        assert members.sql(1, "SELECT @@require_secure_transport") == ((1,),)
        yield members


def test_health_checks_status_and_scripts_get_in(member: Members) -> None:
    def health() -> bytes:
        plainly = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with plainly.open(f"http://{member.address(1)}:9200/", timeout=20) as answer:
            return bytes(answer.read())

    with exhausted(member, 1):
        eventually("a health check by SQL", lambda: health() == b"Synced\n")
        answer = query(FakeServer(member, 1), member.name(1), with_tables=True)
        assert (answer.state, answer.facts.get("mute")) == ("Synced", None)
        assert member.inside(1, f"{ROOT_CLIENT} -NBe 'SELECT 7'") == "7"
        ended = member.inside(1, f"{_SUPERVISOR_PYTHON} -c {shlex.quote(_CLOSE_OWN_SESSIONS)}")
        assert ended == "", "a drain must get in, and must not wait for the member's own sessions"


def test_sql_gets_in(member: Members, monkeypatch: pytest.MonkeyPatch, capfd, tmp_path: Path) -> None:
    monkeypatch.setattr(sql, "connect", None, raising=False)
    outputs = fake_stack(member, monkeypatch, sql)
    monkeypatch.setattr(sql, "hosts", lambda _: {"db-1": FAKE_HOST})
    docker("cp", "--follow-link", f"{member.name(1)}:/usr/bin/mariadb", str(program := tmp_path / "mariadb"))
    is_usable = not subprocess.run([program, "--version"], capture_output=True, check=False).returncode

    @contextmanager
    def in_member(*words: str) -> Iterator[list[str]]:
        yield ["docker", "exec", "-i", member.name(1), *words]

    with exhausted(member, 1):
        assert sql.run_sql(outputs, statement="SELECT 6 * 7 AS n", member="", database="") == 0
        assert capfd.readouterr().out == "n\n42\n"
        if is_usable:  # the interactive shell, where this machine has the libraries of the image's client
            assert local_client.run_local_client(str(program), in_member, ["-Ne", "SELECT 43"]) == 0
            assert capfd.readouterr().out == "43\n"
    print(f"local client tried: {is_usable}", file=sys.stderr)


def test_a_backup_is_taken(member: Members) -> None:
    agents = Agents(member)
    try:
        with exhausted(member, 1):
            agents.start(1)
            agents.until("the first backup", lambda: "full" in agents.noted(), 240)
    finally:
        print(docker("logs", agents.name(1), check=False))
        agents.close()


def test_it_is_the_donor_of_an_sst_and_is_compared_with_the_joiner(member: Members) -> None:
    """Without remote root."""
    member.sql(1, "CREATE USER visitor")
    member.root_client(1, "RENAME USER root TO aside")
    with exhausted(member, 1, "visitor"):
        member.start(2)
        eventually("the SST", lambda: "Synced" in member.inside(2, "cat /dev/shm/galera-swarm/serves", False))
        with checked(member) as checks:
            assert sorted(checks.report().schemas.members) == ["galera-1", "galera-2"]
    member.root_client(1, "RENAME USER aside TO root")
    member.stop(2)


def test_an_alert_comes_and_the_replication_agent_copies(
    tmp_path_factory: pytest.TempPathFactory, tmp_path: Path
) -> None:
    with (
        cluster(tmp_path_factory.mktemp("source"), 1, server_id=1000) as source,
        cluster(tmp_path_factory.mktemp("standby"), 1, server_id=2000) as standby,
    ):
        for statement in Shop.SCHEMA:
            source.members.sql(1, statement)
        watching = Watching(standby.members, tmp_path)
        try:
            watching.start(1)
            diary = Diary(watching.alarms)
            diary.caused("clients hold every connection", "ConnectionsRunningOut")
            with exhausted(standby.members, 1):
                diary.await_came("ConnectionsRunningOut")
                assert "MemberDown" not in diary.poll()
            diary.healed("ConnectionsRunningOut")
            diary.await_gone("ConnectionsRunningOut")
        finally:
            watching.close()
        standby.members.sql(1, "CREATE USER visitor")
        with exhausted(standby.members, 1, "visitor"):
            standby.start(source.login(1), 1)
            docker("network", "connect", source.members.prefix, standby.name(1))
            standby.awaited("following")
        assert standby.members.sql(1, "SELECT n, @@read_only FROM shop.counter") == ((0, 1),)
