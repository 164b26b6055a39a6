"""The Consul servers as the leader's autopilot sees them."""

from dataclasses import dataclass
from typing import Any

from providers.consul.api import Api
from providers.consul.errors import ConsulError


@dataclass(frozen=True, kw_only=True)
class Voter:
    """A Consul server. address: includes its port. votes: a new server votes only once it is stable."""

    name: str
    address: str
    votes: bool
    leads: bool
    is_healthy: bool
    version: str


def voters(api: Api) -> list[Voter] | None:
    """All servers that the leader knows, or None while Consul does not know the management token.

    Raises ConsulError for an unexpected response.
    """
    answer = api.get("/v1/operator/autopilot/health")
    if answer.status == 403:
        return None
    # Consul answers 429 when the cluster as a whole is unhealthy.
    if answer.status not in (200, 429) or not isinstance(answer.content, dict):
        if answer.status == 500:
            return []
        message = f"Consul on {api.server} does not list its servers: {answer.words()}"
        raise ConsulError(message)
    return [_voter(one) for one in answer.content.get("Servers") or ()]


def _voter(one: dict[str, Any]) -> Voter:
    return Voter(
        name=str(one.get("Name")),
        address=str(one.get("Address")),
        votes=bool(one.get("Voter")),
        leads=bool(one.get("Leader")),
        is_healthy=bool(one.get("Healthy")) and one.get("SerfStatus") == "alive",
        version=str(one.get("Version") or ""),
    )
