"""Keeps copies of the stack's state (operations/state_copy) in the repository, with the tag `state`."""

import json
import sys
from contextlib import suppress
from datetime import datetime

from .agent import Agent
from .errors import BackupError

_KEPT = 10
#: Copies without this tag are from before 0.8.0, and give every secret to whoever can read the repository.
_SEALED = "sealed"


def keep_state(agent: Agent) -> None:
    """Saves stdin as a snapshot. Older copies go in batches, since forgetting locks the whole repository."""
    text, repository = sys.stdin.read(), agent.repository
    try:
        json.loads(text)
    except ValueError as exc:
        message = "the copy of the state has not arrived completely"
        raise BackupError(message) from exc
    tags = ["state", *([f"switch={agent.config.switch}"] if repository.open().is_shared else [])]
    repository.save_text("state.json", text, [*tags, _SEALED])
    with suppress(BackupError):  # the next copy tries again
        listed = repository.read(
            "snapshots", f"--host={agent.config.cluster}", f"--tag={','.join(tags)}", "--json", seconds=60
        )
        copies = sorted(json.loads(listed), key=lambda snapshot: datetime.fromisoformat(snapshot["time"]))
        gone = [snapshot["id"] for snapshot in copies if _SEALED not in snapshot["tags"]]
        sealed = [snapshot["id"] for snapshot in copies if _SEALED in snapshot["tags"]]
        if len(sealed) >= 2 * _KEPT:
            gone += sealed[:-_KEPT]
        if gone:
            repository.exclusively("forget", *gone, seconds=0)
