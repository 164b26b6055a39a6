"""Which mount points Docker has to wait for, with fakes of util-linux."""

from pathlib import Path

import pytest

from tests.unit.components.host.bash import run_functions

#: The file `mounts` has a line for each mount point, with the types of the devices below it.
FAKES = {
    "mountpoint": 'grep -q "^$last:" mounts',
    "findmnt": 'sed -n "s|^$last:||p" mounts',
    "lsblk": "printf '%s\\n' $last",
}


@pytest.mark.parametrize(
    ("mounts", "disk", "found"),
    [
        (["ROOM/srv/docker:crypt disk"], "none", ["ROOM/srv/docker"]),
        (["ROOM/srv:lvm crypt raid1 disk"], "none", ["ROOM/srv"]),
        (["ROOM/srv:crypt disk", "ROOM/srv/docker/volumes:disk"], "none", []),
        (["ROOM/srv/docker:lvm disk"], "none", []),
        (["/:crypt disk"], "none", []),
        (["ROOM/srv/docker:crypt disk"], "ext4", []),
        (["ROOM/srv/docker/volumes:crypt disk"], "ext4", ["ROOM/srv/docker/volumes"]),
    ],
)
def test_the_mount_below_a_linked_directory_that_is_not_there_yet(
    mounts: list[str], disk: str, found: list[str], tmp_path: Path
) -> None:
    (tmp_path / "srv/docker").mkdir(parents=True)
    (tmp_path / "link").symlink_to("srv/docker")
    (tmp_path / "mounts").write_text("\n".join(mounts).replace("ROOM", str(tmp_path)) + "\n")
    done = run_functions(
        tmp_path,
        files=["facts"],
        values={"disk_plan": disk, "data_root": "link"},
        overrides="runs_systemd() { :; }; set +o pipefail",
        fakes=FAKES,
        call="encrypted_mounts link/volumes",
    )
    assert (done.stderr, done.stdout.replace(str(tmp_path), "ROOM").split()) == ("", found)
