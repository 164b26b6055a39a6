"""Section `network`: the overlay network that the members of the database share."""

from ipaddress import IPv4Network
from typing import Annotated

from pydantic import Field

from galera_swarm.settings.model.section import Section


class Network(Section):
    """The overlay network."""

    name: str = "galera"
    """Name of the network in Docker."""

    subnet: str = "172.16.100.0/24"
    """Subnet (CIDR). It must not overlap the servers' networks."""

    gateway: str | None = None
    """Gateway; by default the subnet's first address."""

    attachable: bool = True
    """Let plain containers (`docker run`) join the network."""

    encrypted: bool = False
    """Encrypt the traffic between servers (IPsec); needs the kernel's ESP support."""

    mtu: Annotated[int, Field(ge=576, le=9000)] | None = None
    """MTU of the servers' private network; 1500 by default. Containers get 50 bytes less, or 76 to 79 less
    with `encrypted`."""

    @property
    def gateway_address(self) -> str:
        """Return the gateway, chosen or default."""
        return self.gateway or str(IPv4Network(self.subnet).network_address + 1)
