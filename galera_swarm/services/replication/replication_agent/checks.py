"""Checks, by only reading, that a source can be replicated (docs/reference/replication-sources.md).

The source is the server in `database.replicateFrom`, and `member` is a session on the cluster. The agent runs
these checks before the copy, periodically while it replicates, and before a cutover.
"""

from collections.abc import Sequence

from galera_swarm.services.agent_common.failed_check import FailedCheck

from .checks_catalog import occupied, read_schema
from .checks_facts import read_cluster, read_source
from .checks_rules import listed, server_findings, unfit_cluster
from .checks_schema import schema_findings
from .checks_settings import settings_findings
from .server import Server, is_stack, user_databases


def examine(source: Server, member: Server, wanted: Sequence[str]) -> list[FailedCheck]:
    """Return every problem at once, errors first. `wanted` names the databases, or is empty for all."""
    cluster = read_cluster(member)
    if unfit := unfit_cluster(cluster):
        return [unfit]
    findings = [
        *server_findings(read_source(source, wanted), cluster, wanted),
        *schema_findings(read_schema(source, member, wanted, cluster), is_stack=is_stack(source)),
        *settings_findings(source, member),
    ]
    return sorted(findings, key=lambda finding: finding.is_warning)


def collisions(source: Server, member: Server, wanted: Sequence[str]) -> list[FailedCheck]:
    """Report databases to be copied that are not empty on the cluster."""
    names = occupied(member).intersection(user_databases(source, wanted))
    text = (
        f"These databases are not empty on the cluster, and the copy overwrites nothing: {listed(names)}."
        " Drop them there with DROP DATABASE, or leave them out of database.replicateFrom.databases."
    )
    return [FailedCheck(text)] if names else []
