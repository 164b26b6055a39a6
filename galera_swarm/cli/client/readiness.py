"""Describes whether a stack can spare a server. `status` determines it, and `patch` acts on it."""

from collections.abc import Sequence
from dataclasses import dataclass

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.outputs import Outputs


@dataclass(frozen=True, kw_only=True)
class Readiness:
    """Whether the stack can spare a server. obstacles: why no further server may be taken out now.

    writer, virtual_ip: the servers that have them.
    worked: for each member with a recovery or SST, the ID of its start and the time of its last progress.
    """

    obstacles: Sequence[str] = ()
    worked: Sequence[tuple[str, str]] = ()
    writer: str | None = None
    virtual_ip: str | None = None

    def rank(self, server: str) -> tuple[bool, bool]:
        """Return a sort key that puts the virtual IP and then the writer last, so clients move least."""
        return server == self.writer, server == self.virtual_ip


def fragile(outputs: Outputs) -> dict[str, list[str]]:
    """Return, for each server, the services that stop working without it even when all else is healthy.

    Galera members and Aerospike nodes that stop gracefully leave their cluster, so one other is enough.
    """
    servers = hosts(outputs)
    voters = {
        "the swarm": outputs["swarm"]["managers"],
        "etcd": [member["server"] for member in outputs.get("etcd", {}).get("members", ())],
        "Consul": outputs.get("consul", {}).get("servers", []),
    }
    carriers = {
        "the database": [name for name, host in servers.items() if host.members],
        "Aerospike": [node["server"] for node in outputs.get("aerospike", {}).get("nodes", ())],
    }
    return {
        name: [service for service, names in carriers.items() if names == [name]]
        + [service for service, names in voters.items() if name in names and len(names) < 3]
        for name in servers
    }


def irreplaceable(outputs: Outputs, server: str) -> list[str]:
    """Return which of the swarm and the database would be lost if this server became a fresh node."""
    return [part for part in fragile(outputs)[server] if part in ("the swarm", "the database")]
