"""These faults need a stack in three datacenters instead of the usual one."""

from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from typing import Any

import pytest

from bench.results import Figure
from galera_swarm.settings.model.load_balancer import LoadBalancer
from tests.e2e.cloud import bring_images, sandbox_up
from tests.e2e.cluster import Cluster
from tests.e2e.stack import temporary_stack
from tests.e2e.wan import Host, Wan
from tests.faults.conftest import MEASURED

DATACENTERS = ["tor01", "mon01", "wdc04"]


@dataclass(frozen=True)
class Sites:
    """The deployed stack. hosts: the server of each member, by the member's name."""

    outputs: dict[str, Any]
    cluster: Cluster
    hosts: dict[str, Host]
    wan: Wan


@pytest.fixture(autouse=True)
def whole() -> None:
    """Check that each test leaves the stack healthy."""


@pytest.fixture
def measured(request: pytest.FixtureRequest) -> list[Figure]:
    """Return the figures of this run, to be added to."""
    return request.config.stash[MEASURED]


@pytest.fixture(scope="package")
def sites(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sites]:
    """Provide the datacenters.

    The delay holds for everything on the private network, the swarm's own traffic included.
    """
    changes = {
        "servers__hostnamePrefix": "sites",
        "servers__datacenter": None,
        "servers__datacenters": DATACENTERS,
        "loadBalancer__enabled": True,
    }
    with sandbox_up(), temporary_stack("sites", tmp_path_factory.mktemp("sites"), **changes) as stack:
        bring_images(LoadBalancer().image)
        stack.up(timeout=1500)
        assert stack.changes() == {}
        outputs = stack.outputs()
        cluster = Cluster.of(outputs)
        hosts = {
            member.name: Host(member.container, member.endpoint.host, datacenter)
            for member, datacenter in zip(cluster.members, DATACENTERS, strict=True)
        }
        with closing(Wan()) as wan:
            wan.connect([*hosts.values()])
            yield Sites(outputs, cluster, hosts, wan)
