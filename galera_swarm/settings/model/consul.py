"""Section `consul`: service names, their DNS and a key-value store, on the servers themselves."""

from typing import Annotated, ClassVar, Literal

from pydantic import Field

from galera_swarm.settings.model.section import Section
from galera_swarm.settings.model.service import Service

#: resolv.conf cannot name any other port.
DNS_PORT = 53
#: The name by which Consul answers for the database.
DATABASE_SERVICE = "db"


class ConsulPorts(Section):
    """The ports on each server's private address; `http` is on its loopback address only."""

    dns: Annotated[int, Field(ge=1, le=65535)] = DNS_PORT
    """DNS, over UDP and TCP."""

    http: Annotated[int, Field(ge=1024, le=65535)] = 8500
    """The API without TLS, on 127.0.0.1."""

    https: Annotated[int, Field(ge=1024, le=65535)] = 8501
    """The API with TLS."""

    rpc: Annotated[int, Field(ge=1024, le=65535)] = 8300
    """Server RPC, with TLS."""

    gossip: Annotated[int, Field(ge=1024, le=65535)] = 8301
    """The agents' gossip, encrypted, over UDP and TCP."""


class Consul(Service):
    """Consul: which members of the database answer, by DNS on every server, and a key-value store."""

    PORTS: ClassVar = ("ports.dns", "ports.http", "ports.https", "ports.rpc", "ports.gossip")
    VOTERS: ClassVar = "servers of Consul"

    enabled: bool = False
    """Run Consul: an agent on every server."""

    servers: Literal[3, 5] = 3
    """Number of voting Consul servers; the other agents are clients."""

    image: str = "hashicorp/consul:2.1"
    """Container image of the agents."""

    datacenter: str = "dc1"
    """Consul datacenter name."""

    domain: str = "consul"
    """Consul's DNS domain."""

    recursors: tuple[str, ...] = ()
    """Upstream DNS servers for other names; by default the server's. A server with systemd-resolved, such as
    Ubuntu, gives its agent none."""

    resolver: bool = True
    """Let each server resolve Consul's names through its agent."""

    ports: ConsulPorts = ConsulPorts()
    """Ports of the agents."""

    def containers(self, _servers: int) -> int:
        """The agents are on the servers' own network."""
        return 0

    @property
    def voters(self) -> int:
        """Count the Consul servers; the other agents have no vote."""
        return self.servers
