"""The repair with which `up` replaces the short-lived node certificates of a running swarm."""

from collections.abc import Iterator, Sequence

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.members import SSH_SECONDS
from galera_swarm.cli.client.server_faults import Diagnosis
from galera_swarm.cli.operations.repair.nodes import Resource
from galera_swarm.cli.operations.repair.plan import Repair
from providers.ssh import connect
from providers.swarm import node_certificates

_SWARM = "pulumi-python:dynamic/swarm:SwarmInit"


def can_lengthen(diagnosis: Diagnosis) -> bool:
    """Return whether the certificates are short-lived, and every node is there to get a new one."""
    nodes = diagnosis.swarm.nodes
    return (
        node_certificates.are_short_lived(diagnosis.swarm.cluster)
        and all(node.state == "ready" for node in nodes)
        # A dead node stays ready for three heartbeats.
        and diagnosis.surveys.keys() == hosts(diagnosis.outputs).keys()
        and not diagnosis.faults()
    )


def certificate_repair(diagnosis: Diagnosis, resources: Sequence[Resource]) -> Repair:
    """Return the repair. Its refresh records the new join tokens.

    It follows Pulumi's run, because a newer Docker may be unable to join after it (see `needs_alpn`).
    """

    def lengthen() -> Iterator[str]:
        yield "replacing the swarm's node certificates"
        manager = hosts(diagnosis.outputs)[str(diagnosis.manager)]
        with connect(manager.target(), deadline_seconds=SSH_SECONDS) as session:
            node_certificates.lengthen(session)

    return Repair(
        fault="the swarm's node certificates last only 90 days",
        action="they are replaced by ones for ten years, and nothing restarts",
        carry_out=lengthen,
        refresh=[resource["urn"] for resource in resources if resource["type"] == _SWARM],
        is_last=True,
    )
