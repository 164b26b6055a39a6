"""`EngineStack`, through which `up`, `down` and the other commands run the Pulumi CLI on a stack."""

import io
import json
import os
import sys
import tempfile
from collections.abc import Mapping
from contextlib import redirect_stderr
from dataclasses import dataclass
from typing import Any

from galera_swarm.cli.client.pulumi import pulumi
from galera_swarm.cli.client.state_file import checkpoint_file, latest, state_directory
from galera_swarm.cli.operations.deploy.display import failure, run_verbosely, run_with_progress
from galera_swarm.cli.operations.deploy.events import RunEvents
from galera_swarm.cli.operations.deploy.processes import supervise
from galera_swarm.cli.operations.deploy.recovery import (
    recover,
    stacks_with_resources,
    take_back,
)
from galera_swarm.cli.operations.deploy.stack_config import effective_config, project_directory
from galera_swarm.workstation.checkout import ROOT, stack_config
from galera_swarm.workstation.environment import (
    OVERRIDE,
    TAKING_ALL_AWAY,
    backend_url,
    checkout_backend,
    for_the_engine,
    is_local,
    program_lists_servers,
    stack_environment,
)
from galera_swarm.workstation.errors import ToolError, of_another_user
from galera_swarm.workstation.progress import step
from galera_swarm.workstation.stack_endpoint import lists_servers
from providers.lock.plain_run import SUPERVISED

#: If this variable holds a stack's name, a new state may replace a lost one although the servers exist.
NEW_STATE = "GALERA_SWARM_NEW_STATE"
#: The Docker provider opens an SSH connection for each parallel operation, and by default sshd drops some
#: from the tenth on. The program raises that limit only on servers that it has ordered.
_PARALLEL = ("--parallel", "8")


@dataclass(frozen=True, kw_only=True)
class EngineStack:
    """A stack, with the environment variables that Pulumi needs for it.

    local: its servers run in the sandbox, this machine's imitation of SoftLayer.
    in_checkout: its state is in the project's `.pulumi-state` directory.
    """

    name: str
    local: bool
    in_checkout: bool
    environment: dict[str, str]

    @classmethod
    def open(cls, name: str) -> EngineStack:
        """Find out where the stack's state and cloud are, without creating the stack.

        Raises ToolError if the state is in the checkout but a later login points elsewhere, or if this user
        may not read it.
        """
        _refuse_another_backend(name)
        try:
            environment = stack_environment(name)
        except PermissionError as exc:
            raise of_another_user(exc) from exc
        return cls(
            name=name,
            local=is_local(name),
            in_checkout=backend_url(name) == checkout_backend(),
            environment=for_the_engine(environment),
        )

    @property
    def has_existing_servers(self) -> bool:
        """Return whether the servers are the user's own machines (`servers.existing`), not ordered ones."""
        return lists_servers(stack_config(self.name)) or program_lists_servers(self.name)

    def exists(self) -> bool:
        """Return whether the backend knows the stack."""
        directory = state_directory(self.environment.get("PULUMI_BACKEND_URL"))
        if directory is not None:
            return checkpoint_file(directory, self.name) is not None
        known = json.loads(self.ask("stack", "ls", "--json"))
        return any(entry["name"].split("/")[-1] == self.name.split("/")[-1] for entry in known)

    def ensure(self) -> None:
        """Create the stack if the backend does not know it. The program refuses a second state."""
        if self.exists():
            return
        if self.in_checkout:
            effective_config(self.name)
        try:
            self.create()
        except ToolError as exc:  # as in a clone, which lacks the passphrase
            remedy = f"if the stack is deployed already: galera-swarm recover-state --stack {self.name}"
            raise ToolError(exc.problem, remedy) from exc

    def create(self) -> None:
        """Create the stack, without any check."""
        where = ("--cwd", str(project_directory())) if self.in_checkout else ()
        self.ask("stack", "init", self.name, "--no-select", *where)

    def resources(self) -> list[dict[str, Any]]:
        """Return the resources of the state."""
        exported = json.loads(self.ask("stack", "export", "--stack", self.name))
        return list((exported.get("deployment") or {}).get("resources") or [])

    def needs(self) -> list[str]:
        """Return the stack's images and operating systems, as options for `sandbox up`.

        Raises ToolError when its configuration has problems.
        """
        from galera_swarm.settings.validation import checked

        with redirect_stderr(io.StringIO()) as problems:  # Pulumi's run prints the warnings
            settings = checked(self.name, ROOT, io.StringIO(self.state()))
        if settings is None:
            raise ToolError(problems.getvalue().strip())
        systems = dict.fromkeys(f"--os={server.os}" for server in settings.servers if server.os)
        return [*(f"--image={image}" for image in settings.images), *systems]

    def recover(self) -> None:
        """Clear the lock, helper processes and pending operations that a killed Pulumi run left behind."""
        recover(self.name, self.environment)

    def take_back(self) -> None:
        """Prepare the state so that the next `up` can revert an unfinished change."""
        take_back(self.name, self.environment, self.config_options(), self.deployment())

    def change(
        self, verb: str, *options: str, verbose: bool = False, events: RunEvents | None = None
    ) -> Mapping[str, int]:
        """Run `pulumi VERB` with progress; returns the changes by operation.

        Raises ToolError with the causes when it fails. After Ctrl-C Pulumi finishes its running steps and
        saves the state; a second Ctrl-C ends it at once. With the published language host, steps that need
        the program's SSH agent or tunnel fail instead. `events` receives what Pulumi reports.
        """
        command = ["pulumi", verb, "--stack", self.name, *self.config_options(), *options]
        command += ["--yes", "--skip-preview", "--suppress-outputs"] * (verb != "preview")
        if verb in ("refresh", "destroy") or self.has_existing_servers:
            command += _PARALLEL
        # SUPERVISED tells the program that this command holds the lock. TAKING_ALL_AWAY lets it skip the
        # graceful departure of unreachable servers from the swarm.
        environment = {**self.environment, SUPERVISED: "1", **(TAKING_ALL_AWAY if verb == "destroy" else {})}
        events = events or RunEvents()
        if verbose:
            events.on_change()  # the events of such a run are read only after its end
            command += ["--non-interactive", "--suppress-progress"] * (not sys.stdout.isatty())
            status = run_verbosely(command, environment, events)
        else:
            status = run_with_progress([*command, "--non-interactive"], environment, events)
        if status != 0:
            raise ToolError(failure(verb, self.name, events))
        return events.changes

    def plan(self) -> dict[str, Any]:
        """Return what the next `up` would do, in the form of `pulumi preview --json`. Raises ToolError."""
        command = [
            "pulumi",
            "preview",
            "--json",
            "--stack",
            self.name,
            "--non-interactive",
            *self.config_options(),
        ]
        lines: list[str] = []
        with step("Previewing", 10), tempfile.TemporaryFile("w+", errors="replace") as file:
            status = supervise(command, self.environment, lines.append, stderr=file)
            file.seek(0)
            stderr = file.read()
        try:
            plan: dict[str, Any] = json.loads("".join(lines))
        except json.JSONDecodeError:
            plan = {}
        if status != 0 or not plan:
            events = RunEvents()
            diagnostics = [
                json.dumps({"diagnosticEvent": diagnostic}) for diagnostic in plan.get("diagnostics", ())
            ]
            for line in [*(diagnostics if plan else lines), *stderr.splitlines()]:
                events.read(line)
            raise ToolError(failure("preview", self.name, events))
        sys.stderr.write(stderr)
        return plan

    def ask(self, *words: str) -> str:
        """Return the output of a short Pulumi command. Raises ToolError."""
        return pulumi(self.environment, *words)

    def state(self) -> str:
        """Return the state as JSON, read from its file if it has one; `{}` for a stack without a state."""
        directory = state_directory(self.environment.get("PULUMI_BACKEND_URL"))
        file = checkpoint_file(directory, self.name) if directory else None
        if file is not None:
            return file.read_text("utf-8")
        return self.ask("stack", "export", "--stack", self.name) if self.exists() else "{}"

    def deployment(self) -> dict[str, Any]:
        """Return the state's resources, pending operations and manifest.

        The result is empty for a stack without a state.
        """
        directory = state_directory(self.environment.get("PULUMI_BACKEND_URL"))
        if directory is not None:
            file = checkpoint_file(directory, self.name)
            return latest(json.loads(file.read_bytes())) if file else {}
        try:
            return json.loads(self.ask("stack", "export", "--stack", self.name)).get("deployment") or {}
        except ToolError as exc:
            if "no stack named" in exc.problem:
                return {}
            raise

    def config_options(self) -> list[str]:
        """Return the options that point Pulumi at its working copy of the stack file, if it has one."""
        return ["--config-file", str(effective_config(self.name))] if self.in_checkout else []


def _refuse_another_backend(name: str) -> None:
    """Refuse a second, empty state for a deployed stack: it would forget the servers or order them again."""
    backend = backend_url(name)
    directory = state_directory(checkout_backend())
    if backend == checkout_backend() or os.environ.get(OVERRIDE) or directory is None:
        return
    if name in stacks_with_resources(directory):
        message = (
            f"the state of stack {name} is in this checkout (.pulumi-state), but your Pulumi login points to"
            f" {backend or 'the backend you are logged in to'} ({OVERRIDE}=login, if it moved there)"
        )
        raise ToolError(message, f"export {OVERRIDE}=file")
