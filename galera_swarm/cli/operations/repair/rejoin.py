"""`galera-swarm rejoin`: resets a broken server's Docker and swarm state, so that `up` can join it again.

The volumes stay, so the member's own recovery rules decide between its data and an SST. No progress is
recorded: every step can be repeated, and an interrupted run starts again from the first.
"""

import json
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from components.host.engine import reset_script
from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.members import SSH_SECONDS, query
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.readiness import fragile, irreplaceable
from galera_swarm.cli.client.server_faults import RUNBOOK, Diagnosis
from galera_swarm.cli.client.server_survey import Survey, survey
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.last_copy import volatile_data
from galera_swarm.cli.operations.repair.nodes import resources_of
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.settings.last_copy import judge_restart
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.progress import print_message, step
from providers.patience import NotYet, Patience
from providers.restart_check import RECOVERY_SECONDS
from providers.ssh import SshError, connect

#: The recorded commands that run again, by the purpose in their command line (components/host/component.py).
_REPEATED = {
    "preparation": "preparing the host",
    "engine-settings": "applying Docker's settings",
    "images": "pulling missing images",
}
#: A member may take 25 minutes to shut down.
_STEP_SECONDS = 3600


@dataclass(frozen=True, kw_only=True)
class Rejoin:
    """Resets a server so that it can join again.

    health: returns what is wrong with the other servers' members and quorums.
    """

    stack: DeployedStack
    outputs: Outputs
    host: Host
    health: Callable[[], Sequence[str]]
    reset_docker: bool = False
    erase_disk: bool = False

    def consequences(self) -> Iterator[str]:
        """Yield what the operator has to agree to."""
        yield f"Docker and its containers stop on {self.host.name}, and its swarm state is deleted."
        if self.reset_docker:
            yield "All Docker images and networks there are deleted, also those that are not the stack's."
        if not self.erase_disk:
            yield "Its volumes and backups are kept."
            return
        yield "If its data disk cannot be mounted, the disk is erased with all its volumes. The database is"
        yield "copied from another member. Uploads, metrics and your own volumes on that disk are lost."
        if services := {
            *fragile(self.outputs)[self.host.name],
            *["Aerospike"] * ("aerospike" in self.outputs),
        }:
            yield f"That disk may also hold the only copy of data of {' and '.join(sorted(services))}."
        if (place := self.outputs.get("backup", {}).get("place", "")).startswith(f"{self.host.name}:"):
            yield f"The backups in {place} are lost too if that directory is on the data disk."
            if mirror := self.outputs["backup"].get("mirror"):
                yield f"Then set backup.to.server to {mirror['server']}, which has their mirror."

    def check(self) -> Survey:
        """Return the server's inspected state. Raises ToolError unless the stack can do without it."""
        name = self.host.name
        if needing := irreplaceable(self.outputs, name):
            message = f"{' and '.join(needing)} cannot do without {name}; nothing was changed"
            raise ToolError(message, f"see {RUNBOOK}")

        def refuse(reason: str) -> Survey:
            message = f"{name} cannot rejoin now: {printable(reason)}; nothing was changed"
            raise ToolError(message, f"galera-swarm status --stack {self.stack.name}, and {RUNBOOK}")

        # A backup desyncs its member for a moment.
        return Patience(RECOVERY_SECONDS).until(
            self._poll_survey, who=name, gives_up=refuse, passing=(SshError,)
        )

    def _poll_survey(self) -> Survey | NotYet:
        servers = hosts(self.outputs)
        with ThreadPoolExecutor() as pool:
            surveys = dict(zip(servers, pool.map(_survey, servers.values()), strict=True))
        own = surveys.pop(self.host.name)
        others = Diagnosis(self.outputs, surveys)
        obstacles = [f"{fault.server}: {fault.text}" for fault in others.faults()]
        obstacles += self.health() if others.manager else ["the other servers have no swarm leader"]
        obstacles = obstacles or [*self._only_here(own, others.swarm)]
        return NotYet("; ".join(obstacles)) if obstacles else own

    def _only_here(self, own: Survey, swarm: Survey) -> Iterator[str]:
        """Yield what the server has, or may have, that the others lack."""
        if not own.root:
            yield "it is not prepared for this stack, or a filesystem of its system is not mounted"
        if own.services and own.local and swarm.local and own.local.swarm_id != swarm.local.swarm_id:
            yield f"it manages another swarm, which has the services {', '.join(own.services)}"
        size = sum(len(host.members) for host in hosts(self.outputs).values())
        for member, service in self.host.members.items() if own.local else ():
            answer = query(self.host, service)
            if answer.serves and int(answer.facts["wsrep_cluster_size"]) < size:
                yield f"{member} is Primary apart from the others, and may have writes that they lack"
        if refusal := judge_restart(volatile_data(self.stack, self.outputs), [self.host.name]).refusal:
            yield f"stopping its containers {refusal}"

    def reset(self) -> None:
        """Check the other servers, and reset this one. Raises ToolError."""
        name, root, commands = self.host.name, self.check().root, self._recorded_commands()
        script = reset_script(name, root, stores=self.reset_docker, disk=self.erase_disk)
        again = f"galera-swarm rejoin --server {name} --stack {self.stack.name}"
        self._run("stopping and resetting Docker", "bash -s", script, f"follow that advice; then: {again}")
        for doing, command, stdin in commands:
            advice = f"correct that; then: {again} (with --reset-docker if Docker's own files are damaged)"
            self._run(doing, command, stdin, advice)
        leave = "docker info -f '{{.Swarm.LocalNodeState}}' | grep -qx inactive || docker swarm leave --force"
        tasks = "docker ps -aq --filter label=com.docker.swarm.task | xargs -r docker rm -f"
        self._run("removing its former tasks", "sh -e", f"{leave}\n{tasks}\n", f"{again} --reset-docker")
        print_message(f"{name} is reset; `up` now joins it to the swarm")

    def _recorded_commands(self) -> list[tuple[str, str, str]]:
        """Return the commands that prepared the server, from the state.

        Pulumi cannot repeat them itself: its run needs a Docker that answers.
        """
        own = resources_of(self.host.name, self.stack.resources(show_secrets=True))
        commands = [
            (doing, command, _plain(inputs["stdin"]))
            for purpose, doing in _REPEATED.items()
            for inputs in (resource["inputs"] for resource in own)
            if f": galera-swarm {purpose};" in (command := _plain(inputs.get("create", "")))
        ]
        if not commands:
            message = f"the state records no preparation of {self.host.name}; nothing was changed"
            raise ToolError(message, f"galera-swarm up --stack {self.stack.name}")
        return commands

    def _run(self, doing: str, command: str, stdin: str, remedy: str) -> None:
        with step(f"{self.host.name}: {doing}"):
            with connect(self.host.target(), deadline_seconds=SSH_SECONDS) as session:
                done = session.run(command, stdin=stdin, timeout_seconds=_STEP_SECONDS)
            if not done.ok:
                lines = [f"{doing} failed on {self.host.name}:", *done.stderr.splitlines()[-18:]]
                raise ToolError("\n  ".join(map(printable, lines)), remedy)


def _survey(host: Host) -> Survey:
    with connect(host.target(), deadline_seconds=SSH_SECONDS) as session:
        return survey(session)


def _plain(value: Any) -> str:
    return value if isinstance(value, str) else str(json.loads(value["plaintext"]))
