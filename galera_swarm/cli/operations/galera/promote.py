"""`promote`: makes a member without quorum Primary, by the operator's decision (`pc.bootstrap`).

The members are queried again after the confirmation, and the promotion runs only if it still matches what was
shown.
"""

import sys
from collections.abc import Callable
from getpass import getpass

from galera_swarm.cli.client.members import Member, members_of
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.galera.dialogue import Confirm, ask_again, must_agree, print_line, show
from galera_swarm.cli.operations.galera.verdict import judge
from providers.members.requests import ask
from providers.ssh import connect

#: The timeout for the promotion; its script gives up earlier.
PROMOTE_SECONDS = 90
_SSH_SECONDS = 20.0

#: The error for a wrong password.
_DENIED = "ERROR 1045"

Password = Callable[[str], str]


def promote(outputs: Outputs, *, named: str, forced: str, confirm: Confirm, password: Password) -> None:
    """Show the members, confirm, and promote one. Raises OperationError if that is refused or fails.

    password: prompts for the root password, if the server refuses the one in its container.
    """
    members = members_of(outputs)
    seen = show(members)
    verdict = judge(seen, named=named, forced=forced)
    chosen = verdict.member
    print_line(
        f"\n{chosen.member} would become Primary at {chosen.position}, together with the members connected"
        " to it."
    )
    for warning in verdict.warnings:
        print_line(f"  - {warning}")
    again = ask_again(members, chosen.member, confirm)
    judge(again, named=chosen.member, forced=forced)
    must_agree(seen, again, chosen.member)
    why = _promote_member(next(member for member in members if member.name == chosen.member), password)
    if why:
        message = f"{chosen.member} was not promoted: {why}"
        raise OperationError(message)
    print_line("")
    show(members)
    print_line(
        f"\n{chosen.member} is Primary. Returning members rejoin automatically. For a server that is"
        " permanently lost, see docs/runbooks/servers.md."
    )


def typed_password(member: str) -> str:
    """Prompt for the root password without echo. Raises OperationError without a terminal."""
    if not sys.stdin.isatty():
        message = (
            f"{member} was not promoted: its root password differs from its container's, as during a change"
            " of database.rootPassword; run this on a terminal to enter it, or choose a member that has"
            " restarted with the new one (--member)"
        )
        raise OperationError(message)
    return getpass(f"\nThe root password of {member} differs from its container's. Password: ")


def _promote_member(member: Member, password: Password) -> str:
    """Promote the member. Returns why that failed, or "". A refused password changes nothing, so retry."""
    why = _request(member, "")
    if _DENIED in why:
        why = _request(member, password(member.name))
    return why


def _request(member: Member, root_password: str) -> str:
    with connect(member.target, deadline_seconds=_SSH_SECONDS) as session:
        return ask(
            session, member.service, "promote", seconds=PROMOTE_SECONDS, root_password=root_password
        ).failure
