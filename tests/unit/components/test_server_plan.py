"""Tests how a server's settings and operating system determine its plan."""

from typing import Any

import pytest

from components.server_plan import host_plan
from tests.unit.components.stacks import Stacks


@pytest.mark.parametrize(
    ("changes", "filesystem"),
    [
        ({}, "btrfs"),
        ({"servers.os": "UBUNTU_24_64"}, "btrfs"),
        ({"servers.os": "ROCKYLINUX_9_64"}, "xfs"),
        ({"servers.os": "CENTOS_9_64"}, "xfs"),
        ({"servers.os": "ROCKYLINUX_9_64", "host.dataDisk.filesystem": "ext4"}, "ext4"),
        ({"host.dataDisk.filesystem": "none"}, "none"),
    ],
)
def test_the_data_disk_gets_what_the_servers_kernel_has(
    stacks: Stacks, changes: dict[str, Any], filesystem: str
) -> None:
    settings = stacks.settings(changes)
    disk = host_plan(settings, settings.servers[0]).disk
    assert disk.filesystem == filesystem
    assert disk.is_chosen == (filesystem == "btrfs" or "host.dataDisk.filesystem" in changes)
