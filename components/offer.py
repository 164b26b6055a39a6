"""Shows in a preview what the stack costs, and how an `up` would change that."""

import asyncio
import functools
from collections.abc import Mapping
from typing import Any

import pulumi

from components.server_plan import keyless_order
from galera_swarm.settings import Settings
from providers.softlayer.offer import offer
from providers.topology import Topology, TopologyArgs, moves


def show_offer(settings: Settings, topology: TopologyArgs, deployed: pulumi.StackReference) -> object:
    """In a preview, log a line for each server whose price changes, and the stack's total.

    The program passes this to `deploy` as `on_plan`. topology: the planned servers, which `moves` compares
    with those of the last deployment. `offer` asks SoftLayer for the prices, and orders nothing.
    """
    if not pulumi.runtime.is_dry_run() or settings.config.servers.existing:
        return None

    async def show(record: Mapping[str, Any] | None) -> list[str]:
        change = moves([(record or {}).get("topology")], Topology.from_props(topology.props()))
        guests = [keyless_order(settings, server) for server in settings.servers]
        cloud = settings.cloud
        query = functools.partial(
            offer,
            guests,
            change,
            maximum=cloud.max_monthly_cost,
            username=cloud.username,
            api_key=cloud.api_key.get_secret_value(),
        )
        lines = await asyncio.get_running_loop().run_in_executor(None, query)
        for line in lines:
            pulumi.log.info(line)
        return lines

    logged: pulumi.Output[list[str]] = deployed.get_output("topology").apply(show)
    return logged
