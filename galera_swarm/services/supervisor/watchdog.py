"""Restarts a server that has stopped answering SQL. It will not recover, and Swarm sees a healthy process."""

from collections.abc import Callable
from dataclasses import dataclass
from signal import SIGKILL, SIGTERM

from galera_swarm.services.supervisor.exchange.peers import Peers
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.sql import SqlError, is_refusal
from galera_swarm.services.supervisor.state import State

TIMEOUT_SECONDS = 60
_SHUTDOWN_SECONDS = 10


@dataclass(kw_only=True)
class Watchdog:
    """Has its own thread. ping: logs in unless a poll has just been answered. It raises SqlError."""

    state: State
    ping: Callable[[], object]
    peers: Peers
    clock: Callable[[], float]
    sleep: Callable[[float], None]
    timeout: float = TIMEOUT_SECONDS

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
            Reports(self.state).set_reason("unresponsive", text)
            self.state.steps_down = True
            self._silent_run = ""
            self.state.signal_server(SIGTERM)
            self.sleep(_SHUTDOWN_SECONDS)
            if self.state.running_server() == run:
                self.state.signal_server(SIGKILL)

    def _watched_server(self) -> str:
        """A server that was never Primary may still be receiving data, and a graceful stop may take long."""
        state = self.state
        is_stopping = state.phase() == "stopping" or state.steps_down
        return state.running_server() if state.was_primary and not is_stopping else ""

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
            answer["phase"] == "primary" and self.state.name not in answer["view"].split(",")
            for answer in self.peers.ask_all(waited=seconds)
        )
