"""The sandbox's power cut and what has to survive it, on one plain server."""

import fcntl
import json
import shlex
import subprocess
from collections.abc import Iterator

import pytest

from components.host.scripts import prefetch_script
from galera_swarm.sandbox.cli.faults import NODE_ACTIONS
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import REGISTRY_ADDRESS, REGISTRY_PORT, checkout_layout
from galera_swarm.sandbox.nodes.plain import PlainServer, plain_servers
from galera_swarm.settings.model.backup import Backup
from providers.backup.tools import copy_commands
from tests.e2e.cloud import bring_images, docker, sandbox

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200)]

NAME = "power-cut"
MOUNT = "until [ -b /dev/xvdc ]; do sleep 0.1; done; mount /dev/xvdc /var/lib/docker; cd /var/lib/docker"


def on(server: PlainServer, command: str) -> str:
    return docker("exec", checkout_layout().container(server.guest_id), "bash", "-ec", command, timeout=300)


def crash_and_boot(server: PlainServer) -> None:
    for action in ("freeze", "crash", "boot"):
        NODE_ACTIONS[action](Docker(), checkout_layout(), server.guest_id)


@pytest.fixture(scope="module")
def server(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[PlainServer]:
    key = tmp_path_factory.mktemp(NAME) / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    try:
        added = sandbox("plain", "add", NAME, f"--key={key}.pub", "--disk=2", "--reinstall")
        assert added.returncode == 0, added.stderr
        made = plain_servers(Docker(), checkout_layout())[NAME]
        on(made, "apt-get install -y -qq --no-install-recommends e2fsprogs; mkfs.ext4 -q /dev/xvdc")
        yield made
    finally:
        sandbox("plain", "remove", NAME)


def test_only_the_data_disk_is_ever_shut_down(
    server: PlainServer, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    on(server, f"{MOUNT}; mount -t tmpfs tmpfs /var/lib/docker")
    monkeypatch.setattr(fcntl, "ioctl", lambda *_: pytest.fail("it shuts another filesystem down"))
    crash_and_boot(server)
    assert "keeps its unsynced writes: its /var/lib/docker is not" in capsys.readouterr().err


def test_synced_writes_survive_and_others_are_lost(server: PlainServer) -> None:
    on(server, f"{MOUNT}; echo old | tee synced unsynced; sync -f .")
    on(server, "cd /var/lib/docker; echo new 1<>synced; sync synced; echo new 1<>unsynced")
    crash_and_boot(server)
    assert on(server, f"{MOUNT}; cat synced unsynced").split() == ["new", "old"]


def test_the_private_network_is_on_eth0_after_a_boot(server: PlainServer) -> None:
    assert f" {server.private_ip}/" in on(server, "ip address show eth0")
    assert f" {server.public_ip}/" in on(server, "ip address show eth1")


def test_images_and_backup_tools_survive_a_power_cut_just_after_they_arrive(server: PlainServer) -> None:
    restic, python = Backup().image, Backup().agent_image
    bring_images(restic, python)
    settings = json.dumps({"registry-mirrors": [f"http://{REGISTRY_ADDRESS}:{REGISTRY_PORT}"]})
    started = "until docker info >/dev/null 2>&1; do sleep 1; done"
    run = f"{started}; docker run --rm --network=none --volume=tools:/tools {python}"
    on(
        server,
        "echo '/dev/xvdc /var/lib/docker ext4 defaults' >>/etc/fstab; mount -a;"
        f" mkdir -p /etc/docker; echo '{settings}' >/etc/docker/daemon.json;"
        " apt-get install -y -qq --no-install-recommends docker.io iptables;"
        f" service docker start >/dev/null </dev/null || true; {started}",
    )
    on(server, prefetch_script(NAME, [restic, python], ()))
    crash_and_boot(server)
    assert on(server, f"{run} python3 -c 'import ssl; print(42)'") == "42"

    on(server, "\n".join(map(shlex.join, copy_commands("tools", restic, python))))
    crash_and_boot(server)
    assert on(server, f"{run} /tools/python -c 'import json; print(42)'") == "42"
    assert on(server, f"{run} /tools/restic version").startswith("restic")
