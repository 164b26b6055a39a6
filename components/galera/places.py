"""The places of a Galera cluster in mode `homogeneous`, whose members are tasks of shared swarm services.

A place is a server on which one task of a service, and so one database member, may run.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from components.infrastructure import ServiceHost
from providers.galera import member_name


@dataclass(frozen=True, kw_only=True)
class MemberService:
    """One service of the cluster. hosts: its servers, in order. volume: None for ephemeral data."""

    service: str
    port: int
    hosts: Sequence[ServiceHost]
    volume: str | None


@dataclass(frozen=True, kw_only=True)
class Place:
    """A server (`host`) of a service (`of`). rank: its position among the service's servers, from 1."""

    of: MemberService
    host: ServiceHost
    rank: int

    @property
    def member(self) -> str:
        return member_name(self.of.service, self.host.hostname)


def places_of(services: Sequence[MemberService]) -> list[Place]:
    """Return all places, in the order in which they are filled."""
    return [
        Place(of=service, host=host, rank=rank)
        for service in services
        for rank, host in enumerate(service.hosts, 1)
    ]
