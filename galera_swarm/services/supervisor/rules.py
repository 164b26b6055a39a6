"""Decides who is the writer, by the rules of "Choosing the writer" in docs/internals/member-rules.md.

The writer is the oldest member of the view that can serve, so no vote is needed. A member reserves the role
first, and asks the others afterwards. So of two that reserve at the same time, at least one sees the other.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum, auto

from galera_swarm.services.supervisor.health import ANY, SERVING
from galera_swarm.services.supervisor.member import Drain, Health, Member

#: The path at which a member answers HAS_RESERVED while it has a reservation.
RESERVATION, HAS_RESERVED = "/reserved", 409
#: In place of a status: the connection failed, or it was accepted but no answer came.
UNREACHABLE, SILENT = 0, -1
#: The seconds from the start of a handover until its sessions are cut, and until nothing waits for them.
CUT_AFTER, RELEASE_AFTER = 5, 15

#: A member's address, and a path.
Question = tuple[str, str]


class Stage(Enum):
    FOLLOWER = auto()
    CANDIDATE = auto()  # No older member serves, but one may still have a reservation.
    RESERVED = auto()  # It is about to be the writer, or still hands the role over.
    WRITER = auto()


class Step(Enum):
    YIELD = auto()
    STAND = auto()  # Become a candidate, which withdraws a reservation.
    RESERVE = auto()
    WAIT = auto()
    CLAIM = auto()
    REMAIN = auto()


@dataclass(frozen=True, kw_only=True)
class Policy:
    """The cluster's settings.

    is_enforced: only the writer accepts writes (`database.writers: one`).
    silence_seconds: within this time a dead member has left the view, and a slow one has answered.
    """

    is_enforced: bool
    silence_seconds: float = 3


@dataclass(frozen=True)
class Answer:
    """The latest answer to a question, and how often and for how long there has been none."""

    status: int
    misses: int = 0
    silent_seconds: float = 0


def next_answer(previous: Answer | None, status: int, seconds_since: float) -> Answer:
    if status not in (UNREACHABLE, SILENT):
        return Answer(status)
    if previous is None or not previous.misses:
        return Answer(status, misses=1)
    return Answer(status, previous.misses + 1, previous.silent_seconds + seconds_since)


def questions(stage: Stage, member: Member) -> list[Question]:
    """Return what `choose_step` needs to know. Usually that is only the older members' health."""
    if not _can_serve(stage, member):
        return []
    view, is_contending = member.view, stage in (Stage.CANDIDATE, Stage.RESERVED)
    healths = view.others if _is_last_resort(stage, member) else view.older
    reservations = view.others if is_contending else view.younger if member.stall_status != 200 else ()
    return [*((address, ANY) for address in healths), *((address, RESERVATION) for address in reservations)]


def choose_step(stage: Stage, member: Member, answers: Mapping[Question, Answer], policy: Policy) -> Step:
    """Apply the first rule that fits. The answers must have been given while the member was at this stage."""
    older, younger = member.view.older, member.view.younger

    def asked(addresses: Iterable[str], path: str) -> list[Answer]:
        return [answers[address, path] for address in addresses]

    if not _can_serve(stage, member):  # Rule 1.
        return Step.YIELD
    # A younger member gives the role back only to one that serves readers, which a locked writer does not.
    if member.stall_status != 200 and any(a.status == HAS_RESERVED for a in asked(younger, RESERVATION)):
        return Step.YIELD
    if any(_may_serve(answer, stage, policy) for answer in asked(older, ANY)):  # Rule 2.
        return Step.YIELD
    if _is_last_resort(stage, member) and any(a.status in SERVING for a in asked(younger, ANY)):  # Rule 3.
        return Step.YIELD
    if stage is Stage.WRITER:  # Rule 4.
        return Step.REMAIN
    if stage is Stage.FOLLOWER or any(_may_have_reserved(a, policy) for a in asked(older, RESERVATION)):
        return Step.STAND  # Rule 5.
    if stage is Stage.CANDIDATE:
        return Step.RESERVE
    is_taken = any(_may_have_reserved(answer, policy) for answer in asked(younger, RESERVATION))
    return Step.WAIT if is_taken else Step.CLAIM  # Rule 6.


def _is_last_resort(stage: Stage, member: Member) -> bool:
    """A writer that drains stays until its handover. One that differs gives way to the right data."""
    return member.is_different or (bool(member.drain) and stage is not Stage.WRITER)


def _can_serve(stage: Stage, member: Member) -> bool:
    return (
        member.phase == "primary"
        and not member.has_lost_quorum
        and member.health in (Health.YES, Health.SPARE)
        and member.drain is not Drain.ALL
        and (member.stall_status == 200 or (member.is_locked and stage is Stage.WRITER))
    )


def _may_serve(answer: Answer, stage: Stage, policy: Policy) -> bool:
    """A silent member may only be slow, and a failed connection may be one lost packet.

    The writer yields only to an answer. Otherwise one that is lost would make both refuse writes.
    """
    if not answer.misses or stage is Stage.WRITER:
        return answer.status in SERVING
    return (
        answer.misses == 1 if answer.status == UNREACHABLE else answer.silent_seconds < policy.silence_seconds
    )


def _may_have_reserved(answer: Answer, policy: Policy) -> bool:
    """A member that does not answer may be the writer, and can commit for as long as it is in the view.

    Where every member accepts writes anyway, two writers are better than none.
    """
    if answer.misses:
        return policy.is_enforced or answer.silent_seconds <= policy.silence_seconds + 1
    return answer.status == HAS_RESERVED


@dataclass(frozen=True, kw_only=True)
class Handover:
    """A former writer's progress. started: the time, which begins again when it starts to close sessions."""

    started: float
    is_closing: bool = False
    is_cut: bool = False


class HandoverStep(Enum):
    WAIT = auto()
    CLOSE = auto()  # Load balancers cannot see where a transaction ends, so the member closes the sessions.
    CUT = auto()
    RELEASE = auto()


def choose_handover_step(
    handover: Handover, now: float, *, has_sessions: bool, is_paused: bool
) -> HandoverStep:
    """Named locks exist on one member only, so the next writer starts only when the sessions have ended.

    is_paused: every load balancer has been told to send no new ones.
    """
    seconds = now - handover.started
    if not has_sessions or seconds >= RELEASE_AFTER:
        return HandoverStep.RELEASE
    if is_paused and not handover.is_closing:
        return HandoverStep.CLOSE
    return HandoverStep.CUT if seconds > CUT_AFTER and not handover.is_cut else HandoverStep.WAIT
