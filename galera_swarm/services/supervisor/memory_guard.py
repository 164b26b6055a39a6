"""Ends the client sessions that are about to use up the member's memory. `memory_rules.py` decides.

At its limit, a server is often not killed: the kernel keeps evicting and rereading its program, and it stays
alive but silent. A client that retries then does the same to the next writer.

max_session_mem_used cannot do this job. It knows nothing of other sessions or of MEMORY tables, and it also
applies to appliers, where a failed statement makes the member inconsistent.
"""

import re
import time
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace

from galera_swarm.services.supervisor import memory_rules as rules
from galera_swarm.services.supervisor.log import ErrorLog
from galera_swarm.services.supervisor.memory_readings import MemoryReadings
from galera_swarm.services.supervisor.memory_rules import MIB, STEP, Baseline, Census, Faults, Holder, Memory
from galera_swarm.services.supervisor.priority import set_nice
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.sessions import Flavor, flavor_of
from galera_swarm.services.supervisor.sql import Session, SqlError, is_refusal
from galera_swarm.services.supervisor.state import State

#: With more to spare, there is time to log in when that is needed.
_NEAR = 2048 * MIB
#: At the priority of 60 busy sessions, the guard would get a sixtieth of the CPU, and they would use up the
#: reserve first.
_NICE = -20


class GuardSession:
    """The guard's connection. It stays open: a login takes too long, and the server may be full by then.

    own: logs in as mysql, which outlasts a change of root's password. any_login: is for clusters that were
    created before that account could kill sessions, and for a full server.
    """

    def __init__(self, own: Session, any_login: Session) -> None:
        self._own, self._any = own, any_login
        self._open: tuple[Session, Flavor] | None = None
        self._thread = 0

    def _use(self) -> tuple[Session, Flavor]:
        if not self._open:
            session = self._any
            with suppress(SqlError):
                if re.search("CONNECTION[ _]ADMIN", str(self._own.rows("SHOW GRANTS"))):
                    session = self._own
            if session is not self._own:
                self._own.close()
            self._open = session, flavor_of(session)
        return self._open

    def census(self) -> Census | None:
        session, flavor = self._use()
        census = flavor.census(session)
        self._favour(census.own_thread if census else 0)
        return census

    def kill(self, ids: Sequence[int]) -> set[int]:
        session, flavor = self._use()
        return flavor.kill_all(session, ids)

    def _favour(self, thread: int) -> None:
        """The server keeps a former thread for other clients."""
        if thread != self._thread:
            for which, value in ((self._thread, 0), (thread, _NICE)):
                if which:
                    set_nice(which, value)
            self._thread = thread

    def close(self) -> None:
        self._favour(0)
        if self._open:
            self._open[0].close()
        self._open = None


class MemoryGuard:
    """Has its own thread, since its statements may block."""

    def __init__(
        self, state: State, session: GuardSession, kernel: MemoryReadings, clock: Callable[[], float]
    ):
        self._state, self._session, self._kernel, self._clock = state, session, kernel, clock
        self._errors = ErrorLog("watch the sessions' memory")
        self._is_short: bool | None = None
        self._begin("")

    def _begin(self, run: str) -> None:
        """examined: the spare memory at the last examination. peak: the largest size since the baseline."""
        self._run, self._trend, self._examined, self._peak = run, rules.Trend(), STEP, 0
        self._faults: Faults | None = None
        self._baseline: Baseline | None = None
        self._renewed_at = self._ended_at = float("-inf")
        self._is_stale, self._lists_memory = False, True
        self._session.close()

    def watch(self) -> None:
        set_nice(0, _NICE)
        while True:
            time.sleep(self.turn())

    def turn(self) -> float:
        """Take one sample and act on it. Return the seconds until the next."""
        if (run := self._state.running_server()) != self._run:
            self._begin(run)
        pid = self._state.server_pid
        memory = self._kernel.memory(pid) if run else None
        if not memory:  # The flag stays, since the server may have been killed for memory.
            return 1
        if not self._state.was_primary:
            self._flag(is_short=False)
            return 1
        threads = self._sample(pid, memory)
        spare = memory.spare - rules.expected_growth(memory, self._trend.rate, threads)
        self._flag(is_short=spare < 0)
        try:
            if self._lists_memory:
                self._act(pid, memory, spare)
        except SqlError as exc:
            if is_refusal(exc):
                self._errors.failed(exc)
            self._session.close()
            return 0.2 if spare < 0 else self._pause(spare)
        return self._pause(spare)

    def _pause(self, spare: int) -> float:
        """Return how long the memory would last at 2 GiB/s; less while the server grows."""
        return min(max(0.025, (spare - 2 * self._trend.rate) / (2048 * MIB)), 1)

    def _sample(self, pid: int, memory: Memory) -> list[Holder]:
        """Update the trend. Return each thread's growth since the baseline, with the buffer pool's."""
        before, growth = self._faults, {}
        if before and memory.size < before.size:
            self._faults = replace(before, size=memory.size)
        elif before and memory.size >= before.size + STEP and memory.spare < _NEAR:
            self._faults = self._kernel.faults(pid, memory.size)
            growth = self._faults.growth_since(before)
        self._trend = self._trend.after(self._clock(), memory.size, growth)
        self._peak = max(self._peak, memory.size)
        if not (self._faults and self._baseline and self._trend.rate):
            return []
        shares = self._faults.growth_since(self._baseline.faults)
        keeps_growing = self._trend.keeps_growing
        return [Holder(size=size, keeps_growing=keeps_growing(id_)) for id_, size in shares.items() if size]

    def _act(self, pid: int, memory: Memory, spare: int) -> None:
        """Sessions are examined again only once the spare memory has fallen further."""
        if spare < 0 and spare <= self._examined - STEP:
            self._examine(pid, memory)
            self._examined = spare
        self._examined = max(self._examined, spare)
        is_due = self._clock() - self._renewed_at >= 5
        if spare > 2 * _NEAR:
            self._session.close()
            self._baseline = self._faults = None
        elif spare >= _NEAR or not self._lists_memory:
            return
        elif not self._baseline or self._is_stale:
            if is_due:  # Otherwise the login has just failed.
                self._renew(pid)
        elif memory.size <= self._peak - memory.reserve // 2 or (
            is_due and spare >= 0 and self._trend.rate < memory.reserve // 2
        ):
            self._renew(pid)

    def _census(self) -> Census | None:
        if not (census := self._session.census()):
            self._lists_memory = False
            self._session.close()
        return census

    def _renew(self, pid: int) -> None:
        baseline, was_stale = self._baseline, self._is_stale
        self._renewed_at, self._is_stale = self._clock(), True
        if (census := self._census()) and (memory := self._kernel.memory(pid)):
            faults = self._kernel.faults(pid, memory.size)
            renew = baseline and (baseline.without_growth if was_stale else baseline.renewed)
            self._baseline = renew(faults, census) if renew else Baseline(faults, census)
            self._faults, self._peak, self._is_stale = faults, memory.size, False

    def _examine(self, pid: int, memory: Memory) -> None:
        faults = self._kernel.faults(pid, memory.size)
        if not (census := self._census()):
            return
        baseline = self._baseline or Baseline(faults, census)
        if self._is_stale:
            baseline = baseline.without_growth(faults, census)
        sessions = baseline.holders(
            faults, census, self._trend, has_just_ended=self._clock() - self._ended_at < 2
        )
        ended: list[Holder] = []
        refused: set[int] = set()
        while chosen := rules.to_end(memory, self._trend.rate, sessions, refused):
            failed = self._session.kill([holder.id for holder in chosen])
            ended += [holder for holder in chosen if holder.id not in failed]
            if not failed:
                break
            refused |= failed
            sessions = [replace(holder, is_ending=True) if holder in ended else holder for holder in sessions]
        if ended:
            self._ended_at, self._renewed_at, self._is_stale = self._clock(), float("-inf"), True
            self._record(ended)

    def _record(self, ended: Sequence[Holder]) -> None:
        """Name the account that held most, for `status` and for the alert SessionsEndedForMemory."""
        held: Counter[str] = Counter()
        for holder in ended:
            held[holder.account] += holder.size
        ((account, size),) = held.most_common(1)
        name = "".join(character if character.isprintable() else "?" for character in account)
        text = (
            "Memory ran short. Ended"
            f" {sum(holder.account == account for holder in ended)} session(s) of the account {name}"
            f" that had allocated about {size // MIB} MiB"
        )
        if len(held) > 1:
            text += f", and sessions of {len(held) - 1} other account(s)"
        self._state.ended_for_memory = int(time.time()), name
        Reports(self._state).record_incident("memory-short", text)

    def _flag(self, *, is_short: bool) -> None:
        """The server's priority service also reads it, and must know that it is kept up to date."""
        if is_short != self._is_short:
            self._state.is_memory_short = self._is_short = is_short
