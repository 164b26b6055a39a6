"""The tools' error classes: a sentence about what is wrong, and the command that fixes it."""

from collections.abc import Sequence
from contextlib import suppress

_WITH_OWN_ERRORS = ("galera_swarm.cli.operations.", "components.", "providers.", "galera_swarm.settings.")


class ToolError(Exception):
    """Setup or a Pulumi run cannot continue. `remedy` is a command line that helps, if there is one."""

    def __init__(self, problem: str, remedy: str | None = None) -> None:
        super().__init__(problem if remedy is None else f"{problem}\n  to fix it:  {remedy}")
        self.problem = problem
        self.remedy = remedy


class PartlyDoneError(ToolError):
    """A command has run to its end, but a part of its work is missing. It exits with 5.

    Raise it last, once everything that can be done is done. `done` says what holds, and each entry of
    `missing` names one part and the reason.
    """

    def __init__(self, done: str, missing: Sequence[str], remedy: str | None = None) -> None:
        parts = "".join(f"\n  - {part}" for part in missing)
        super().__init__(f"only partly done: {done}, but:{parts}", remedy)
        self.missing = tuple(missing)


def explained(error: Exception) -> ToolError:
    """Return any error as a message with its cause.

    The traceback of an unexpected one goes into a private file.
    """
    if isinstance(error, ToolError):
        return error
    if isinstance(error, PermissionError):
        return of_another_user(error)
    # Each package has its own error classes, and importing them all here would slow every command down.
    if type(error).__module__.startswith(_WITH_OWN_ERRORS):
        return ToolError(str(error))
    import tempfile
    import traceback

    message = f"unexpected {''.join(traceback.format_exception_only(error)).strip()}"
    with suppress(OSError):
        with tempfile.NamedTemporaryFile("w", prefix="galera-swarm-", suffix=".log", delete=False) as log:
            traceback.print_exception(error, file=log)
        message += f"\n  details for a bug report: {log.name}"
    return ToolError(message)


def of_another_user(error: PermissionError) -> ToolError:
    """Return the error for a secret or a state that this user may not read, as after `sudo make up`."""
    message = (
        f"{error.filename} belongs to another user, who created the stacks here; run this as that user (with"
        " sudo, if it is root)"
    )
    return ToolError(message)
