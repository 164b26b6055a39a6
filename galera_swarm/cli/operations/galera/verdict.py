"""Decides which member of a cluster without quorum `galera-swarm promote` may make Primary. No I/O.

`seen` has each member's phase, its position (`uuid`, `seqno`) and its last Primary view (`view_seqno`).
"""

from collections.abc import Sequence
from dataclasses import dataclass

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.galera.evidence import Evidence

#: Phases in which a member is joining or leaving a component.
_TRANSITIONAL = ("birth", "bootstrapping", "joining", "recovering", "stopping", "starting")


@dataclass(frozen=True, kw_only=True)
class Verdict:
    """The member to promote, and the warnings that the operator must see first."""

    member: Evidence
    warnings: tuple[str, ...]


def judge(seen: Sequence[Evidence], *, named: str = "", forced: str = "") -> Verdict:
    """Return the member to promote: the one named, else the most advanced one.

    forced: promote this one although others are more advanced, or have another cluster UUID.
    Raises OperationError, with the reason and a remedy, if the promotion is not allowed.
    """
    if named and forced and named != forced:
        message = f"--member is {named} but --force is {forced}: name the same member"
        raise OperationError(message)
    require_no_primary(seen)
    chosen = _chosen(seen, forced or named)
    against = objections(chosen, seen)
    if against and chosen.member != forced:
        message = (
            f"{chosen.member} is not promoted: {'; '.join(against)}. Transactions that only other members"
            f" hold would be lost; --force {chosen.member} promotes it anyway"
        )
        raise OperationError(message)
    return Verdict(member=chosen, warnings=(*against, *_uncertainties(chosen, seen)))


def require_no_primary(seen: Sequence[Evidence]) -> None:
    """Raise OperationError while a member is Primary, or may soon be."""
    primary = [state.member for state in seen if state.phase == "primary"]
    if primary:
        message = (
            f"{', '.join(primary)} {_is(primary)} Primary, so the quorum is not lost: the others rejoin"
            " automatically; `galera-swarm status` shows what they are waiting for"
        )
        raise OperationError(message)
    moving = [f"{state.member} ({state.phase})" for state in seen if state.phase in _TRANSITIONAL]
    if moving:
        message = (
            f"{', '.join(moving)} {_is(moving)} starting or stopping, and may become Primary: try again in a"
            " minute"
        )
        raise OperationError(message)


def _chosen(seen: Sequence[Evidence], name: str) -> Evidence:
    able = [state for state in seen if state.phase == "nonprimary"]
    if name:
        for state in seen:
            if state.member == name and state in able:
                return state
            if state.member == name:
                message = (
                    f"{name} cannot be promoted: it is {state.phase}{f' ({state.why})' if state.why else ''}"
                )
                raise OperationError(message)
        message = (
            f"{name} is not a member of this stack, which has {', '.join(state.member for state in seen)}"
        )
        raise OperationError(message)
    if not able:
        message = (
            "no member is running without quorum, so none can be promoted: parked members continue once all"
            " members of the last Primary view answer; list permanently lost members in database.absent"
        )
        raise OperationError(message)
    return max(able, key=lambda state: (state.view_seqno, -1 if state.seqno is None else state.seqno))


def objections(chosen: Evidence, seen: Sequence[Evidence]) -> list[str]:
    """Return why another member should be promoted in its place."""
    found = []
    if chosen.seqno is None or not chosen.uuid:
        found.append("its own position is not known")
    for state in seen:
        if state is chosen or not state.uuid:
            continue
        if chosen.uuid and state.uuid != chosen.uuid:
            found.append(f"{state.member} has another cluster UUID, {state.uuid}")
        elif state.view_seqno > chosen.view_seqno:
            found.append(
                f"{state.member} was in a newer Primary view, {state.view_seqno}: {' '.join(state.view)}"
            )
        elif state.seqno is not None and chosen.seqno is not None and state.seqno > chosen.seqno:
            found.append(f"{state.member} is more advanced, at {state.seqno} and not {chosen.seqno}")
    return found


def unreachable_warnings(seen: Sequence[Evidence]) -> list[str]:
    """Return warnings about what unreachable members would lose."""
    found = [
        f"{state.member} is unreachable ({state.why}): transactions that only it holds will be lost"
        for state in seen
        if state.is_silent
    ]
    if found:
        found.append(
            "if an unreachable member is still Primary, there will be two clusters until they reconnect, and"
            " writes made there will be lost: stop it first"
        )
    return found


def _uncertainties(chosen: Evidence, seen: Sequence[Evidence]) -> list[str]:
    """Return warnings about what cannot be determined from here."""
    found = unreachable_warnings(seen)
    found += [f"{state.member} cannot report its position" for state in seen if state.is_unusable]
    known = {state.member for state in seen}
    unknown_members = [name for name in chosen.view if name not in known]
    if unknown_members:
        found.append(
            f"of its last Primary view {', '.join(unknown_members)} {_is(unknown_members)} not in this stack"
        )
    if not any(state.is_silent for state in seen) and not unknown_members:
        found.append("all members answer: if the network is intact, they will merge within two minutes")
    return found


def _is(names: Sequence[str]) -> str:
    return "is" if len(names) == 1 else "are"
