"""Collects the `Report` behind `galera-swarm status`, and decides whether the stack is healthy."""

import dataclasses
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, date, datetime
from typing import Any

from galera_swarm.cli.client.declared import read_declared
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.status import checks, consistency
from galera_swarm.cli.status.applications import application_warnings
from galera_swarm.cli.status.certificates import certificates
from galera_swarm.cli.status.cluster import is_whole
from galera_swarm.cli.status.costs import ask_costs
from galera_swarm.cli.status.faults import stack_faults
from galera_swarm.cli.status.live import StackNow, ask_stack
from galera_swarm.cli.status.servers import diagnosed
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.workstation.errors import ToolError

#: In `problems`: the members are not all Synced in the one Primary component of the recorded cluster.
MEMBERS = "members"
#: The members differ, or one was voted out and nobody has acknowledged it.
CONSISTENCY = "consistency"
#: The members differ in an object that carries privileges.
SECURITY = "security"
#: The swarm has no leader.
SWARM = "swarm"
#: A DDL statement blocks the writes.
SCHEMA_CHANGE = "schemaChange"
#: Writes do not commit, or that cannot be checked.
WRITES = "writes"
#: The members cannot be compared, or have not been for too long.
CHECKS = "checks"
#: A member has used up a server-wide limit.
LIMITS = "limits"
#: A certificate of the stack has expired.
CERTIFICATES = "certificates"


@dataclass(frozen=True, kw_only=True)
class Report:
    """A stack's outputs, and what its servers answered."""

    stack: str
    outputs: Outputs
    now: StackNow

    @property
    def problems(self) -> list[str]:
        """Return what makes the stack unhealthy: the constants above, and the names of failing services."""
        shown = zip(VIEWS, self.now.shown, strict=False)
        failing = [view.name for view, rows in shown if rows and view.fails(rows)]
        failing += [*stack_faults(self.now), *[CHECKS] * bool(checks.lapse(self.now.checked))]
        issued = certificates(self.outputs, self.now.certificates)
        if any(certificate.state(datetime.now(UTC)) == "expired" for certificate in issued):
            failing.append(CERTIFICATES)
        if checks.shortage(self.now.checked):
            failing.insert(0, LIMITS)
        if checks.problem(self.now.checked):
            failing.insert(0, WRITES)
        if self.now.schema_change:
            failing.insert(0, SCHEMA_CHANGE)
        if self.now.lacks_leader:
            failing.insert(0, SWARM)
        if consistency.suspects(self.now.findings):
            failing.insert(0, SECURITY)
        if consistency.problems(self.now.findings):
            failing.insert(0, CONSISTENCY)
        are_synced = is_whole(self.outputs.get("database", {}), self.now.members)
        return failing if are_synced else [MEMBERS, *failing]


def collect(stack: DeployedStack) -> Report:
    """Query Pulumi, the servers and the cloud account. Raises ToolError when nothing is deployed."""
    with ThreadPoolExecutor(max_workers=2) as pool:
        config = pool.submit(_config, stack)
        outputs = stack.outputs()
        costs = pool.submit(lambda: ask_costs(_cloud(config.result()), outputs))
        now = diagnosed(outputs, ask_stack(outputs, read_declared(stack)))
        warnings = (*now.upkeep, *application_warnings(now))
        now = dataclasses.replace(now, costs=costs.result(), upkeep=warnings)
    if not isinstance(sections := config.result(), str):
        from galera_swarm.cli.status.upkeep import upkeep

        concerns = upkeep(sections, now, date.today(), outputs)
        now = dataclasses.replace(now, upkeep=(*now.upkeep, *concerns))
    return Report(stack=stack.name, outputs=outputs, now=now)


def _config(stack: DeployedStack) -> dict[str, Any] | str:
    """Return the configuration, or why it cannot be read; the status is still useful without it."""
    try:
        sections = stack.config()
    except ToolError as exc:
        return exc.problem
    import galera_swarm.cli.status.upkeep  # noqa: F401 - takes half a second to load, which overlaps with the queries here

    return sections


def _cloud(sections: dict[str, Any] | str) -> dict[str, Any] | str:
    return sections if isinstance(sections, str) else sections.get("cloud", {})
