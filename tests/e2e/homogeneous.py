"""A deployed stack in mode `homogeneous`, and what its test modules share."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from galera_swarm.settings.model.etcd import Etcd
from tests.e2e.cloud import bring_images
from tests.e2e.cluster import Cluster, Member
from tests.e2e.stack import Stack, temporary_stack

#: Seconds for all members to be Synced again after the worst; the machine may be busy.
PATIENCE = 300.0


@contextmanager
def deployed(name: str, directory: Path, subnet: str = "172.16.105.0/24", **changes: Any) -> Iterator[Stack]:
    """Yield the stack after its first `up`; it is destroyed at the end."""
    bring_images(Etcd().image)
    with temporary_stack(
        name,
        directory,
        servers__hostnamePrefix="equal",
        network__subnet=subnet,
        database__mode="homogeneous",
        etcd__enabled=True,
        **changes,
    ) as made:
        made.up(timeout=1800)
        yield made


def on_manager(cluster: Cluster, command: str) -> str:
    return cluster.on(cluster.members[0], command)


def histories(cluster: Cluster) -> set[str]:
    return {cluster.status(member)["wsrep_cluster_state_uuid"] for member in cluster.members}


@contextmanager
def stopped(cluster: Cluster, *members: Member) -> Iterator[None]:
    """Stops members gracefully, one after another; etcd keeps running."""
    try:
        for member in members:
            cluster.stop(member)
        yield
    finally:
        cluster.start(*members)
