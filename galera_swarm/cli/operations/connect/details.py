"""Collects the endpoints, user and CA that `galera-swarm connect` prints for an application."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from galera_swarm.cli.client.outputs import Address, Outputs
from providers.galera.user_provider import OWN_USERS

_USER = "pulumi-python:dynamic/galera:DatabaseUser"


@dataclass(frozen=True, kw_only=True)
class Details:
    """The connection settings for an application.

    endpoints: host and port, in the order in which to try them. database: empty for none.

    ca_file: where the application keeps the CA certificate; empty without TLS, or to trust the system's CAs.
    """

    endpoints: Sequence[tuple[str, int]]
    user: str
    database: str = ""
    tls: bool = False
    ca_file: str = ""


def endpoints(outputs: Outputs, *, reader: bool, host: str = "") -> list[tuple[str, int]]:
    """Return the virtual IP, if any, then the load balancers, or the members if there are none.

    `host`, if given, replaces all of these, and keeps their port.
    """
    balancer = outputs.get("loadBalancer", {})
    ports = balancer.get("reader") if reader else balancer.get("writer")
    listed: Sequence[Address] = ports or outputs["database"]["endpoints"]
    found = [(endpoint["host"], int(endpoint["port"])) for endpoint in listed]
    if host:
        return [(host, found[0][1])]
    return [(address, found[0][1]), *found] if (address := balancer.get("virtualIp")) else found


def declared_users(resources: Sequence[Mapping[str, Any]]) -> dict[str, str]:
    """Return the `database.users` in a Pulumi state, each with its database if its grants name only one."""
    granted: dict[str, set[str]] = {}
    for user in (resource["inputs"] for resource in resources if resource["type"] == _USER):
        names = (grant["on"].rpartition(".")[0].strip("`") for grant in user.get("grants") or ())
        granted.setdefault(user["user"], set()).update(name for name in names if not {*name} & {*"*%\\"})
    return {
        user: min(names) if len(names) == 1 else ""
        for user, names in sorted(granted.items())
        if user not in OWN_USERS
    }
