"""The state of a stack that runs older images than today's defaults."""

from typing import Any

from tests.unit.components.stacks import SERVICE

#: What a stack with everything had in its state after an `up` of release 7c108cc.
OLD = {
    "database.image": "mariadb:10.11",
    "etcd.image": "quay.io/coreos/etcd:v3.6.6",
    "consul.image": "hashicorp/consul:1.19.2",
    "loadBalancer.image": "haproxy:2.6",
    "wordpress.image": "wordpress:6.1-apache",
    "aerospike.image": "aerospike/aerospike-server:8.1.2.3",
    "aerospike.agentImage": "python:3.11-slim",
}
NAMES = [
    *("database-image", "etcd-image", "consul-image", "load-balancer-image", "wordpress-image"),
    *("aerospike-image", "aerospike-agent-image"),
]
TYPE = "pulumi-python:dynamic/swarm:PinnedImage"
DIGEST = f"@sha256:{'0' * 64}"


def pinned(name: str, image: str, **more: Any) -> dict[str, Any]:
    urn = f"urn:pulumi:dev::galera-swarm::{TYPE}::{name}"
    outputs = {"image": image, "reference": image + DIGEST, "servers": [{"host": "10.0.0.1"}]}
    return {"urn": urn, "type": TYPE, "outputs": outputs, **more}


def service(name: str, image: str) -> dict[str, Any]:
    spec = {"containerSpec": {"image": image + DIGEST}}
    return {
        "urn": f"urn:pulumi:dev::galera-swarm::{SERVICE}::{name}",
        "type": SERVICE,
        "outputs": {"taskSpec": spec},
    }


def member(**container: Any) -> dict[str, Any]:
    """Return a member's service. Without further keys, it is one of a release before 0.7.0."""
    found = service("galera-1", OLD["database.image"])
    found["outputs"]["labels"] = [{"label": "galera-swarm.cluster", "value": "galera"}]
    found["outputs"]["taskSpec"]["containerSpec"] |= container
    return found


STATE = [pinned(name, image) for name, image in zip(NAMES, OLD.values(), strict=True)]
