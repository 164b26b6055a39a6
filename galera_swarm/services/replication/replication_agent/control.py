"""Gives a command, such as a cutover, control of the member's replica threads.

The replication agent's daemon otherwise restarts a stopped replica. Control is a file lock in the agent's
container, which the daemon takes for each of its steps. `state.is_ours` means that this member replicates.
"""

import os
import sys
import threading
import time
from contextlib import ExitStack

from .config import Config
from .errors import ReplicationError
from .replica import Replica
from .server import Server
from .state import State
from .system import in_control

#: How long the daemon may take to restart the replica after a data comparison has stopped it.
_RESTART_SECONDS = 60


class Control(ExitStack):
    """Holds control until `close`."""

    def __init__(self, config: Config, member: Server) -> None:
        super().__init__()
        self._config, self._member = config, member
        self._exits_on_disconnect = threading.Event()

    def take(self) -> State:
        """Takes control once the daemon has finished its step, and returns the state."""
        self.close()
        self.enter_context(in_control(self._config))
        return State(self._member)

    def take_running(self) -> State:
        """Act like `take`, once this member's replica runs again."""
        deadline = time.monotonic() + _RESTART_SECONDS
        while True:
            state, replica = self.take(), Replica(self._member)
            if not state.is_ours or state.phase != "following":
                message = "another member or command has taken the replication over; try again"
                raise ReplicationError(message)
            if replica.is_running:
                return state
            if state.stopped or time.monotonic() > deadline:
                message = f"replication is not running ({state.stopped or replica.error})"
                raise ReplicationError(message)
            self.close()
            time.sleep(0.5)

    def exit_on_disconnect(self) -> None:
        """Exits when the standard input ends: an interrupted cutover must not happen hours later."""

        def watch() -> None:
            os.read(sys.stdin.fileno(), 1)
            if self._exits_on_disconnect.is_set():
                os._exit(1)

        self._exits_on_disconnect.set()
        threading.Thread(target=watch, daemon=True).start()

    def ignore_disconnect(self) -> None:
        """Let the command finish from now on, whether or not its operator is connected."""
        self._exits_on_disconnect.clear()
