"""Judges whether `patch`, `rejoin` or `drill` may take a server or member down: every quorum must be whole.

The result is a `Readiness`, whose `obstacles` are the reasons to wait.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.readiness import Readiness
from galera_swarm.cli.status import aerospike, balancers, consul, etcd_members, replication
from galera_swarm.cli.status.cluster import faults
from galera_swarm.cli.status.live import StackNow, ask_stack
from galera_swarm.cli.status.report import Report
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.cli.status.view import View
from galera_swarm.workstation.errors import ToolError
from providers.replication import holders_report


class Watch:
    """Checks a stack repeatedly. A swarm service is required only once it was seen complete."""

    def __init__(self, outputs: Outputs) -> None:
        self._outputs = outputs
        self._complete: set[str] = set()

    def readiness(self, out: str | None) -> Readiness:
        """Query the stack and judge it. `out` is a server that is drained already, and need not serve."""
        return self.judge(ask_stack(self._outputs), out)

    def without(self, server: str) -> Sequence[str]:
        """Return what is wrong with the other servers. The server itself is not asked, since it may hang."""
        access = self._outputs["access"]
        others = [host for host in access["hosts"] if host["hostname"] != server]
        now = ask_stack({**self._outputs, "access": {**access, "hosts": others}})
        names = {host.get("nodeId") or host["hostname"] for host in others}
        nodes = tuple(node for node in now.nodes if names & {node["ID"], node["Hostname"]})
        return self.judge(replace(now, nodes=nodes), server).obstacles

    def fitness(self, stack: str) -> Readiness:
        """Judge the readiness for a drill, where whatever fails `status` is an obstacle too.

        Raises ToolError for a standby.
        """
        now = ask_stack(self._outputs)
        agents = dict(zip(VIEWS, now.shown, strict=False)).get(replication.VIEW)
        if now.is_read_only or (agents and holders_report(agents).state != "detached"):
            message = f"stack {stack} is read-only or follows another database, so a drill cannot write to it"
            raise ToolError(message, "run the drill on the primary, or after `galera-swarm cutover`")
        ready, problems = self.judge(now, None), Report(stack=stack, outputs=self._outputs, now=now).problems
        failing = [f"status reports a problem with {name}" for name in problems]
        # Without `worked`, the progress of a state transfer does not extend the caller's wait.
        return replace(ready, obstacles=ready.obstacles or failing, worked=())

    def judge(self, now: StackNow, out: str | None) -> Readiness:
        """Judge a status that was already collected."""
        rows = {
            view: [row for row in shown if row.server != out]
            for view, shown in zip(VIEWS, now.shown, strict=False)
            if view in _JUDGED
        }
        members = [member for member in now.members if member.server != out]
        obstacles = [
            *now.problems,
            *(f"{member.member} is {member.state}" for member in members if member.state != "Synced"),
            *(faults(self._outputs["database"], members) if members else ()),
            *self._of_swarm(now, out),
            *self._of_services(rows, is_complete=out is None),
        ]
        fronts = rows.get(balancers.VIEW, ())
        writers = {front.writer for front in fronts}
        return Readiness(
            obstacles=obstacles,
            worked=[member.worked for member in members if all(member.worked)],
            writer=next((member.server for member in members if member.member in writers), None),
            virtual_ip=next((front.server for front in fronts if front.virtual_ip), None),
        )

    def _of_swarm(self, now: StackNow, out: str | None) -> Iterator[str]:
        if not now.nodes:
            yield "the swarm has no leader"
        names = {host.get("nodeId"): host["hostname"] for host in self._outputs["access"]["hosts"]}
        for node in now.nodes:
            name = names.get(node["ID"], node["Hostname"])
            states = (node["Status"], node["Availability"], node["ManagerStatus"])
            wrong = [state for state in states if state not in ("Ready", "Active", "Leader", "Reachable", "")]
            if wrong and name != out:
                yield f"the swarm node {name} is {' and '.join(wrong)}"
        for service in now.services:
            running, _, wanted = service["Replicas"].split()[0].partition("/")
            if running == wanted:
                self._complete.add(service["Name"])
            elif service["Name"] in self._complete and out is None:
                yield f"the service {service['Name']} runs {running} of {wanted} containers"

    def _of_services(self, rows: Mapping[View, Sequence[Any]], *, is_complete: bool) -> Iterator[str]:
        for member in rows.get(etcd_members.VIEW, ()):
            if etcd_members.VIEW.fails([member]) or member.state not in ("leader", "follower"):
                yield f"the etcd member {member.member} is not healthy ({member.state})"
        for agent in rows.get(consul.VIEW, ()):
            lacks_voter = is_complete and agent.voters < len(self._outputs["consul"]["servers"])
            if consul.VIEW.fails([agent]) or lacks_voter:
                yield f"Consul on {agent.server} lacks a leader or a voter"
        nodes = rows.get(aerospike.VIEW, ())
        for node in nodes:
            if not node.is_in_cluster_of(len(nodes)) or node.to_move != "0":
                yield f"the Aerospike node {node.node} has not joined, or is migrating partitions"
        fronts = rows.get(balancers.VIEW, ())
        for front in fronts:
            if front.state != "up" or (is_complete and front.writer == "none"):
                yield f"the load balancer on {front.server} has no writer ({front.state})"
        if is_complete:
            yield from balancers.virtual_ip_faults(fronts)


_JUDGED = (etcd_members.VIEW, consul.VIEW, aerospike.VIEW, balancers.VIEW)
