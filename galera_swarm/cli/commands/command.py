"""The types with which the modules of this package declare a `galera-swarm` command and its options."""

from argparse import Namespace
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from galera_swarm.cli.client.stack import DeployedStack


@dataclass(frozen=True)
class Option:
    """The arguments of argparse's `add_argument`. `variable` is the make variable that sets the option."""

    names: Sequence[str]
    settings: Mapping[str, Any]
    variable: str = ""

    @property
    def takes_value(self) -> bool:
        """Return False for a switch."""
        return self.settings.get("action") in (None, "append")


def option(*names: str, variable: str = "", **settings: Any) -> Option:
    """Return an option with a value, or a positional argument."""
    return Option(names, settings, variable)


def switch(name: str, help: str, variable: str = "") -> Option:  # noqa: A002 - argparse's own word
    """Return an option without a value."""
    return Option((name,), {"action": "store_true", "help": help}, variable)


@dataclass(frozen=True, kw_only=True)
class Command:
    """One command.

    run: returns the exit status, None for 0. Raises ToolError or OperationError.
    summary: one line for the list of commands. details: further text for its `--help`.
    in_project: whether its process gets the stack's environment, which selects the backend.
    is_target: whether it has a make target, and so also accepts that target's `NAME=value` words.
    uses_ssh: whether it logs in to servers, and so may have to ask for the passphrase of a key.
    """

    name: str
    summary: str
    run: Callable[[Namespace], int | None]
    details: str = ""
    options: Sequence[Option] = ()
    in_project: bool = True
    is_target: bool = True
    uses_ssh: bool = True


def stack_of(options: Namespace) -> "DeployedStack":
    """Return the selected stack. The client is imported only once a command runs."""
    from galera_swarm.cli.client.stack import DeployedStack

    return DeployedStack(options.stack)


STACK = option("-s", "--stack", metavar="NAME", variable="STACK", help="the stack (default: $STACK, or dev)")
YES = switch("--yes", "do not ask for confirmation", "YES")
VERBOSE = switch("--verbose", "show Pulumi's full output", "VERBOSE")
JSON = switch("--json", "print JSON in a stable format (docs/reference/json.md)", "JSON")
