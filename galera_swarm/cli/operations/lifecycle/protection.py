"""Decides whether `down` may delete protected servers.

Pulumi records the protection in the state, where only an `up` changes it. An `up` also resumes unfinished
restarts, and may fail on a sick stack, so `down` follows the configuration instead.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from galera_swarm.workstation.errors import ToolError

#: How URNs name what `servers.protect` covers: servers with their children, and the guard of a destroy.
_SERVER = "galera-swarm:server:Server"
_GUARD = "destroy-guard"


def is_lifted(servers: Mapping[str, Any]) -> bool:
    """Return whether the section `servers` gives up the protection of every server.

    A missing key does not, since the stack file may be an older one.
    """
    overrides = (servers.get("overrides") or {}).values()
    return servers.get("protect") is False and not any((own or {}).get("protect") for own in overrides)


def refuse_deletion(stack: str, protected: Sequence[str], servers: Mapping[str, Any]) -> None:
    """Raise ToolError unless all resources with these URNs may lose their protection."""
    urns = [urn for urn in protected if _name(urn) != _GUARD]
    if others := [urn for urn in urns if _SERVER not in urn]:
        message = f"{_names(others)} must not be deleted, by Pulumi's option `protect`; nothing was changed"
        raise ToolError(message, f"galera-swarm run pulumi state unprotect --stack {stack} URN")
    if urns and not is_lifted(servers):
        components = [urn for urn in urns if f"{_SERVER}::" in urn]
        message = (
            f"servers.protect keeps {_names(components or urns)} from being deleted; nothing was changed"
        )
        remedy = "set servers.protect to false, also in servers.overrides, then run down again"
        raise ToolError(message, remedy)


def _name(urn: str) -> str:
    return urn.rpartition("::")[2]


def _names(urns: Sequence[str]) -> str:
    return ", ".join(sorted({_name(urn) for urn in urns}))
