"""Placement groups in the sandbox's SoftLayer API: lookups, and the check that ordered guests may join.

A placement group spreads its guests (virtual servers) over different hosts behind one router.
"""

from collections.abc import Sequence
from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.errors import or_missing, refuse
from galera_swarm.sandbox.api.places import BY_ROUTER
from galera_swarm.sandbox.api.records import Guest
from galera_swarm.sandbox.api.wanted import Wanted

KIND = "placement_group"
LARGEST_GROUP = 5


def group_of(cloud: Cloud, group_id: object) -> dict[str, Any]:
    """Return a placement group by its id."""
    found = next((group for group in cloud.store.objects(KIND) if str(group["id"]) == str(group_id)), None)
    return or_missing(found, group_id)


def guests_in(cloud: Cloud, group_id: int) -> list[Guest]:
    """Return the guests of a group, including cancelled ones until they are reclaimed."""
    return [guest for guest in cloud.store.guests() if guest.placement_group_id == group_id]


def check_group_capacity(cloud: Cloud, wanted: Sequence[Wanted]) -> None:
    """Refuse guests whose placement group is full, or is behind another router."""
    joining: dict[int, int] = {}
    for each in wanted:
        if each.placement_group_id is None:
            continue
        group = group_of(cloud, each.placement_group_id)
        if BY_ROUTER[group["backendRouterId"]] != each.datacenter:
            refuse(f"Could not place order. Placement group {group['id']} is not in {each.datacenter.name}.")
        joining[group["id"]] = joining.get(group["id"], 0) + 1
        if len(guests_in(cloud, group["id"])) + joining[group["id"]] > LARGEST_GROUP:
            refuse(f"Could not place order. Placement group {group['id']} takes {LARGEST_GROUP} guests.")
