"""Judges whether writes commit, by their outcome.

The service `cluster-checks` passes in a sample of each member every few seconds. A member whose position
(its last committed seqno) moves is committing. When the position stands still although something waits or
fails, the agent commits a row of its own there. An idle cluster gets no such write, so its log does not grow.
"""

import re
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from threading import Thread

from pymysql import MySQLError

from galera_swarm.services.agent_common.tokens import tokens

from .report import Blockage
from .samples import FEW_COMMITS, Sample, Session

#: Writes are blocked when none has committed for this many seconds.
BLOCKED_SECONDS = 15
_READS = re.compile(r"(?i)(SELECT|SHOW|WITH|DO|CHECKSUM|BACKUP|FLUSH|LOCK)\b")
_DDL = re.compile(r"(?i)(ALTER|CREATE|DROP|RENAME|TRUNCATE|OPTIMIZE|REPAIR)\b")
_VALUES = re.compile(r"""(?i)['"]|/\*|--\s|#|\b(VALUES?|0x\w+|\d{6,})\b""")


@dataclass
class Probe:
    """A test write by the agent. since: the first of the attempts that have not committed."""

    since: float
    thread: Thread | None = None
    error: str = ""
    has_committed: bool = False


class WriteCheck:
    """Checks that writes commit.

    write: commits a row on the member, however long that takes, or raises MySQLError.
    """

    def __init__(self, write: Callable[[Sample], None]) -> None:
        self._write = write
        self._history: dict[str, deque[Sample]] = {}
        self._probes: dict[str, Probe] = {}
        self._last: Blockage | None = None
        self._refused_since: dict[str, float] = {}

    def judge(self, samples: Mapping[str, Sample]) -> Blockage | None:
        """Takes the next samples, and returns the blockage if there is one."""
        self._history = {name: self._history.get(name, deque()) for name in samples}
        self._probes = {name: probe for name, probe in self._probes.items() if name in samples}
        newest = max((sample.position for sample in samples.values()), default=0)
        is_refused = self._all_refuse(samples)
        self._refused_since = {
            name: self._refused_since.get(name, now.at) for name, now in samples.items() if is_refused
        }
        for name, now in samples.items():
            history = self._history[name]
            self._probe(now, bool(history) and is_suspect(history[-1], now, newest))
            history.append(now)
            while len(history) > 1 and now.at - history[1].at >= BLOCKED_SECONDS:
                history.popleft()
        waited = {name: self._waited(sample) for name, sample in samples.items()}
        blocked = [name for name in waited if waited[name] >= BLOCKED_SECONDS]
        if not blocked:
            self._last = None
            return None
        found = Blockage(members=blocked, seconds=int(max(waited.values())), cause="the cause is not visible")
        errors = {name: self._probes[name].error for name in blocked if name in self._probes}
        for member, cause, statement in causes(samples, errors):
            found = replace(found, member=member, cause=cause, statement=statement)
            break
        if self._last and self._last.statement:  # an alert with other labels would be a new alert
            found = replace(self._last, members=found.members, seconds=found.seconds)
        self._last = found
        return found

    def _all_refuse(self, samples: Mapping[str, Sample]) -> bool:
        """Return whether no member accepts writes. Commits may come from a writer that cannot be read."""
        before = {name: history[-1].position for name, history in self._history.items() if history}
        has_moved = any(samples[name].position != position for name, position in before.items())
        is_partial = any(sample.cluster_size > len(samples) for sample in samples.values())
        return all(sample.refuses for sample in samples.values()) and not (is_partial and has_moved)

    def _probe(self, now: Sample, is_due: bool) -> None:
        probe = self._probes.get(now.name)
        has_rested = probe and probe.has_committed and now.at - probe.since >= BLOCKED_SECONDS / 3
        if has_rested or not now.is_synced:  # a backup, an SST or a dump may pause such a member
            self._probes.pop(now.name, None)
            probe = None
        if probe is None and is_due and now.is_synced:
            probe = self._probes[now.name] = Probe(since=now.at)
        if probe and not probe.has_committed and not (probe.thread and probe.thread.is_alive()):
            probe.thread = Thread(target=self._attempt, args=(probe, now), daemon=True)
            probe.thread.start()

    def _attempt(self, probe: Probe, member: Sample) -> None:
        try:
            self._write(member)
        except MySQLError as exc:
            probe.error = str(exc.args[-1])
        else:
            probe.has_committed = True

    def _waited(self, now: Sample) -> float:
        """Return for how long writes have been seen not to commit on this member."""
        probe, history = self._probes.get(now.name), self._history[now.name]
        waits = [now.at - probe.since] if probe and not probe.has_committed else [0.0]
        # The probe would pass in these cases: it uses its own table, and ignores read_only.
        if now.position - history[0].position <= FEW_COMMITS:
            waits += [writer.seconds for writer in _writers(now) if writer.waits_for_lock]
        waits.append(now.at - self._refused_since.get(now.name, now.at))
        return max(waits)


def is_suspect(before: Sample, now: Sample, newest: int) -> bool:
    """Return whether the member commits nothing although work is waiting.

    `newest` is the highest position.
    """
    is_failing = now.writes > before.writes and now.rollbacks > before.rollbacks
    is_behind = now.queued > 0 or now.is_paused or newest > now.position
    # A write that waits for a lock is judged without a probe, whose commit would look like progress.
    is_waiting = any(not writer.waits_for_lock for writer in _writers(now))
    return now.position == before.position and (is_failing or is_behind or is_waiting)


def causes(samples: Mapping[str, Sample], errors: Mapping[str, str]) -> Iterator[tuple[str, str, str]]:
    """Yield possible causes as (member, cause, statement), the most specific first.

    `errors` are those of the probes, by member.
    """
    slowest_first = sorted(samples.values(), key=lambda sample: (not sample.pauses_others, sample.position))
    running = [(member.name, session) for member in slowest_first for session in member.sessions]
    for name, session in running:
        if not session.waits_for_lock and _DDL.match(_bare(session)) and "isolation" not in session.state:
            yield name, "it runs a schema change", _shown(session)
    for name, session in running:
        if session.is_applier and "find_row" in session.state:
            cause = "it searches the table for every changed row, as it must without a primary key"
            yield name, cause, _shown(session)
        elif session.is_applier and not session.waits_for_lock:
            yield name, "it is still applying a transaction", _shown(session)
    for name, session in sorted(running, key=lambda pair: not _DDL.match(_bare(pair[1]))):
        if session.waits_for_lock and not _READS.match(_bare(session)):
            yield name, "a statement waits for a lock that another session holds", _shown(session)
    for member in slowest_first:
        if member.pauses_others:
            yield member.name, "it is behind, and pauses the others by flow control", ""
        if member.refuses and (member.refuses != "read_only" or len(samples) == 1):
            yield member.name, f"{member.refuses} is set", ""
        if errors.get(member.name):
            yield member.name, f"a test write fails: {errors[member.name]}", ""
    if all(member.refuses for member in slowest_first):
        yield "", "every member is read-only: there is no writer, or read_only is set on it", ""


def _writers(member: Sample) -> list[Session]:
    return [
        session for session in member.sessions if not session.is_applier and not _READS.match(_bare(session))
    ]


def _bare(session: Session) -> str:
    """Return the statement without its leading comments and parentheses."""
    first = next((token for token in tokens(session.statement) if not token.is_one_of("(")), None)
    return session.statement[first.start :] if first else ""


def _shown(session: Session) -> str:
    """Return the statement up to its first value, which could be a password: it ends up in alerts."""
    text = _bare(session)
    if value := _VALUES.search(text):
        text = f"{text[: value.start()]} ..."
    return " ".join(text.split())[:200] + (f" (in database {session.database})" if session.database else "")
