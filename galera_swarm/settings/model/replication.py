"""`database.replicateFrom`: the server or stack that the cluster copies and follows until a cutover."""

from typing import Annotated

from pydantic import AfterValidator, BeforeValidator, Field, SecretStr

from galera_swarm.settings.model.section import Section
from galera_swarm.settings.pasted_text import as_written

_REQUIRED = Field(json_schema_extra={"required": True})


def _one_or_more(value: object) -> object:
    return (value,) if isinstance(value, str) else tuple(value) if isinstance(value, list) else value


class ReplicationSource(Section):
    """A MariaDB or MySQL server, or another stack."""

    host: Annotated[tuple[str, ...], BeforeValidator(_one_or_more), _REQUIRED] = ()
    """Its address as the servers reach it; or a list, such as another stack's load balancers.
    """

    port: Annotated[int, Field(ge=1, le=65535)] = 3306
    """Its SQL port; for another stack, that stack's `loadBalancer.writerPort`."""

    user: Annotated[str, _REQUIRED] = ""
    """The account for the copy, the replication and the cutover."""

    password: Annotated[SecretStr, _REQUIRED] = SecretStr("")
    """Its password."""

    databases: tuple[str, ...] = ()
    """The databases to copy and follow; by default all but the system's."""

    authority: Annotated[str, AfterValidator(as_written), _REQUIRED] = ""
    """The CA certificate in PEM that verifies the source. With `none`, TLS is used if offered, unverified."""

    @property
    def trusted(self) -> str:
        """Return the CA certificate; empty if the source is not verified."""
        return "" if self.authority == "none" else self.authority
