"""Reads etcd's records of the members of a homogeneous cluster."""

import json

from tests.e2e.cluster import Cluster

PREFIX = "/galera/galera/"


def registry(cluster: Cluster) -> dict[str, str]:
    """Return everything that etcd has of the cluster, without the prefix."""
    output = cluster.on(
        cluster.members[0],
        "docker exec $(docker ps -q --filter label=com.docker.swarm.service.name=etcd-1)"
        f" etcdctl get --prefix {PREFIX}",
    )
    lines = output.splitlines()
    return dict(zip((key.removeprefix(PREFIX) for key in lines[::2]), lines[1::2], strict=True))


def registered(cluster: Cluster) -> dict[str, dict[str, object]]:
    nodes = {key: value for key, value in registry(cluster).items() if key.startswith("nodes/")}
    return {key.removeprefix("nodes/"): json.loads(value) for key, value in nodes.items()}


def all_registered(cluster: Cluster) -> bool:
    seen = registered(cluster)
    return set(seen) == {member.name for member in cluster.members} and all(
        (status["state"], status["uuid"]) == ("Synced", cluster.uuid) for status in seen.values()
    )
