"""The wait for encrypted filesystems, set up in a temporary directory and run without systemd."""

import shlex
import subprocess
from pathlib import Path
from typing import cast

import pytest

from providers.existing.mounts import DROP_INS, MOUNT_MARK, wait_for_mounts
from providers.ssh import Session


class FakeServer:
    """Its /etc and /var are in `room`, and its mount points are the directories that hold `data`."""

    def __init__(self, room: Path) -> None:
        self.room = room

    def must(self, command: str, *, doing: str) -> None:
        moved = command.replace("/etc/systemd", "etc/systemd").replace("/var/lib/galera", "var/lib/galera")
        fakes = 'mountpoint() { [ -e "$1/data" ]; }; systemctl() { :; }'
        subprocess.run(["bash", "-c", f"{fakes}\n{moved}"], cwd=self.room, check=True)

    def starts(self, drop_in: str) -> bool:
        """False if the unit's ExecStartPre gets as far as its first sleep."""
        *shell, script = shlex.split((self.room / drop_in[1:]).read_text().partition("ExecStartPre=")[2])
        done = subprocess.run([*shell, f"sleep() {{ exit 7; }}; {script}"], cwd=self.room, check=False)
        assert done.returncode in (0, 7)
        return done.returncode == 0


@pytest.mark.parametrize("drop_in", DROP_INS)
def test_a_unit_starts_only_with_every_filesystem(drop_in: str, tmp_path: Path) -> None:
    server, mounts = FakeServer(tmp_path), [tmp_path / "with a space", tmp_path / "other"]
    for mount in mounts:
        (mount / "data").mkdir(parents=True)
    wait_for_mounts(cast("Session", server), [str(mount) for mount in mounts])
    assert server.starts(drop_in)
    mounts[0].rename(tmp_path / "locked")
    mounts[0].mkdir()
    assert not server.starts(drop_in)


def test_an_empty_mount_point_is_never_marked(tmp_path: Path) -> None:
    with pytest.raises(subprocess.CalledProcessError):
        wait_for_mounts(cast("Session", FakeServer(tmp_path)), [str(tmp_path)])
    assert not (tmp_path / MOUNT_MARK).exists()
