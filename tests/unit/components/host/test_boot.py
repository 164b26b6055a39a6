"""Tests what a boot does: the engine starts behind the firewall and on its disk, or not at all."""

import subprocess
from pathlib import Path

import pytest

from components.host import FirewallPlan, HostFacts
from components.host.firewall import firewall
from tests.unit.components.host.bash import RECORD, calls, run_functions
from tests.unit.components.host.samples import FACTS, PRIVATE_FACTS

REQUIRED = "Requires=galera-swarm-firewall.service"
PLACES = """
runs_systemd() { [ -e "$room/systemd" ]; }
eval "$(declare -f put_file | sed '1s/put_file/put_real_file/')"
put_file() { put_real_file "$room/root$1" "$2" "$3"; }
"""


def install(room: Path, call: str, *, closes: bool = True, disk: str = "btrfs", systemd: bool = True) -> None:
    """Run one installing function, whose files are written below `room`/root."""
    if systemd:
        (room / "systemd").touch()
    done = run_functions(
        room,
        files=["firewall_install", "engine_start"],
        values={
            "firewall_closes": "yes" if closes else "no",
            "firewall_path": str(room / "fake-bin/firewall"),
            "disk_plan": disk,
            "disk_mark": "mark",
            "data_root": str(room / "docker"),
            "state_dir": str(room),
            "stop_program": str(room / "stop-containers"),
            "stop_seconds": 90,
            "member_seconds": 1500,
            "stop_program_text": "#!/bin/sh",
        },
        overrides=PLACES,
        fakes={"systemctl": RECORD, "update-rc.d": RECORD},
        call=call,
    )
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(
    ("plan", "facts", "closes"),
    [
        (FirewallPlan(), FACTS, "yes"),
        (FirewallPlan(), PRIVATE_FACTS, "yes"),
        (FirewallPlan(enabled=False), FACTS, "no"),
    ],
)
def test_the_engine_needs_a_firewall_that_closes_something(
    plan: FirewallPlan, facts: HostFacts, closes: str
) -> None:
    assert firewall(plan, facts).values["firewall_closes"] == closes


@pytest.mark.parametrize(
    ("closes", "disk", "head"),
    [
        (True, "btrfs", [REQUIRED, "After=galera-swarm-firewall.service", "RequiresMountsFor=ROOM/docker"]),
        (True, "none", [REQUIRED, "After=galera-swarm-firewall.service"]),
        (False, "xfs", ["RequiresMountsFor=ROOM/docker"]),
        (False, "none", []),
    ],
)
def test_the_engines_unit_requires_what_there_is(
    closes: bool, disk: str, head: list[str], tmp_path: Path
) -> None:
    install(tmp_path, "guard_engine", closes=closes, disk=disk)
    unit = tmp_path / "root/etc/systemd/system/docker.service.d/10-galera-swarm.conf"
    lines = unit.read_text().replace(str(tmp_path), "ROOM").splitlines()
    unit_section = ["[Unit]", *head, ""] if head else []
    service_section = [
        "[Service]",
        "ExecStartPost=-ROOM/stop-containers release",
        "ExecStop=-ROOM/stop-containers hold",
        "TimeoutStopSec=1680",
    ]
    assert lines == [*unit_section, *service_section]


def test_a_changed_unit_is_read_and_the_engine_left_alone(tmp_path: Path) -> None:
    install(tmp_path, "guard_engine_systemd", closes=False)
    install(tmp_path, "guard_engine_systemd")
    install(tmp_path, "guard_engine_systemd")
    assert calls(tmp_path) == ["systemctl daemon-reload"] * 2


@pytest.mark.parametrize(
    ("prepared", "done"),
    [
        ("", ["systemctl daemon-reload", "systemctl try-restart containerd.service"]),
        ("some id\n", ["systemctl daemon-reload"]),
    ],
)
def test_containers_may_open_many_files_and_those_that_run_are_left_alone(
    prepared: str, done: list[str], tmp_path: Path
) -> None:
    (tmp_path / "prepared").write_text(prepared)
    install(tmp_path, "set_up_containerd")
    install(tmp_path, "set_up_containerd")
    limit = tmp_path / "root/etc/systemd/system/containerd.service.d/10-galera-swarm.conf"
    assert limit.read_text() == "[Service]\nEnvironment=XDG_RUNTIME_DIR=/run\nLimitNOFILE=1048576\n"
    assert calls(tmp_path) == done


def test_the_firewalls_unit_is_kept_from_a_stop_that_would_take_the_engine_along(tmp_path: Path) -> None:
    install(tmp_path, "start_firewall_at_boot")
    unit = (tmp_path / "root/etc/systemd/system/galera-swarm-firewall.service").read_text()
    for line in (
        "Before=docker.service",
        "RefuseManualStop=yes",
        f"ExecStart={tmp_path}/fake-bin/firewall boot",
    ):
        assert f"\n{line}\n" in unit


@pytest.mark.parametrize(
    ("closes", "status", "mounted", "starts", "message"),
    [
        (True, 0, True, True, ""),
        (True, 1, True, False, "galera-swarm: the firewall is not in place\n"),
        (True, 0, False, False, "galera-swarm: the data disk is not mounted\n"),
        (False, 1, True, True, ""),
    ],
)
def test_without_systemd_the_engines_own_script_ends_where_something_is_missing(
    closes: bool, status: int, mounted: bool, starts: bool, message: str, tmp_path: Path
) -> None:
    install(tmp_path, "guard_engine", closes=closes, systemd=False)
    for name, code in (("firewall", status), ("mount", 1)):
        (tmp_path / "fake-bin" / name).write_text(f"#!/bin/sh\nexit {code}\n")
        (tmp_path / "fake-bin" / name).chmod(0o755)
    (tmp_path / "docker").mkdir()
    if mounted:
        (tmp_path / "docker/mark").touch()
    script = f'PATH="{tmp_path}/fake-bin:$PATH"; . {tmp_path}/root/etc/default/docker; echo starts'
    done = subprocess.run(
        ["sh", "-ec", script, "docker", "start"], capture_output=True, text=True, check=False
    )
    assert (done.stdout, done.returncode == 0, done.stderr) == ("starts\n" if starts else "", starts, message)


def test_without_systemd_both_scripts_wait_for_the_rules(tmp_path: Path) -> None:
    install(tmp_path, "guard_engine", systemd=False)
    install(tmp_path, "start_firewall_at_boot", systemd=False)
    for path in ("default/docker", "init.d/galera-swarm-firewall"):
        assert f"{tmp_path}/fake-bin/firewall boot" in (tmp_path / "root/etc" / path).read_text()


def test_the_rules_are_loaded_before_the_network_without_holding_the_boot_up(tmp_path: Path) -> None:
    install(tmp_path, "start_firewall_at_boot")
    unit = (tmp_path / "root/etc/systemd/system/galera-swarm-firewall-early.service").read_text().splitlines()
    assert {
        "DefaultDependencies=no",
        "Wants=network-pre.target",
        f"ExecStart=-{tmp_path}/fake-bin/firewall",
    } <= {*unit}
    assert "Before=network-pre.target galera-swarm-firewall.service" in unit
    assert "systemctl enable galera-swarm-firewall-early.service" in calls(tmp_path)
