"""The lineage lists the points at which a cluster was bootstrapped again or promoted, oldest first.

To promote is to make a component without quorum Primary by hand. Either event reuses the seqnos after its
point, so data beyond a point that it does not share has diverged. Members that were in one component share
all points up to that time.
"""

import re
from typing import NamedTuple

NUMBER = r"(?:0|[1-9][0-9]{0,17})"
_POINT = re.compile(rf"({NUMBER})/([0-9a-f]+)")
#: A long lineage keeps this many points at each end.
_END_POINTS = 24
#: A point with this id replaces those in between, and has the seqno of the first of them.
_OMITTED = "0"


class Point(NamedTuple):
    """id: random."""

    seqno: int
    id: str


Lineage = tuple[Point, ...]


def parse_lineage(text: str) -> Lineage:
    """Parse SEQNO/ID,... or "-". Raises ValueError."""
    points = [] if text in ("", "-") else [_POINT.fullmatch(word) for word in text.split(",")]
    if not all(points):
        message = f"not a lineage: {text!r}"
        raise ValueError(message)
    return tuple(Point(int(point[1]), point[2]) for point in points if point)


def format_lineage(lineage: Lineage) -> str:
    return ",".join(f"{point.seqno}/{point.id}" for point in lineage) or "-"


def extended(lineage: Lineage, point: Point) -> Lineage:
    """Later points are dropped: they were copied from a component that this member then failed to join."""
    points = list(lineage)
    while points and points[-1].seqno > point.seqno:
        points.pop()
    points.append(point)
    if len(points) > 2 * _END_POINTS + 1:
        points[_END_POINTS : _END_POINTS + 2] = [Point(points[_END_POINTS].seqno, _OMITTED)]
    return tuple(points)


def fork_of(lineage: Lineage, other: Lineage) -> int | None:
    """Return where `other` forked from `lineage`: the seqno of its first point after the last shared one.

    Omitted points never count as shared.
    """
    fork = None
    for point in reversed(other):
        if point.id != _OMITTED and point in lineage:
            break
        fork = point.seqno
    return fork


def most_complete(*lineages: Lineage) -> Lineage:
    """Choose among the lineages of one component, since a member may have lost its state files."""
    return max(filter(None, lineages), key=lambda one: (one[-1].seqno, len(format_lineage(one))), default=())


def divergence(own: Lineage, own_seqno: int, other: Lineage, other_seqno: int | None) -> int | None:
    """Return the seqno from which our data has diverged from another history, if it has.

    Either that was bootstrapped from a point before the end of our data; or ours was bootstrapped from a
    point that both have passed. other_seqno: None if the other history runs, and so still advances.
    """
    theirs, ours = fork_of(own, other), fork_of(other, own)
    if ours is not None and other_seqno is not None and other_seqno <= ours:
        ours = None
    return min((fork for fork in (theirs, ours) if fork is not None and own_seqno > fork), default=None)
