"""Silences the alerts that `up` would cause in Alertmanager, from its first change on.

A child process holds the silence until its stdin closes. A run without changes starts no process.
"""

import subprocess
from collections.abc import Mapping
from contextlib import suppress

from galera_swarm.cli.operations.deploy.processes import python
from galera_swarm.workstation.checkout import ROOT

#: If the monitoring server does not answer, `up` does not wait longer: the silence expires by itself.
_END_SECONDS = 20


class Silence:
    """A context manager whose end also ends the silence; after an exception at once, so that alerts fire."""

    def __init__(self, stack: str, environment: Mapping[str, str]) -> None:
        self._command = python("galera_swarm.cli.operations.monitoring.during_up", stack)
        self._environment = environment
        self._keeper: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Silence:
        return self

    def begin(self) -> None:
        """Start the silence in the background. Further calls do nothing."""
        # In its own session, the child survives Ctrl-C or a kill of `up`, and can still end the silence.
        self._keeper = self._keeper or subprocess.Popen(
            self._command,
            cwd=ROOT,
            env=dict(self._environment),
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            start_new_session=True,
        )

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        if self._keeper is None:
            return
        with self._keeper:
            with suppress(subprocess.TimeoutExpired):
                self._keeper.communicate(b"" if failure else b"succeeded\n", timeout=_END_SECONDS)
            self._keeper.kill()
