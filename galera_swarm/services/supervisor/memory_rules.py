"""Decides when memory is short, and which sessions end for it. Sizes are in KiB.

Sessions that keep to the budget of a connection are never ended for what they might still take, as long as
those budgets fit. After a failover or a cache flush, a whole pool becomes busy at once.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from galera_swarm.services.supervisor.memory_budget import CONNECTION_MB

MIB = 1024
#: Smaller changes of the server's size are noise.
STEP = 8 * MIB
_BUDGET = CONNECTION_MB * MIB
#: A session of this size is clearly beyond its budget.
_OUTGROWN = _BUDGET * 9 // 8
#: Many growing sessions queue for the server's address space and its allocator, and so does the guard's
#: session. Ending a crowd can take _CROWD_SECONDS. On a busy machine it takes longer, but then each session
#: runs only a few more times, in which it grows by about _CROWD_MARGIN.
_CROWD, _CROWD_SECONDS, _CROWD_MARGIN = 8, 0.4, 3 * MIB
#: A thread keeps growing if it has taken _SPURT in two samples within _GROWING_SECONDS.
_SPURT, _GROWING_SECONDS = MIB // 4, 2


@dataclass(frozen=True)
class Memory:
    """size: the server's own memory. spare: what may still be used; negative once the reserve is in use."""

    size: int
    spare: int
    reserve: int


@dataclass(frozen=True)
class Faults:
    """The page faults of each of the server's threads, and its size at that moment."""

    size: int
    by_thread: Mapping[int, int]

    def growth_since(self, before: "Faults") -> dict[int, int]:
        """Divide the server's growth among the threads by their faults."""
        new = {thread: count - before.by_thread.get(thread, 0) for thread, count in self.by_thread.items()}
        total = max(1, sum(new.values()))
        return {thread: (self.size - before.size) * count // total for thread, count in new.items()}


@dataclass(frozen=True)
class Trend:
    """rate: the server's recent growth per _CROWD_SECONDS. spurts: the last two times that a thread grew."""

    now: float = 0
    size: int = 0
    rate: int = 0
    spurts: Mapping[int, tuple[float, ...]] = field(default_factory=dict)

    def after(self, now: float, size: int, growth: Mapping[int, int]) -> "Trend":
        """Add a sample, and any growth of threads. A burst that has ended counts for nothing."""
        rate = (self.rate + size - self.size) * _CROWD_SECONDS / (_CROWD_SECONDS + now - self.now)
        spurts = {thread: at for thread, at in self.spurts.items() if now - at[-1] < _GROWING_SECONDS}
        spurts |= {
            thread: (*spurts.get(thread, ())[-1:], now) for thread in growth if growth[thread] >= _SPURT
        }
        return Trend(now, size, int(rate) if size > self.size > 0 else 0, spurts)

    def keeps_growing(self, thread: int) -> bool:
        times = self.spurts.get(thread, ())
        return len(times) == 2 and self.now - times[0] < _GROWING_SECONDS


@dataclass(frozen=True, kw_only=True)
class Holder:
    """A thread or a client's session. is_ending: it was just ended, so its memory counts as free."""

    size: int
    keeps_growing: bool = False
    id: int = 0
    account: str = ""
    is_ending: bool = False


def expected_growth(memory: Memory, rate: int, holders: Collection[Holder]) -> int:
    """Return what would be taken until sessions could be ended, which counts as used."""
    if memory.spare < 0:
        return 0
    crowd = [holder.size for holder in holders if holder.keeps_growing and holder.size >= MIB]
    if len(crowd) >= _CROWD and rate > STEP:
        expected = max(rate, len(crowd) * _CROWD_MARGIN)
        if sum(size > _OUTGROWN for size in crowd) < _CROWD:
            expected = min(expected, sum(max(0, _BUDGET - size) for size in crowd))
        if expected > memory.spare:
            return expected
    # A single session goes on until its statement notices the kill, and its retry may start before its
    # memory is free.
    return min(rate, memory.reserve) // 2 if any(holder.size > _OUTGROWN for holder in holders) else 0


def to_end(
    memory: Memory, rate: int, sessions: Sequence[Holder], refused: Collection[int] = ()
) -> list[Holder]:
    """Return the largest session, and further ones until the reserve is free twice over.

    Those that keep growing go too, if they would take the rest before the next examination. These are spared:
    - all, if together they hold too little to matter, as when another program has taken the memory;
    - one with less than 1 MiB, or less than a quarter of the largest (once half of the reserve is gone, a
      quarter of the reserve is enough, since the largest may already be ending);
    - those that the server has `refused` to kill, such as a replicated schema change.
    """
    sessions = sorted((holder for holder in sessions if holder.size >= MIB), key=lambda holder: -holder.size)
    expected, total = expected_growth(memory, rate, sessions), sum(holder.size for holder in sessions)
    spare, reserve = memory.spare - expected, memory.reserve
    if spare >= 0 or total < max(reserve // 2, expected):
        return []
    largest, freed = sessions[0].size, sum(holder.size for holder in sessions if holder.is_ending)
    least = min(largest, reserve) // 4 if spare < -reserve // 2 else largest // 4
    has_runaways = any(holder.keeps_growing and holder.size > _OUTGROWN for holder in sessions)
    is_urgent = spare < -reserve // 4 or (has_runaways and largest < total // 2)
    chosen = []
    for holder in sessions:
        is_needed = freed < max(reserve - spare, largest) or (is_urgent and holder.keeps_growing)
        if is_needed and holder.size >= least and not holder.is_ending and holder.id not in refused:
            chosen.append(holder)
            freed += holder.size
    return chosen


@dataclass(frozen=True, kw_only=True)
class Listed:
    """A row of the process list. counted: what the server counts for it. may_end: it is a client's."""

    id: int
    thread: int
    account: str
    counted: int
    may_end: bool = True
    is_killed: bool = False


@dataclass(frozen=True)
class Census:
    """The server's own figures. own_thread: the thread of the guard's session, or 0 in a thread pool."""

    sessions: Sequence[Listed]
    free_pool: int
    own_thread: int = 0


@dataclass(frozen=True)
class Baseline:
    """The server does not count everything for its session: MEMORY tables and the values of expressions are
    missing. But the kernel counts each thread's page faults. So growth since a baseline that neither the
    buffer pool nor the server's counts explain is divided among the threads.

    uncounted: what each session held of that kind at the baseline.
    """

    faults: Faults
    census: Census
    uncounted: Mapping[int, int] = field(default_factory=dict)

    def _estimates(self, faults: Faults, census: Census) -> dict[int, int]:
        counted, counted_before = (sum(row.counted for row in at.sessions) for at in (census, self.census))
        unexplained = faults.size - self.faults.size - max(0, counted - counted_before)
        pool_growth = max(0, self.census.free_pool - census.free_pool)
        shares = faults.growth_since(self.faults)
        return {
            row.id: max(0, min(shares.get(row.thread, 0), unexplained) - pool_growth)
            for row in census.sessions
        }

    def renewed(self, faults: Faults, census: Census) -> "Baseline":
        """Keep the estimates, since an idle session may still hold its MEMORY table.

        Any session may have freed what the server has lost, so that is taken off all of them.
        """
        change = faults.size - self.faults.size
        estimates = self._estimates(faults, census)
        if change < STEP:
            estimates = dict.fromkeys(estimates, change if change <= -STEP else 0)
        held = {id_: self.uncounted.get(id_, 0) + size for id_, size in estimates.items()}
        return Baseline(faults, census, {id_: size for id_, size in held.items() if size >= STEP})

    def without_growth(self, faults: Faults, census: Census) -> "Baseline":
        """Start anew after sessions were ended, since the server reuses their threads."""
        return replace(self, faults=faults, census=census)

    def holders(self, faults: Faults, census: Census, trend: Trend, *, has_just_ended: bool) -> list[Holder]:
        """Return the clients' sessions. One whose rollback takes long must not protect the others.

        In a thread pool, a session has no thread to tell that it has stopped growing.
        """
        estimates = self._estimates(faults, census)
        return [
            Holder(
                size=max(row.counted, estimates[row.id]) + self.uncounted.get(row.id, 0),
                keeps_growing=not row.is_killed
                and (not census.own_thread or trend.keeps_growing(row.thread)),
                id=row.id,
                account=row.account,
                is_ending=row.is_killed,
            )
            for row in census.sessions
            if row.may_end and (has_just_ended or not row.is_killed)
        ]
