"""Implements `discard` and `force-bootstrap`, which override the recovery rules for a parked member.

A parked member runs no database server, because it cannot start safely without a decision. An override is a
file in its volume: `discard` lets it delete its data, and `consent` lets it bootstrap. The file names the
data that was shown, so it has no effect on another cluster UUID or position. `seen` is all members' state.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from galera_swarm.cli.client.members import members_of
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.galera.dialogue import Confirm, ask_again, must_agree, print_line, show
from galera_swarm.cli.operations.galera.evidence import Evidence
from galera_swarm.cli.operations.galera.verdict import objections, require_no_primary, unreachable_warnings
from galera_swarm.services.supervisor.election.winner import SCHEMA_CHANGE_RANKS
from providers.members.requests import ask
from providers.ssh import connect

#: The timeout for the member to act on an override; it gives up earlier.
OVERRIDE_SECONDS = 930
_SSH_SECONDS = 20.0
#: Phases without a server. A failed member retries its crash recovery.
_WAITING = ("parked", "failed")


@dataclass(frozen=True, kw_only=True)
class Override:
    """An override for one member.

    name, value: the file in the member's volume, and its content. acts_now: it takes effect at once.

    effect: what the member would do. warnings: what the operator must see first.
    """

    name: str
    value: str
    member: Evidence
    effect: str
    acts_now: bool
    warnings: tuple[str, ...]


#: Chooses an override, given the members' state and the values of `--member` and `--force`.
Judge = Callable[[Sequence[Evidence], str, str], Override]


def apply_override(outputs: Outputs, judge: Judge, *, named: str, forced: str, confirm: Confirm) -> None:
    """Show the members, confirm, and send the override. Raises OperationError if refused or ineffective."""
    if named and forced and named != forced:
        message = f"--member is {named} but --force is {forced}: name the same member"
        raise OperationError(message)
    members = members_of(outputs)
    seen = show(members)
    override = judge(seen, named, forced)
    chosen = override.member.member
    print_line(f"\n{chosen} would {override.effect}.")
    for warning in override.warnings:
        print_line(f"  - {warning}")
    again = ask_again(members, chosen, confirm)
    override = judge(again, chosen, forced)
    must_agree(seen, again, chosen)
    member = next(member for member in members if member.name == chosen)
    with connect(member.target, deadline_seconds=_SSH_SECONDS) as session:
        words = {"name": override.name, "value": override.value, "acts_now": override.acts_now}
        reply = ask(session, member.service, "override", seconds=OVERRIDE_SECONDS, **words)
    if reply.failure:
        message = f"{chosen} did not act on it: {reply.failure}"
        raise OperationError(message)
    print_line("")
    show(members)
    print_line(f"\n{chosen} {reply.content['outcome']}. `galera-swarm status` shows its progress.")


def discard(seen: Sequence[Evidence], named: str, forced: str) -> Override:
    """Return the override that lets a member delete its data, so that it can receive an SST."""
    name = forced or named
    if not name:
        parked = [state.member for state in seen if state.phase in _WAITING]
        message = (
            "name the member whose data is to be deleted, with --member; parked:"
            f" {', '.join(parked) or 'none'}"
        )
        raise OperationError(message)
    chosen = _parked(seen, name)
    value = (
        "unusable" if chosen.is_unusable else {"position": chosen.uuid, "foreign": "foreign"}.get(chosen.data)
    )
    if not value:
        message = f"{name} has no data to discard"
        raise OperationError(message)
    primary = any(state.phase == "primary" for state in seen)
    if chosen.member != forced:
        _refuse(_copies_lost(chosen, seen), chosen, "discards its data")
    warnings = ["transactions that only it holds are lost: copy its volume first if you may need them"]
    if not primary:
        warnings.append(
            "no member is Primary: its data will be ignored from now on, and it will wait for a Primary"
        )
    return Override(
        name="discard",
        value=value,
        member=chosen,
        effect=f"delete its data, at {chosen.position}, and receive an SST from the Primary component",
        acts_now=primary,
        warnings=(*_copies_lost(chosen, seen), *warnings),
    )


def bootstrap(seen: Sequence[Evidence], named: str, forced: str) -> Override:
    """Return the override that lets a member bootstrap without the last Primary view or usable data."""
    require_no_primary(seen)
    running = [state.member for state in seen if state.phase == "nonprimary"]
    if running:
        message = f"{', '.join(running)} is running without quorum: use `galera-swarm promote`"
        raise OperationError(message)
    able = [state for state in seen if state.phase == "parked" and state.uuid and state.seqno is not None]
    if forced or named:
        chosen = _parked(seen, forced or named)
        if chosen not in able:
            message = f"{chosen.member} does not know its position, so it cannot bootstrap"
            raise OperationError(message)
    elif able:
        able.sort(key=lambda state: -SCHEMA_CHANGE_RANKS.get(state.flaw, SCHEMA_CHANGE_RANKS["no"]))
        chosen = max(able, key=lambda state: (not state.is_unusable, state.view_seqno, state.seqno or 0))
    else:
        message = "no parked member knows its position, so none can bootstrap"
        raise OperationError(message)
    against = objections(chosen, seen)
    if chosen.is_unusable:
        flaw = "has lost its position" if chosen.data == "lost" else "was found inconsistent"
        against.append(f"its data {flaw}, so it may lack acknowledged writes")
    if chosen.member != forced:
        _refuse(against, chosen, "bootstraps")
    return Override(
        name="consent",
        value=chosen.position,
        member=chosen,
        effect=f"bootstrap the cluster from {chosen.position}",
        acts_now=True,
        warnings=(*against, *unreachable_warnings(seen)),
    )


def _parked(seen: Sequence[Evidence], name: str) -> Evidence:
    for state in seen:
        if state.member == name and state.phase in _WAITING:
            return state
        if state.member == name:
            why = f" ({state.why})" if state.why else ""
            message = f"{name} is {state.phase}{why}, and this command works only on a parked member"
            raise OperationError(message)
    message = f"{name} is not a member of this stack, which has {', '.join(state.member for state in seen)}"
    raise OperationError(message)


def _copies_lost(chosen: Evidence, seen: Sequence[Evidence]) -> list[str]:
    """Return why discarding the member would probably lose data, judging by the reachable members."""
    others = [state for state in seen if state is not chosen and state.uuid and not state.is_silent]
    others = [state for state in others if chosen.uuid in ("", state.uuid)]
    if chosen.data == "foreign" or any(state.phase == "primary" for state in others):
        return []
    kept = [state.seqno or 0 for state in others if state.discard != state.uuid and not state.is_unusable]
    if not kept:
        return ["no other reachable member has data with its cluster UUID, so this may be the last copy"]
    if chosen.data in ("lost", "unknown"):
        return ["its position is unknown, so it may be ahead of the other members"]
    if (chosen.seqno or 0) > max(kept):
        return [f"it is ahead of the other members, at {chosen.seqno} and not {max(kept)}"]
    return []


def _refuse(against: Sequence[str], chosen: Evidence, action: str) -> None:
    if against:
        message = f"{chosen.member}: {'; '.join(against)}. With --force {chosen.member} it {action} anyway"
        raise OperationError(message)
