"""Runs the checks of server_checks.py on the servers' surveys (their disks, Docker and swarm). No I/O.

`status` and `doctor` print the findings, `up` repairs some of them, and `rejoin` requires that no other
server is broken.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.readiness import irreplaceable
from galera_swarm.cli.client.server_checks import CHECKS
from galera_swarm.cli.client.server_clocks import Clock
from galera_swarm.cli.client.server_findings import RUNBOOK, Fault, Remedy, Server
from galera_swarm.cli.client.server_survey import Survey
from galera_swarm.cli.client.server_swarm_checks import PATCHING_LABEL, needs_restart
from providers.swarm.docker_view import SERVER_LABEL, Node

__all__ = ["PATCHING_LABEL", "RUNBOOK", "Diagnosis", "Fault", "Remedy", "needs_restart"]


@dataclass(frozen=True)
class Diagnosis:
    """The result of checking all servers. surveys: what each reachable server reported, by its name."""

    outputs: Outputs
    surveys: Mapping[str, Survey]

    @property
    def manager(self) -> str | None:
        """Return a manager of the stack's swarm.

        That is the manager that reaches the most of the stack's nodes, since a server may have formed its own
        swarm. The result is None if no manager has a leader.
        """
        views = {name: survey.nodes for name, survey in self.surveys.items()}
        ours = {name: sum(n.reachable and SERVER_LABEL in n.labels for n in views[name]) for name in views}
        return max((name for name in views if views[name]), key=ours.__getitem__, default=None)

    @property
    def swarm(self) -> Survey:
        """Return that manager's survey; an empty one without a leader."""
        return self.surveys[self.manager] if self.manager else Survey()

    @property
    def clocks(self) -> tuple[Clock, ...]:
        """Return the clocks that the servers showed."""
        return tuple(Clock(name, seen.ahead) for name, seen in self.surveys.items() if seen.ahead is not None)

    def node_id(self, server: str) -> str:
        """Return the node that a server reports as its own."""
        local = self.surveys[server].local
        return local.node_id if local else ""

    def leads_another_swarm(self, server: str) -> bool:
        """Return whether a server has a leader although it is apart from the stack's other managers."""
        own = self.surveys.get(server, Survey()).nodes
        reached = ({node.node_id for node in nodes if node.reachable} for nodes in (own, self.swarm.nodes))
        return bool(own) and server != self.manager and not set.intersection(*reached)

    def nodes_of(self, server: str) -> list[Node]:
        """Return a server's present and former nodes, but never a node that another server runs as."""
        ids = {self.node_id(server), self._recorded(server)}
        addresses = {entry["privateIp"] for entry in self.outputs["servers"] if entry["hostname"] == server}
        ids |= {node.node_id for node in self.swarm.nodes if node.address.rpartition(":")[0] in addresses}
        others = {self.node_id(name) for name in self.surveys if name != server}
        own = (node for node in self.swarm.nodes if node.node_id in ids or node.server == server)
        return [node for node in own if node.node_id not in others]

    def findings(self) -> list[Fault]:
        """Return everything that is wrong, by server and gravest first.

        `rejoin` is not advised where it is certain to refuse.
        """
        found = [fault for name in self.surveys for fault in self._check(name)]
        resets = [fault for fault in found if fault.remedy in (Remedy.REJOIN, Remedy.RESET)]
        if len(resets) == 1 and self.manager and not irreplaceable(self.outputs, resets[0].server):
            return found
        return [
            replace(fault, remedy=Remedy.BY_HAND, fix=Remedy.BY_HAND.value) if fault in resets else fault
            for fault in found
        ]

    def faults(self) -> list[Fault]:
        """Return the findings of broken servers, at most one for each."""
        return [fault for fault in self.findings() if fault.is_broken]

    def _recorded(self, server: str) -> str | None:
        return next(
            host.get("nodeId") for host in self.outputs["access"]["hosts"] if host["hostname"] == server
        )

    def _check(self, name: str) -> list[Fault]:
        node = next((node for node in self.swarm.nodes if node.node_id == self.node_id(name)), None)
        server = Server(
            name=name,
            seen=self.surveys[name],
            has_leader=bool(self.manager),
            node=node,
            tasks=[task for task in self.swarm.tasks if node and task.node_id == node.node_id],
            role="manager" if name in self.outputs.get("swarm", {}).get("managers", ()) else "worker",
            recorded_node=self._recorded(name),
        )
        found = [
            fault
            for check in CHECKS
            if (server.seen.root or check.topic == "checks") and (fault := check.run(server))
        ]
        consequences = [fault for fault in found if fault.is_broken][1:]
        return [fault for fault in found if fault not in consequences]
