"""Changes the repository's password in two steps, between which the agents restart with the new one.

Passwords arrive on standard input. Both steps can be repeated, and end by trying the password.
"""

import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from .agent import Agent
from .errors import BackupError
from .repository import Repository
from .restic import MISSING, WRONG_PASSWORD, Restic, ResticError
from .system import new_id, remove, write_private


def add(agent: Agent) -> None:
    """Adds the password on stdin to the repository, if the repository exists."""
    with _given(agent) as password:
        _add(agent, agent.repository, password)


def _add(agent: Agent, repository: Repository, password: Path) -> None:
    if _key_of(agent, password) == "":
        repository.owned()
        repository.unblocked(
            lambda: repository.restic.run("key", "add", f"--new-password-file={password}", seconds=60)
        )
        if not _key_of(agent, password):
            message = "the new password does not open the backup repository"
            raise BackupError(message)


def retire(agent: Agent) -> None:
    """Removes the password on stdin from the repository. restic refuses to remove the agent's own.

    Adds the agent's own first if no agent ran to do so, as when backups were off.
    """
    config = agent.config
    with _given(agent) as password:
        while key := _key_of(agent, password):
            _add(
                agent, Repository(config, agent.notebook, Restic(config, password)), config.secret("password")
            )
            agent.repository.owned()
            agent.repository.exclusively("key", "remove", key, seconds=120, harms_readers=False)


@contextmanager
def _given(agent: Agent) -> Iterator[Path]:
    """Yield a private file with the password from standard input."""
    path = agent.config.run_dir / f"password-{new_id()}"
    write_private(path, sys.stdin.read())
    try:
        yield path
    finally:
        remove(path)


def _key_of(agent: Agent, password: Path) -> str | None:
    """Return the ID of the key that a password opens; empty if it opens none; None without a repository."""
    try:
        keys = agent.repository.read("key", "list", "--json", f"--password-file={password}", seconds=60)
    except ResticError as exc:
        if exc.status not in (MISSING, WRONG_PASSWORD):
            raise
        return None if exc.status == MISSING else ""
    return str(next(key["id"] for key in json.loads(keys) if key["current"]))
