"""The replication agent's errors, and helpers for their messages."""

import shlex
from collections.abc import Sequence

from galera_swarm.services.agent_common.masking import presentable

_EXCERPT = 300


class ReplicationError(Exception):
    """A failure whose message is one sentence for the operator."""


class SqlError(ReplicationError):
    """A server did not answer, or refused a statement. code: the server's or the client's error number."""

    def __init__(self, message: str, code: int = 0, server: str = "") -> None:
        super().__init__(message)
        self.code, self.server = code, server

    @property
    def is_disconnect(self) -> bool:
        """Return whether the session is lost, rather than one statement refused."""
        return self.code in (0, 1053, 1927) or 2000 <= self.code < 3000


class StopError(ReplicationError):
    """Replication must not go on until data has been copied again. The message includes the remedy.

    tables: those to copy, each as database and name. needs_comparison: others may be affected too.
    With neither, everything has to be copied. fix: what the operator has to do first.
    """

    def __init__(
        self,
        cause: str,
        *,
        tables: Sequence[tuple[str, str]] = (),
        fix: str = "",
        needs_comparison: bool = False,
    ) -> None:
        command = recopy_command(tables) + " --differing" * needs_comparison
        super().__init__(f"{cause}. {f'{fix}, then run' if fix else 'Run'} `{command}`")
        self.tables, self.needs_comparison = tables, needs_comparison
        self.is_limited = bool(tables) or needs_comparison


def recopy_command(tables: Sequence[tuple[str, str]]) -> str:
    """Return the `recopy` command for these tables, as the operator would type it."""
    return " ".join(["galera-swarm recopy", *(f"--table {shlex.quote('.'.join(table))}" for table in tables)])


def excerpt(statement: str) -> str:
    """Return the beginning of a statement, for a message."""
    text = presentable(statement[: 100 * _EXCERPT])
    return text if len(text) <= _EXCERPT else f"{text[:_EXCERPT]}…"
