"""The records that Pulumi's state keeps of the user's own servers (`servers.existing`), and their numbers.

A server's number names its member and the services beside it, and orders the servers. It comes from the
state, never from the list, so that reordering the list or removing an entry moves nothing.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any

from galera_swarm.settings.model import StackConfig

_EXISTING = "pulumi-python:dynamic/existing:ExistingServer"
RESOURCE_TYPES = frozenset({_EXISTING})

#: What was recorded of each server, by its name (`components/preflight/group.py`).
Records = Mapping[str, Mapping[str, Any]]


def records(resources: Sequence[Mapping[str, Any]]) -> Records:
    """Return the records of existing servers in a state's resources."""
    found = [
        resource.get("outputs") or {}
        for resource in resources
        if resource["type"] == _EXISTING and not resource.get("delete")
    ]
    return {outputs["name"]: outputs["record"] for outputs in found if "record" in outputs}


def entry_of(name: str, record: Mapping[str, Any]) -> dict[str, Any]:
    """Return a recorded server as an entry of `servers.existing`."""
    login = record["login"]
    entry = {
        "name": name,
        "host": login["address"],
        "port": int(login["port"]),
        "user": login["user"],
        "keyFile": login.get("keyFile"),
        "privateIp": record["privateIp"],
        "dataDisk": record.get("dataDisk"),
    }
    if jump := login.get("jumpHost"):
        host = f"[{jump['address']}]" if ":" in jump["address"] else jump["address"]
        entry["jumpHost"] = f"{jump['user']}@{host}:{int(jump['port'])}"
    return {key: value for key, value in entry.items() if value}


def recorded_numbers(recorded: Records) -> dict[str, int]:
    """Return each server's number by name, in order.

    Merges all records, since they differ after an interrupted run.
    """
    found = {name: at for record in recorded.values() for at, name in enumerate(record["order"], 1) if name}
    return dict(sorted(found.items(), key=lambda item: item[1]))


def order_of(config: StackConfig) -> list[str]:
    """Return the `order` of a record: each name at its number, and an empty name for a removed server."""
    names = {server.number: server.name for server in config.servers.expanded}
    return [names.get(number, "") for number in range(1, max(names) + 1)]


def in_order(config: StackConfig, recorded: Records) -> StackConfig:
    """Return the configuration with its servers numbered: known ones as recorded, then new ones by name."""
    if config.servers.existing is None:
        return config
    numbers = recorded_numbers(recorded)
    for name in sorted((server.name for server in config.servers.existing), key=_naturally):
        numbers.setdefault(name, max(numbers.values(), default=0) + 1)
    return config.model_copy(update={"servers": config.servers.numbered(numbers)})


def _naturally(name: str) -> str:
    """Return a sort key by which db-9 comes before db-10."""
    return re.sub(r"\d+", lambda digits: digits[0].zfill(64), name)
