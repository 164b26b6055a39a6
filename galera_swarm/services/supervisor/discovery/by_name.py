"""Finds the members by the name that they all share in Swarm's DNS."""

from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.network import Resolver


class Discovery:
    """Without a registry outside the cluster, every claim is allowed (`Claims` in election/rounds.py)."""

    def __init__(self, name: str) -> None:
        self.resolver = Resolver(name)

    def start(self) -> None:
        """Announce this member to the others."""

    def end(self) -> None:
        """Withdraw that, once the server has exited."""

    def addresses(self, seconds: float) -> set[str]:
        """Return those of running members, with this one's."""
        return set(self.resolver.addresses(seconds))

    def claim_join(self, uuid: str) -> Verdict | None:  # noqa: ARG002
        return None

    def claim_initial_bootstrap(self, permit: str, data: Data) -> Verdict | None:  # noqa: ARG002
        return None

    def claim_bootstrap(self, uuid: str) -> Verdict | None:  # noqa: ARG002
        return None
