"""Tells the operator and `status` what the member does. providers/galera/reports.py parses the codes."""

import os
import time
from contextlib import suppress

from galera_swarm.services.supervisor.run_files import RunFiles


class Reports:
    """Writes to the server's log in memory, which `tail` copies to the container's log.

    That one blocks if Docker's disk hangs. A report that fails for lack of memory does not stop a remedy.
    """

    def __init__(self, files: RunFiles) -> None:
        self._files = files

    def say(self, text: str) -> None:
        with suppress(OSError), open(os.open(self._files.log, os.O_WRONLY | os.O_APPEND), "wb") as log:
            log.write(f"galera-swarm: {text}\n".encode())

    def report(self, code: str, text: str) -> None:
        self.say(f"{text} [v1 {code}]")

    def set_reason(self, code: str, text: str) -> None:
        """Report why this member does not serve clients."""
        self._files.try_write("reason", f"{text} [v1 {code}]")
        self.report(code, text)

    def clear_reason(self, code: str, text: str) -> None:
        self._files.flag("reason", is_set=False)
        self.report(code, text)

    def record_incident(self, code: str, text: str) -> None:
        """`status` shows it later too, since the member may have recovered before anybody checks."""
        text = f"{time.strftime('%F %T', time.gmtime())} UTC: {text}"
        self._files.try_write("incident", f"{text} [v1 {code}]")
        self.set_reason(code, text)
