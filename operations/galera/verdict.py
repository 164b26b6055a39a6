"""Decides from the members' state which one may be promoted. No I/O."""

from collections.abc import Sequence
from dataclasses import dataclass

from operations.errors import OperationError
from operations.galera.evidence import Evidence

#: Phases in which a member is joining or leaving a component.
_TRANSITIONAL = ("birth", "bootstrapping", "joining", "recovering", "stopping", "starting")


@dataclass(frozen=True, kw_only=True)
class Verdict:
    """The member to promote, and the warnings that the operator must see first."""

    member: Evidence
    warnings: tuple[str, ...]


def judge(seen: Sequence[Evidence], *, named: str = "", forced: str = "") -> Verdict:
    """The member to promote: the one named, else the most advanced one.

    forced: promote this one although others are more advanced, or have another cluster UUID.
    Raises OperationError, with the reason and a remedy, if the promotion is not allowed.
    """
    if named and forced and named != forced:
        message = f"--member is {named} but --force is {forced}: name the same member"
        raise OperationError(message)
    nobody_is_primary(seen)
    chosen = _chosen(seen, forced or named)
    against = objections(chosen, seen)
    if against and chosen.member != forced:
        message = (
            f"{chosen.member} is not promoted: {'; '.join(against)}. Transactions that only other members"
            f" hold would be lost; --force {chosen.member} promotes it anyway"
        )
        raise OperationError(message)
    return Verdict(member=chosen, warnings=(*against, *_uncertainties(chosen, seen)))


def nobody_is_primary(seen: Sequence[Evidence]) -> None:
    """Raises OperationError while a member is Primary, or may soon be."""
    primary = [one.member for one in seen if one.phase == "primary"]
    if primary:
        message = (
            f"{', '.join(primary)} {_is(primary)} Primary, so the quorum is not lost: the others rejoin"
            " automatically; `galera-swarm status` shows what they are waiting for"
        )
        raise OperationError(message)
    moving = [f"{one.member} ({one.phase})" for one in seen if one.phase in _TRANSITIONAL]
    if moving:
        message = (
            f"{', '.join(moving)} {_is(moving)} starting or stopping, and may become Primary: try again in a"
            " minute"
        )
        raise OperationError(message)


def _chosen(seen: Sequence[Evidence], name: str) -> Evidence:
    able = [one for one in seen if one.phase == "nonprimary"]
    if name:
        for one in seen:
            if one.member == name and one in able:
                return one
            if one.member == name:
                message = f"{name} cannot be promoted: it is {one.phase}{f' ({one.why})' if one.why else ''}"
                raise OperationError(message)
        message = f"{name} is not a member of this stack, which has {', '.join(one.member for one in seen)}"
        raise OperationError(message)
    if not able:
        message = (
            "no member is running without quorum, so none can be promoted: parked members continue once all"
            " members of the last Primary view answer; list permanently lost members in database.absent"
        )
        raise OperationError(message)
    return max(able, key=lambda one: (one.view_seqno, -1 if one.seqno is None else one.seqno))


def objections(chosen: Evidence, seen: Sequence[Evidence]) -> list[str]:
    """Why another member should be promoted in its place."""
    found = []
    if chosen.seqno is None or not chosen.uuid:
        found.append("its own position is not known")
    for one in seen:
        if one is chosen or not one.uuid:
            continue
        if chosen.uuid and one.uuid != chosen.uuid:
            found.append(f"{one.member} has another cluster UUID, {one.uuid}")
        elif one.view_seqno > chosen.view_seqno:
            found.append(f"{one.member} was in a newer Primary view, {one.view_seqno}: {' '.join(one.view)}")
        elif one.seqno is not None and chosen.seqno is not None and one.seqno > chosen.seqno:
            found.append(f"{one.member} is more advanced, at {one.seqno} and not {chosen.seqno}")
    return found


def silent_losses(seen: Sequence[Evidence]) -> list[str]:
    """Warnings about what unreachable members would lose."""
    found = [
        f"{one.member} is unreachable ({one.why}): transactions that only it holds will be lost"
        for one in seen
        if one.is_silent
    ]
    if found:
        found.append(
            "if an unreachable member is still Primary, there will be two clusters until they reconnect, and"
            " writes made there will be lost: stop it first"
        )
    return found


def _uncertainties(chosen: Evidence, seen: Sequence[Evidence]) -> list[str]:
    """Warnings about what cannot be determined from here."""
    found = silent_losses(seen)
    found += [f"{one.member} cannot report its position" for one in seen if one.is_unusable]
    known = {one.member for one in seen}
    strangers = [name for name in chosen.view if name not in known]
    if strangers:
        found.append(f"of its last Primary view {', '.join(strangers)} {_is(strangers)} not in this stack")
    if not any(one.is_silent for one in seen) and not strangers:
        found.append("all members answer: if the network is intact, they will merge within two minutes")
    return found


def _is(names: Sequence[str]) -> str:
    return "is" if len(names) == 1 else "are"
