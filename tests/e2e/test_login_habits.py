"""Every command that reaches a server, against logins with habits and from behind a proxy.

The tests run in order. Their three existing servers have bash, zsh and fish at once, and exchange them from
test to test, since the Docker provider and several commands use only the first server.
tests/unit/cli/commands/test_login_habits_coverage.py looks for each command in the calls of `site`'s methods.
"""

import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import PRIVATE_GATEWAY, PUBLIC_NETWORK, checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
from tests.e2e.cloud import bring_images, node_container, sandbox
from tests.e2e.cluster import VOLUME
from tests.e2e.fake_receivers import FakeReceivers, fake_receivers
from tests.e2e.full_stack import images_of
from tests.e2e.galera_service.sources import PASSWORD, source_server
from tests.e2e.login_habits import SHELLS, Server, Site
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config
from tests.fake_proxy import FakeProxy, refusing_proxy

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1500)]

NAME = "test-habits"
USERS = {"db-1": "root", "db-2": "deploy", "db-3": "root"}
ROWS = "SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.kept"


def container_of(service: str) -> str:
    return f"$(docker ps -q --filter label=com.docker.swarm.service.name={service})"


def forget(file: Stack, *options: str) -> None:
    environment = {**os.environ, "GALERA_SWARM_BACKEND": "file"}
    command = file.command("rm", "--yes", "--force", *options)
    subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, check=False)


def await_healthy(site: Site) -> None:
    """Wait until `status` passes. A busy machine may miss a check's timeout."""
    site.await_output("status", "--json", text=r'(?m)^  "problems": \[\]')


def await_phase(server: Server, member: str, phase: str) -> None:
    health = f"docker exec {container_of(member)} /opt/galera-swarm/health 2>&1 || true"
    await_condition(f"{member} is {phase}", lambda: phase in server.run(health), 300, every=2)


@pytest.fixture(scope="module")
def proxy() -> Iterator[FakeProxy]:
    with refusing_proxy() as made:
        yield made


@pytest.fixture(scope="module")
def receivers(running_sandbox: None) -> Iterator[FakeReceivers]:
    with fake_receivers(PRIVATE_GATEWAY) as made:
        yield made


@pytest.fixture(scope="module")
def site(running_sandbox: None, proxy: FakeProxy, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    key, layout = tmp_path_factory.mktemp("keys") / "key", checkout_layout()
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    config = dev_config() | {name: {"enabled": True} for name in ("backup", "etcd", "monitoring")}
    bring_images(*images_of(config), timeout=1400)
    del config["cloud"], config["servers"]
    made = Site(Stack(NAME, ROOT / f"Pulumi.{NAME}.yaml", config), proxy)

    def add(name: str) -> tuple[Server, dict[str, str]]:
        user = [f"--user={USERS[name]}"] * (USERS[name] != "root")
        done = sandbox("plain", "add", f"{NAME}-{name}", f"--key={key}.pub", "--reinstall", *user)
        assert done.returncode == 0, done.stderr
        server = Server(
            layout.container(plain_servers(Docker(), layout)[f"{NAME}-{name}"].guest_id), USERS[name]
        )
        server.install_habits()
        return server, {**json.loads(done.stdout), "name": name, "keyFile": str(key)}

    try:
        with ThreadPoolExecutor() as pool:
            servers, entries = zip(*pool.map(add, USERS), strict=True)
        made.servers = dict(zip(USERS, servers, strict=True))
        made.file.set("servers.existing", list(entries))
        made.file.set("database.queryStatistics", True)
        yield made
    finally:
        forget(made.file)
        made.file.config_file.unlink(missing_ok=True)
        sandbox("plain", "remove", *(f"{NAME}-{name}" for name in USERS))


def test_up_and_a_migration(site: Site, receivers: FakeReceivers) -> None:
    site.rotate_habits(0)
    site.run("config", "set", "monitoring.alerts.webhook", stdin=receivers.keys["webhook"])
    with source_server("mariadb:11.8", PUBLIC_NETWORK) as source:
        source.sql("CREATE DATABASE shop", "CREATE TABLE shop.kept (id INT PRIMARY KEY) SELECT 7 AS id")
        login = {"host": source.address, "user": "migrate", "password": PASSWORD, "authority": "none"}
        site.run("config", "set", "database.replicateFrom", stdin=json.dumps(login))
        assert "3 of 3 members Synced" in site.run("up")
        site.rotate_habits(1)
        source.sql("SET sql_log_bin = 0", "INSERT INTO shop.kept VALUES (8)")
        site.run("recopy", "--table=shop.kept", "--yes")
        site.await_output("status", "--json", text='"state": "following"')
        site.rotate_habits(2)
        site.run("cutover", "--yes")
        assert source.sql("SELECT @@read_only") in ([(1,)], [("ON",)])
    assert site.shell('tools/run pulumi config rm --path database.replicateFrom -s "$STACK"').returncode == 0
    site.run("up", "--yes")
    assert site.run("sql", "-Ne", ROWS) == "7,8\n"
    site.run("backup")


@pytest.mark.parametrize("turn", [1, 2, 0], ids=lambda turn: f"{SHELLS[turn]} first")
def test_the_daily_commands(site: Site, turn: int) -> None:
    site.rotate_habits(turn)
    await_healthy(site)
    assert "no problems" in site.run("doctor")
    assert site.run("sql", "-N", stdin=ROWS) == "7,8\n"
    assert site.run("logs", "galera-1").startswith("--- container ")
    assert site.run("ssh", "db-2", "echo $EUID 'a\\\\b!'; cat", stdin="it's\n") == "0 a\\\\b!\nit's\n"
    assert site.run("docker", "node", "ls", "--format", "{{.Status}}") == 3 * "Ready\n"
    site.run("backups")


def test_pulumi_reads_through_the_docker_provider(site: Site) -> None:
    site.rotate_habits(1)
    preview = 'pulumi preview --stack "$STACK" --refresh --expect-no-changes --parallel 8 --non-interactive'
    assert site.shell(f'eval "$(tools/env)" && {preview}').returncode == 0
    site.rotate_habits(2)
    site.run("refresh")


def test_the_diagnosis(site: Site, receivers: FakeReceivers, tmp_path: Path) -> None:
    site.rotate_habits(0)
    assert "3 of 3 members Synced" in site.interrupt("watch", after="until Ctrl-C")
    site.run("sql", "shop", "-e", ROWS)
    assert "GROUP_CONCAT" in site.run("top-queries", "--json", "--limit=1000")
    site.run("test-alert")
    assert "TestAlert" in json.dumps(receivers.accepted["webhook"])
    site.run("check-consistency")
    site.run("report", f"--file={tmp_path}/report.tar.gz")


def test_the_backups(site: Site, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    site.rotate_habits(1)
    site.run("restore", "--table=shop.kept", "--into=restored")
    assert site.run("sql", "-Ne", ROWS.replace("shop.", "restored.")) == "7,8\n"
    site.run("verify-backup")
    monkeypatch.setenv("RESTIC_PASSWORD", "of the copy")
    site.run("backup-copy", f"--to={tmp_path}/copy")
    assert any((tmp_path / "copy" / "snapshots").iterdir())


def test_etcd(site: Site, tmp_path: Path) -> None:
    site.rotate_habits(2)

    def etcdctl(words: str) -> str:
        return site.servers["db-1"].run(f"docker exec {container_of('etcd-1')} etcdctl {words}")

    etcdctl("put state good")
    site.run("etcd-snapshot", f"--file={tmp_path}/snapshot")
    etcdctl("put state spoiled")
    site.run("etcd-restore", f"--file={tmp_path}/snapshot", "--yes")
    assert etcdctl("get state --print-value-only") == "good"
    site.run("etcd-defrag")


def test_drill(site: Site) -> None:
    site.rotate_habits(0)
    steps = json.loads(site.run("drill", "--safe", "--json", "--yes"))["steps"]
    done = [step["name"] for step in steps if step["lostRows"] == 0]
    assert done == ["kill-reader", "kill-writer", "restore-table", "compare"]


def test_patch(site: Site) -> None:
    site.rotate_habits(1)
    site.run("patch", "--dry-run")
    site.servers["db-2"].run("touch /run/same-boot")
    site.run("patch", "--reboot", "--server=db-2")
    site.servers["db-2"].run("test ! -e /run/same-boot")


def test_rejoin_prepares_the_server_again(site: Site) -> None:
    site.rotate_habits(2)
    server, node = site.servers["db-3"], "docker info --format '{{.Swarm.NodeID}}'"
    before = server.run(node)
    output = site.run("rejoin", "--server=db-3", "--yes")
    assert "preparing the host" in output
    assert server.run(node) not in ("", before)


def test_a_recovered_state_serves_a_rotation(site: Site) -> None:
    site.rotate_habits(1)
    forget(site.file, "--preserve-config")
    assert "the state is recovered" in site.run("recover-state", "--yes")
    assert "would change nothing" in site.run("preview")
    site.run("rotate-authority", "--yes")
    assert site.run("output", "databaseAuthority").count("BEGIN CERTIFICATE") == 2


def test_the_recovery_commands_after_a_loss_of_quorum(site: Site) -> None:
    """galera-1 is promoted and takes a row, which the others' forced bootstrap then gives up."""
    site.rotate_habits(2)
    manager, others = site.servers["db-1"], {"galera-2": "db-2", "galera-3": "db-3"}
    for server in others.values():  # so that they cannot leave gracefully
        site.servers[server].run("kill -STOP $(pidof mariadbd)")
    manager.run("docker service scale --detach galera-2=0 galera-3=0")
    for member, server in others.items():
        site.servers[server].run(f"echo {container_of(member)} | xargs -r docker kill")
    await_phase(manager, "galera-1", "nonprimary")
    assert "galera-1 is Primary" in site.run("promote", "--yes")
    site.await_output("sql", "-Ne", "REPLACE INTO shop.kept VALUES (1); SELECT 'written'", text="written")

    manager.run(f"c={container_of('galera-1')}; docker service scale --detach galera-1=0; docker wait $c")
    for server in others.values():  # a member that knows its last view would wait for galera-1
        site.servers[server].run(f"rm {VOLUME}/.galera-swarm/view")
    manager.run("docker service scale --detach galera-2=1 galera-3=1")
    for member, server in others.items():
        await_phase(site.servers[server], member, "parked")
    assert "is Primary" in site.run("force-bootstrap", "--yes")
    site.await_output("sql", "-Ne", "REPLACE INTO shop.kept VALUES (9); SELECT 'written'", text="written")

    manager.run("docker service scale --detach galera-1=1")
    site.await_output("status", "--json", text='"code": "diverged"')
    site.run("discard", "--member=galera-1", "--yes")
    site.await_output("status", text="3 of 3 members Synced")
    assert site.run("sql", "--member=galera-1", "-Ne", ROWS) == "7,8,9\n"


def test_resync_and_acknowledge(site: Site) -> None:
    site.rotate_habits(0)
    assert "Old data: kept in" in site.run("resync", "--member=galera-2", "--yes")
    assert "galera-2: acknowledged, and its old data is deleted" in site.run(
        "acknowledge", "--delete-data", "--yes"
    )


def test_down(site: Site) -> None:
    site.rotate_habits(1)
    site.run("down", "--yes")
    for server in site.servers.values():
        server.run("! command -v dockerd")


@pytest.mark.usefixtures("running_sandbox")
def test_rotate_key(proxy: FakeProxy) -> None:
    """Only ordered servers have a key of the stack's. One server gets each shell in turn."""
    bring_images()  # or `up` may restart the sandbox, which would give our proxy to every new server
    name = f"{NAME}-ordered"
    site = Site(Stack(name, ROOT / f"Pulumi.{name}.yaml", dev_config()), proxy)
    site.file.set("servers.hostnamePrefix", "habits")
    site.file.set("servers.count", 1)
    try:
        site.run("up")
        server = site.servers["habits-1"] = Server(node_container("habits-1"))
        server.install_habits()
        for turn in range(len(SHELLS)):
            site.rotate_habits(turn)
            before = set(server.run("cat /root/.ssh/authorized_keys").splitlines())
            site.run("rotate-key", "--yes")
            after = set(server.run("cat /root/.ssh/authorized_keys").splitlines())
            assert (len(before - after), len(after - before)) == (1, 1)
    finally:
        site.file.take_away()
        site.file.config_file.unlink(missing_ok=True)
        shutil.rmtree(ROOT / ".secrets" / name, ignore_errors=True)
