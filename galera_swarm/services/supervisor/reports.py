"""Tells the operator and `status` what the member does.

Programs rely on a report's code, never on its text; providers/galera/reports.py parses it.
"""

import os
import time
from contextlib import suppress

from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.state import State


def _with_code(code: str, text: str) -> str:
    return text.replace("\n", " ") + f" [v1 {code}]"


class Reports:
    def __init__(self, state: State) -> None:
        self._state = state

    def say(self, text: str) -> None:
        """While a server runs, write to its log in memory, which is copied to the container's log.

        That one blocks if Docker's disk hangs. A report that fails for lack of memory does not stop a remedy.
        """
        if not self._state.server_pid:
            return say(text)
        with suppress(OSError), open(os.open(self._state.log, os.O_WRONLY | os.O_APPEND), "wb") as log:
            log.write(f"galera-swarm: {text}\n".encode())
        return None

    def report(self, code: str, text: str) -> None:
        self.say(_with_code(code, text))

    def set_reason(self, code: str, text: str) -> None:
        """Report why this member does not serve clients."""
        self._state.reason = _with_code(code, text)
        self.report(code, text)

    def set_reason_or_full(self, code: str, text: str, then: str = "") -> None:
        """A volume that is nearly full is the likelier cause, so it takes the code."""
        room = self._state.volume.room_left()
        self.set_reason("disk-full" if room else code, text + room + then)

    def clear_reason(self, code: str, text: str) -> None:
        self._state.reason = ""
        self.report(code, text)

    def record_incident(self, code: str, text: str, *, is_reason: bool = False) -> None:
        """`status` shows it later too, since the member may have recovered before anybody checks."""
        text = f"{time.strftime('%F %T', time.gmtime())} UTC: {text}"
        self._state.incident = _with_code(code, text)
        (self.set_reason if is_reason else self.report)(code, text)
