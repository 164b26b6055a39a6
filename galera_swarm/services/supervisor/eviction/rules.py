"""Decides whether a peer's server has exited, and whether this member may evict it."""

from collections.abc import Collection, Sequence
from enum import Enum, auto


class Knock(Enum):
    """The outcome of one connection to a peer's Galera port."""

    REFUSED = auto()  # or there is no route to the host
    TIMED_OUT = auto()
    OTHER = auto()  # It was accepted, or failed for a reason on this side.


def is_closed(knocks: Sequence[Knock]) -> bool:
    """Rule 2. The address of a removed container is silent, but a single timeout may be a lost packet."""
    return knocks[-1] is Knock.REFUSED or list(knocks[-2:]) == [Knock.TIMED_OUT] * 2


def may_evict(dead: str, others: Collection[str], *, alive: Collection[str], last_evicted: str) -> bool:
    """Rules 3 and 4, for a Primary member. All arguments are Galera's UUIDs.

    Galera makes the members that are not evicted Primary, however few they are (is_prim in pc_proto.cpp). So
    the last evicted member must have left the view, and there must be another survivor.

    others: the other members of the view. alive: those that are Primary on their lifelines.
    """
    survivors = set(others) - {dead}
    return dead in others and last_evicted not in others and bool(survivors) and survivors <= set(alive)
