"""What the reset of `rejoin` does with a damaged data disk: real ext4 on one server, without a stack."""

import subprocess
from collections.abc import Iterator

import pytest

from components.host.engine import reset_script
from sandbox.nodes.docker_cli import Docker
from sandbox.nodes.layout import checkout_layout
from sandbox.nodes.plain import plain_servers
from tests.e2e.cloud import docker, sandbox
from tests.e2e.stack import ROOT

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

NAME, DATA, DISK = "test-rejoin-disk", "/srv/docker", "/dev/xvdc"
PREPARE = f"""
umount {DISK}; set -e
mkdir -p {DATA} /etc/docker /var/lib/galera-swarm && echo id >/var/lib/galera-swarm/prepared
echo '{{"data-root": "{DATA}"}}' >/etc/docker/daemon.json
mkfs.ext4 -qF {DISK} 64M
uuid=$(blkid -p -s UUID -o value {DISK})
echo "UUID=$uuid {DATA} ext4 noatime,nofail,x-systemd.device-timeout=0 0 2" >/etc/fstab
mount {DATA}
(cd {DATA} && touch .galera-swarm-disk && mkdir swarm volumes backups)
"""
UNMOUNT = f"umount {DATA}"
#: The kernel mounts a filesystem with this unknown feature only for reading.
READABLE = f"{UNMOUNT}; debugfs -w -R 'feature FEATURE_R30' {DISK}"
UNREADABLE = f"{UNMOUNT}; debugfs -w -R 'clri <2>' {DISK}"


@pytest.fixture(scope="module")
def server(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    key, layout = tmp_path_factory.mktemp("keys") / "key", checkout_layout()
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(key)], check=True)
    try:
        done = sandbox("plain", "add", NAME, f"--key={key}.pub", "--reinstall", "--disk=10")
        assert done.returncode == 0, done.stderr
        yield layout.container(plain_servers(Docker(), layout)[NAME].guest_id)
    finally:
        sandbox("plain", "remove", NAME)


def bash(server: str, script: str) -> subprocess.CompletedProcess[str]:
    line = ["docker", "exec", "-i", server, "bash", "-s"]
    return subprocess.run(line, input=script, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("damage", "says"), [(UNMOUNT, "is not mounted"), (f"mount -o remount,ro {DISK}", "is read-only")]
)
def test_a_disk_that_mounts_keeps_its_data_whatever_the_options(server: str, damage: str, says: str) -> None:
    docker("exec", server, "sh", "-c", PREPARE + damage)
    assert f"disk={says}" in bash(server, (ROOT / "client/server_survey.sh").read_text()).stdout
    done = bash(server, reset_script(NAME, DATA, stores=True, disk=True))
    assert done.returncode == 0, done.stderr
    assert bash(server, f"ls {DATA}").stdout.split() == ["backups", "lost+found", "volumes"]


@pytest.mark.parametrize(
    ("damage", "may_erase", "refusal"),
    [
        (UNREADABLE, False, "give up its data with --erase-disk"),
        (READABLE, True, "can still be read"),
        (f"{UNREADABLE}; sed -i 's/noatime[^ ]*/defaults/' /etc/fstab", True, "your filesystem"),
        (UNREADABLE, True, ""),
    ],
    ids=["unasked", "readable", "the-owners", "erased"],
)
def test_a_disk_that_does_not_mount(server: str, *, damage: str, may_erase: bool, refusal: str) -> None:
    docker("exec", server, "sh", "-c", PREPARE + damage)
    for _ in ("first run", "repeated run"):
        done = bash(server, reset_script(NAME, DATA, stores=False, disk=may_erase))
        assert done.returncode == bool(refusal), done.stderr
        assert refusal in done.stderr
        assert ("ext4" in bash(server, f"blkid -p {DISK}").stdout) == bool(refusal)
