"""Tests which mount points Docker has to wait for, with fakes of util-linux."""

from pathlib import Path

import pytest

from providers.existing.mounts import AWAITED_MOUNTS, ENCRYPTED_MOUNTS, MOUNT_MARK
from providers.server_checks import Facts
from tests.unit.components.host.bash import run_functions

#: The file `mounts` has a line for each mount point, with the types of the devices below it.
FAKES = {
    "mountpoint": 'grep -q "^$last:" mounts',
    "findmnt": 'if [ "$1" = --fstab ]; then grep -sx "$last" fstab; else sed -n "s|^$last:||p" mounts; fi',
    "lsblk": "printf '%s\\n' $last",
    "systemctl": "test -e docker-runs",
}


def reported(room: Path, mounts: list[str], disk: str = "none") -> dict[str, list[str]]:
    """Return the facts about `link/volumes`, a directory that is missing below a link to `srv/docker`."""
    (room / "srv/docker").mkdir(parents=True, exist_ok=True)
    (room / "link").symlink_to("srv/docker")
    (room / "mounts").write_text("\n".join(mounts).replace("ROOM", str(room)) + "\n")
    awaited = AWAITED_MOUNTS.replace(ENCRYPTED_MOUNTS, "listed").replace("/etc/", "etc/")
    values = {"disk_plan": disk, "data_root": "link", "mounts_file": "listed", "mount_mark": MOUNT_MARK}
    done = run_functions(
        room,
        files=["survey", "facts"],
        values=values | {"mounts_drop_in": "drop-in", "awaited_mounts": awaited},
        overrides="runs_systemd() { :; }; set +e +o pipefail",
        fakes=FAKES,
        call="tell_mounts link/volumes",
    )
    facts = Facts.parse(done.stdout.replace(str(room), "ROOM"))
    return {key: list(paths) for key, paths in facts.reported.items() if key}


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
def test_a_mount_on_luks_is_found(mounts: list[str], disk: str, found: list[str], tmp_path: Path) -> None:
    expected = {"encrypted-mount": found, "unguarded-mount": found} if found else {}
    assert reported(tmp_path, mounts, disk) == expected


@pytest.mark.parametrize(("mounts", "found"), [([], {"unmounted": ["ROOM/srv"]}), (["ROOM/srv:disk"], {})])
def test_a_line_of_fstab_that_is_not_mounted(
    mounts: list[str], found: dict[str, list[str]], tmp_path: Path
) -> None:
    (tmp_path / "fstab").write_text(f"{tmp_path}/srv\n")
    assert reported(tmp_path, mounts) == found


@pytest.mark.parametrize(
    ("below", "files", "found"),
    [
        pytest.param("crypt", f"drop-in srv/{MOUNT_MARK}", "", id="unlocked"),
        pytest.param("", "drop-in", "unguarded-mount awaited", id="locked"),
        pytest.param("disk", "drop-in", "unguarded-mount awaited", id="an empty directory is bound"),
        pytest.param("crypt", "drop-in docker-runs", "unguarded-mount", id="in use without its mark"),
        pytest.param("crypt", f"srv/{MOUNT_MARK}", "unguarded-mount", id="without the drop-in"),
    ],
)
def test_a_listed_mount(below: str, files: str, found: str, tmp_path: Path) -> None:
    (tmp_path / "srv").mkdir()
    (tmp_path / "listed").write_text(f"{tmp_path}/srv\n")
    for name in files.split():
        (tmp_path / name).touch()
    expected = {key: ["ROOM/srv"] for key in ("encrypted-mount", *found.split())}
    assert reported(tmp_path, [f"ROOM/srv:{below}"] if below else []) == expected
