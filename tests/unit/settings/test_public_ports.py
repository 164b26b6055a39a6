"""The checks of `host.publicPorts`."""

from typing import Any

import pytest

from tests.unit.settings.config import NO_BALANCER, problems_of, severity_of, spoil

OFFICE = {"port": 6447, "sources": ["192.0.2.0/24"]}
BALANCER = {"loadBalancer.enabled": True}


@pytest.mark.parametrize(
    ("entries", "more", "expected"),
    [
        ([{"port": 443}, OFFICE], BALANCER, []),
        ([OFFICE], {**BALANCER, "loadBalancer.public": ["reader"]}, []),
        ([{"port": 6447}], BALANCER, ["warning [0].port"]),
        ([{"port": 3306}], {}, ["warning [0].port"]),
        ([OFFICE | {"port": 22}], {}, ["error [0].port"]),
        ([{"port": 2377}], {}, ["error [0].port"]),
        ([OFFICE, {"port": 6447}], {}, ["error [1].port"]),
        ([{"sources": ["192.0.2.0/24"]}], {}, ["error [0].port"]),
        ([OFFICE | {"sources": []}], NO_BALANCER, ["error [0].sources"]),
        ([OFFICE | {"port": 13306}], {}, ["error [0].port"]),
        ([OFFICE | {"port": 13306}], NO_BALANCER, []),
        ([OFFICE | {"sources": ["192.0.2.1/24"]}], {}, ["error [0].sources[0]"]),
        ([OFFICE | {"sources": ["192.0.2.0/255.255.255.0"]}], {}, ["error [0].sources[0]"]),
        ([OFFICE | {"sources": ["2001:db8::/32"]}], {}, ["error [0].sources[0]"]),
        ([OFFICE], {"host.firewall": False}, ["warning host.firewall", "error [0].sources"]),
    ],
)
def test_public_ports(entries: list[dict[str, Any]], more: dict[str, Any], expected: list[str]) -> None:
    found = problems_of(spoil({"host.publicPorts": entries, **more}))
    assert [
        f"{severity_of(problem)} {problem.key.removeprefix('host.publicPorts')}" for problem in found
    ] == expected
