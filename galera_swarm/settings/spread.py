"""The default of `servers.spread`: on for a new stack in the cloud, and otherwise as the servers run.

Joining or leaving a placement group replaces a server, so the default never changes that for a running stack.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from galera_swarm.settings.model import StackConfig

GUEST: Final = "pulumi-python:dynamic/softlayer:VirtualGuest"


def deployed(resources: Sequence[Mapping[str, Any]]) -> dict[str, bool]:
    """Return for each ordered server of a state, by name, whether it is in one of the stack's groups."""
    return {
        resource["urn"].rpartition("::")[2]: bool((resource.get("outputs") or {}).get("spread_group"))
        for resource in resources
        if resource["type"] == GUEST and not resource.get("delete")
    }


def settled(config: StackConfig, in_group: Mapping[str, bool]) -> StackConfig:
    """Return the configuration with `servers.spread` filled in. `in_group` is the result of `deployed`."""
    servers = config.servers
    if servers.spread is not None or servers.existing:
        return config
    if in_group:
        by_override = {name for name, own in servers.overrides.items() if own.spread}
        spread = any(is_in for name, is_in in in_group.items() if name not in by_override)
    else:
        # A placement group is tied to one datacenter.
        spread = not (config.cloud.is_on_this_machine or servers.fallback_datacenters)
    return config.model_copy(update={"servers": servers.model_copy(update={"spread": spread})})
