"""What the reset of `rejoin` does with a damaged data disk: ext4 and btrfs on one server, without a stack."""

import re
import subprocess
from collections.abc import Iterator

import pytest

from components.host.engine import reset_script
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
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
#: A power cut on a disk that drops writes can lose the newest tree root. The superblock names older ones.
LOST_TREE_ROOT = f"""
umount {DISK}; set -e
apt-get install -y -qq --no-install-recommends btrfs-progs
mkdir -p {DATA} && mkfs.btrfs -qf -b 256M {DISK}
uuid=$(blkid -p -s UUID -o value {DISK})
echo "UUID=$uuid {DATA} btrfs noatime,nofail,x-systemd.device-timeout=0 0 0" >/etc/fstab
mount {DATA}
for file in upload second third; do echo kept >{DATA}/$file; sync -f {DATA}; done
{UNMOUNT}
root=$(btrfs inspect-internal dump-super {DISK} | awk '$1 == "root" {{ print $2 }}')
btrfs-map-logical -l "$root" {DISK} | while read -r _ _ _ _ _ offset _; do
  dd if=/dev/zero of={DISK} bs=4096 seek=$((offset / 4096)) count=1 conv=notrunc,fsync
done
"""
#: Only the newest kernels include `usebackuproot` in `rescue=all`. This gives it its meaning in Linux 6.
FAKE_MOUNT = """#!/bin/bash
exec /bin/mount "${@/rescue=all/rescue=nologreplay,rescue=ignorebadroots,rescue=ignoredatacsums}"
"""
#: What host preparation keeps of a Docker that it has installed.
OUR_SETTINGS = "/var/lib/galera-swarm/daemon.json.working"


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
    ("damage", "message"), [(UNMOUNT, "is not mounted"), (f"mount -o remount,ro {DISK}", "is read-only")]
)
def test_a_disk_that_mounts_keeps_its_data_whatever_the_options(
    server: str, damage: str, message: str
) -> None:
    docker("exec", server, "sh", "-c", PREPARE + damage)
    survey = (ROOT / "components/host/shell/survey.sh").read_text()
    assert f"disk={message}" in bash(server, f"{survey}print_survey\n").stdout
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


def test_a_btrfs_that_mounts_from_an_older_tree_root_is_not_erased(server: str) -> None:
    docker("exec", server, "sh", "-c", LOST_TREE_ROOT, timeout=300)
    bash(server, f"install /dev/stdin /usr/local/sbin/mount <<'END'\n{FAKE_MOUNT}END")
    try:
        done = bash(server, reset_script(NAME, DATA, stores=False, disk=True))
    finally:
        docker("exec", server, "rm", "/usr/local/sbin/mount")
    advice = re.search(r"can still be read with '(mount [^']*)'", done.stderr)
    assert done.returncode == 1, done.stderr
    assert advice, done.stderr
    assert bash(server, f"{advice[1]} {DISK} /mnt && cat /mnt/upload; umount /mnt").stdout == "kept\n"


@pytest.mark.parametrize(
    ("also", "is_refused", "stays_moved"),
    [
        ("", True, True),
        (f"mount --bind {DATA} /var/lib/docker", False, False),
        ("mkdir -p /var/lib/galera-swarm/before; touch /var/lib/galera-swarm/before/engine", False, True),
    ],
    ids=["ours", "also-at-the-usual-place", "the-owners"],
)
def test_a_moved_data_root_is_not_left_behind(
    server: str, *, also: str, is_refused: bool, stays_moved: bool
) -> None:
    docker("exec", server, "sh", "-c", f"{PREPARE}echo {{}} >{OUR_SETTINGS}; {also or 'true'}")
    try:
        done = bash(server, reset_script(NAME, DATA, stores=False, disk=False))
        assert (done.returncode, "would be left behind" in done.stderr) == (is_refused,) * 2, done.stderr
        assert ("swarm" in bash(server, f"ls {DATA}").stdout) == is_refused
        assert (DATA in bash(server, "cat /etc/docker/daemon.json").stdout) == stays_moved
    finally:
        undo = f"rm -f {OUR_SETTINGS} /var/lib/galera-swarm/before/engine"
        bash(server, f"{undo}; [ ! {DATA} -ef /var/lib/docker ] || umount /var/lib/docker")
