"""Section `aerospike`: an Aerospike cluster of its own, one node on each of the first servers."""

from typing import Annotated, ClassVar, Literal

from pydantic import Field

from galera_swarm.settings.model.section import Section
from galera_swarm.settings.model.service import Service

#: The namespace of a configuration that names none.
DEFAULT_NAMESPACE = "test"

#: The smallest in-memory namespace that the server accepts.
SMALLEST_NAMESPACE_MB = 512


class AerospikeNamespace(Section):
    """A namespace: a database of its own inside the cluster."""

    name: Annotated[str, Field(json_schema_extra={"required": True})] = ""
    """Name of the namespace."""

    storage: Literal["device", "memory"] = "device"
    """`device` stores records on the node's volume; `memory` keeps them in memory only."""

    size_mb: Annotated[int, Field(ge=SMALLEST_NAMESPACE_MB, le=2097152)] = 1024
    """Space for records on each node in MB."""

    replication_factor: Annotated[int, Field(ge=1, le=8)] = 2
    """Copies of each record."""

    default_ttl_seconds: Annotated[int, Field(ge=0, le=315360000)] = 0
    """Seconds after which records expire; 0 keeps them."""


class Aerospike(Service):
    """An Aerospike cluster."""

    IMAGES: ClassVar = ("image", "agent_image")
    PORTS: ClassVar = ("port",)
    NAME: ClassVar = "cluster_name"
    COUNT: ClassVar = "replicas"

    enabled: bool = False
    """Run Aerospike."""

    image: str = "aerospike/aerospike-server:8.1.2.3"
    """Container image of the nodes, 7.0 or newer, Community or Enterprise Edition."""

    agent_image: str = "python:3.13-slim"
    """Container image of the discovery agent: any with Python 3.11 or newer as `python3`."""

    cluster_name: str = "aerospike"
    """Cluster name, and prefix of node names."""

    replicas: Annotated[int, Field(ge=1, le=100)] = 2
    """Number of nodes, one per server."""

    port: Annotated[int, Field(ge=1024, le=65535)] = 3000
    """Client port."""

    memory_mb: Annotated[int, Field(ge=512, le=2097152)] | None = None
    """Memory limit per node in MB; unlimited by default."""

    discovery_seconds: Annotated[int, Field(ge=1, le=300)] = 5
    """Polling interval of the discovery agent."""

    # `DATA_SECONDS` of providers/patience.py, written out: reading the settings loads no provider.
    timeout_seconds: Annotated[int, Field(ge=30, le=86400)] = 900
    """How long to wait for a node or for migrations without progress."""

    namespaces: tuple[AerospikeNamespace, ...] = ()
    """Namespaces; by default one named `test`."""

    def containers(self, _servers: int) -> int:
        """Count the nodes and the discovery agent."""
        return self.replicas + 1

    def carriers(self, _servers: int) -> int:
        """Count only the nodes' servers: nodes are pinned, and the agent has no memory limit."""
        return self.replicas

    @property
    def keepers(self) -> int:
        """Each node has copies of records."""
        return self.replicas

    @property
    def effective_namespaces(self) -> tuple[AerospikeNamespace, ...]:
        """Return the namespaces, chosen or the default one."""
        default = AerospikeNamespace(name=DEFAULT_NAMESPACE)
        copies = min(default.replication_factor, self.replicas)
        return self.namespaces or (default.model_copy(update={"replication_factor": copies}),)
