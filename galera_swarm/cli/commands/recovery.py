"""Declares the `galera-swarm` commands for decisions that only an operator can make after a failure.

A parked member runs no database server, because it cannot start safely without such a decision.
"""

from galera_swarm.cli.commands.command import YES, Command, Namespace, stack_of
from galera_swarm.cli.commands.confirmation import agrees
from galera_swarm.launcher.parsing import Option


def _promote(options: Namespace) -> None:
    from galera_swarm.cli.operations.galera.promote import promote, typed_password

    promote(
        stack_of(options).outputs(),
        named=options.member,
        forced=options.force,
        confirm=lambda member: agrees(options, member, "promote it", destroys=bool(options.force)),
        password=typed_password,
    )


def _discard(options: Namespace) -> None:
    from galera_swarm.cli.operations.galera.overrides import apply_override, discard

    apply_override(
        stack_of(options).outputs(),
        discard,
        named=options.member,
        forced=options.force,
        confirm=lambda member: agrees(options, member, "delete its data"),
    )


def _force_bootstrap(options: Namespace) -> None:
    from galera_swarm.cli.operations.galera.overrides import apply_override, bootstrap

    apply_override(
        stack_of(options).outputs(),
        bootstrap,
        named=options.member,
        forced=options.force,
        confirm=lambda member: agrees(options, member, "bootstrap from its position"),
    )


_OPTIONS = (
    Option("--member", default="", metavar="NAME", variable="MEMBER", help="this member, if that is safe"),
    Option("--force", default="", metavar="NAME", variable="FORCE", help="this member, even if data is lost"),
    YES,
)
_CONFIRMS_FIRST = (
    "It shows the position of every member and asks for confirmation before it changes anything."
)

COMMANDS = (
    Command(
        name="promote",
        summary="After a loss of quorum, make the most advanced running member Primary",
        details=_CONFIRMS_FIRST,
        options=_OPTIONS,
        run=_promote,
    ),
    Command(
        name="discard",
        summary="Delete the data of a parked member, which then rejoins by SST",
        details=f"Transactions that only this member has are lost.\n{_CONFIRMS_FIRST}",
        options=_OPTIONS,
        run=_discard,
    ),
    Command(
        name="force-bootstrap",
        summary="Force a bootstrap from a parked member",
        details=f"Newer transactions on other members are lost.\n{_CONFIRMS_FIRST}",
        options=_OPTIONS,
        run=_force_bootstrap,
    ),
)
