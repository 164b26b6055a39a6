"""Runs the functions that choose the data disk, on a machine made of files."""

import subprocess
from pathlib import Path
from typing import Any

from tests.unit.components.host.bash import STAT, run_functions
from tests.unit.components.host.machine import FakeDisk, FakeMachine

FAKES = {
    "blkid": 'cat "${last%/*}/.${last##*/}.blkid"; exit "$(cat "${last%/*}/.${last##*/}.status")"',
    "wipefs": 'cat "${last%/*}/.${last##*/}.wipefs"',
    "lsblk": 'cat "${last%/*}/.${last##*/}.serial"',
    "pvs": "echo galera_swarm",
    "mountpoint": "exit 1",
}


def probe(
    room: Path, call: str, *, filesystem: str = "btrfs", device: str = "auto", **more: Any
) -> subprocess.CompletedProcess[str]:
    """Return one call of the probe's functions on the machine in `room`."""
    return run_functions(
        room,
        files=["disk_probe"],
        values={
            "data_root": str(room / "docker"),
            "disk_device": device.replace("DEV", str(room / "dev")),
            "disk_plan": filesystem,
            "disk_type": filesystem.removeprefix("lvm-"),
            "disk_label": "galera-swarm",
            "volume_group": "galera_swarm",
            "proc_dir": str(room / "proc"),
            "sys_dir": str(room / "sys"),
            "dev_dir": str(room / "dev"),
        },
        overrides='is_block() { [ -f "$1" ]; }\n' + STAT + more.get("overrides", ""),
        fakes=more.get("fakes", FAKES),
        call=call,
    )


def decide(
    room: Path, machine: FakeMachine, *, note: str | None = None, mark: str | None = None, **how: Any
) -> tuple[str, str]:
    """Return the disk's name and state, or "refused" and the message.

    `note` is what an interrupted formatting left behind, `mark` what a finished one wrote on the disk.
    """
    machine.build(room)
    (room / "state").mkdir()
    if note:
        (room / "state/formatting").write_text(note.replace("DEV", str(room / "dev")) + "\n")
    if mark:
        (room / "docker/.galera-swarm-disk").write_text(mark + "\n")
    done = probe(room, 'find_disk; printf "%s %s" "${disk##*/}" "$disk_state"', **how)
    if done.returncode:
        assert done.returncode == 1, done.stderr
        return "refused", done.stderr.replace(str(room / "dev"), "DEV")
    disk, _, state = done.stdout.partition(" ")
    return disk, state


def system(name: str = "xvda", number: str = "202:0") -> FakeDisk:
    """Return a system disk with one partition."""
    major, minor = number.split(":")
    return FakeDisk(name, number, "PTTYPE=dos", partitions={f"{name}1": f"{major}:{int(minor) + 1}"})


ROOT = [("202:1", "DEV/xvda1")]
