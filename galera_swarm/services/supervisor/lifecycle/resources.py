"""Restarts a server that has run out of processes or file descriptors, which frees its threads and files."""

import os
import re
import threading
import time
from contextlib import closing, suppress
from dataclasses import dataclass

from galera_swarm.services.supervisor import server_log
from galera_swarm.services.supervisor.data import inconsistency
from galera_swarm.services.supervisor.data.grastate import write_grastate
from galera_swarm.services.supervisor.kernel import read
from galera_swarm.services.supervisor.lifecycle.server_process import ServerProcess
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.member import Health, Result
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.sql import Session, SqlError
from galera_swarm.services.supervisor.state import State

#: The samples are a second apart.
_DESCRIPTOR_SAMPLES, _THREAD_SAMPLES = 10, 29
#: The codes are EAGAIN, ENOMEM, ENFILE, EMFILE, and those of a shell that cannot fork: 2 from dash, and 254
#: or 126 from bash, which the server logs as 13 (wsrep_utils.cc). Our `notify` also exits with 2.
_LOST_NOTIFICATION = re.compile(r"Notification command failed: (11|12|23|24|2|13|254) ")
_STATUS = "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_local_state_comment')"


def can_start_thread() -> bool:
    """A thread counts against the same limits as a process, which a healthy member never starts."""
    try:
        threading.Thread().start()
    except RuntimeError:
        return False
    return True


@dataclass
class ResourceGuard:
    """Has its own thread. is_exhausted: it has restarted the server, and nobody has read the log yet."""

    state: State
    process: ServerProcess
    session: Session
    proc: str = "/proc"
    is_exhausted: bool = False

    def __post_init__(self) -> None:
        self._begin("")

    def _begin(self, run: str) -> None:
        self._run, self._turns, self._log_size, self._is_loss_logged = run, 0, 0, False
        self._without_descriptors = self._without_threads = self._outdated = 0

    def turn(self) -> None:
        state, has_exited = self.state, self.state.has_exited
        if (run := state.running_server()) != self._run:
            self._begin(run)
        if run and (lacking := self._sample()) and self._may_restart() and not has_exited.is_set():
            text = f"Restarted the server, because this member ran out of {lacking}"
            Reports(state).record_incident("out-of-resources", text)
            self.is_exhausted = True
            state.step_down()  # The server cannot report that itself.
            self.process.shut_down(has_exited)

    def _sample(self) -> str:
        """Return what the member lacks, if anything."""
        self._turns += 1
        self._without_descriptors = self._without_descriptors + 1 if self._is_out_of_descriptors() else 0
        if self._without_descriptors:
            self.state.lacked_descriptors = True
        if self._without_threads or self._turns % 3 == 0:
            self._without_threads = 0 if can_start_thread() else self._without_threads + 1
        if self._turns % 5 == 0:
            self._read_log()
            self._outdated = self._outdated + 1 if self._is_loss_logged and self._is_outdated() else 0
        if self._without_descriptors >= _DESCRIPTOR_SAMPLES:
            return "file descriptors"
        if self._without_threads >= _THREAD_SAMPLES:
            return "processes"
        # A single difference may be a notification that is under way.
        return "processes, memory or file descriptors" if self._outdated >= 2 else ""

    def _is_outdated(self) -> bool:
        """Return whether the server is in another state or view than it has notified, or cannot notify."""
        notified = self.state.notified
        if self._without_descriptors or self._without_threads:
            return True
        with suppress(SqlError), closing(self.session):
            status = {value for _, value in self.session.rows(_STATUS)}
            if "Primary" not in status:  # That is usual during an IST.
                return self.state.phase() == "primary"
            if "Synced" in status:
                if notified.status != "synced" or not notified.is_primary:
                    return True
                members = self.session.rows("SELECT node_uuid FROM mysql.wsrep_cluster_members")
                return {uuid for (uuid,) in members} != {peer.uuid for peer in self.state.view()}
        return False

    def _read_log(self) -> None:
        """The server does not repeat a notification that failed, so our state would stay outdated."""
        state = self.state
        if (size := state.log.stat().st_size) != self._log_size:
            self._log_size, failures = size, server_log.lines_with(state.log, "Notification command failed")
            self._is_loss_logged |= any(map(_LOST_NOTIFICATION.search, failures))
            if inconsistency.is_logged(state):  # On a full disk, a server is slow to leave after a lost vote.
                with state.recording:
                    if state.running_server() == self._run:
                        inconsistency.mark_if_logged(state)
            self.process.log.trim()

    def _is_out_of_descriptors(self) -> bool:
        """Such a server stays in the cluster, but accepts no connection."""
        state = self.state
        is_fresh = state.progress and time.monotonic() - state.progress[0] < 3
        if is_fresh and state.last_poll == Result(Health.YES, "Synced"):
            return False
        process = f"{self.proc}/{state.server_pid}"
        with suppress(OSError):
            limit = re.search(rb"Max open files +([0-9]+)", read(f"{process}/limits"))
            return limit is not None and len(os.listdir(f"{process}/fd")) >= int(limit[1])
        return False

    def _may_restart(self) -> bool:
        """Not during a transfer, a backup or a shutdown. The log decides, since notifications may be lost."""
        state = self.state
        if state.phase() == "stopping" or state.steps_down:
            return False
        logged = server_log.transitions(state.log).state
        if not logged:  # The log was truncated, or crash recovery is running.
            return state.notified.status == "synced"
        return logged == "SYNCED" or (logged == "OPEN" and state.was_primary)

    def distrust_skipped_ddl(self) -> None:
        """Call this after the server has exited. Raises OSError.

        A server without file descriptors fails a schema change that succeeds on the other members, and only
        logs that. An IST would not repeat it. The error may just say that the table does not exist, so every
        ignored error counts.
        """
        was_exhausted, self.is_exhausted = self.is_exhausted, False
        hints = ("Too many open files", "WSREP: Ignoring error")
        if was_exhausted and all(server_log.lines_with(self.state.log, hint) for hint in hints):
            say("A schema change may have failed for lack of file descriptors, so this member needs an SST")
            write_grastate(self.state.volume)
