"""A rate limit shared by all requests that this machine sends to SoftLayer for one API user (client.py).

The cloud allows each API user 50 requests a second, or what the account's owner has set (5 has been seen).
Further requests get a fault that names the limit, but not when to retry (softlayer-python#884). A run has
several processes, so they share the limiter's state through a file.
"""

import fcntl
import hashlib
import os
import re
import struct
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import astuple, dataclass
from pathlib import Path

from providers.softlayer.clock import Clock, SystemClock

# Below 50, to leave room for the user's other programs: a burst plus one more second makes 40.
REQUESTS_PER_SECOND = 20.0
# The share of a limit named by the cloud that we use.
_SHARE = 0.4
_NAMED_LIMIT = re.compile(r"(\d+) requests? for every (\d+) second")
# A refusal is reported after this long without one. The limit that it names is forgotten after an hour.
_QUIET_SECONDS = 600.0
_MEMORY_SECONDS = 3600.0
# No queue is this long, so a later `due` was written before the last reboot.
_LONGEST_QUEUE_SECONDS = 120.0
_LAYOUT = struct.Struct("=3d")


@dataclass
class _Pace:
    """The state of the rate limit.

    `due` is when the last granted request would go out at an even pace, and `refused` is when the cloud last
    refused one; times are monotonic.
    """

    per_second: float
    due: float = float("-inf")
    refused: float = float("-inf")


class RequestBudget:
    """Spaces requests evenly, for all threads of the process and all processes that name the same file."""

    def __init__(
        self, per_second: float = REQUESTS_PER_SECOND, clock: Clock | None = None, path: Path | None = None
    ) -> None:
        self._clock = clock or SystemClock()
        self._most = per_second
        self._path = path
        self._lock = threading.Lock()
        self._own = _Pace(per_second)

    def take(self) -> None:
        """Wait until the next request may go out; a second's worth may go out at once."""
        with self._shared() as (pace, now):
            pace.due = max(pace.due, now - 1.0) + 1.0 / pace.per_second
            wait = pace.due - now
        if wait > 0:
            self._clock.sleep(wait)

    def refused(self, text: str) -> bool:
        """Slow all users down after a rate limit fault. Returns whether it is the first in a while.

        text: the fault's message, which names the limit.
        """
        named = _NAMED_LIMIT.search(text)
        requests, seconds = (int(named[1]), int(named[2])) if named else (0, 1)
        with self._shared() as (pace, now):
            first = now - pace.refused > _QUIET_SECONDS
            pace.refused = now
            pace.due = max(pace.due, now + seconds)
            if requests and seconds:
                pace.per_second = min(pace.per_second, _SHARE * requests / seconds)
        return first

    @contextmanager
    def _shared(self) -> Iterator[tuple[_Pace, float]]:
        """Locks and yields the shared pace; the process's own if the file is unavailable."""
        with self._lock:
            handle = self._open()
            try:
                if handle is not None:
                    fcntl.flock(handle, fcntl.LOCK_EX)
                    written = os.pread(handle, _LAYOUT.size, 0)
                    self._own = (
                        _Pace(*_LAYOUT.unpack(written)) if len(written) == _LAYOUT.size else _Pace(self._most)
                    )
                # Read the clock after locking, or a value written during the wait would lie in the future.
                now = self._clock.monotonic()
                self._own = self._without_stale(self._own, now)
                yield self._own, now
                if handle is not None:
                    os.pwrite(handle, _LAYOUT.pack(*astuple(self._own)), 0)
            finally:
                if handle is not None:
                    os.close(handle)

    def _without_stale(self, pace: _Pace, now: float) -> _Pace:
        """Return the pace without values that are outdated, or from before the last reboot."""
        possible = pace.refused <= now and pace.due <= now + _LONGEST_QUEUE_SECONDS and pace.per_second > 0
        if not possible:
            return _Pace(self._most)
        if now - pace.refused > _MEMORY_SECONDS:
            pace.per_second = self._most
        return pace

    def _open(self) -> int | None:
        if self._path is None:
            return None
        try:
            return os.open(self._path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC | os.O_NOFOLLOW, 0o600)
        except OSError:
            return None


def budget_of(endpoint: str, username: str, clock: Clock | None) -> RequestBudget:
    """Return the budget of one API user, shared by all processes of this machine's user."""
    boot = Path("/proc/sys/kernel/random/boot_id")
    start = boot.read_text() if boot.exists() else ""
    digest = hashlib.sha256(f"{endpoint}\0{username}\0{start}".encode()).hexdigest()[:32]
    path = Path(tempfile.gettempdir()) / f"galera-swarm-requests-{os.getuid()}-{digest}.pace"
    return RequestBudget(clock=clock, path=path)
