"""The types with which the modules of this package declare a `galera-swarm` command and its options."""

from collections.abc import Callable, Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING

import click

from galera_swarm.cli.commands import variables
from galera_swarm.launcher.parsing import Argument, Option, Strict, suggestion, switch
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError

if TYPE_CHECKING:
    from galera_swarm.cli.client.stack import DeployedStack

#: The values of a command's options and arguments, by their names.
Namespace = SimpleNamespace
FILE = click.Path(path_type=Path, readable=False)
_READ_ONLY = frozenset(
    {"preview", "check", "status", "watch", "doctor", "output", "connect", "logs", "top-queries", "report"}
    | {"backups", "check-consistency"}
)


class Command(Strict):
    """One command of a project.

    run: returns the exit status, None for 0. Raises ToolError or OperationError.
    in_project: whether its process gets the stack's environment, which selects the backend.
    is_target: whether it has a make target, and so also accepts that target's `NAME=value` words.
    uses_ssh: whether it logs in to servers, and so may have to ask for the passphrase of a key.
    """

    def __init__(
        self,
        *,
        name: str,
        summary: str,
        run: Callable[[Namespace], int | None],
        details: str = "",
        options: Sequence[Option | Argument] = (),
        in_project: bool = True,
        is_target: bool = True,
        uses_ssh: bool = True,
    ) -> None:
        super().__init__(name, summary, details, (*options, STACK), run)
        self.in_project, self.is_target, self.uses_ssh = in_project, is_target, uses_ssh
        self.changes_anything = name not in _READ_ONLY
        #: Its options by the `NAME` of `NAME=value`.
        self.variables = {option.variable: option for option in self.flags.values() if option.variable}

    def unknown(self, word: str) -> ToolError:
        """Return the error for a word that it does not take. It omits the value, which may be a secret."""
        name, equals, _ = word.partition("=")
        is_dry_run = "DRY" in name.upper()
        remedy = f"galera-swarm {'preview' if self.name == 'up' and is_dry_run else self.name + ' --help'}"
        if equals and self.is_target and not name.startswith("-"):
            if not suggestion(name, [*self.variables, *variables.NAMES]) and not is_dry_run:
                remedy += f"; if your own program reads {name}, set it in the environment"
            return ToolError(self.refusal(name, [*self.variables], variables.NAMES), remedy)
        if not self.is_target and not name.startswith("-"):
            name = "a further argument"  # such as the second half of an unquoted password
        return ToolError(self.refusal(name, [flag for flag in self.flags if flag.startswith("--")]), remedy)


def stack_of(options: Namespace) -> DeployedStack:
    """Return the selected stack. The client is imported only once a command runs."""
    from galera_swarm.cli.client.stack import DeployedStack

    return DeployedStack(options.stack)


def _stacks(_context: click.Context, _option: click.Parameter, begun: str) -> list[str]:
    names = (file.stem.removeprefix("Pulumi.") for file in sorted(ROOT.glob("Pulumi.*.yaml")))
    return [name for name in names if name.startswith(begun)]


STACK = Option(
    "-s",
    "--stack",
    metavar="NAME",
    variable="STACK",
    help="the stack (default: $STACK, or dev)",
    shell_complete=_stacks,
)
YES = switch("--yes", "do not ask for confirmation", "YES")
VERBOSE = switch("--verbose", "show Pulumi's full output", "VERBOSE")
JSON = switch("--json", "print JSON in a stable format (docs/reference/json.md)", "JSON")
