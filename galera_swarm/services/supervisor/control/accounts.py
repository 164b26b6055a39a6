"""Tries the logins of the stack's own accounts, for `status` and the repair by `up`."""

from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass

from galera_swarm.services.agent_common.login import AGENT_USER
from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.control.requests import Reply
from galera_swarm.services.supervisor.settings import Paths
from galera_swarm.services.supervisor.sql import Login, Session, SqlError, error_text


@dataclass(frozen=True)
class Accounts:
    """connect: takes logins and seconds."""

    paths: Paths
    connect: Callable[[Sequence[Login], float], Session]

    def try_logins(self, accounts: Sequence[str]) -> Reply:
        """The server's options come along, since the same commands need them and each request takes time."""
        options = programs.output_of(
            ["my_print_defaults", f"--defaults-file={self.paths.options}", "--mysqld"]
        )
        return {"errors": {name: self._error(name) for name in accounts}, "options": options.splitlines()}

    def _error(self, account: str) -> str:
        user, _, host = account.partition("@")
        password = self.paths.secret("root_password" if user in ("root", AGENT_USER) else "monitor_password")
        try:
            with closing(self.connect([Login(user, password, on_socket=host == "localhost")], 3)) as session:
                session.rows("DO 0")
        except SqlError as exc:
            return error_text(exc)
        return ""
