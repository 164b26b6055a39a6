"""Declares the `galera-swarm` commands that validate and edit the stack file, `Pulumi.<stack>.yaml`."""

import click

from galera_swarm.cli.commands.command import Command, Namespace
from galera_swarm.launcher.parsing import Argument, switch
from galera_swarm.workstation.errors import ToolError


def _check(options: Namespace) -> int:
    from galera_swarm.cli.operations.stack_file.check import check

    return check(options.stack)


def _config(options: Namespace) -> None:
    from galera_swarm.cli.operations.stack_file.edit import get_value, set_value

    if options.action == "set":
        outcome = set_value(options.stack, options.key, options.value, secret=options.secret)
        print(f"{options.key} is {outcome}; to see the effect: galera-swarm preview --stack {options.stack}")
    elif options.value is None:
        print(get_value(options.stack, options.key, decrypt=options.secret))
    else:
        message = "`config get` takes no value"
        raise ToolError(message, f"galera-swarm config get {options.key}")


COMMANDS = (
    Command(
        name="check",
        summary="Validate the stack's configuration, and list all problems at once",
        details="It contacts neither the cloud nor the servers.",
        uses_ssh=False,
        run=_check,
    ),
    Command(
        name="config",
        uses_ssh=False,
        summary="Set or print a key of the stack file",
        details="  galera-swarm config set servers.count 5\n"
        "  galera-swarm config set servers.disks '[25, 100]'\n"
        "  galera-swarm config set cloud.apiKey --secret\n"
        "  galera-swarm config get 'database.users[0].name'\n\n"
        "Without VALUE, `set` prompts for it or reads it from stdin, which keeps a secret out of the\n"
        "shell's history. Passwords and keys are always encrypted. `up` applies the change.",
        options=(
            Argument("action", "edit the key, or print it", type=click.Choice(("set", "get"))),
            Argument("key", "as in the configuration reference"),
            Argument("value", "for `set`", required=False),
            switch("--secret", "with `set`, encrypt the value; with `get`, decrypt it"),
        ),
        is_target=False,
        run=_config,
    ),
)
