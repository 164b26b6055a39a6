"""What the other members' answers mean for a stalled one, and whether it may leave them."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto

from galera_swarm.services.supervisor.member import Answer
from galera_swarm.services.supervisor.polling.answers import Flow


@dataclass(frozen=True, kw_only=True)
class Survey:
    """The number of other members in the view, and how many of them have answered as Primary.

    applying: those that are not stalled. paused: by flow control. leaving: about to restart for a stall.
    is_behind: one has a higher position than this member.
    """

    peers: int = 0
    responding: int = 0
    applying: int = 0
    paused: int = 0
    leaving: int = 0
    is_behind: bool = False


def survey(own_name: str, own_view: Answer, position: int | None, answers: Sequence[Answer]) -> Survey:
    """own_view: this member's last Primary view, with the keys of an answer.

    Views are applied in order with transactions, so a stalled member learns only from its peers that another
    has left. A member that is Primary in a view without this one is in another component.
    """
    answers = [each for each in answers if each["phase"] == "primary" and own_name in _members(each)]
    members = _members(max((own_view, *answers), key=lambda each: _number(each, "view_seqno")))
    answers = [each for each in answers if each["member"] in members]
    return Survey(
        peers=len(members) - 1,
        responding=len(answers),
        applying=sum("stalled" not in each and each.get("flow") != Flow.MUTE for each in answers),
        paused=sum(each.get("flow") == Flow.PAUSED for each in answers),
        leaving=sum("leaving" in each for each in answers),
        is_behind=position is not None and any(_number(each, "applied") > position for each in answers),
    )


def _members(answer: Answer) -> list[str]:
    return answer.get("view", "-").split(",")


def _number(answer: Answer, key: str) -> int:
    text = answer.get(key, "")
    return int(text) if text.isdigit() else -1


def pauses_all_others(found: Survey) -> bool:
    """If all peers are paused and none requests that, a server that does not answer must be the cause.

    Otherwise it is left alone: a server that is merely full needs its spare connection for an administrator.
    """
    return 0 < found.peers == found.paused


class Exit(Enum):
    STAY = auto()
    LEAVE = auto()
    GIVE_UP_WEIGHT = auto()  # and leave if that succeeds


def choose_exit(found: Survey, *, is_deadlocked: bool) -> Exit:
    """A kill counts as a crash, so the others need quorum without this member, or it gives up its weight.

    If all members are stalled, they stay, since they can still serve reads. A sole member restarts only to
    end a deadlock. Members leave one at a time: Galera loses quorum if a weight changes while a member fails.
    """
    if not found.peers:
        return Exit.LEAVE if is_deadlocked else Exit.STAY
    if not found.applying or found.leaving:
        return Exit.STAY
    if 2 * found.applying > found.peers + 1:
        return Exit.LEAVE
    return Exit.GIVE_UP_WEIGHT if found.responding == found.peers else Exit.STAY
