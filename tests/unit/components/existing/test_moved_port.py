"""The firewall of existing servers, in the runs that move the SQL port between members and load balancers."""

import re
from typing import Any

import pytest

from tests.unit.components.existing.fake_servers import listed
from tests.unit.components.existing.project import Project
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.stacks import COMMAND, SERVICE, touched

ONE: dict[str, Any] = {"database": {"members": 3}}
ALL: dict[str, Any] = {"database": {"members": 3, "writers": "all"}}
NO_BALANCER: dict[str, Any] = {**ALL, "loadBalancer": {"enabled": False}}


def filtered(engine: FakeEngine, server: str) -> set[str]:
    (ports,) = set(re.findall("client_ports=(.*)", engine[COMMAND, f"{server}-preparation"].plain["stdin"]))
    return set(re.findall(r"(\d+)/tcp", ports))


@pytest.mark.parametrize(
    ("before", "after"), [(ONE, ALL), (ALL, ONE), (NO_BALANCER, ONE)], ids=["back", "forward", "no balancers"]
)
def test_both_ports_are_filtered_before_they_move(
    project: Project, before: dict[str, Any], after: dict[str, Any]
) -> None:
    servers = listed(1, 2, 3, 4)
    project.running(servers, **before)
    engine = project.up(servers, **after)
    for number, service in ((1, "galera-1"), (3, "galera-3"), (4, "load-balancer-4")):
        assert filtered(engine, f"db-{number}") >= {"3306", "13306"}
        assert engine[COMMAND, f"db-{number}-preparation"].urn in engine.before(engine[SERVICE, service])
    assert touched(project.up(servers, preview=True, **after)) == {}


def test_without_load_balancers_only_a_published_port_is_filtered(project: Project) -> None:
    servers = listed(1, 2, 3, 4)
    assert filtered(project.running(servers, **NO_BALANCER), "db-1") == {"3306"}
    interrupted = project.up(servers, **ONE)
    interrupted.registered = {
        urn: resource for urn, resource in interrupted.registered.items() if "LoadBalancer" not in urn
    }
    assert "13306" in filtered(project.up(servers, **NO_BALANCER), "db-1")
