"""The seats of a homogeneous cluster. A seat is a server on which one task of a service may run."""

from collections.abc import Sequence
from dataclasses import dataclass

from components.infrastructure import ServiceHost
from providers.galera import seated_name


@dataclass(frozen=True, kw_only=True)
class MemberService:
    """One service of the cluster. hosts: its seats, the first one first. volume: None for ephemeral data."""

    service: str
    port: int
    hosts: Sequence[ServiceHost]
    volume: str | None


@dataclass(frozen=True, kw_only=True)
class Place:
    """A seat and its service (`of`). rank: its position among that service's seats, from 1."""

    of: MemberService
    host: ServiceHost
    rank: int

    @property
    def member(self) -> str:
        return seated_name(self.of.service, self.host.hostname)


def places_of(services: Sequence[MemberService]) -> list[Place]:
    """Return all seats, in the order in which they are filled."""
    return [
        Place(of=service, host=host, rank=rank)
        for service in services
        for rank, host in enumerate(service.hosts, 1)
    ]


SeatedService = MemberService  # The former name.
