"""A default that came later: a disk in use keeps its filesystem, and the engine its storage driver."""

import json
from pathlib import Path

import pytest

from components.host import DiskPlan, HostPlan
from components.host.daemon_json import daemon_settings
from components.host.plan import EnginePlan
from components.host.scripts import engine_settings_script, preparation_script, settings_for
from tests.unit.components.host.bash import run_functions
from tests.unit.components.host.samples import FACTS


@pytest.mark.parametrize(
    ("mark", "becomes"),
    [("btrfs", "btrfs btrfs btrfs"), ("ext4", "ext4 ext4 overlay2"), (None, "xfs xfs overlay2")],
)
def test_a_disk_in_use_keeps_its_filesystem(mark: str | None, becomes: str, tmp_path: Path) -> None:
    if mark:
        (tmp_path / ".galera-swarm-disk").write_text(f"{mark}\n")
    done = run_functions(
        tmp_path,
        files=["disk_probe", "disk_kept"],
        values={
            "data_root": str(tmp_path),
            "disk_plan": "xfs",
            "disk_type": "xfs",
            "wanted_driver": "overlay2",
        },
        call='keep_filesystem; echo "$disk_plan $disk_type $wanted_driver"',
    )
    assert done.stdout.strip() == becomes, done.stderr


@pytest.mark.parametrize("running", ["btrfs", "overlay2", None])
def test_the_engine_keeps_its_storage_driver(running: str | None, tmp_path: Path) -> None:
    made = daemon_settings(
        EnginePlan(dns=("10.0.80.11",)), filesystem="xfs", datacenter="dal13", instance_type="m"
    )
    path = tmp_path / "daemon.json"
    if running:
        path.write_text(
            json.dumps({"log-driver": "json-file", "storage-driver": running}, separators=(",", ":"))
        )
    done = run_functions(
        tmp_path,
        files=["disk_kept"],
        values={"daemon_json": str(path), "settings": made.text},
        call='keep_storage_driver; printf %s "$settings"',
    )
    assert json.loads(done.stdout) == json.loads(made.text) | {"storage-driver": running or "overlay2"}


@pytest.mark.parametrize("is_chosen", [True, False])
def test_only_a_default_filesystem_yields_to_the_existing_one(is_chosen: bool) -> None:
    plan = HostPlan(disk=DiskPlan(filesystem="xfs", is_chosen=is_chosen))
    settings = settings_for(plan, datacenter="dal13", instance_type="m")
    for text in (preparation_script(plan, FACTS), engine_settings_script(plan, "galera-1", settings)):
        calls = text[text.index("main() {") :]
        assert ("  keep_" in calls) is not is_chosen
