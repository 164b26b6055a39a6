"""Verifies a replacement's order first, so that no server is cancelled for an order that would be refused.

A replacement cancels the old SoftLayer server first. The guest's `diff` and the topology guard call this.
"""

from collections.abc import Mapping
from typing import Any

from providers.softlayer.client import connect
from providers.softlayer.credentials import from_config
from providers.softlayer.errors import CloudError
from providers.softlayer.guest_inputs import GuestInputs
from providers.softlayer.price import verified_order


def ensure_orderable(cloud: Any, props: Mapping[str, Any]) -> None:
    """Raises the CloudError that the replacement's order would raise; buys nothing.

    cloud: the `cloud` section of the config. props: the new guest's inputs, all of them known.
    """
    wanted = GuestInputs.from_props(props)
    try:
        verified_order(connect(wanted.endpoint, from_config(cloud), wanted.subject), wanted)
    except CloudError as exc:
        remedy = (
            "if its placement group is full of recently cancelled servers, run again once the cloud has"
            " reclaimed them; otherwise revert the change"
            if wanted.spread_group
            else (
                "revert the change, or, if the cloud has capacity for the new server only once the old one"
                " is gone, replace it manually (docs/how-to/servers.md)"
            )
        )
        message = f"{exc}; this order was to replace a running server, which is left as it is: {remedy}"
        raise type(exc)(message) from exc
