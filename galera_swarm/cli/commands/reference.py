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
`run` and `completion` manage [projects](../how-to/project.md). `--verbose` shows Pulumi's full output,
and `--json` a [stable format](json.md).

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

### Partly done

With status 5, what the command has done stays in effect, and its output on stdout is valid.

| Command | What is missing |
| --- | --- |
| `up`, the rotations | A [repair](../how-to/change-settings.md#repairs) or a check was not possible. |
| `refresh` | A resource could not be read. |
| `down` | An existing server was not cleaned up, or `--delete-data` found no volumes in the state. |
| `recover-state` | The copy lacks a later run, or a server that may have a newer copy did not answer. |
| `rotate-authority` | It deployed pending changes, and took no new step. |
| `check` | The state could not be read, so the file was only checked as a new stack's. |
| `logs`, `top-queries`, `report` | A server or member could not be read. |
| `backup` | The backup can be restored, but has no checksums for its restore test. |
| `verify-backup` | Tables or older backups were not compared, or the result could not be stored. |
| `backup-copy` | Snapshots were refused for their dates, or the copy could not be recorded for `status`. |
| `backup-copy`, `backups --find`, `restore` | The newest writes may not be in the archive. |
| `restore --into` | Objects such as triggers were [left out](../how-to/restore-table.md) of the copy. |
| `acknowledge` | A member did not answer, or old data that should be deleted is still there. |

A loss that you accept with an option, such as `--force`, `--stale` or `--absent`, does not change the status.

## Refused arguments

Every command refuses a word that it does not take, and suggests the nearest one. `NAME=value` is accepted for
the command's own options, and for the [variables](environment.md) that galera-swarm, Pulumi or a provider
reads. A command that changes anything also refuses these, before it starts:

- An empty value, such as `--to ""` or `STACK=`, which usually comes from a script's unset variable.
- Two different values for an option that takes one.
- A variable in the environment that seems to limit a destructive command, but would be ignored: `DRY_RUN=1`,
  or an option such as `TO` or `SERVER`. Pass the option instead.
- A destructive command while a variable such as `PULUMI_TARGET` or `PULUMI_OPTION_EXCLUDE` is set.
- A destructive command that names no stack while `PULUMI_STACK` names another stack than `dev`.

## Confirmation

On a terminal, a command that destroys data outside the sandbox asks for the stack's name (`restore`: the
cluster's). `--yes` skips the question. Without a terminal, a command that would ask changes nothing and
exits with 1, unless it has `--yes`. `up` and the rotations ask only if their preview shows a loss.

## Make targets

`make help` lists the commands that are also make targets. Options are variables there:
`make restore STACK=prod TO="2026-12-18 16:20:05" YES=1`. A switch takes 1, true, yes or on, and 0, false, no
or off. Put variables after `make`: it ignores many in the environment, including `YES`, `FORCE` and `KEPT`.
Those that narrow a command, such as `TABLE` and `INTO`, count there too.

All targets and variables on make's command line are checked before the first command runs. With several
targets, a variable that narrows a command must apply to every destructive target. Variables for your own
targets, and those of a calling make, pass unless they look like such a variable.
"""


def _name(option: Option | Argument) -> str:
    return option.opts[-1] if isinstance(option, Option) else str(option.metavar)


def markdown() -> str:
    """Return the whole page."""
    parts = [_HEAD]
    for title, group in GROUPS.items():
        parts.append(f"## {title}\n")
        for command in group:
            parts.append(f"### `{command.name}`\n\n{command.summary}.\n")
            if command.details:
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
