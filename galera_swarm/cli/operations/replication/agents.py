"""Lets `cutover` and `recopy` run commands in the replication agent that is in charge (the holder).

A cluster that replicates from another server has an agent beside each member (services/replication).
"""

import shlex
import subprocess
from concurrent.futures import ThreadPoolExecutor

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.members import SSH_SECONDS, members_of
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError
from providers.containers import NOT_RUNNING, require_container
from providers.patience import NotYet, Patience
from providers.replication import PROGRAM, AgentReport, agent_name, holders_report, reach_agent

#: For another agent to take over.
_TAKEOVER_SECONDS = 20
_NOT_THE_HOLDER = 4
_SSH_FAILED = 255


class Agents:
    """The replication agents.

    They are located through the members, since an `up` that refused the source exported no output for them.
    """

    def __init__(self, outputs: Outputs) -> None:
        self._hosts = hosts(outputs)
        self._services = {member.server: agent_name(member.name) for member in members_of(outputs)}
        self._are_declared = "replication" in outputs

    def _ask(self, server: str) -> AgentReport:
        target, service = self._hosts[server].target(), self._services[server]
        return reach_agent(target, service, seconds=SSH_SECONDS, server=server)

    def holder(self) -> AgentReport | None:
        """Return the holder's report; None without agents. Raises OperationError if none is in charge."""

        def poll() -> AgentReport | NotYet | None:
            with ThreadPoolExecutor(len(self._services)) as pool:
                reports = list(pool.map(self._ask, self._services))
            if not self._are_declared and all(report.state == "absent" for report in reports):
                return None
            report = holders_report(reports)
            return report if report.server else NotYet("; ".join(report.problems))

        def give_up(reason: str) -> None:
            message = f"{reason}; see `galera-swarm status`"
            raise OperationError(message)

        return Patience(_TAKEOVER_SECONDS).until(poll, who="replication", gives_up=give_up)

    def required(self) -> AgentReport:
        """Return the report like `holder`, but raise OperationError if there are no agents."""
        if report := self.holder():
            return report
        message = "the stack does not replicate from another server: database.replicateFrom is not deployed"
        raise OperationError(message)

    def run(self, holder: AgentReport, *arguments: str) -> int:
        """Return a command's exit status. Its output goes to the terminal.

        The command survives a lost connection, except with `--attended` while it still only reads.
        """
        container = require_container(self._services[holder.server])
        script = f'{container}; exec docker exec -i "$c" {PROGRAM} {shlex.join(arguments)}'
        with (
            self._hosts[holder.server].openssh(script) as command,
            subprocess.Popen(command, stdin=subprocess.PIPE) as running,
        ):
            status = running.wait()
        if status in (NOT_RUNNING, _NOT_THE_HOLDER):
            message = "another member has just taken the replication over; nothing was changed, so try again"
            raise OperationError(message)
        if status > _NOT_THE_HOLDER:
            how = "connection to it was lost" if status == _SSH_FAILED else "agent was stopped"
            message = f"on {holder.server}, the {how}; `galera-swarm status` shows the outcome"
            raise OperationError(message)
        return status
