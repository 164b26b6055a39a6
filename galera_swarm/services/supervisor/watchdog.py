"""Restarts a server that has stopped answering SQL. It will not recover, and Swarm sees a healthy process."""

import os
from collections.abc import Callable
from dataclasses import dataclass
from signal import SIGKILL, SIGTERM

from galera_swarm.services.supervisor.peers import Peers
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.run_files import RunFiles
from galera_swarm.services.supervisor.sql import SqlError, is_refusal

TIMEOUT_SECONDS = 60
_SHUTDOWN_SECONDS = 10
#: The reason code. In the file step_down, it tells a later supervisor that this stop is not the scripts'.
_CODE = "unresponsive"


@dataclass(kw_only=True)
class Watchdog:
    """Has its own thread. ping: logs in unless a poll has just been answered. It raises SqlError."""

    files: RunFiles
    ping: Callable[[], object]
    peers: Peers
    clock: Callable[[], float]
    sleep: Callable[[float], None]
    timeout: float = TIMEOUT_SECONDS
    kill: Callable[[int, int], None] = os.kill

    def __post_init__(self) -> None:
        self._silent_run, self._since = "", 0.0

    def turn(self) -> None:
        run = self._watched_server()
        error = run and self._silence()
        if not error or run != self._silent_run:
            self._silent_run, self._since = error and run, self.clock()
        seconds = int(self.clock() - self._since)
        if error and self._is_overdue(seconds) and self._watched_server() == run:
            text = f"The server has not answered SQL for {seconds} s ({error}); restarting it"
            Reports(self.files).set_reason(_CODE, text)
            self.files.mark_step_down(_CODE)
            self._silent_run = ""
            self.kill(pid := int(run.rpartition("/")[2]), SIGTERM)
            self.sleep(_SHUTDOWN_SECONDS)
            if self.files.running_server() == run:
                self.kill(pid, SIGKILL)

    def _watched_server(self) -> str:
        """A server that was never Primary may still be receiving data, and a graceful stop may take long."""
        files = self.files
        is_stopping = files.phase() == "stopping" or (
            files.has("step_down") and files.read("step_down") != _CODE
        )
        return files.running_server() if files.has("was_primary") and not is_stopping else ""

    def _silence(self) -> str:
        """Return the error, if it is a timeout or a failed connection. Any other is an answer."""
        try:
            self.ping()
        except SqlError as exc:
            return "" if is_refusal(exc) else " ".join(str(exc).split())
        return ""

    def _is_overdue(self, seconds: int) -> bool:
        """One that is still in the view gets ten times as long: load may block it and its peers alike."""
        if seconds < self.timeout:
            return False
        return seconds >= 10 * self.timeout or any(
            answer["phase"] == "primary" and self.files.name not in answer["view"].split(",")
            for answer in self.peers.ask_all(waited=seconds)
        )
