"""Prints docs/reference/commands.md: `python -m galera_swarm.cli.commands.reference`."""

from galera_swarm.cli.commands.command import JSON, STACK, VERBOSE, YES
from galera_swarm.cli.commands.tree import GROUPS
from galera_swarm.launcher.parsing import Argument, Option, usage_of

_HEAD = """\
# Commands

<!-- Generated from galera_swarm/cli/commands/ by `make docs`. -->

    galera-swarm [-C DIR] COMMAND [OPTION …]

`galera-swarm` works in any directory of a project, and runs the project's own version of a command.
`--stack NAME` selects the stack; the default is `$STACK`, or `dev`. The commands `new`, `update`, `convert`,
`run` and `completion` manage [projects](../how-to/team.md#projects). `--verbose` shows Pulumi's full output,
and `--json` a [stable format](json.md). `galera-swarm COMMAND --help` describes each command in full.

## Exit codes

| Code | Meaning |
| --- | --- |
| 0 | The command did all of its work. For `status`: the stack is healthy. |
| 1 | The command failed, was refused, or has a bad option. `status`: no answer, or nothing is deployed. |
| 2 | `status`, `doctor`, `check-consistency`, `drill` or `test-alert` found a problem. |
| 5 | The command did only a part of its work. It lists the missing parts on stderr. |
| 130 | Interrupted. Run the command again to continue. |
| 141 | The reader of the output [has closed the pipe](terminal.md#streams). |

`sql` and `ssh` exit with the code of the program on the server, and with 255 if SSH fails. `make` turns every
failure into 2, so scripts should call `galera-swarm`.

With status 5, what the command has done stays in effect, and its output on stdout is valid. A loss that you
accept with an option, such as `--force`, `--stale` or `--absent`, does not change the status.

## Refused arguments

Before it starts, a command refuses a word that it does not take. One that changes anything also refuses an
empty value, such as `--to ""` from a script's unset variable. A destructive command refuses to run while the
environment has a variable that seems to limit it, such as `DRY_RUN=1` or `PULUMI_TARGET`.

## Confirmation

On a terminal, a command that destroys data outside the sandbox asks for the stack's name (`restore`: the
cluster's). `--yes` skips the question. Without a terminal, a command that would ask changes nothing and
exits with 1, unless it has `--yes`. `up` and the rotations ask only if their preview shows a loss.

## Make targets

`make help` lists the commands that are also make targets. Options are variables there:
`make restore STACK=prod TO="2026-12-18 16:20:05" YES=1`. A switch takes 1, true, yes or on, and 0, false, no
or off. Put variables after `make`: it ignores many in the environment, including `YES`, `FORCE` and `KEPT`.
Those that narrow a command, such as `TABLE` and `INTO`, count there too.
"""

#: For these commands the page links to a guide, which says what their details in `--help` say.
_GUIDES = {
    "recover-state": "../runbooks/deployment.md#the-state-is-missing",
    "doctor": "server-checks.md",
    "connect": "../how-to/connect.md#get-connection-settings",
    "top-queries": "../how-to/logs.md#find-the-top-queries",
    "report": "../how-to/logs.md#write-a-bug-report",
    "patch": "../how-to/patch.md",
    "rejoin": "../runbooks/servers.md#a-server-is-broken",
    "backups": "../how-to/restore.md#choose-the-moment",
    "backup-copy": "../how-to/backup.md#keep-a-second-copy",
    "cutover": "../how-to/migrate.md#cut-over",
}


def _name(option: Option | Argument) -> str:
    return option.opts[-1] if isinstance(option, Option) else str(option.metavar)


def markdown() -> str:
    """Return the whole page."""
    parts = [_HEAD]
    for title, group in GROUPS.items():
        parts.append(f"## {title}\n")
        for command in group:
            parts.append(f"### `{command.name}`\n\n{command.summary}.\n")
            if guide := _GUIDES.get(command.name):
                parts.append(f"See [the details]({guide}).\n")
            elif command.details:
                lines = command.details.splitlines()
                parts.append(
                    "\n".join(f"  {line}" if line.startswith("  ") else line for line in lines) + "\n"
                )
            options = sorted(command.options[:-1], key=lambda each: isinstance(each, Argument))
            if usage := " ".join(map(usage_of, options)):
                parts.append(f"```text\ngalera-swarm {command.name} {usage}\n```\n")
            if own := [option for option in command.options if option not in (YES, VERBOSE, JSON, STACK)]:
                parts.append("".join(f"- `{_name(option)}`: {option.help}\n" for option in own))
    return "\n".join(parts)


if __name__ == "__main__":
    print(markdown(), end="")
