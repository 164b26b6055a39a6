"""Tests which packages the uninstall script removes, with fake programs on its path."""

import subprocess
from pathlib import Path

import pytest

from providers import existing

SCRIPT = Path(existing.__file__).with_name("uninstall.sh").read_text().rpartition("\nmain ")[0]
FAKES = """
state=. mounts=mounts data_root=. daemon_json=daemon.json
stop_engine() { echo stop >>calls; }
ip() { :; }
dpkg() {
  if [ "$1" = --remove ]; then echo "${*:2}" >>calls; elif [ "$engine" = "$2" ]; then echo /bin/dockerd; fi
}
command() { [ "$2" != dockerd ] || [ -n "$engine" ]; }
"""
OTHERS = (
    "remove_swarm_objects free_automatic_updates remove_boot_order remove_firewall release_disk id flock rm"
)


@pytest.mark.parametrize(
    ("engine", "added", "calls"),
    [
        ("docker.io", "docker.io kmod runc", ["stop", "docker.io kmod runc"]),
        pytest.param("docker-ce", "apparmor docker.io kmod runc", ["kmod"], id="replaced by the owner"),
        pytest.param("docker.io", "kmod", ["kmod"], id="installed by the owner after a failure"),
        pytest.param("docker-ce", "containerd.io docker-ce kmod", ["kmod"], id="noted by an earlier release"),
        pytest.param("", "kmod runc", ["kmod runc"], id="never installed"),
    ],
)
def test_only_a_docker_that_up_installed_is_stopped_and_removed(
    tmp_path: Path, engine: str, added: str, calls: list[str]
) -> None:
    (tmp_path / "before").mkdir()
    (tmp_path / "claim").touch()
    (tmp_path / "packages.added").write_text("".join(f"{name}\n" for name in added.split()))
    others = "".join(f"{name}() {{ echo 0; }}\n" for name in OTHERS.split())
    script = f"{SCRIPT}\n{FAKES}{others}engine={engine} virtual_ip=none; main"
    done = subprocess.run(["bash", "-c", script], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert (tmp_path / "calls").read_text().splitlines() == calls
    assert f"installed for the stack: {calls[-1]}" in done.stdout


@pytest.mark.parametrize(
    ("files", "refusal"),
    [
        ({"mounts": "/locked"}, "a filesystem listed in mounts is not mounted"),
        ({"mounts": "# /locked"}, ""),
        ({"encrypted-disk": ""}, "the encrypted data disk is not mounted"),
        ({"encrypted-disk": "", ".galera-swarm-disk": ""}, ""),
    ],
)
def test_a_locked_disk_is_refused(tmp_path: Path, files: dict[str, str], refusal: str) -> None:
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    script = f"{SCRIPT}\n{FAKES}engine_runs() {{ false; }}; refuse_locked_disk"
    done = subprocess.run(["bash", "-c", script], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr.partition(";")[0]) == (bool(refusal), refusal)
