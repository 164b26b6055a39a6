"""Recognises a wrong clock: by the other members' clocks, and by dates in the future. No I/O.

The backup agents need this because their locks and the retention of backups depend on dates.
"""

from collections.abc import Mapping
from datetime import timedelta

#: Seconds by which two clocks may differ and still agree.
TOLERANCE = 60
RUNBOOK = "docs/runbooks/backup.md#a-clock-is-wrong"

#: For each member that answers, the seconds by which its clock is ahead of this agent's.
Offsets = Mapping[str, float]


def is_future(at: int, now: int) -> bool:
    """Return whether no clock that agrees with this agent's can have written the date."""
    return at > now + 2 * TOLERANCE


def is_outvoted(offset: float, offsets: Offsets) -> bool:
    """Return whether most members, and at least two, agree on another time than the clock with `offset`."""
    others = [other_offset for other_offset in offsets.values() if abs(other_offset - offset) > TOLERANCE]
    votes = max(
        (sum(0 <= other - candidate <= TOLERANCE for other in others) for candidate in others), default=0
    )
    return votes > max(len(offsets) / 2, 1)


def disagreement(offsets: Offsets, own: str) -> str:
    """Describes clocks that differ; empty if all agree. own: this agent's member, which need not answer."""
    ordered = sorted({own: 0.0, **offsets}.items(), key=lambda item: item[1])
    (slow, least), (fast, most) = ordered[0], ordered[-1]
    if most - least <= TOLERANCE:
        return ""
    wrong, how, other = (slow, "behind", fast) if is_outvoted(least, offsets) else (fast, "ahead of", slow)
    return (
        f"the clock of {wrong} is {timedelta(seconds=round(most - least))} {how} the clock of {other}, so old"
        f" backups are not removed: see {RUNBOOK}"
    )
