"""Describes the member for commands and providers."""

import time
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from dataclasses import asdict, dataclass, replace
from typing import Any

from galera_swarm.services.agent_common.login import AGENT_USER
from galera_swarm.services.supervisor import findings, sql
from galera_swarm.services.supervisor.control.requests import RefusedError, Reply
from galera_swarm.services.supervisor.data.kept import KeptData
from galera_swarm.services.supervisor.data.own_answer import OwnAnswer
from galera_swarm.services.supervisor.sql import Login, Session, SqlError

_STATEMENTS = (
    "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_last_committed',"
    " 'wsrep_local_state_comment', 'wsrep_cluster_size', 'wsrep_cluster_state_uuid',"
    " 'wsrep_provider_version')",
    "SELECT 'version', VERSION()",
    "SHOW GLOBAL VARIABLES LIKE 'wsrep_desync'",
)
_BACKUP_SECONDS = 7


@dataclass(frozen=True, kw_only=True)
class Status:
    """connect: takes logins and seconds. blocking_ddl: as in `findings`."""

    own: OwnAnswer
    kept: KeptData
    connect: Callable[[Sequence[Login], float], Session]
    logins: Sequence[Login]
    blocking_ddl: Callable[[], findings.BlockingDdl | None]

    def in_memory(self) -> dict[str, str]:
        """This touches neither the volume nor the server, so it also answers while they hang."""
        state = self.own.state
        return {
            **{"phase": state.activity, "reason": state.reason, "incident": state.incident},
            **{"view_now": state.view_now, "tables": state.tables, "draining": state.drain},
            **{"worked": str(state.worked), "epoch": state.epoch, "server_pid": str(state.server_pid or "")},
            "lifelines": " ".join(sorted(state.lifelines)),
        }

    def read(self, statement: str) -> Reply:
        """It may run as root, and a SELECT may call a function that writes."""
        if not statement.startswith(("SELECT ", "SHOW ")):
            message = "it reads with only SELECT and SHOW"
            raise RefusedError(message)
        try:
            rows = self._rows(["SET SESSION TRANSACTION READ ONLY", statement], 10)
        except SqlError as exc:
            raise RefusedError(sql.error_text(exc)) from exc
        return {"rows": [list(map(str, row)) for row in rows]}

    def describe(self, *, with_tables: bool = False) -> Reply:
        """The member's own state is stale while its server hangs, so that is asked too."""
        answer = self.own.answer()
        facts = self.in_memory() | {key: answer[key] for key in ("read_only", "writer") if key in answer}
        reply = {"answer": answer, "incidents": [asdict(incident) for incident in self.kept.incidents()]}
        try:
            facts |= self._settled_variables()
        except SqlError as exc:
            return {**reply, "facts": {**facts, "mute": sql.error_text(exc)}}
        if with_tables:
            reply |= {"ddl": self.blocking_ddl(), "tables": self._tables()}  # type: ignore[dict-item]
        return {**reply, "facts": facts}

    def _settled_variables(self) -> dict[str, str]:
        """The end of a backup desyncs its member for a moment, which is no fault."""
        deadline = time.monotonic() + _BACKUP_SECONDS
        while (found := self.variables()).get("wsrep_local_state_comment") != "Synced":
            if not self.own.state.volume.has("backup/aside") or time.monotonic() >= deadline:
                break
            time.sleep(0.3)
        return found

    def variables(self, seconds: float = 4) -> dict[str, str]:
        """Raises SqlError."""
        return dict(self._rows(_STATEMENTS, seconds))

    def _rows(self, statements: Sequence[str], seconds: float) -> list[tuple[Any, ...]]:
        """A refusal may concern only one account. Raises the first SqlError."""
        root, mysql, errors = self.logins[0], self.logins[-1], []
        for login in (replace(mysql, user=sql.MONITOR_USER), root, replace(root, user=AGENT_USER)):
            try:
                with closing(
                    self.connect([replace(login, on_socket=not self.own.state.is_crowded)], seconds)
                ) as session:
                    return [row for statement in statements for row in session.rows(statement)]
            except SqlError as exc:
                errors.append(exc)
                if not sql.is_refusal(exc):
                    break
        raise errors[0]

    def _tables(self) -> list[findings.Tables]:
        """Only the oldest member reports them, since all have the same tables."""
        state = self.own.state
        if state.phase() == "primary" and not state.observe().view.older:
            with suppress(SqlError), closing(self.connect(self.logins[:-1], 7)) as session:
                return findings.tables_that_may_differ(session)
        return []
