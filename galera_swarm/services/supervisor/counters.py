"""The kernel's counters of a thread and of a disk, and what two readings of them show."""

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True)
class Thread:
    """state: R if it is runnable, D if it waits for the disk. A kernel may be built without the counters."""

    state: str
    nanoseconds: int | None = None
    switches: int = 0


@dataclass(frozen=True)
class Disk:
    """The numbers of completed requests, and of those in progress."""

    reads: int = 0
    writes: int = 0
    in_progress: int = 0


def is_thread_active(before: Thread | None, now: Thread) -> bool:
    """An idle thread wakes about once a second, for microseconds. A starved one is runnable at every reading.

    Without counters, a thread counts as active.
    """
    if now.nanoseconds is None:
        return True
    if before is None:
        return False
    switches = now.switches - before.switches
    return (
        now.nanoseconds - (before.nanoseconds or 0) >= 5_000_000
        or switches >= 20
        or before.state == now.state == "R"
        or (now.state == "D" and switches > 0)
    )


def is_disk_active(before: Disk, now: Disk, *, is_awaited: bool) -> bool:
    """A busy disk that completes requests is slow, not dead. is_awaited: a thread waits for it."""
    return (now.reads, now.writes) != (before.reads, before.writes) and (now.in_progress > 0 or is_awaited)


def waiting_for_disk(threads: Mapping[int, Thread]) -> dict[int, Thread]:
    return {tid: thread for tid, thread in threads.items() if thread.state == "D"}


def still_waiting(before: Mapping[int, Thread], now: Mapping[int, Thread]) -> dict[int, Thread]:
    """Return the threads that have not woken up since they were seen to wait for the disk."""
    return {
        tid: thread
        for tid, thread in before.items()
        if now.get(tid) == thread and thread.nanoseconds is not None
    }
