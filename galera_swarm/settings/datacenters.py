"""A cluster in several datacenters: the Galera segment of each, and whether a stack uses segments at all.

A segment is Galera's group of nearby members: a write crosses to each other segment only once. A stack is
"unaware" if its members run without segments. `settings.parse` then calls `kept`, so that they stay that way.
"""

import zlib
from collections.abc import Mapping, Sequence
from typing import Any, Final

from galera_swarm.settings.default_tls import member_environments
from galera_swarm.settings.model import StackConfig, carriers

#: The variable that gives a member or a load balancer its segment.
SEGMENT: Final = "GALERA_SEGMENT"
#: Galera allows 0 to 254. With this modulus no two of SoftLayer's datacenters collide.
_SEGMENTS: Final = 236


def of_members(config: StackConfig) -> list[str]:
    """Return the datacenters with members, in the order of the servers.

    Servers that name no datacenter count as one further datacenter.
    """
    return list(dict.fromkeys(carrier.server.datacenter for carrier in carriers(config)))


def segments(config: StackConfig) -> dict[str, int]:
    """Return the segment of each datacenter that has a server; empty if the cluster does not use segments.

    It follows from the name, so other datacenters can come and go. If two names collide, the one of the later
    server takes the next free number. 0 is left to members that have no segment yet.
    """
    if config.database.datacenter_aware is False or len(of_members(config)) < 2:
        return {}
    found: dict[str, int] = {}
    for name in dict.fromkeys(server.datacenter for server in config.servers.expanded):
        number = zlib.crc32(name.encode()) % _SEGMENTS + 1
        while number in found.values():
            number = number % _SEGMENTS + 1
        found[name] = number
    return found


def runs_unaware(resources: Sequence[Mapping[str, Any]]) -> bool:
    """Return whether a state's resources have members, and none of them has a segment."""
    environments = member_environments(resources)
    return bool(environments) and not any(SEGMENT in environment for environment in environments)


def kept(config: StackConfig, *, unaware: bool) -> StackConfig:
    """Turn segments off if the stack runs without them and the configuration does not ask for them.

    This way, adding or moving a server never restarts the other members.
    """
    if not unaware or config.database.datacenter_aware is not None:
        return config
    database = config.database.model_copy(update={"datacenter_aware": False})
    return config.model_copy(update={"database": database})
