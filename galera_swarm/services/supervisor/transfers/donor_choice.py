"""Chooses a joiner's donor. The rules have the numbers of "State transfers" in member-rules.md.

`resync --donor` bypasses them.
"""

from collections.abc import Sequence
from enum import IntEnum, auto

from galera_swarm.services.supervisor.member import Answer


class _Rank(IntEnum):
    """Rule 2, from best to worst."""

    FREE = auto()  # It is no donor now, and of the joiner's series.
    FREE_OLDER = auto()  # Its data may need an upgrade.
    BUSY = auto()  # It is the donor of another joiner, and Galera waits for it.
    DESYNCED = auto()  # It has no joiner, or a client has locked it. That may last forever.


def donor_list(answers: Sequence[Answer], own_series: int | None, own_segment: str) -> str:
    """Return the value of wsrep_sst_donor."""
    primaries = sorted(
        (each for each in answers if each["phase"] == "primary"), key=lambda each: each["member"]
    )
    # Rule 1. A server cannot run on the data of a newer release series.
    eligible = {each["member"]: each for each in primaries if not own_series or _series(each) <= own_series}
    ranks = {name: _rank(answer, own_series) for name, answer in eligible.items()}
    usable = sorted((name for name in eligible if ranks[name] <= _Rank.BUSY), key=ranks.__getitem__)
    free = [name for name in usable if ranks[name] < _Rank.BUSY]
    writers = [name for name in sorted(free) if eligible[name].get("writer") == "yes"][-1:]

    # Rule 3. One member is left out, so that they are never all donors at once. Except during an upgrade that
    # is the writer, because a donor commits nothing while its table definitions are copied.
    spare = [*(name for name in free if ranks[name] is _Rank.FREE_OLDER), *writers, *usable][:1]

    # Rule 4. Those in the joiner's segment are listed alone, since Galera picks any entry for an IST. They
    # include the spare, unless there are enough joiners to occupy every free member.
    joiners = 1 + len(answers) - len(primaries)
    nearby = [
        name
        for name in free
        if eligible[name].get("segment") == own_segment and (name not in spare or joiners < len(free))
    ]
    # Rule 5. A nearby writer donates only if it is the only one there.
    donors = [name for name in nearby if name not in writers] or nearby
    donors = donors or [name for name in usable if name not in spare]
    has_newer = any(each["member"] not in eligible for each in primaries)
    return _in_galeras_syntax(donors, list(eligible), has_newer=has_newer)


def _series(answer: Answer) -> int:
    return int(answer.get("line", "-").replace("-", "0"))


def _rank(answer: Answer, own_series: int | None) -> _Rank:
    joiner = answer.get("gives", "-")
    if joiner == "nothing" or answer.get("stalled") == "stalled-lock":
        return _Rank.DESYNCED
    if joiner != "-":
        return _Rank.BUSY
    return _Rank.FREE if _series(answer) == (own_series or 0) else _Rank.FREE_OLDER


def _in_galeras_syntax(donors: Sequence[str], eligible: Sequence[str], *, has_newer: bool) -> str:
    """Rule 6. The syntax also says when a member that is not listed may send an SST.

    a,b      never
    a,b,     if neither a nor b can donate now
    a,b,,a   only if a and b are gone, not if they are busy; the second a only avoids a comma at the end
    """
    if has_newer:
        return ",".join(donors or eligible)
    return ",".join([*donors, "", donors[0]] if donors else [*eligible, ""])
