"""A backend's slots: server entries that get their addresses at run time."""

import math

#: Server slots are provided for members or replicas in blocks of this size.
STEP = 8
#: The options of a slot that gets its address from the swarm's DNS.
RESOLVED = "resolvers swarm resolve-prefer ipv4 init-addr none"


def places(count: int) -> int:
    """Return the number of server slots for `count` members or replicas.

    There are three for each, since a restarted container has a new address while its old one is still cached.
    The number grows in steps, so that scaling from three to seven and back changes no load balancer.
    """
    return 3 * STEP * math.ceil(count / STEP)
