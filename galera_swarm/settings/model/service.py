"""The base class through which each service describes itself to the generic checks."""

from functools import cache
from operator import attrgetter
from typing import Any, ClassVar

from pydantic.alias_generators import to_camel

from galera_swarm.settings.model.section import Section


class Service(Section):
    """The section of a service. The checks of ports, names, images, addresses, memory and quorums iterate
    over all services, so a new service only has to describe itself here.

    The constants name fields of the section, nested ones with a dot (`ports.dns`). A field `memory_mb` is the
    limit of each container.
    """

    IMAGES: ClassVar[tuple[str, ...]] = ("image",)
    PORTS: ClassVar[tuple[str, ...]] = ()
    """The fields with the ports that it opens on servers."""
    NAME: ClassVar[str] = ""
    """The field that names its services and volumes. If empty, they are named after the section."""
    COUNT: ClassVar[str] = ""
    """The field with its number of containers. If empty, there is one on every server."""
    VOTERS: ClassVar[str] = ""
    """Its voters in messages, in the plural."""

    enabled: bool = False
    """Run it."""

    def values(self, *fields: str) -> dict[str, Any]:
        """Return the values of these fields, by the keys that users write."""
        return {_key(field): attrgetter(field)(self) for field in fields}

    def in_use(self, *fields: str) -> dict[str, Any]:
        """Return the same as `values`, but nothing while the service is disabled."""
        return self.values(*fields) if self.enabled else {}

    def containers(self, servers: int) -> int:
        """Return the number of its containers on the overlay network in steady state."""
        return int(getattr(self, self.COUNT)) if self.COUNT else servers

    def carriers(self, servers: int) -> int:
        """Return how many servers, counted from the first, may run one of its containers."""
        return min(self.containers(servers), servers)

    @property
    def voters(self) -> int:
        """Return how many servers, counted from the first, vote in the service's own quorum."""
        return 0

    @property
    def keepers(self) -> int:
        """Return how many servers, counted from the first, hold a vote or a copy of its data."""
        return self.voters

    @property
    def public_ports(self) -> tuple[int, ...]:
        """Return the ports that answer on the public interface; none while it does not run."""
        return ()


@cache
def _key(field: str) -> str:
    return ".".join(to_camel(part) for part in field.split("."))
