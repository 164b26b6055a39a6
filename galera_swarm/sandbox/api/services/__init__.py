"""The methods of the API by service; importing this package registers them all."""

from galera_swarm.sandbox.api.services import (
    account,
    guests,
    hosts,
    images,
    keys,
    network,
    placement_groups,
    products,
    search,
    security_groups,
    tags,
)

__all__ = [
    "account",
    "guests",
    "hosts",
    "images",
    "keys",
    "network",
    "placement_groups",
    "products",
    "search",
    "security_groups",
    "tags",
]
