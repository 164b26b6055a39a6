"""Tests how a server's settings and operating system determine its plan."""

from typing import Any

import pytest

from components.server_plan import host_plan
from tests.unit.components.stacks import Stacks


@pytest.mark.parametrize(
    ("changes", "filesystem", "is_chosen"),
    [
        ({}, "btrfs", True),
        ({"servers.os": "UBUNTU_24_64"}, "btrfs", True),
        ({"servers.os": "ROCKYLINUX_9_64"}, "xfs", False),
        ({"servers.os": "CENTOS_9_64"}, "xfs", False),
        ({"servers.os": "ROCKYLINUX_9_64", "host.dataDisk.filesystem": "ext4"}, "ext4", True),
        ({"host.dataDisk.filesystem": "none"}, "none", True),
    ],
)
def test_the_data_disk_gets_what_the_servers_kernel_has(
    stacks: Stacks, changes: dict[str, Any], filesystem: str, is_chosen: bool
) -> None:
    settings = stacks.settings(changes)
    disk = host_plan(settings, settings.servers[0]).disk
    assert (disk.filesystem, disk.is_chosen) == (filesystem, is_chosen)


@pytest.mark.parametrize(
    ("changes", "is_closed"),
    [
        ({}, True),
        ({"host.trustedSubnets": ["10.0.0.0/8"]}, False),
        ({"host.publicPorts": [{"port": 3000, "sources": ["198.51.100.0/24"]}]}, False),
    ],
)
def test_aerospike_answers_only_the_servers_until_its_clients_are_named(
    stacks: Stacks, changes: dict[str, Any], is_closed: bool
) -> None:
    settings = stacks.settings({"aerospike.enabled": True, **changes})
    closed = host_plan(settings, settings.servers[0]).firewall.closed_ports
    assert ("3000/tcp" in closed, "3306/tcp" in closed) == (is_closed, False)
