"""Decides when a donor gives up its joiner or its state, and when a joiner starts over."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from signal import Signals

from galera_swarm.services.supervisor.member import Answer, Transitions
from galera_swarm.services.supervisor.polling.answers import State, Status

#: A joiner may be out of the view for this many seconds, since an eviction may be brief.
_JOINER_GONE_SECONDS = 3
_STUCK_DONOR_SECONDS = _ABORTED_SECONDS = 10
#: A component without quorum gets a minute to return, or a few seconds if it cannot recover by itself.
_RECONNECT_SECONDS, _BROKEN_COMPONENT_SECONDS = 60, 5
#: In place of a member's UUID: only an earlier view has the address.
GONE = "gone"


def holder_of(address: str, views: Sequence[str]) -> str:
    """Return the UUID of the member at this address, or GONE.

    Return nothing if no view has the address, which means that the user has set wsrep_sst_receive_address.
    views: the recent ones as UUID/NAME/ADDRESS:PORT,..., newest first.
    """
    for age, view in enumerate(views):
        for entry in view.split(","):
            if entry.rpartition("/")[2].partition(":")[0] == address:
                return GONE if age else entry.partition("/")[0]
    return ""


@dataclass(frozen=True)
class Transfer:
    """joiner: the first holder of its address. A joiner that has restarted has another UUID."""

    joiner: str = ""
    gone_since: float | None = None
    is_cancelled: bool = False


def follow_transfer(before: Transfer, holder: str, now: float) -> tuple[Transfer, Signals | None]:
    """Rule 1. Return the signal with which to abort the transfer, if any.

    The server knows only what the SST script reports, and the script waits for a connection for as long as a
    partition lasts, or forever if the joiner's address is gone. Meanwhile the donor serves no other joiner.
    """
    if not holder:
        return before, None
    transfer = replace(before, joiner=before.joiner or holder)
    if holder == transfer.joiner != GONE:
        return replace(transfer, gone_since=None), None
    since = now if transfer.gone_since is None else transfer.gone_since
    transfer = replace(transfer, gone_since=since)
    if now - since >= _JOINER_GONE_SECONDS and not transfer.is_cancelled:
        return replace(transfer, is_cancelled=True), Signals.SIGTERM
    return transfer, Signals.SIGKILL if now - since >= 2 * _JOINER_GONE_SECONDS else None


def is_turn_to_restart(seconds_without_joiner: float, older_members: int) -> bool:
    """A member waits four seconds longer for each older one, so that two donors do not restart together."""
    return seconds_without_joiner >= _STUCK_DONOR_SECONDS + 4 * older_members


def is_stuck_donor(status: Status, *, is_provider_paused: bool) -> bool:
    """Rule 2. A desync by hand, a lock that pauses the provider, and catching up explain the donor's state.

    Galera counts each reason for a desync separately (the transfer, and its backup's lock), and the donor
    notifies the group as each ends. Notifications that were impossible without quorum are sent later, but
    only one for all of them (gcs_join and need_to_join in gcs.cpp). The member then stays a donor until it
    leaves the group.
    """
    is_explained = status.queue > 0 or status.is_desynced_by_hand or is_provider_paused
    return status.state == State.DONOR and not is_explained


def may_donor_leave(
    answers: Sequence[Answer], healths: Sequence[int], *, serves: bool, has_peer_outside: bool
) -> bool:
    """A member that serves clients may leave only if all others in the view do, with none joining or leaving.

    One that serves nobody may keep its joiner waiting until it leaves. A member outside the view may be
    restarting, but cannot return unless another member is Primary.
    """
    if serves:
        return not has_peer_outside and set(healths) == {200}
    return not has_peer_outside or (bool(answers) and not has_primary(answers))


def has_primary(answers: Sequence[Answer]) -> bool:
    return any(answer["phase"] == "primary" for answer in answers)


def is_transfer_aborted(log: Transitions) -> bool:
    """Rule 4. The SST script of a joiner that was cut off may wait for data forever."""
    if log.changes[-1:] == (("OPEN", "PRIMARY"),):
        # The others went on without it. Its server requests a new transfer only when that script has ended.
        return ("JOINER", "OPEN") in log.changes
    # Nobody had a quorum, so the transfer may have survived. If a donor that was cut off reports a failure,
    # Galera no longer knows that this member is its joiner (gcs_group_handle_join_msg).
    return log.changes[-1:] == (("OPEN", "JOINER"),) and log.has_donor_failed


@dataclass(frozen=True, kw_only=True)
class Joiner:
    """One observation of a server that is joining.

    answers: None if the server is in a Primary component. first_answers: those on which it began to join.
    has_reached_primary: until then it holds none of its data.
    position: its last commit, if known. While that advances, the log may only be quoting what it applies.
    """

    now: float
    log: Transitions
    has_reached_primary: bool
    answers: Sequence[Answer] | None
    first_answers: Sequence[Answer]
    position: str


@dataclass(frozen=True, kw_only=True)
class Join:
    """Since when the transfer is aborted, no member is Primary, and the log ends in this state exchange."""

    aborted_since: float = 0
    is_aborted: bool = False
    checks_without_primary: int = 0
    no_primary_since: float = 0
    exchange: str = ""
    exchange_since: float = 0
    position: str = ""


@dataclass(frozen=True)
class Retry:
    """is_cancelled: the join does not count as a failed transfer (rule 3)."""

    text: str
    is_cancelled: bool = False


def follow_join(before: Join, seen: Joiner) -> tuple[Join, Retry | None]:
    is_aborted, now = is_transfer_aborted(seen.log), seen.now
    is_alone = seen.answers is not None and not has_primary(seen.answers)
    if seen.position and before.position not in ("", seen.position):  # A late answer is no progress.
        before = replace(before, aborted_since=now, exchange_since=now)
    join = Join(
        position=seen.position or before.position,
        is_aborted=is_aborted,
        aborted_since=before.aborted_since if before.is_aborted else now,
        checks_without_primary=before.checks_without_primary + 1 if is_alone else 0,
        no_primary_since=before.no_primary_since if before.checks_without_primary else now,
        exchange=seen.log.exchange,
        exchange_since=before.exchange_since if seen.log.exchange == before.exchange else now,
    )
    if is_aborted and now - join.aborted_since >= _ABORTED_SECONDS:
        return join, Retry("This member dropped out of the view during its state transfer; joining again")
    if join.checks_without_primary >= 3 and now - join.no_primary_since >= _patience_without_primary(seen):
        return join, Retry("No member is Primary any more; cancelling the join", is_cancelled=True)
    if now - join.exchange_since >= _patience_for_exchange(seen):
        return join, Retry("Galera's state exchange hangs, which blocks all writes; joining again")
    return join, None


def _patience_without_primary(seen: Joiner) -> float:
    """Waiting would block the election.

    A member that was killed with others and restarted at once may see a Primary component that has yet to
    notice their loss. A donor may also lose power during a transfer, which then never ends. A component
    without quorum recovers by itself only if all its members return in the same run.
    """
    if not seen.has_reached_primary:
        return 0
    epochs = {each["member"]: each["epoch"] for each in seen.first_answers if each["phase"] == "primary"}
    has_restarted = any(
        epochs.get(each["member"], each["epoch"]) != each["epoch"] for each in seen.answers or ()
    )
    return _BROKEN_COMPONENT_SECONDS if has_restarted else _RECONNECT_SECONDS


def _patience_for_exchange(seen: Joiner) -> float:
    """After each membership change, the members exchange their states, and writes wait for that.

    The first message is dropped if large writes fill its sender's queue, and Galera repeats it only at the
    next membership change. So a joiner causes one by restarting. Each waits for a different time, because two
    that leave together can cost the quorum. Joiners whose state transfer may have begun wait longest.
    """
    if not seen.log.place_in_exchange:
        return float("inf")
    index, size = seen.log.place_in_exchange
    return 10 + 20 * (index + size * seen.has_reached_primary)
