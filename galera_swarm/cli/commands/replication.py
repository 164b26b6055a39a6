"""Declares the `galera-swarm` commands for a cluster that replicates from another server, its source."""

from functools import partial

from galera_swarm.cli.commands.command import YES, Command, Namespace, stack_of
from galera_swarm.cli.commands.confirmation import agrees
from galera_swarm.launcher.parsing import Option, switch


def _cutover(options: Namespace) -> int:
    from galera_swarm.cli.operations.replication.cutover import cut_over, force

    outputs, confirm = stack_of(options).outputs(), partial(agrees, options, options.stack)
    return (
        force(outputs, confirm)
        if options.force
        else cut_over(outputs, confirm, compares=not options.skip_check)
    )


def _recopy(options: Namespace) -> int:
    from galera_swarm.cli.operations.replication.cutover import recopy

    outputs, confirm = stack_of(options).outputs(), partial(agrees, options, options.stack)
    return recopy(outputs, confirm, options.table or (), differing=options.differing)


COMMANDS = (
    Command(
        name="cutover",
        summary="Make the source read-only, stop replicating, and open this cluster for writes",
        details="It first compares every member with the source, and stops at a difference.\n"
        "It then waits for the source's last transaction. Writes are unavailable for less than 10 s.\n"
        "After a failure or timeout, the source accepts writes again and replication continues.",
        options=(
            switch(
                "--force", "when the source is gone: its transactions that have not arrived are lost", "FORCE"
            ),
            switch("--skip-check", "do not compare the members with the source", "SKIP_CHECK"),
            YES,
        ),
        run=_cutover,
    ),
    Command(
        name="recopy",
        summary="Delete the replicated databases on this cluster, and copy them from the source again",
        details="For a replica that has diverged, such as the old primary after `cutover --force`.\n"
        "It refuses if this cluster may have the only copy of the data.",
        options=(
            Option(
                "--table",
                repeatable=True,
                metavar="DB.TABLE",
                variable="TABLE",
                help="copy only this table; can be repeated",
            ),
            switch("--differing", "compare all tables, and copy only those that differ", "DIFFERING"),
            YES,
        ),
        run=_recopy,
    ),
)
