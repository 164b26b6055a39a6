"""The wait for encrypted filesystems, set up in a temporary directory and run without systemd."""

import shlex
import subprocess
from pathlib import Path
from typing import cast

import pytest

from providers.existing.mounts import (
    CONTAINERD_DROP_IN,
    DOCKER_DROP_IN,
    ENCRYPTED_MOUNTS,
    MOUNT_MARK,
    wait_for_mounts,
)
from providers.ssh import Session


class FakeServer:
    """Its /etc and /var are in `room`, and its mount points are the directories that hold `data`."""

    def __init__(self, room: Path) -> None:
        self.room, self.listed = room, room / ENCRYPTED_MOUNTS[1:]
        self.listed.parent.mkdir(parents=True)
        self.listed.with_name("claim").touch()

    def must(self, command: str, *, doing: str) -> None:
        moved = command.replace("/etc/systemd", "etc/systemd").replace("/var/lib/galera", "var/lib/galera")
        moved = moved.replace("-m /var/lib", "-m var/lib")
        fakes = 'mountpoint() { [ -e "$1/data" ]; }; systemctl() { :; }'
        subprocess.run(["bash", "-c", f"{fakes}\n{moved}"], cwd=self.room, check=True)

    def starts(self, drop_in: str = DOCKER_DROP_IN) -> bool:
        """Return False if the unit's ExecStartPre gets as far as its first sleep."""
        *shell, script = shlex.split((self.room / drop_in[1:]).read_text().partition("ExecStartPre=")[2])
        done = subprocess.run([*shell, f"sleep() {{ exit 7; }}; {script}"], cwd=self.room, check=False)
        assert done.returncode in (0, 7)
        return done.returncode == 0


def waiting_for(room: Path, *mounts: str) -> FakeServer:
    server = FakeServer(room)
    for mount in mounts:
        (room / mount / "data").mkdir(parents=True)
    wait_for_mounts(cast("Session", server), [str(room / mount) for mount in mounts])
    return server


@pytest.mark.parametrize("drop_in", [CONTAINERD_DROP_IN, DOCKER_DROP_IN])
def test_a_unit_starts_only_with_every_filesystem(drop_in: str, tmp_path: Path) -> None:
    server = waiting_for(tmp_path, "with a space", "var/lib/containerd")
    assert server.starts(drop_in)
    (tmp_path / "with a space").rename(tmp_path / "locked")
    (tmp_path / "with a space").mkdir()
    assert not server.starts(drop_in)


def test_containerd_does_not_wait_for_what_only_docker_uses(tmp_path: Path) -> None:
    waiting_for(tmp_path, "var/lib/docker", "var/lib/contain")
    assert not (tmp_path / CONTAINERD_DROP_IN[1:]).exists()


def test_the_owner_can_comment_a_line_out_or_delete_the_list(tmp_path: Path) -> None:
    server = waiting_for(tmp_path, "srv")
    (tmp_path / "srv" / MOUNT_MARK).unlink()
    server.listed.write_text("# " + server.listed.read_text())
    assert server.starts()
    server.listed.unlink()
    assert server.starts()


def test_a_list_on_a_filesystem_that_is_still_locked_is_awaited(tmp_path: Path) -> None:
    server = waiting_for(tmp_path, "var")
    (tmp_path / "var").rename(tmp_path / "locked")
    assert not server.starts()


def test_an_empty_mount_point_is_never_marked(tmp_path: Path) -> None:
    with pytest.raises(subprocess.CalledProcessError):
        wait_for_mounts(cast("Session", FakeServer(tmp_path)), [str(tmp_path)])
    assert not (tmp_path / MOUNT_MARK).exists()
