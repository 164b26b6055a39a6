"""Notices that Galera has found this member's data inconsistent, and records that before the log is lost."""

import re
from contextlib import suppress

from galera_swarm.services.supervisor.data.grastate import GRASTATE, read_grastate
from galera_swarm.services.supervisor.data.kept import KeptData
from galera_swarm.services.supervisor.data.write_set import statement_at
from galera_swarm.services.supervisor.member import NULL_UUID, UUID
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.server_log import lines_with
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import MARK

#: The messages of replicator_smm.cpp, and that of wsrep-lib after a failed commit. They follow the time and
#: the thread, since the log also quotes statements, which can span lines.
_VERDICT = re.compile(
    r"[0-9][-0-9:.TZ+ ]*\[ERROR\][^:]*[]:] (Inconsistency detected|Vote 0 .* is inconsistent"
    r"|Failed to (vote on|apply write set)|Got negative vote|Node consistency compromi"
    r"|[^ ]* ?Reversing history)"
)
#: This is from wsrep_applier.cc.
_APPLY_FAILED = re.compile(r" apply failed: -?[0-9]+, seqno ([0-9]+)$")
_LOST_VOTE = re.compile(r"is inconsistent with group|Inconsistent by consensus|Could not reach consensus")


def is_logged(state: State) -> bool:
    """The server stores the position of a transaction that it failed to apply, and then waits for the vote.

    A kill or crash in between leaves no verdict, so a failure after the last poll counts as a lost vote. If
    the log is lost with the container, the recovery looks for the failed write set instead. Here that file
    only confirms the line, if the server was able to write it.
    """
    volume = state.volume
    if state.owes_mark:
        return True
    if any(map(_VERDICT.match, lines_with(state.log, "[ERROR]"))) and _follows_verdict(state):
        return True
    failures = filter(None, map(_APPLY_FAILED.search, lines_with(state.log, " apply failed: ")))
    return state.died_at is not None and any(
        state.lacked_descriptors or volume.room_left() or any(volume.data.glob(f"GRA_*_{failure[1]}[._]*"))
        for failure in failures
        if int(failure[1]) > state.died_at
    )


def _follows_verdict(state: State) -> bool:
    """After a verdict, Galera zeroes the UUID in grastate.dat, as it does during DDL, and leaves the group.

    On a full disk, it may fail to do the first, and is slow to do the second.
    """
    if state.volume.room_left():
        return True
    is_unbidden = bool(state.server_pid) and not state.steps_down and state.activity != "stopping"
    return not state.is_in_group() and (is_unbidden or not read_grastate(state.volume).has_uuid)


def mark_if_logged(state: State) -> None:
    """The data's position has passed the transaction that failed, so an IST would silently leave it out.

    Galera guards against that with a zero UUID in grastate.dat, but only warns if it cannot write one, as on
    a full btrfs (saved_state.cpp).
    """
    volume = state.volume
    if is_logged(state) and volume.read(MARK) != "inconsistent":
        try:
            volume.write_durably(MARK, "inconsistent")
        except OSError:
            state.owes_mark = True
            # This needs no space, and forces an SST even if the container ends.
            with suppress(OSError):
                volume.remove_durably(GRASTATE)


def mark_if_unlogged(state: State) -> None:
    """Call this in a change of view. Galera does not always log its verdict, which a full disk makes likely.

    No DDL runs during a view change, so a zero UUID in grastate.dat means just that.
    """
    volume = state.volume
    is_zeroed = state.was_primary and not volume.has(MARK) and read_grastate(volume).uuid == NULL_UUID
    if is_zeroed and volume.room_left():
        with suppress(OSError):
            volume.write_durably(MARK, "inconsistent")


def record_lost_vote(state: State, kept: KeptData) -> None:
    """Record an event if the log says that the server has lost an inconsistency vote."""
    mark_if_logged(state)
    errors = (line for line in lines_with(state.log, "[ERROR]") if _LOST_VOTE.search(line))
    found = re.search(f"{UUID}:([0-9]+)", "\n".join(errors))
    if not found or not is_logged(state) or kept.has_event_at(found[0]):
        return
    votes = votes_on(found[0], state.name, lines_with(state.log, f" on {found[0]}"))
    statement = statement_at(state.volume.data / "galera.cache", int(found[1]))
    with suppress(OSError):  # The mark still keeps the data from being used or overwritten.
        kept.record_event(found[0], votes, statement)
    text = f"Voted out of the cluster as inconsistent at {found[0]} ({votes})"
    Reports(state).report("voted-out", f"{text}: {statement or 'statement unknown'}")


def votes_on(position: str, own_name: str, lines: list[str]) -> str:
    """Return a text such as "galera-1: success, galera-2: error 1146"."""
    vote = re.compile(
        rf"Member [0-9]+\(([\w.-]+)\) (?:initiates|responds to) vote on {position},[0-9a-f]+:(.*)"
    )
    # This member's own success is not logged as a vote if the others had already decided.
    votes = {f"{own_name}: success" for line in lines if f"Vote 0 (success) on {position} " in line}
    for name, outcome in (found.groups() for found in map(vote.search, lines) if found):
        error = " ".join(["error", *re.findall(r"Error_code: ([0-9]+)", outcome)])
        votes.add(f"{name}: {'success' if outcome.split()[:1] == ['Success'] else error}")
    return ", ".join(sorted(votes))
