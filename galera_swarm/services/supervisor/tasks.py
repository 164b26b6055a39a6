"""Gives a task a thread, so that it can block or fail without stopping any other."""

import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

from galera_swarm.services.supervisor.log import ErrorLog
from galera_swarm.services.supervisor.run_files import RunFiles


def repeat(doing: str, task: Callable[[], float | None], seconds: float) -> None:
    """seconds: the pause between turns, unless the task returns one."""

    def loop() -> None:
        errors = ErrorLog(doing)
        while True:
            pause = None
            try:
                pause = task()
            except Exception as exc:  # noqa: BLE001 -- a failed task must not end
                errors.failed(exc)
            time.sleep(pause or seconds)

    threading.Thread(target=loop, daemon=True).start()


@dataclass
class ProcessLimit:
    """Notices that the member can start no process, which a healthy one never tries.

    A thread counts against the same limits. The scripts then restart the server (supervision/resources.sh).
    """

    files: RunFiles
    _failures: int = 0

    def probe(self) -> None:
        try:
            threading.Thread().start()
        except RuntimeError:
            self._failures += 1
        else:
            self._failures = 0
        self.files.flag("lacks_processes", is_set=self._failures >= 15)
