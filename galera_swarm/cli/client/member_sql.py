"""Opens SQL sessions on one particular member."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from galera_swarm.cli.client.outputs import Outputs, member_port
from providers.galera.errors import GaleraError
from providers.galera.sql import current_port, rows, sql
from providers.ssh import Session

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection


@contextmanager
def member_sql(
    server: Session,
    outputs: Outputs,
    member: str,
    password: str,
    *,
    for_scripts: bool = False,
    writes: bool = False,
) -> Iterator[SqlConnection]:
    """Yield root's connection to the member on this server. The options and errors are those of `sql`.

    The outputs are stale until an `up` that moves the ports has finished, so Docker is asked. If it gives no
    answer, the stored port may be a load balancer's, and lead to the writer.
    """
    (stored,) = (
        member_port(entry) for entry in outputs["database"]["endpoints"] if entry["member"] == member
    )
    port = current_port(server, stored)
    with sql(server, port, password, for_scripts=for_scripts, writes=writes) as connection:
        ((reached,),) = rows(connection, "SELECT @@wsrep_node_name")
        if reached != member:
            message = (
                f"port {port} on {server.name} leads to {reached} instead of {member}, because the members'"
                " ports are being moved; let `galera-swarm up` finish, or run it again"
            )
            raise GaleraError(message)
        yield connection
