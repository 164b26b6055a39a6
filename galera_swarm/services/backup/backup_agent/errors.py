"""The agent's errors, and how the output of other programs gets into them."""

import re

from galera_swarm.services.agent_common.masking import without_secrets

#: Begins a line of a job's output that names a part of its work that is missing. The job's status stays 0,
#: because commands take any other status for a failure.
OMITTED = "LEFT OUT: "


class BackupError(Exception):
    """A failure whose message is one sentence for the operator."""


class BrokenError(BackupError):
    """The repository's content does not reproduce the cluster's data. A retry would not help."""


class UnreadableError(BrokenError):
    """A snapshot cannot be read completely from the repository."""


class ReplayError(BrokenError):
    """The archived binary log does not apply to its backup, whatever the target."""


class NoSpaceError(BackupError):
    """A member's volume is too small for the work."""


def last_errors(output: str, count: int = 3) -> str:
    """Return a program's last error lines, or else its last lines, as one line."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    errors = [
        line
        for line in lines
        if re.search(r"^ERROR|\[ERROR\]|backup: Error|FATAL ERROR|Failed to connect", line)
        and not line.endswith("Aborting")
    ]
    return without_secrets(" ".join((errors or lines)[-count:])) or "no output"
