"""Connects to the addresses that clients use, for the alert `AddressDown`. It sends no password."""

import socket
from collections.abc import Mapping
from contextlib import suppress

from galera_swarm.services.agent_common.greeting import NO_CONNECTION, SECONDS, greeting_fault

from .sql import on_each


def failing_addresses(listed: str, own_node: str, answered: set[str]) -> list[Mapping[str, str]]:
    """Return the `address`, `host` and `cause` of each address that fails.

    listed: words of HOST:PORT,SERVER,SWARM_NODE; the virtual IP has neither server nor node. own_node: this
    agent's Swarm node. answered: the addresses that have ever answered, which this updates.

    A host's firewall may keep its own containers from its addresses. So while an address of this node fails
    and has never answered, neither this node's addresses nor the virtual IP, which it may hold, are reported.
    """
    entries = {address: rest for address, *rest in (word.split(",") for word in listed.split())}
    failed = {
        address: why for address, why in on_each(entries, lambda address, _: _probe(address)).items() if why
    }
    answered.update(entries.keys() - failed.keys())
    unsure = (
        {own_node, ""}
        if any(entries[address][1] == own_node for address in failed.keys() - answered)
        else set()
    )
    return [
        {"address": address, "host": entries[address][0], "cause": why}
        for address, why in failed.items()
        if entries[address][1] not in unsure
    ]


def _probe(address: str) -> str:
    host, _, port = address.rpartition(":")
    try:
        with socket.create_connection((host, int(port)), timeout=SECONDS) as connection, suppress(OSError):
            return greeting_fault(connection.recv(200))
    except OSError as exc:
        return NO_CONNECTION.format(exc.strerror or exc)
    return greeting_fault(b"")
