"""A stack on existing servers, from `doctor` to `down`. The tests run in order.

db-1: a sudo user, a key with a passphrase, a jump host, one interface, Docker with a container, MTU 1450.
db-2: behind NAT, with a key that only the agent has. db-3: two interfaces, SSH on 2222, a spare disk.
All three boot systemd. A spare machine joins as db-4, leaves, and then replaces db-2.
"""

import base64
import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import bcrypt
import pytest

from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.image_sources import REGISTRY
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
from galera_swarm.settings.model.backup import Backup, BackupStore
from galera_swarm.settings.model.database import Database
from tests.e2e.cloud import bring_images, docker, sandbox
from tests.e2e.ledger import endpoints_of, synced
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

NAME = "test-existing"
ALL = ("--systemd", "--mtu=1450")
SHAPES = {
    "db-1": ("--user=deploy", f"--behind={NAME}-jump", "--one-interface", "--docker", *ALL),
    "db-2": ("--nat", *ALL),
    "db-3": ("--port=2222", "--disk=10", *ALL),
}
#: What the owner of a server would notice.
OWNERS_VIEW = """
hostname; id deploy
cat /etc/hosts /etc/fstab /etc/docker/daemon.json /etc/ssh/sshd_config.d/*
docker ps --format '{{.ID}} {{.Names}}'; systemctl --failed --no-legend --plain
docker network ls --format '{{.Name}}'; dpkg-query -W -f='${db:Status-Status} ${Package}\n' | grep ^installed
iptables -S | grep GALERA; find /etc /usr/local /var/lib /var/log -maxdepth 3 -name '*galera-swarm*'
find /etc/systemd -name '*galera-swarm*'; true
"""
ENGINE = "cat /run/docker.pid; docker inspect -f '{{.State.StartedAt}}' owners-app; hostname"
#: Keeps the shutdown going for long enough that the swarm would start the stopped member again.
SLOW_TASK = (
    "docker run --detach --name slow --label com.docker.swarm.task --entrypoint bash"
    " $(docker ps -q --filter name=galera | head -n 1 | xargs docker inspect -f '{{.Image}}')"
    """ -c 'trap "sleep 15; exit" TERM; sleep infinity & wait'"""
)
#: Each of these is up before the next one starts.
BOOT_ORDER = ("galera-swarm-firewall-early", "sandbox-network", "galera-swarm-firewall", "docker")


@dataclass
class Site:
    """The servers, and a workstation with an SSH agent."""

    keys: Path
    file: Stack
    entries: dict[str, dict[str, Any]] = field(default_factory=dict)
    before: dict[str, str] = field(default_factory=dict)
    engine: str = ""

    @property
    def environment(self) -> dict[str, str]:
        return {**os.environ, "SSH_AUTH_SOCK": str(self.keys / "agent"), "GALERA_SWARM_BACKEND": "file"}

    def add(self, name: str, *shape: str) -> dict[str, Any]:
        key = self.keys / ("locked" if name == "db-1" else "plain")
        done = sandbox("plain", "add", f"{NAME}-{name}", f"--key={key}.pub", "--reinstall", *shape)
        assert done.returncode == 0, done.stderr
        return {**json.loads(done.stdout), "name": name, **({} if name == "db-2" else {"keyFile": str(key)})}

    def configure(self, *entries: dict[str, Any]) -> None:
        self.file.set("servers.existing", list(entries))

    def run(self, command: str, *words: str, status: int = 0, stdin: str = "") -> str:
        done = subprocess.run(
            [sys.executable, "-m", "galera_swarm", command, "--stack", NAME, *words],
            cwd=ROOT,
            env=self.environment,
            input=stdin,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == status, f"galera-swarm {command}: {done.stdout}\n{done.stderr}"
        return done.stdout + (done.stderr if status else "")

    def container(self, name: str) -> str:
        layout = checkout_layout()
        return layout.container(plain_servers(Docker(), layout)[f"{NAME}-{name}"].guest_id)

    def on(self, name: str, command: str) -> str:
        return docker("exec", self.container(name), "sh", "-c", f"exec 2>/dev/null; {command}")

    def reboot(self, name: str) -> None:
        """Reboot a server and wait for its member, using only SQL: a docker command would start a stopped
        Docker.
        """
        outputs = json.loads(self.run("output", "--json", "--show-secrets"))
        started = ("inspect", "--format={{.State.StartedAt}}", self.container(name))
        before = docker(*started)
        self.on(name, f"{SLOW_TASK} && systemctl --no-block reboot")
        await_condition(f"the reboot of {name}", lambda: docker(*started) != before, 300, every=1)
        members, password = endpoints_of(outputs), outputs["databaseRootPassword"]
        await_condition("all members Synced", lambda: synced(members, password), 400, every=1)

    def assert_orderly_reboot(self, name: str) -> None:
        began, ended, status = self.on(
            name, "docker inspect -f '{{.State.StartedAt}} {{.State.FinishedAt}} {{.State.ExitCode}}' slow"
        ).split()
        starts = self.on(
            name, "docker rm slow >/dev/null; docker inspect -f '{{.State.StartedAt}}' $(docker ps -aq)"
        )
        assert status == "0"
        assert [start for start in starts.split() if began < start < ended] == []
        show = "systemctl show --value -p InactiveExitTimestampMonotonic -p ActiveEnterTimestampMonotonic"
        moments = [
            moment
            for unit in BOOT_ORDER
            for moment in sorted(map(int, self.on(name, f"{show} {unit}").split()))
        ]
        assert 0 not in moments
        assert moments == sorted(moments)
        assert self.on(name, "systemctl --failed --no-legend; iptables -S INPUT | grep 2377; true") == ""

    def views(self) -> dict[str, str]:
        return {name: self.on(name, OWNERS_VIEW) for name in self.before or SHAPES}


@pytest.fixture(scope="module")
def site(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    keys, dev = tmp_path_factory.mktemp("keys"), dev_config()
    config = {"host": dev["host"], "database": dev["database"], "backup": {"enabled": False}}
    made = Site(keys, Stack(name=NAME, config_file=ROOT / f"Pulumi.{NAME}.yaml", config=config))
    with subprocess.Popen(["ssh-agent", "-D", "-a", str(keys / "agent")], stdout=subprocess.DEVNULL) as agent:
        try:
            await_condition("the agent's socket", (keys / "agent").exists, 30)
            make_keys = (
                "for key in wrong plain locked; do ssh-keygen -q -t ed25519 -N '' -f $key; done;"
                "ssh-add -q plain locked; ssh-keygen -q -p -P '' -N 'open sesame' -f locked"
            )
            subprocess.run(["sh", "-ec", make_keys], cwd=keys, env=made.environment, check=True)
            made.add("jump", "--port=2200")
            with ThreadPoolExecutor() as pool:
                made.entries = dict(
                    zip(SHAPES, pool.map(lambda name: made.add(name, *SHAPES[name]), SHAPES), strict=True)
                )
            made.before, made.engine = made.views(), made.on("db-1", ENGINE)
            yield made
        finally:
            agent.terminate()
            forget = made.file.command("rm", "--yes", "--force")
            subprocess.run(forget, cwd=ROOT, env=made.environment, capture_output=True, check=False)
            made.file.config_file.unlink(missing_ok=True)
            sandbox("plain", "remove", *(f"{NAME}-{name}" for name in ("jump", "spare", *SHAPES)))


def answers(address: str, port: int) -> bool:
    try:
        socket.create_connection((address, port), timeout=3).close()
    except OSError:
        return False
    return True


def test_bad_input_is_reported_at_once_and_changes_nothing(site: Site) -> None:
    first, second, third = site.entries.values()
    twice = {"name": "db-4", "host": third["privateIp"], "port": 2222}
    site.configure(
        first | {"dataDisk": "/dev/sdz"}, second | {"keyFile": str(site.keys / "wrong")}, third, twice
    )
    site.file.set("database.port", 8080)
    diagnosis, refused = site.run("doctor", status=2), site.run("up", status=1)
    for words in (
        "dataDisk /dev/sdz is not a disk there",
        "8080/tcp is used by the container owners-app",
        f"does not accept {site.keys / 'wrong'}",
        "it is the same machine as db-3",
    ):
        assert diagnosis.count(words) == refused.count(words) == 1, f"{diagnosis}\n{refused}"
    assert "Traceback" not in refused
    assert site.views() == site.before


def test_up_and_the_operators_commands(site: Site) -> None:
    site.file.set("database.port", 3306)
    site.configure(*site.entries.values())
    assert "3 of 3 members Synced" in site.run("up")
    site.run("sql", "--member=galera-1", "-e", "CREATE TABLE demo.kept (id INT PRIMARY KEY) SELECT 7 AS id")
    assert site.run("ssh", "db-1", "id", "-u") == "0\n"
    assert "no problems" in site.run("doctor")
    site.configure(*reversed(site.entries.values()))
    assert "would change nothing" in site.run("preview")


def test_the_owners_things_are_left_alone_and_only_the_stacks_ports_are_closed(site: Site) -> None:
    assert site.on("db-1", ENGINE) == site.engine
    settings = json.loads(site.on("db-1", "cat /etc/docker/daemon.json"))
    assert settings.pop("registry-mirrors")
    assert settings == {"labels": ["owner=somebody"], "log-opts": {"max-size": "7m"}}
    first, third = site.entries["db-1"]["host"], site.entries["db-3"]
    assert [answers(first, port) for port in (8080, 3306, 2377)] == [True, True, False]
    for port in (3306, 13306):
        assert [answers(third[side], port) for side in ("privateIp", "host")] == [True, False]


def test_doctor_finds_an_overlay_network_that_loses_large_packets(site: Site) -> None:
    rule = "INPUT -p udp --dport 4789 -m length --length 1440:65535 -j DROP"
    site.on("db-3", f"iptables -I {rule}")
    try:
        assert "full-size packets do not reach the containers on db-3" in site.run("doctor", status=2)
    finally:
        site.on("db-3", f"iptables -D {rule}")


def test_a_reboot_starts_no_container_on_the_way_down_and_brings_the_member_back(site: Site) -> None:
    site.reboot("db-3")
    site.assert_orderly_reboot("db-3")
    third = site.entries["db-3"]
    await_condition("its load balancer", lambda: answers(third["privateIp"], 3306), 120)
    for port in (3306, 13306):
        assert [answers(third[side], port) for side in ("privateIp", "host")] == [True, False]


@pytest.mark.long
def test_a_reinstalled_server_is_refused_until_its_key_is_accepted_and_then_joins_as_new(site: Site) -> None:
    site.add("db-2", *SHAPES["db-2"])
    site.before["db-2"] = site.on("db-2", OWNERS_VIEW)
    site.entries["db-2"]["hostKey"] = key = site.on(
        "db-2", "cut -d' ' -f1,2 /etc/ssh/ssh_host_ed25519_key.pub"
    ).strip()
    assert f"hostKey: {key}" in site.run("doctor", status=2)
    site.configure(*site.entries.values())
    assert "3 of 3 members Synced" in site.run("up", "--yes")
    assert site.run("sql", "--member=galera-2", "-e", "SELECT id FROM demo.kept").split()[-1] == "7"


@pytest.mark.long
def test_a_server_is_added_removed_and_replaced_but_never_two_at_once(site: Site) -> None:
    first, second, third = site.entries.values()
    spare = site.add("spare", *ALL)
    site.before["spare"] = site.on("spare", OWNERS_VIEW)
    site.configure(first, second, third, spare | {"name": "db-4"})
    assert "4 of 4 members Synced" in site.run("up")
    site.configure(first, second, third)
    assert "add --yes" in site.run("up", status=1)
    assert "3 of 3 members Synced" in site.run("up", "--yes")
    assert site.on("spare", OWNERS_VIEW) == site.before["spare"]

    running = [site.on(name, "docker ps -q") for name in SHAPES]
    site.configure(first, spare | {"name": "db-2"})
    refusal = site.run("up", "--yes", status=1)
    assert "replacing db-2 and removing db-3 would take 2 of 3 Galera members" in refusal
    assert [site.on(name, "docker ps -q") for name in SHAPES] == running
    assert site.on("spare", OWNERS_VIEW) == site.before["spare"]

    site.run("sql", "-e", "CREATE TABLE demo.later (id INT PRIMARY KEY) SELECT 9 AS id")
    site.configure(first, spare | {"name": "db-2"}, third)
    assert "3 of 3 members Synced" in site.run("up", "--yes")
    assert site.run("sql", "--member=galera-2", "-e", "SELECT id FROM demo.later").split()[-1] == "9"
    assert site.on("db-2", OWNERS_VIEW) == site.before["db-2"]


def test_down_undoes_everything_and_keeps_the_data(site: Site) -> None:
    assert "galera-data" in site.run("down", "--yes")
    assert site.views() == site.before
    assert site.on("db-1", ENGINE) == site.engine
    for name in ("db-1", "db-2"):
        assert "kept.ibd" in site.on(name, "ls /var/lib/docker/volumes/galera-data/_data/demo")
    assert "kept.ibd" in site.on(
        "db-3", "mount /dev/xvdc /mnt; ls /mnt/volumes/galera-data/_data/demo; umount /mnt"
    )


@pytest.mark.long
def test_three_servers_start_from_their_kept_data_whichever_member_stopped_last(site: Site) -> None:
    assert "3 of 3 members Synced" in site.run("up")
    site.on("db-1", "docker service scale galera-1=0")
    site.run("sql", "-e", "INSERT INTO demo.kept VALUES (17)")
    site.run("down", "--yes")
    assert "3 of 3 members Synced" in site.run("up")
    assert site.run("sql", "--member=galera-1", "-e", "SELECT SUM(id) FROM demo.kept").split()[-1] == "24"
    site.run("down", "--yes")


@contextmanager
def private_registry(site: Site, name: str, password: str) -> Iterator[str]:
    """Yield the sandbox's images behind a password, at the address that is yielded, on that server's
    loopback.
    """
    layout, accounts = checkout_layout(), site.keys / "htpasswd"
    accounts.write_bytes(b"ci:" + bcrypt.hashpw(password.encode(), bcrypt.gensalt(4)) + b"\n")
    settings = ("AUTH=htpasswd", "AUTH_HTPASSWD_REALM=test", "AUTH_HTPASSWD_PATH=/htpasswd")
    container = docker(
        *("run", "--detach", f"--label={layout.label}", f"--network=container:{site.container(name)}"),
        f"--volume={layout.registry_store.resolve()}:/var/lib/registry:ro",
        f"--volume={accounts}:/htpasswd:ro",
        *(f"--env=REGISTRY_{setting}" for setting in settings),
        REGISTRY.tag,
    )
    try:
        yield "127.0.0.1:5000"
    finally:
        docker("rm", "--force", container)


@pytest.mark.long
def test_a_single_server_runs_a_private_image_and_survives_a_reboot(site: Site) -> None:
    site.configure(site.add("db-1", *SHAPES["db-1"]))
    site.before["db-1"], token = site.on("db-1", OWNERS_VIEW), "it's a $ecret: token"
    with private_registry(site, "db-1", token) as registry:
        site.file.set("database.image", f"{registry}/library/{Database().effective_image}")
        site.file.set("host.registryAuth", [{"registry": registry, "username": "ci"}])
        site.run("config", "set", "host.registryAuth[0].password", "--secret", stdin=token)
        assert "1 of 1 members Synced" in site.run("up")
    encoded = base64.b64encode(f"ci:{token}".encode()).decode()
    assert site.on("db-1", f"grep -rlF {encoded} /root /home /etc /dev/shm /var/log; true") == ""
    assert encoded not in site.file.run("export").stdout
    site.run("sql", "-e", "CREATE TABLE demo.kept (id INT PRIMARY KEY) SELECT 8 AS id")
    site.reboot("db-1")
    site.assert_orderly_reboot("db-1")


@pytest.mark.long
def test_the_next_up_starts_from_the_kept_data_and_delete_data_deletes_it(site: Site) -> None:
    site.run("down", "--yes")
    bring_images(Backup().image, Backup().store_image, Backup().agent_image, timeout=2700)
    site.run("config", "set", "backup.enabled", "true")  # keeps the passwords that `down` has stored
    screen = site.run("up")
    assert ("1 of 1 members Synced" in screen, "backup.passwordStored" in screen) == (True, True)
    site.run("backup")
    site.on("db-1", f"touch {BackupStore().path}/owners-notes")
    assert site.run("sql", "-e", "SELECT id FROM demo.kept").split()[-1] == "8"
    site.run("down", "--yes", "--delete-data")
    assert site.on("db-1", f"ls -A {BackupStore().path}").split() == ["owners-notes"]
    assert site.on("db-1", OWNERS_VIEW) == site.before["db-1"]
    assert "galera" not in site.on("db-1", "ls /var/lib/docker/volumes")
