"""The log lines that end an error about a service, with a fake `docker`."""

import subprocess
from types import SimpleNamespace
from typing import Any

from providers.swarm.task_view import log_tail

FAKE = """docker() { case "$*" in
    ps*) echo created exited older ;; *exited) echo cannot bind >&2 ;; *older) echo served ;;
esac; }"""


def test_a_container_that_has_not_started_does_not_hide_the_cause() -> None:
    def run(command: str, timeout_seconds: float) -> Any:
        return subprocess.run(["sh", "-c", f"{FAKE}; {command}"], capture_output=True, text=True, check=False)

    server: Any = SimpleNamespace(run=run)
    assert log_tail(server, "lb-1") == "\n  cannot bind"
