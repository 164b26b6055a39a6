"""Ends the replication and opens the cluster for writes.

The phase `opening` is the commit point. If the command dies, the agent in charge undoes the phase
`cutover` and completes the phase `opening`.

The fence is what makes the source read-only. Its token is empty unless the source is a galera-swarm stack,
which can later follow this cluster without a copy. The last phase is `detached`.

The source is the server that the cluster replicates from, and `member` is a session on this agent's member.
`control` is the lock that keeps the agent's daemon from restarting the replica. stored.py describes `state`.
"""

import time
from concurrent.futures import Future
from dataclasses import replace
from functools import partial
from threading import Thread

from galera_swarm.services.agent_common.waiting import wait_for

from .briefing import privileged_accounts
from .checks import examine
from .checks_settings import require_same_settings
from .config import Config
from .continuity import require_same_log
from .control import Control
from .errors import ReplicationError, SqlError
from .events import restore_events
from .fence import accepts_writes, lower_fence, plan_fence, raise_fence, require_fenced
from .outcome import outlast_restart, report_handover, report_source, report_writable
from .position import Position
from .replica import Replica
from .server import Login, Server, is_stack
from .snapshot import current_position
from .state import State, is_writable, make_writable
from .stored import Fence, Handover
from .system import log_line
from .upkeep import history_of, mirror_source, start_replica
from .verification import Verification, way_out

#: How long the replica may take to come within a second of the source, before anything is changed.
CATCH_UP_SECONDS = 120
#: The cutover is undone once the source has been read-only this long, so writes pause for less than 10 s.
PAUSE_SECONDS = 7.0
#: How long the source's position must stay unchanged.
_STILL_SECONDS = 0.4
_SECONDS, _OPEN_SECONDS = 5, 30


def cut_over(config: Config, member: Server, control: Control, *, compares: bool) -> None:
    """Runs the cutover. On failure, makes the source writable again and raises ReplicationError."""
    try:
        verification = _verify(config, member, control, compares=compares)
        state, replica = control.take_running(), Replica(member)
        with config.source.connect(60) as source:
            fence = plan_fence(source, config.source)
            log_line("Waiting for the cluster to catch up")
            _align(config, source, member, state)
            _approach(source, replica)
    except ReplicationError as exc:
        message = f"{exc}\nThere was no cutover, and the source was not changed."
        raise ReplicationError(message) from exc
    control.ignore_disconnect()
    state.set(phase="cutover", fence=fence, hosts=list(config.source.hosts))
    log_line("Making the source read-only")
    began = time.monotonic()
    try:
        raise_fence(fence, config.source, PAUSE_SECONDS - 1)
        last = _drain(config, replica, state, fence, began + PAUSE_SECONDS)
        if verification:
            _confirm(verification, None if fence["token"] else last, began + PAUSE_SECONDS)
        _decide(member, state, last, fence["token"])
    except ReplicationError as exc:
        message = f"the cutover failed: {exc}. {_recovered(config)}"
        raise ReplicationError(message) from exc
    finish(config, member, state)
    report_writable(config, f" Writes were unavailable for {time.monotonic() - began:.1f} s.")
    report_handover(state)
    report_source(config, fence, last)


def _verify(config: Config, member: Server, control: Control, *, compares: bool) -> Verification | None:
    """Catch up and compare, which is the slow part, while the source still takes writes."""
    state = control.take_running()
    with config.source.connect(60) as source:
        if unfit := [
            finding.text for finding in examine(source, member, config.databases) if not finding.is_warning
        ]:
            raise ReplicationError("\n".join(["The source cannot be replicated as it is:", *unfit]))
        plan_fence(source, config.source)
        require_same_settings(source, member)
        _align(config, source, member, state)
    if not compares:
        log_line("Skipping the comparison (--skip-check): nothing proves that the members equal the source.")
        return None
    log_line("Comparing every member with the source, which keeps serving")
    verification = Verification(config, member, control)
    found = verification.compare()
    if found.differing:
        raise ReplicationError("\n".join([*found.differences, *way_out(found), verification.verdict(found)]))
    later = "No difference so far. What DDL keeps changing is compared once the source is read-only."
    log_line(later if found.undecided else verification.verdict(found))
    return verification


def _align(config: Config, source: Server, member: Server, state: State) -> None:
    """Gives the cluster what replication does not: the accounts, and the status of events."""
    _approach(source, Replica(member))
    mirror_source(config, source, member, state)
    restore_events(member, state.stored["events"], state.stored["databases"])


def _confirm(verification: Verification, last: Position | None, deadline: float) -> None:
    """Compare what DDL has changed since the comparison, and fail at the deadline.

    This runs in a thread, since a large table that was just altered must not keep the source read-only.
    """
    result = Future[None]()

    def run() -> None:
        try:
            verification.confirm(last)
            result.set_result(None)
        except ReplicationError as exc:
            result.set_exception(exc)

    Thread(target=run, daemon=True).start()
    try:
        result.result(max(deadline - time.monotonic(), _STILL_SECONDS))
    except TimeoutError:
        message = "what DDL has changed since the comparison was not compared in time; pause schema changes"
        raise ReplicationError(message) from None


def force(config: Config, member: Server, state: State) -> None:
    """Opens the cluster with what it has received. A source that answers is made read-only first."""
    replica, token, left_open = Replica(member), "", False
    is_paused = replica.is_configured and not (replica.is_applying or replica.has_failed)  # by a comparison
    try:
        with config.source.connect(_SECONDS) as source:
            login = replace(config.source, hosts=_answering(config.source))
            is_planned = state.phase == "cutover"
            fence = state.stored["fence"] if is_planned else plan_fence(source, login, is_forced=True)
        state.set(phase="cutover", fence=fence)  # so that an agent undoes it if this command is killed
        raise_fence(fence, login, PAUSE_SECONDS)
        with login.connect(_SECONDS) as source:
            require_fenced(fence, source, login)
            is_mysql = source.is_mysql
        log_line(f"The source answers at {', '.join(login.hosts)}, and is now read-only.")
    except ReplicationError as exc:
        log_line(f"The source was NOT made read-only ({exc}). Keep its clients away from it.")
        left_open = True
        if is_paused:
            replica.resume()
    else:
        try:
            if is_paused:
                start_replica(config, member, state)
            _drain(config, replica, state, fence, time.monotonic() + PAUSE_SECONDS)
            token = fence["token"]
            log_line("The cluster has applied the source's last transaction.")
        except ReplicationError as exc:
            log_line(f"Warning: transactions of the source may be missing: {state.stopped or exc}")
    if replica.is_configured:
        replica.disconnect()
        _apply_backlog(replica)
    last = replica.applied if replica.is_configured else state.position
    if events := state.stored.get("events"):
        restore_events(member, events, state.stored["databases"])
    _decide(member, state, last, token, left_open=left_open)
    finish(config, member, state)
    report_writable(config)
    report_handover(state)
    if not left_open:
        outlast_restart(config, fence, is_mysql=is_mysql)


def _answering(login: Login) -> list[str]:
    """Return the source's hosts that answer. Raises SqlError if none does."""
    found = []
    for host in login.hosts:
        try:
            login.connect_to(host, _SECONDS).close()
            found.append(host)
        except SqlError:
            if host == login.hosts[-1] and not found:
                raise
            log_line(f"Warning: {host} does not answer")
    return found


def _apply_backlog(replica: Replica) -> None:
    """Wait until the replica has applied what it has received, and stop it."""
    while replica.refresh().has_backlog:
        time.sleep(0.2)
    if replica.error and not replica.is_applying:
        log_line(f"Warning: received transactions are lost after this error: {replica.error}")
    replica.pause()


def _approach(source: Server, replica: Replica) -> None:
    """Waits until the replica needs less than a second to reach the source's position."""
    deadline = time.monotonic() + CATCH_UP_SECONDS
    while True:
        began = time.monotonic()
        _reach(replica, current_position(source), deadline)
        if time.monotonic() - began < 1:
            return


def _reach(replica: Replica, target: Position, deadline: float) -> None:
    """Wait until the replica has applied `target`. Raises ReplicationError if it stops or is too late."""
    if replica.is_configured:
        seconds = deadline - time.monotonic()
        wait_for(lambda: replica.has_reached(target) or not replica.is_applying, seconds, 0.05)
    if not replica.is_configured or time.monotonic() > deadline or not replica.has_reached(target):
        why = replica.error or f"it is {replica.lag or 0} s behind"
        message = f"the cluster did not reach the source's position {target} in time: {why}"
        raise ReplicationError(message)


def _drain(config: Config, replica: Replica, state: State, fence: Fence, deadline: float) -> Position:
    """Return the source's last position, once the cluster has applied it and the fence still holds."""
    with config.source.connect(_SECONDS) as source:
        if is_stack(source):
            source.rows("SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1")
        last = first = current_position(source)
        while time.monotonic() < deadline - _STILL_SECONDS:
            seen = time.monotonic()
            _reach(replica, last, deadline)
            time.sleep(max(0, seen + _STILL_SECONDS - time.monotonic()))
            last, before = current_position(source), last
            if last == before:
                # After a reset, the cluster seems to be past transactions that it has never received.
                require_same_log(source, state.stored.get("log"))
                require_fenced(fence, source, config.source)
                return last
        if last == first:
            message = "the source took too long to become read-only; repeat this when it is less busy"
            raise ReplicationError(message)
        accounts = ", ".join(privileged_accounts(source, is_managed=True)) or "a privileged account"
    message = (
        f"the source is still being written to despite read_only, by its own replication or by {accounts}"
    )
    raise ReplicationError(message)


def _decide(member: Server, state: State, last: Position, token: str, *, left_open: bool = False) -> None:
    """Commit the cutover: remove the replica, and store the phase `opening` with both sides' positions."""
    Replica(member).reset()
    handover: Handover = {
        "token": token,
        "position": member.value("SELECT @@gtid_binlog_pos"),
        "last": str(last),
        "history": history_of(member),
        "left_open": left_open,
    }
    state.set(phase="opening", handover=handover)


def finish(config: Config, member: Server, state: State) -> None:
    """Completes a cutover from the phase `opening`; safe to repeat."""
    make_writable(member)
    if not config.has_one_writer and not wait_for(partial(is_writable, member), _OPEN_SECONDS, 0.05):
        message = "the cutover is decided, but this member is still read-only; its log says why"
        raise ReplicationError(message)
    if (events := state.stored.get("events")) and events["enabled"] and events["scheduler"]:
        member.rows("SET GLOBAL event_scheduler = ON")
    state.set(phase="detached")


def undo(config: Config, state: State) -> None:
    """Undoes the phase `cutover`: the source accepts writes again, and the cluster keeps following."""
    lower_fence(state.stored["fence"], config.source)
    state.set(phase="following")


def _recovered(config: Config) -> str:
    """Finishes or undoes by the stored state, since a commit whose reply was lost may have succeeded."""
    try:
        with config.member.connect(_SECONDS) as member:
            state = State(member)
            if state.phase != "cutover" or not state.is_ours:
                return "The agents complete or undo it; see galera-swarm status"
            undo(config, state)
        is_open = accepts_writes(state.stored["fence"], config.source)
    except SqlError as exc:
        return f"The source may still be read-only ({exc}); the agents keep trying to undo that"
    outcome = "accepts writes again" if is_open else "is still read-only"
    return f"The source {outcome}, and the cluster goes on replicating"
