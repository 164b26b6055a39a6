"""Decides from the polls whether the member can serve clients.

On NO, the load balancers close all sessions, so the doubtful cases get milder results:
- A late poll may only mean overload, so the previous result can stay for a while.
- A member that was desynced by hand may lag. It is SPARE only if no other member serves, so that desyncing
  all members does not close the ports.
- A donor whose queue stays long would return old rows. It is BEHIND.
- A refused login may affect only our accounts. A member that was serving is SPARE for a while, and after that
  only as a last resort.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from galera_swarm.services.supervisor.member import NO_ANSWER, Health, Result
from galera_swarm.services.supervisor.polling.answers import Down, Failure, Poll, Progress, State, Status

_MAX_DOUBTFUL_POLLS, _MAX_QUEUE, _MAX_QUEUED_POLLS = 20, 100, 10
#: A server that has used this much CPU between two late polls is overloaded, not frozen.
_LEAST_TICKS = 10
_LOGIN_REFUSED = "login refused"


@dataclass(frozen=True, kw_only=True)
class Observation:
    """A poll and its circumstances.

    last: the previous result, however old it is. progress: that of the previous polls.
    is_relaxed: flow control is relaxed for a client's lock.
    may_be_read_only: the cluster has a single writer, or is a standby. Otherwise somebody has made this
        member alone read-only.
    ticks: the server's CPU time, in hundredths of a second. It counts only if the poll was late.
    """

    poll: Poll
    last: Result
    progress: Progress
    is_writer: bool = False
    is_relaxed: bool = False
    may_be_read_only: bool = False
    ticks: int = 0


@dataclass(frozen=True, kw_only=True)
class History:
    """The numbers of consecutive polls that were late, showed a long queue, or whose login was refused.

    ticks: the CPU time at the last late poll. served_when_refused: at the first of those refusals.
    """

    late: int = 0
    queued: int = 0
    refused: int = 0
    ticks: int = 0
    served_when_refused: bool = False


def may_be_outdated(seen: Observation) -> bool:
    """Return whether the server's log must confirm that it is Primary.

    Views are applied in order with transactions, so a server that a client has locked still reports its last
    Primary view after it was cut off. A long schema change does the same. It then has no weight, and once it
    is back, the new view enters its queue.
    """
    poll, progress = seen.poll, seen.progress
    if not isinstance(poll, Status) or (poll.weight and not poll.queue and seen.last.health is not Health.NO):
        return False
    return _may_lag(poll, seen) or (progress.is_suspect and poll.position == progress.position)


def _may_lag(status: Status, seen: Observation) -> bool:
    """A donor asks for no flow control, so nothing limits its queue. Nor does a member that was locked."""
    return status.state == State.DONOR or seen.is_relaxed


def judge(before: History, seen: Observation, *, is_last_resort: bool) -> tuple[History, Result | None]:
    """Return the new history and result. Without a result, the previous one stays."""
    poll, spare = seen.poll, Health.SPARE if is_last_resort else Health.NO
    late, queued = before.late + 1 if poll is Failure.LATE else 0, _queued_polls(before.queued, seen)
    if isinstance(poll, Status):
        result = _judge_status(poll, seen, spare)
    elif poll is Failure.LATE:
        result = Result(_while_late(late, seen.last, seen.ticks - before.ticks, spare), NO_ANSWER)
    else:
        result = _judge_failure(poll, seen.last)
    if queued >= _MAX_QUEUED_POLLS and (not result or result.health is not Health.NO):
        result = Result(Health.BEHIND, "far behind the other members")

    refused, had_served = 0, False
    if result and result.reason == _LOGIN_REFUSED:
        # It yields to a member that is known to serve. It waits first, because the other members may be
        # refused too, and notice that only at their next login.
        refused = before.refused + 1
        had_served = before.served_when_refused if before.refused else result.health is not Health.NO
        if had_served:
            result = Result(Health.SPARE if refused <= _MAX_DOUBTFUL_POLLS else spare, _LOGIN_REFUSED)
    ticks = seen.ticks if late else before.ticks
    return History(
        late=late, queued=queued, refused=refused, ticks=ticks, served_when_refused=had_served
    ), result


def _queued_polls(before: int, seen: Observation) -> int:
    poll = seen.poll
    if isinstance(poll, Status) and poll.state == State.JOINED:
        return before + 1
    if isinstance(poll, Status) and _may_lag(poll, seen) and poll.queue > _MAX_QUEUE:
        # A writer whose position does not advance may be locked by a dump, so stalls/ decides about it.
        return before if seen.is_writer and poll.position == seen.progress.position else before + 1
    return before if poll is Failure.LATE else 0


def _judge_status(status: Status, seen: Observation, spare: Health) -> Result | None:
    if status.cluster_status != "Primary":
        return Result(Health.NO, f"cluster status {status.cluster_status}")
    if not status.is_ready:
        return Result(Health.NO, "not ready")
    if status.rejects_queries:
        return Result(Health.NO, "rejects queries by hand")
    if status.is_read_only and not seen.may_be_read_only:
        return Result(Health.NO, "read only")
    if status.is_desynced_by_hand:
        return Result(spare, "desynced by hand")
    if status.state == State.SYNCED:
        return Result(Health.YES, "Synced")
    if status.state == State.DONOR:
        return Result(Health.YES, "Donor, not blocking")
    # While it is Joined after a transfer, its phase refuses clients, and a NO would still do so once it is
    # Synced. While it is Joined after a lock, it catches up and keeps its sessions.
    return None if status.state == State.JOINED else Result(Health.NO, f"local state {status.state}")


def _while_late(late: int, last: Result, ticks: int, spare: Health) -> Health:
    """One late poll is tolerated, and more while the server uses the CPU."""
    if last.health is Health.NO or (last.reason == NO_ANSWER and ticks < _LEAST_TICKS):
        return Health.NO
    return last.health if late <= _MAX_DOUBTFUL_POLLS else spare


def _judge_failure(failure: Failure | Down, last: Result) -> Result:
    """An error of our own login says nothing about other clients, whichever error it is.

    So a server that listens keeps serving, unless the last state that it reported forbids that.
    """
    if isinstance(failure, Down):
        return Result(Health.NO, f"{NO_ANSWER}: {failure.error}")
    is_forbidden = last.health is Health.NO and not last.reason.startswith(NO_ANSWER)
    reason = "full of clients" if failure is Failure.FULL else _LOGIN_REFUSED
    return Result(Health.NO if is_forbidden else Health.YES, reason)


def is_last_resort(last: Health, statuses: Iterable[int]) -> bool:
    """A member that serves stays until a healthy one answers. Another steps in when all others decline.

    statuses: those of the other members' health checks.
    """
    if last in (Health.YES, Health.SPARE):
        return 200 not in statuses
    return all(status in (404, 503) for status in statuses)


def is_crowded(poll: Poll, *, was_crowded: bool) -> bool:
    """Return whether our clients must use the extra port: from 90 % of max_connections until below 80 %.

    A full server has one more connection for administrators, but any client occupies it while it logs in.
    """
    if isinstance(poll, Status):
        return poll.connections * 10 >= poll.max_connections * (8 if was_crowded else 9)
    return was_crowded or poll is Failure.FULL
