"""Finds servers and pending orders in the SoftLayer account that belong to a stack but are not in its state.

The state records a guest (a server) only once it is ready. A run that was killed before that leaves a billed
server, or an order that will still deliver one, which `pulumi destroy` does not know. `down` checks for both.
"""

import os
from collections.abc import Mapping, Sequence
from typing import Any

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings.model.servers import Servers
from providers.softlayer.client import Api, connect
from providers.softlayer.credentials import from_config
from providers.softlayer.errors import CloudError
from providers.softlayer.mark import mark_of
from providers.softlayer.traces import Names, Traces, fqdn_of, traces_of

GUEST_TYPE = "pulumi-python:dynamic/softlayer:VirtualGuest"
#: The prefix of host names if the configuration sets none.
DEFAULT_PREFIX = Servers().hostname_prefix
WHAT_TO_DO = (
    "\nIf a run was interrupted while ordering them, `galera-swarm up` adopts them, and `galera-swarm down`"
    " then cancels them; or use `slcli vs cancel ID`, for an order once its server is listed (`slcli account"
    " orders`). Another stack with the same name in this account has the same ownership tag, and one with"
    " the same prefix and domain has the same host names: leave its servers alone. With an empty state, `up`"
    " needs GALERA_SWARM_NEW_STATE set to the stack's name."
)


def left(stack: str, config: Sequence[str] = (), environment: Mapping[str, str] = os.environ) -> list[str]:
    """Return one line for each such server or order.

    config: Pulumi options that locate the stack's configuration. Raises ToolError when Pulumi fails,
    OperationError when the API does.
    """
    deployed = DeployedStack(stack, environment)
    known = {
        str(resource.get("id")) for resource in deployed.resources() if resource.get("type") == GUEST_TYPE
    }
    sections = deployed.config(config)
    try:
        api = _api(stack, sections.get("cloud") or {})
        traces = traces_of(api, mark_of(stack), _names(stack, sections.get("servers") or {}), known)
    except CloudError as exc:
        raise OperationError(str(exc)) from exc
    return _lines(traces)


def _lines(traces: Traces) -> list[str]:
    return [
        *(
            (f"{fqdn_of(guest)} (id {guest['id']}): running and billed, with the stack's ownership tag")
            for guest in traces.marked
        ),
        *(
            f"{fqdn_of(guest)} (id {guest['id']}): being provisioned, and without user data, so its ownership"
            " tag is not visible yet"
            for guest in traces.unborn
        ),
        *(
            f"{order.fqdn}: pending in order {order.order_id} ({order.status or 'no status'}),"
            " and not listed yet"
            for order in traces.orders
        ),
    ]


def _api(stack: str, cloud: Mapping[str, Any]) -> Api:
    endpoint = cloud.get("endpoint")
    if not endpoint:
        message = (
            f"the config of stack {stack} has no galera-swarm:cloud.endpoint, so the account cannot be"
            " checked"
        )
        raise OperationError(message)
    return connect(str(endpoint), from_config(cloud), f"stack {stack}")


def _names(stack: str, servers: Mapping[str, Any]) -> Names:
    if not servers.get("domain"):
        message = (
            f"the config of stack {stack} has no galera-swarm:servers.domain, so pending servers cannot be"
            " recognised by their names; set it there"
        )
        raise OperationError(message)
    return Names(prefix=str(servers.get("hostnamePrefix") or DEFAULT_PREFIX), domain=str(servers["domain"]))
