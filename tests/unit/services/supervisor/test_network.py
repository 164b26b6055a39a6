"""Tests which of its addresses a member announces."""

import pytest

from galera_swarm.services.supervisor.network import choose_address, parse_routes

ROUTES = """Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT
eth1 00000000 010012AC 0003 0 0 0 00000000 0 0 0
eth0 0000000A 00000000 0001 0 0 0 00FFFFFF 0 0 0
eth1 000012AC 00000000 0001 0 0 0 0000FFFF 0 0 0
"""


def test_the_networks_of_the_kernel() -> None:
    routes = [f"{route.interface} {route.network}" for route in parse_routes(ROUTES)]
    assert routes == ["eth1 0.0.0.0/0", "eth0 10.0.0.0/24", "eth1 172.18.0.0/16"]


@pytest.mark.parametrize(
    ("listed", "peers", "address"),
    [
        ("10.0.0.5 10.0.0.6", "", "10.0.0.5"),
        ("172.18.0.3", "10.0.0.9", "172.18.0.3"),
        ("10.0.0.9", "10.0.0.9", "10.0.0.5"),
        ("", "172.18.0.9", "172.18.0.3"),
        ("", "", "10.0.0.5"),
    ],
)
def test_our_address_is_the_one_peers_can_reach(listed: str, peers: str, address: str) -> None:
    own = ["172.18.0.3", "10.0.0.5"]
    assert choose_address(own, parse_routes(ROUTES), listed.split(), peers.split()) == address
