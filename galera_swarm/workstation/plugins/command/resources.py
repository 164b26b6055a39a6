"""Creates, updates and deletes each resource type of our substitute for Pulumi's plugin `command`."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

from galera_swarm.workstation.plugins.command import copying, files, local, remote
from galera_swarm.workstation.plugins.command.cancellation import Cancellation
from galera_swarm.workstation.plugins.command.errors import CommandError
from galera_swarm.workstation.plugins.command.output import (
    Capture,
    Redactor,
    Stream,
    as_outputs,
    logged_streams,
)
from galera_swarm.workstation.plugins.command.values import UNKNOWN, Properties, reveal


@dataclass(frozen=True, kw_only=True)
class Operation:
    """One call from Pulumi on one resource: how to cancel it, and where its log lines go."""

    cancellation: Cancellation
    log: Callable[[str], None]


class Resource(Protocol):
    """What the server needs from a resource type. States and inputs keep their secrets tagged."""

    def problems(self, inputs: Properties) -> dict[str, str]:
        """Return the problems of the inputs by name, beyond what the schema checks."""

    def preview(self, inputs: Properties, state: Properties | None) -> Properties:
        """Return the expected state, with unknowns for whatever only a run can determine."""

    def create(self, inputs: Properties, operation: Operation) -> Properties:
        """Create the resource, and return its state."""

    def update(self, state: Properties, inputs: Properties, operation: Operation) -> Properties:
        """Update the resource, and return its state."""

    def delete(self, state: Properties, operation: Operation) -> None:
        """Delete the resource."""


class Runner(Protocol):
    """Runs a command line somewhere and waits; raises CommandError when it fails."""

    def __call__(
        self,
        command: str,
        properties: Properties,
        previous: dict[str, str],
        capture: Capture,
        cancellation: Cancellation,
    ) -> None: ...


@dataclass(frozen=True)
class Command:
    """`command:remote:Command` and `command:local:Command`."""

    runner: Runner
    is_remote: bool

    def problems(self, _inputs: Properties) -> dict[str, str]:
        """Return no problems, since the schema's checks are sufficient."""
        return {}

    def preview(self, inputs: Properties, state: Properties | None) -> Properties:
        """Return the planned outputs.

        Output is unknown until the command has run; it stays as it is when none will run.
        """
        command = inputs.get("create") if state is None else inputs.get("update", inputs.get("create"))
        if command is None:
            return inputs | _outputs_of(state or {"stdout": "", "stderr": ""})
        return inputs | {"stdout": UNKNOWN, "stderr": UNKNOWN}

    def create(self, inputs: Properties, operation: Operation) -> Properties:
        """Run `create`."""
        return self._run(inputs.get("create"), inputs, {}, operation)

    def update(self, state: Properties, inputs: Properties, operation: Operation) -> Properties:
        """Run `update`, or else `create` again."""
        return self._run(inputs.get("update", inputs.get("create")), inputs, _outputs_of(state), operation)

    def delete(self, state: Properties, operation: Operation) -> None:
        """Run the `delete` that the state has recorded."""
        self._run(state.get("delete"), state, _outputs_of(state), operation)

    def _run(
        self, command: object, inputs: Properties, outputs: Properties, operation: Operation
    ) -> Properties:
        if command is None:
            return inputs | ({"stdout": "", "stderr": ""} | outputs)
        plain = reveal(inputs)
        hide = Redactor(inputs, outputs)
        capture = Capture(lambda line: operation.log(hide(line)), logged_streams(plain))
        try:
            self.runner(
                str(reveal(command)), plain, _previous(plain, outputs), capture, operation.cancellation
            )
        except CommandError as exc:
            tail = capture.tail()
            raise CommandError(hide(f"{exc}:\n{tail}" if tail else str(exc))) from None
        finally:
            capture.finish()
        results: Properties = {"stdout": capture.text("stdout"), "stderr": capture.text("stderr")}
        if not self.is_remote:
            results |= files.gather(plain)
        return outputs | as_outputs(inputs, results)


@dataclass(frozen=True)
class Copy:
    """`command:remote:CopyToRemote`, and its predecessor `command:remote:CopyFile`."""

    from_asset: bool

    def problems(self, inputs: Properties) -> dict[str, str]:
        """Report a source that cannot be copied."""
        source = reveal(inputs.get("source"))
        if not self.from_asset or source in (None, UNKNOWN):
            return {}
        problem = copying.source_problem(source)
        return {"source": problem} if problem else {}

    def preview(self, inputs: Properties, _state: Properties | None) -> Properties:
        """Return the inputs, since a copy has no outputs of its own."""
        return inputs

    def create(self, inputs: Properties, operation: Operation) -> Properties:
        """Copy."""
        hide = Redactor(inputs)
        try:
            copying.copy(reveal(inputs), operation.cancellation)
        except CommandError as exc:
            raise CommandError(hide(str(exc))) from None
        return inputs

    def update(self, state: Properties, inputs: Properties, operation: Operation) -> Properties:
        """Copy again, when the content or the destination changed."""
        if _copied(state) == _copied(inputs):
            return inputs
        return self.create(inputs, operation)

    def delete(self, _state: Properties, _operation: Operation) -> None:
        """Leave the copy on the server, as the published plugin does."""


RESOURCES: dict[str, Resource] = {
    "command:remote:Command": Command(remote.run, is_remote=True),
    "command:local:Command": Command(local.run, is_remote=False),
    "command:remote:CopyToRemote": Copy(from_asset=True),
    "command:remote:CopyFile": Copy(from_asset=False),
}


def _outputs_of(state: Properties) -> Properties:
    return {name: state[name] for name in ("stdout", "stderr", "assets", "archive") if name in state}


def _previous(plain: Properties, outputs: Properties) -> dict[str, str]:
    if plain.get("addPreviousOutputInEnv") is False:
        return {}
    streams: tuple[Stream, ...] = ("stdout", "stderr")
    values = {f"PULUMI_COMMAND_{name.upper()}": str(reveal(outputs.get(name)) or "") for name in streams}
    return {name: value for name, value in values.items() if value}


def _copied(properties: Properties) -> tuple[object, ...]:
    source = reveal(properties.get("source")) or {}
    content = (source.get("hash") or source.get("text"), source.get("path"))
    return (content, reveal(properties.get("localPath")), reveal(properties.get("remotePath")))
