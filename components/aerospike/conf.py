"""Renders aerospike.conf for one node, for server 7.0 and newer."""

from collections.abc import Sequence
from dataclasses import dataclass

#: Ports inside the containers, as every client and tool expects them.
SERVICE_PORT, FABRIC_PORT, MESH_PORT = 3000, 3001, 3002
DATA = "/opt/aerospike/data"
#: Secondary indexes, UDFs and truncations. A node that starts without them gets them from the others; if all
#: nodes start without them, truncated records reappear.
METADATA = "/opt/aerospike/smd"
#: Seconds between scans for expired records. Without scans, the server refuses writes with a TTL.
EXPIRY_SECONDS = 120


@dataclass(frozen=True, kw_only=True)
class NamespaceConf:
    """A namespace. storage: "device" (a file in the data volume) or "memory"."""

    name: str
    replication_factor: int
    storage: str
    size_mb: int
    default_ttl_seconds: int = 0


@dataclass(frozen=True, kw_only=True)
class NodeConf:
    """The settings of one node.

    node: its name and its container's hostname. Listening on that name keeps it off the bridge that Docker
    adds beside the overlay network, whose addresses are the same on every server.
    number: from 1; determines the node ID, so that a recreated container is the same node.
    seeds: other nodes, retried indefinitely. private_ip, port: the alternate address, which it advertises to
    clients outside the overlay network. expires_all: also scan namespaces without a default TTL.
    """

    cluster_name: str
    node: str
    number: int
    seeds: Sequence[str]
    private_ip: str
    port: int
    namespaces: Sequence[NamespaceConf]
    expires_all: bool = True


def aerospike_conf(conf: NodeConf) -> str:
    """Render aerospike.conf."""
    lines = [
        "service {",
        f"  cluster-name {conf.cluster_name}",
        f"  node-id A{conf.number:02X}",
        "}",
        "logging {",
        "  console {",
        "    context any info",
        "  }",
        "}",
        "network {",
        "  service {",
        "    address any",
        f"    port {SERVICE_PORT}",
        f"    access-address {conf.node}",
        f"    alternate-access-address {conf.private_ip}",
        f"    alternate-access-port {conf.port}",
        "  }",
        "  heartbeat {",
        "    mode mesh",
        f"    address {conf.node}",
        f"    port {MESH_PORT}",
        *(f"    mesh-seed-address-port {seed} {MESH_PORT}" for seed in conf.seeds),
        "    interval 150",
        "    timeout 10",
        "  }",
        "  fabric {",
        f"    address {conf.node}",
        f"    port {FABRIC_PORT}",
        "  }",
        "}",
    ]
    for namespace in conf.namespaces:
        lines += _namespace(namespace, expires=conf.expires_all)
    return "\n".join(lines) + "\n"


def _namespace(namespace: NamespaceConf, *, expires: bool) -> list[str]:
    storage = (
        [f"    data-size {namespace.size_mb}M"]
        if namespace.storage == "memory"
        else [f"    file {DATA}/{namespace.name}.dat", f"    filesize {namespace.size_mb}M"]
    )
    expiry = [f"  default-ttl {namespace.default_ttl_seconds}"] if namespace.default_ttl_seconds else []
    if expiry or expires:
        expiry.append(f"  nsup-period {EXPIRY_SECONDS}")
    return [
        f"namespace {namespace.name} {{",
        f"  replication-factor {namespace.replication_factor}",
        *expiry,
        f"  storage-engine {namespace.storage} {{",
        *storage,
        "  }",
        "}",
    ]
