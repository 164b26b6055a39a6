"""An idle container on every server, which keeps the server in the overlay network.

Docker takes a server out of a network's gossip when its last container there ends. Servers that leave and
rejoin at the same moment drop each other's announcements, and have neither names nor routes for each other's
containers until a periodic sync, 30 s or a multiple of it later.
"""

import pulumi

from components.galera import Cluster
from components.infrastructure import Infrastructure
from components.swarm_service import NO_HEALTH_CHECK, SwarmService, SwarmServiceArgs

NAME = "network-anchor"
_NOBODY = "65534"


def declare_network_anchor(infra: Infrastructure, galera: Cluster) -> SwarmService:
    """Declare the idle service. It has the members' image, and changes after them, never at the same time."""
    return SwarmService(
        NAME,
        SwarmServiceArgs(
            service_name=NAME,
            image=galera.image,
            command=["bash", "-c", "trap 'exit 0' TERM; sleep infinity & wait"],
            user=_NOBODY,
            everywhere=True,
            network_id=infra.network.network_id,
            search_domains=infra.search_domains,
            health=NO_HEALTH_CHECK,
        ),
        pulumi.ResourceOptions.merge(infra.on_swarm, pulumi.ResourceOptions(depends_on=[galera])),
    )
