"""Section `swarm`: the Docker swarm that spans the servers."""

from typing import Annotated

from pydantic import Field

from galera_swarm.settings.model.section import Section

#: Docker advises against more managers: each has to acknowledge every change.
MOST_MANAGERS = 7


class Swarm(Section):
    """Managers and the networks of the swarm itself."""

    managers: Annotated[int, Field(ge=1, le=MOST_MANAGERS)] | None = None
    """Number of managers: odd, and by default as many as possible. The other servers are workers."""

    data_path_port: Annotated[int, Field(ge=1024, le=49151)] = 4789
    """UDP port of overlay traffic (VXLAN)."""

    address_pool: str = "172.16.128.0/17"
    """Address pool (CIDR) for networks without a subnet. Docker's default, 10.0.0.0/8, would overlap the
    private network."""

    address_pool_mask: Annotated[int, Field(ge=16, le=29)] = 24
    """Prefix length of each network from `addressPool`."""
