"""Starts the server, copies its log to the container's, and stops it."""

import os
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from signal import SIGKILL, SIGTERM
from subprocess import Popen, TimeoutExpired

from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.kernel import read
from galera_swarm.services.supervisor.log import show
from galera_swarm.services.supervisor.member import Drain
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.server_log import lines_with
from galera_swarm.services.supervisor.state import State

#: The log shares the 64 MiB of /dev/shm with other files.
_LOG_BYTES = 8 << 20
#: By default, glibc learns to keep freed blocks of up to 32 MiB, so ending a session might free nothing
#: (memory_guard.py).
_MALLOC = {"MALLOC_MMAP_THRESHOLD_": str(4 << 20), "MALLOC_TRIM_THRESHOLD_": str(8 << 20)}
_IDLE_SECONDS, _JOINER_SECONDS = 60, 3
#: For the shutdown of a server that may hang in it, such as a stuck donor.
BROKEN_SERVER_SECONDS = 10


class LogCopy:
    """Copying blocks if Docker's disk hangs, but trimming does not."""

    def __init__(self, log: Path) -> None:
        self._file = os.open(log, os.O_RDWR | os.O_CREAT, 0o644)
        self._reading, self._showing = threading.RLock(), threading.Lock()
        self._offset, self._unshown = os.fstat(self._file).st_size, b""

    def _take(self) -> bytes:
        with self._reading:
            new = os.pread(self._file, max(0, os.fstat(self._file).st_size - self._offset), self._offset)
            text, self._offset, self._unshown = self._unshown + new, self._offset + len(new), b""
            return text

    def copy(self) -> float | None:
        """While the server logs, return a short pause."""
        with self._showing:
            show(text := self._take())
        return 0.25 if text else None

    def empty(self) -> None:
        """The server appends, so the log can be truncated in place."""
        with self._reading:
            self._unshown, self._offset = self._take()[-_LOG_BYTES:], 0
            os.ftruncate(self._file, 0)

    def trim(self) -> None:
        """Call this only right after the log has been searched for the server's verdicts."""
        with self._reading:
            if (size := os.fstat(self._file).st_size) > _LOG_BYTES:
                self.empty()
                self._unshown += f"galera-swarm: Truncated the server's log at {size} bytes\n".encode()


def kill_when_idle(state: State, has_ended: Callable[[float], object], kill: Callable[[], None]) -> None:
    """Wait for a shutdown, which answers no SQL and takes as long as the data is large (work.py).

    has_ended: waits for at most that many seconds. They are counted, so a frozen machine uses up none.
    """
    worked, idle = state.worked, 0
    while not has_ended(1):
        worked, idle = state.worked, idle + 1 if state.worked == worked else 0
        if idle >= _IDLE_SECONDS:
            kill()
            Reports(state).say(
                f"The server's shutdown has made no progress for {_IDLE_SECONDS} s; killing it"
            )
            return


class ServerProcess:
    """drain: moves the events and the clients to other members."""

    def __init__(self, state: State, log: LogCopy, drain: Callable[[], None]) -> None:
        self._state, self.log, self._drain = state, log, drain
        self._starting = threading.Lock()
        self.is_stopping = False

    def run(self, command: Sequence[str]) -> int:
        """Return its exit status. Raises OSError if it cannot start."""
        state, has_exited = self._state, threading.Event()
        self.log.empty()
        with state.recording, self._starting:
            if self.is_stopping:
                return 0
            process = programs.start(command, env=os.environ | _MALLOC)
            state.has_exited, state.server_pid = has_exited, process.pid
        status = programs.exit_status(process)
        with self._starting:
            state.server_pid = 0
        has_exited.set()
        with state.recording:
            state.activity = "stopping"
        # SST scripts outlive their server, and would block the next SST.
        programs.kill_with_descendants(
            pid for pid in programs.parents() if b"wsrep_sst_" in read(f"/proc/{pid}/cmdline")
        )
        self.log.copy()
        return status

    def has_reached_primary(self) -> bool:
        """Until then, a starting server holds none of a component's data, and is safe to kill."""
        return self._state.was_primary or bool(lines_with(self._state.log, "Shifting OPEN -> PRIMARY"))

    def shut_down(self, has_exited: threading.Event, seconds: float | None = None) -> None:
        """Give it that long, or else as long as it makes progress. has_exited: that of the run to end."""

        def send(signal: int) -> None:
            if not has_exited.is_set():
                self._state.signal_server(signal)

        send(SIGTERM)
        if seconds is None:
            kill_when_idle(self._state, has_exited.wait, lambda: send(SIGKILL))
        elif not has_exited.wait(seconds):
            send(SIGKILL)

    def stop_for_election(self, has_exited: threading.Event, seconds: float | None = None) -> None:
        """Stop it so that this member decides again. Until it reaches a component, it ignores TERM."""
        if not has_exited.is_set():
            self._state.steps_down = True
            self.shut_down(has_exited, seconds if self.has_reached_primary() else 0)

    def restart_donor(self) -> None:
        """A stuck donor's shutdown can hang, while the other members wait for its data."""
        has_exited = self._state.has_exited
        self._drain()
        if has_exited.is_set() and not self.is_stopping:  # The drain may have reached the next run.
            self._state.drain = Drain.NONE
        self.stop_for_election(has_exited, BROKEN_SERVER_SECONDS)

    def stop_for_good(self) -> bool:
        """Return False if there is no server to wait for. A Primary member first drains its clients."""
        state = self._state
        with self._starting:
            self.is_stopping, has_exited = True, state.has_exited
            if not state.server_pid:
                return False
        if state.phase() == "primary" and not state.drain:
            self._drain()
        state.activity = "stopping"
        Reports(state).set_reason("stopping", "Stopping the server")
        self.shut_down(has_exited, None if state.was_primary else _JOINER_SECONDS)  # It has no data to lose.
        return True


def has_ended(process: "Popen[bytes]", seconds: float) -> bool:
    with suppress(TimeoutExpired):
        process.wait(seconds)
    return process.returncode is not None
