"""The confirmation of `promote`, `discard` and `force-bootstrap`, which can lose data.

It shows each member's recovery state (`Evidence`), and checks that state again after the operator's answer.
"""

from collections.abc import Callable, Sequence

from galera_swarm.cli.client.members import Member
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.galera.evidence import Evidence, ask_all
from galera_swarm.workstation.terminal import layout

#: Asks the operator to confirm the member of this name.
Confirm = Callable[[str], bool]


def show(members: Sequence[Member]) -> list[Evidence]:
    """Query all members, and print their state."""
    seen = ask_all(members)
    titles = ("MEMBER", "SERVER", "IS", "POSITION", "LAST PRIMARY VIEW")
    table = layout.Table(*titles, wrapped="LAST PRIMARY VIEW")
    for answer in seen:
        view = f"{answer.view_seqno}: {' '.join(answer.view)}" if answer.view else "-"
        table.add_row(answer.member, answer.server, answer.phase, answer.position, view)
    layout.show(table)
    for answer in seen:
        if answer.why:
            print_line(f"{answer.member}: {answer.why}")
    return seen


def ask_again(members: Sequence[Member], chosen: str, confirm: Confirm) -> list[Evidence]:
    """Query the members again after the operator has confirmed. Raises OperationError on a refusal."""
    if not confirm(chosen):
        message = "nothing was changed"
        raise OperationError(message)
    return ask_all(members)


def must_agree(seen: Sequence[Evidence], again: Sequence[Evidence], member: str) -> None:
    """Raise OperationError if the member's position or the unreachable members changed during the prompt."""
    if _position(again, member) != _position(seen, member) or _silent(again) != _silent(seen):
        message = (
            "the members' state has changed in the meantime, and nothing was changed: run the command again"
        )
        raise OperationError(message)


def print_line(text: str) -> None:
    """Print one line, unbuffered."""
    layout.show(text)


def _position(seen: Sequence[Evidence], member: str) -> list[str]:
    return [answer.position for answer in seen if answer.member == member]


def _silent(seen: Sequence[Evidence]) -> list[str]:
    return [answer.member for answer in seen if answer.is_silent]
