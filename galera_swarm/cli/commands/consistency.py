"""Declares the `galera-swarm` commands that compare the members' data, and repair a member that differs."""

from galera_swarm.cli.commands.command import YES, Command, Namespace, stack_of
from galera_swarm.cli.commands.confirmation import agrees
from galera_swarm.launcher.parsing import Option, switch


def _check(options: Namespace) -> int:
    from galera_swarm.cli.operations.consistency.check import check_consistency
    from galera_swarm.cli.operations.replication.agents import Agents

    stack = stack_of(options)
    outputs = stack.outputs()
    if options.source:
        agents = Agents(outputs)
        return agents.run(agents.required(), "compare", "--attended")
    password = stack.all_outputs(show_secrets=True)["databaseRootPassword"]
    return check_consistency(outputs, password, stack.name)


def _resync(options: Namespace) -> None:
    from galera_swarm.cli.operations.consistency.repair import resync

    outputs = stack_of(options).outputs()
    resync(outputs, options.member, options.donor, lambda member: agrees(options, member, "replace its data"))


def _acknowledge(options: Namespace) -> None:
    from galera_swarm.cli.operations.consistency.repair import acknowledge

    acknowledge(
        stack_of(options).outputs(),
        options.member,
        delete_data=options.delete_data,
        confirm=lambda member: agrees(options, member, "delete its old data"),
    )


COMMANDS = (
    Command(
        name="check-consistency",
        summary="Compare schemas, accounts and rows of all members while clients write",
        details="It reads every table on every member, at one position. Writes pause for under a second.\n"
        "Exit code 0: the members are equal. 2: they differ. 1: something could not be compared.",
        options=(
            switch(
                "--source",
                "compare every member with database.replicateFrom instead; no write pauses",
                "SOURCE",
            ),
        ),
        run=_check,
    ),
    Command(
        name="resync",
        summary="Replace the data of a running member with a copy from the others",
        details="The member restarts and rejoins by SST. It keeps its old data aside if there is room.\n"
        "With --donor it copies from that member or fails, even if the SST has to be repeated.",
        options=(
            Option("--member", default="", metavar="NAME", variable="MEMBER", help="the member that differs"),
            Option("--donor", default="", metavar="NAME", variable="DONOR", help="copy from this member"),
            YES,
        ),
        run=_resync,
    ),
    Command(
        name="acknowledge",
        summary="Clear the report that a member was voted out",
        details="Until then `status` fails and the alert MemberVotedOut fires.",
        options=(
            Option("--member", default="", metavar="NAME", variable="MEMBER", help="only this member"),
            switch("--delete-data", "also delete the old data that was kept aside", "DELETE_DATA"),
            YES,
        ),
        run=_acknowledge,
    ),
)
