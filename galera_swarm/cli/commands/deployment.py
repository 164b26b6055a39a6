"""Declares the `galera-swarm` commands that create, change and destroy a stack."""

import os
from functools import partial
from typing import NoReturn

from galera_swarm.cli.commands.command import FILE, VERBOSE, YES, Command, Namespace, stack_of
from galera_swarm.cli.commands.confirmation import agrees, confirm_outside_sandbox, needs_confirmation
from galera_swarm.launcher.parsing import Argument, Option, switch


def _up(options: Namespace) -> None:
    from galera_swarm.cli.operations.lifecycle.up import bring_up

    confirm = partial(confirm_outside_sandbox, options) if needs_confirmation(options) else None
    bring_up(options.stack, verbose=options.verbose, confirm=confirm)


def _review(options: Namespace) -> None:
    """Before a key or CA rotation, show the pending repairs, and ask for confirmation of any loss.

    A rotation deploys the stack file, with whatever else has changed in it.
    """
    from galera_swarm.cli.operations.deploy.engine_run import EngineStack
    from galera_swarm.cli.operations.lifecycle.up import review, show_repairs

    if needs_confirmation(options) and (stack := EngineStack.open(options.stack)).exists():
        show_repairs(stack)
        review(stack, partial(confirm_outside_sandbox, options))


def _preview(options: Namespace) -> None:
    from galera_swarm.cli.operations.lifecycle.up import preview

    preview(options.stack, raw=options.raw or options.verbose)


def _refresh(options: Namespace) -> None:
    from galera_swarm.cli.operations.lifecycle.up import refresh

    refresh(options.stack, verbose=options.verbose)


def _down(options: Namespace) -> None:
    from galera_swarm.cli.operations.lifecycle.down import take_down
    from galera_swarm.workstation.checkout import IS_OWN_PROGRAM, stack_config
    from galera_swarm.workstation.environment import program_lists_servers
    from galera_swarm.workstation.stack_endpoint import lists_servers

    def confirm() -> None:
        what = "cancels the servers and deletes their data"
        if lists_servers(stack_config(options.stack)) or program_lists_servers(options.stack):
            fate = "deletes" if options.delete_data else "keeps"
            what = f"removes the cluster from your servers and {fate} its data"
        what += ". It also deletes every other resource of your program" * IS_OWN_PROGRAM
        confirm_outside_sandbox(options, f"This destroys stack {options.stack}: it {what}.")

    take_down(
        options.stack,
        confirm=confirm,
        force=options.force,
        kept=options.kept,
        verbose=options.verbose,
        delete_data=options.delete_data,
    )


def _recover_state(options: Namespace) -> None:
    from galera_swarm.cli.operations.state_copy.recover import recover_state
    from galera_swarm.workstation.install.steps import perform
    from galera_swarm.workstation.setup import chosen

    perform([*chosen("ssh", options.stack), *chosen("engine", options.stack)])
    confirm = partial(agrees, options, options.stack)
    recover_state(options.stack, server=options.server, file=options.file, confirm=confirm)


def _rotate_key(options: Namespace) -> None:
    from galera_swarm.cli.operations.rotation.ssh_key import rotate_key

    _review(options)
    rotate_key(stack_of(options))


def _rotate_authority(options: Namespace) -> None:
    from galera_swarm.cli.operations.rotation.authority import advance

    _review(options)
    advance(stack_of(options), to_the_end=options.all)


def _setup(options: Namespace) -> int:
    from galera_swarm.workstation import setup

    return setup.main(["--stack", options.stack, *["--check"] * options.check, *["--quiet"] * options.quiet])


def _sandbox(options: Namespace) -> NoReturn:
    from galera_swarm.cli.operations.deploy.processes import python
    from galera_swarm.workstation.environment import for_the_sandbox, stack_environment
    from galera_swarm.workstation.install.steps import perform
    from galera_swarm.workstation.setup import chosen

    perform(chosen("docker", options.stack) if options.words[:1] == ["up"] else ())
    command = python("galera_swarm.sandbox", *(options.words or ["--help"]))
    os.execve(command[0], command, for_the_sandbox(stack_environment("dev")))  # noqa: S606


COMMANDS = (
    Command(
        name="up",
        summary="Create or update the stack, and wait until every member is Synced",
        details="Installs what is missing first. An interrupted run continues where it stopped.\n"
        "It makes the repairs that `preview` lists, and exits with 5 if a fault remains.\n"
        "Outside the sandbox it previews first, and asks for the stack's name before it cancels or\n"
        "cleans up a server, or deletes a database, a user or Consul's data. Without a terminal, such a run\n"
        "needs --yes.",
        options=(YES, VERBOSE),
        in_project=False,
        run=_up,
    ),
    Command(
        name="preview",
        summary="Show what `up` would repair, change, restart and cost",
        options=(switch("--raw", "same as --verbose", "RAW"), VERBOSE),
        in_project=False,
        run=_preview,
    ),
    Command(
        name="refresh",
        summary="Read the real state of servers and services into Pulumi's state",
        details="Changes nothing on the servers. The next `up` repairs what differs from the configuration.\n"
        "That includes declared users' passwords and privileges that were changed by SQL.",
        options=(VERBOSE,),
        in_project=False,
        run=_refresh,
    ),
    Command(
        name="down",
        summary="Destroy the stack: cancel ordered servers with their data, clean up existing ones",
        details="Outside the sandbox it asks for the stack's name; without a terminal it needs --yes.\n"
        "First it names the swarm services that the stack did not deploy, and refuses while they use the\n"
        "stack's network.",
        options=(
            YES,
            switch("--force", "abandon a sandbox stack that cannot be destroyed gracefully", "FORCE"),
            switch("--kept", "the password of the backups in S3 is stored elsewhere, or not needed", "KEPT"),
            switch("--delete-data", "on existing servers, also delete the stack's volumes", "DELETE_DATA"),
            VERBOSE,
        ),
        in_project=False,
        run=_down,
    ),
    Command(
        name="recover-state",
        summary="Rebuild the local state, stack file and keys from their copy on the servers",
        details="For a new workstation, or a state that a colleague's run has outdated. It changes nothing\n"
        "on the servers, and never overwrites a newer state. Without --server it tries the servers of the\n"
        "stack file, or those in the SoftLayer account.",
        options=(
            Option(
                "--server",
                default="",
                metavar="USER@HOST",
                variable="SERVER",
                help="a server of the stack, with :PORT if needed",
            ),
            Option("--file", type=FILE, variable="FILE", help="a copy from the backup repository instead"),
            YES,
        ),
        run=_recover_state,
    ),
    Command(
        name="rotate-key",
        summary="Replace the SSH key of the servers; nothing restarts",
        options=(YES,),
        run=_rotate_key,
    ),
    Command(
        name="rotate-authority",
        summary="Replace the stack's CA in three steps, one for each call",
        options=(switch("--all", "run all remaining steps", "ALL"), YES),
        run=_rotate_authority,
    ),
    Command(
        name="setup",
        summary="Install the Python packages, Pulumi, its plugins and, for the sandbox, Docker",
        options=(
            switch("--check", "list what is missing, and change nothing"),
            switch("--quiet", "print nothing when there is nothing to do"),
        ),
        uses_ssh=False,
        in_project=False,
        run=_setup,
    ),
    Command(
        name="sandbox",
        summary="Manage the sandbox, the SoftLayer emulation on this machine",
        details="Commands: up, down, status, logs, ssh, plain, fault, images, check, serve. Each has --help.",
        options=(Argument("words", "with its arguments", nargs=-1, metavar="COMMAND"),),
        in_project=False,
        is_target=False,
        uses_ssh=False,
        run=_sandbox,
    ),
)
