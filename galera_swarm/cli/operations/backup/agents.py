"""The client through which the backup and restore commands reach a deployed stack's backup agents.

An agent is a container beside each database member. `ask` runs a short query there, and `run` a long job,
which continues if the workstation disconnects; the next command reattaches to it. The agent's verb `look`
prints a job's state (`running` or its exit status), and then its output from a byte offset.
"""

import re
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any

from galera_swarm.cli.client.hosts import targets
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.services.backup.backup_agent.errors import OMITTED
from providers.backup_agent import ask_agent
from providers.patience import Patience
from providers.ssh import Completed, Session, SshError, Target, connect

_SSH_SECONDS = 20.0
#: The notes and warnings that a database server logs when it starts on restored data.
_STARTUP_NOISE = re.compile(r"\d{4}-\d\d-\d\d +\d+:\d\d:\d\d \d+ \[(Note|Warning)\]")
#: How long a job's server may be unreachable before the wait ends.
_LOST_SECONDS = 300.0
#: The jobs and queries that can read the repository of `backup.restoreFrom`.
_OF_SOURCE = re.compile(r"backups|windows|plan|fetch|find|(restore_)?uploads|extract-\w+")


def print_progress(text: str) -> None:
    """Print one line of progress."""
    print(printable(text), file=sys.stderr, flush=True)


@dataclass(kw_only=True)
class Agent:
    """A member's backup agent. Its SSH session is opened on first use, and reopened after it breaks."""

    member: str
    server: str
    service: str
    target: Target
    reads_source: bool = False
    """Whether it restores from the repository of `backup.restoreFrom`, and not from the stack's own."""
    _opened: list[Any] = field(default_factory=list)

    @property
    def session(self) -> Session:
        """Return the session to its server. Raises SshError."""
        if not self._opened:
            link = connect(self.target, deadline_seconds=_SSH_SECONDS)
            self._opened = [link, link.__enter__()]
        return self._opened[1]  # type: ignore[no-any-return]

    def close(self) -> None:
        """Close the session, if there is one."""
        if self._opened:
            link, self._opened = self._opened[0], []
            link.__exit__(None, None, None)

    def ask(self, question: str, *args: str) -> str:
        """Run a query. Raises OperationError with the agent's reason, or SshError."""
        done = self._do("ask", question, *args)
        if not done.ok:
            message = f"the agent of {self.member} on {self.server}: {done.stderr.strip() or done.reason()}"
            raise OperationError(printable(message))
        return done.stdout.strip()

    def run(self, job: str, *args: str, on_line: Callable[[str], object] = print_progress) -> list[str]:
        """Run a job, and pass its output lines to `on_line` until it ends. Raises OperationError if it fails.

        Returns the parts of its work that the job has left out.
        """
        self.start(job, *args)
        offset, last, missing = 1, "", []
        patience = Patience(_LOST_SECONDS)
        for number, _ in enumerate(patience.pauses()):
            try:
                done = self._do("look", job, str(offset))
            except SshError:
                self.close()
                continue
            patience.track("answers", number)
            state, _, text = done.stdout.partition("\n")
            complete = text if state != "running" else text[: text.rfind("\n") + 1]
            offset += len(complete.encode())
            for line in complete.split("\n"):
                if not line.strip() or _STARTUP_NOISE.match(line):
                    continue
                last = line.removeprefix("galera-swarm: ").strip()
                on_line(f"{self.member}: {last}")
                if last.startswith(OMITTED):
                    missing.append(printable(last.removeprefix(OMITTED)))
            if state == "0":
                return missing
            if state != "running":
                message = f"the agent of {self.member} failed: {last or done.reason()}"
                raise OperationError(printable(message))
        message = (
            f"{self.server} no longer answers; the job may still be running there: run the command again"
        )
        raise OperationError(message)

    def start(self, job: str, *args: str) -> None:
        """Start the job. Raises OperationError unless it is then running."""
        done = self._do("start", job, *args)
        if not done.ok:
            message = f"the agent of {self.member} on {self.server} cannot start the job: {done.reason()}"
            raise OperationError(message)

    def stop(self, job: str) -> None:
        """Interrupt a job, if its server answers."""
        with suppress(SshError):
            self._do("stop", job)

    def is_running(self, job: str) -> bool:
        """Return whether the job runs; False if its server does not answer."""
        try:
            return self._do("look", job, "1").stdout.startswith("running")
        except SshError:
            return False

    def _do(self, verb: str, name: str, *args: str) -> Completed:
        source = (
            ["--source"]
            if self.reads_source and verb in ("ask", "start") and _OF_SOURCE.fullmatch(name)
            else []
        )
        return ask_agent(self.session, verb, name, *source, *args, service=self.service)


@contextmanager
def agents_of(outputs: Outputs, *, reads_source: bool = False) -> Iterator[list[Agent]]:
    """Yield all agents, in the order of the members. Raises OperationError if the stack has none."""
    if not outputs.get("backup", {}).get("agents"):
        message = "backups are off; set backup.enabled: true and run `galera-swarm up`"
        raise OperationError(message)
    ssh_targets = targets(outputs)
    agents = [
        Agent(**entry, target=ssh_targets[entry["server"]], reads_source=reads_source)
        for entry in outputs["backup"]["agents"]
    ]
    try:
        yield agents
    finally:
        for agent in agents:
            agent.close()


def ask_any(agents: list[Agent], question: str, *args: str) -> str:
    """Return the first answer of any agent. Raises OperationError with every agent's reason."""
    reasons = []
    for agent in agents:
        try:
            return agent.ask(question, *args)
        except (SshError, OperationError) as exc:
            reasons.append(str(exc))
    message = f"no agent answers: {'; '.join(reasons)}"
    raise OperationError(message)


def active_agent(agents: list[Agent]) -> Agent:
    """Return the agent that would back up its member next. Raises OperationError as `ask_any`."""
    turn = ask_any(agents, "turn")
    if found := [agent for agent in agents if agent.member == turn]:
        return found[0]
    message = "no member is Synced; `galera-swarm status` shows why"
    raise OperationError(message)
