"""Declares the `galera-swarm` commands for the stack's etcd cluster."""

from pathlib import Path

from galera_swarm.cli.commands.command import FILE, YES, Command, Namespace, stack_of
from galera_swarm.cli.commands.confirmation import confirm_outside_sandbox
from galera_swarm.launcher.parsing import Option, switch


def _snapshot(options: Namespace) -> None:
    from galera_swarm.cli.operations.etcd.cluster import members_of
    from galera_swarm.cli.operations.etcd.snapshot import snapshot

    with members_of(stack_of(options).outputs(), skip_silent=True) as members:
        snapshot(members, options.file, allow_stale=options.stale)


def _restore(options: Namespace) -> None:
    from galera_swarm.cli.operations.etcd.cluster import members_of
    from galera_swarm.cli.operations.etcd.restore import restore

    with members_of(stack_of(options).outputs()) as members:
        consequence = f"This replaces all etcd data of stack {options.stack} with {options.file}."
        confirm_outside_sandbox(options, consequence)
        restore(members, options.file)


def _defrag(options: Namespace) -> None:
    from galera_swarm.cli.operations.etcd.cluster import members_of
    from galera_swarm.cli.operations.etcd.defrag import defragment

    with members_of(stack_of(options).outputs()) as members:
        defragment(members)


_FILE = Option(
    "--file",
    type=FILE,
    default=Path("etcd.snapshot"),
    variable="FILE",
    help="the snapshot, relative to the project (default: etcd.snapshot)",
)

COMMANDS = (
    Command(
        name="etcd-snapshot",
        summary="Save the etcd database to a file",
        options=(_FILE, switch("--stale", "also without quorum; the newest writes may be missing", "STALE")),
        run=_snapshot,
    ),
    Command(
        name="etcd-restore",
        summary="Replace all etcd data with a snapshot; later writes are lost",
        details="etcd is down meanwhile. Outside the sandbox it asks for the stack's name, or needs --yes.",
        options=(_FILE, YES),
        run=_restore,
    ),
    Command(name="etcd-defrag", summary="Defragment the etcd members, one at a time", run=_defrag),
)
