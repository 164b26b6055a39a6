"""The statements with which a stall is examined and ended."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from galera_swarm.services.supervisor.polling.answers import Status, parse_status
from galera_swarm.services.supervisor.provider import Provider
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.sql import Session, SqlError, is_refusal
from galera_swarm.services.supervisor.stalls.activity import Process, closable
from galera_swarm.services.supervisor.state import State

#: This is gcs.fc_limit while a lock is held. It is higher than the limit of the queue in rules.py, which must
#: be reached first. The agents recognise such a member by this value (services/agent_common/locks.py).
RELAXED_FLOW_LIMIT = 2000001
_STATUS = (
    "SHOW GLOBAL STATUS"
    " WHERE Variable_name IN ('wsrep_last_committed', 'wsrep_local_state', 'wsrep_local_recv_queue')"
)
_FLOW_CONTROL = (
    "SELECT REGEXP_SUBSTR(@@wsrep_provider_options, '(?<=gcs.fc_limit = )[0-9]+'), @@wsrep_slave_threads"
)


def _text(value: bytes | None) -> str:
    """The process list cuts statements anywhere, and they may hold binary data."""
    return (value or b"").decode(errors="replace")


@dataclass
class StalledServer:
    """connect: returns a session that sees and can close every other, and whose texts are bytes."""

    state: State
    connect: Callable[[], Session]
    provider: Provider
    _session: Session | None = None

    def _rows(self, statement: str) -> Sequence[tuple[Any, ...]]:
        self._session = self._session or self.connect()
        return self._session.rows(statement)

    def close(self) -> None:
        if self._session:
            self._session.close()
        self._session = None

    def processes(self) -> list[Process]:
        """Raises SqlError. The threads need a temporary file, so they may be unknown on a full disk."""
        rows, threads = self._rows("SHOW PROCESSLIST"), {}
        with suppress(SqlError):
            threads = dict(self._rows("SELECT id, tid FROM information_schema.processlist"))
        return [_process(row, threads.get(row[0])) for row in rows]

    def status(self) -> Status:
        """Raises SqlError. Only the position, the state and the queue are filled in."""
        return parse_status({_text(name): _text(value) for name, value in self._rows(_STATUS)})

    def close_sessions(self) -> None:
        """The server does not show who holds a lock, so this closes the sessions of all clients."""
        with suppress(SqlError):
            ((own,),) = self._rows("SELECT CONNECTION_ID()")
            for session in closable(
                [_process(row) for row in self._rows("SHOW PROCESSLIST") if row[0] != own]
            ):
                try:
                    self._rows(f"KILL CONNECTION {session}")
                except SqlError as exc:
                    if not is_refusal(exc):  # Else it has ended by itself.
                        raise

    def relax_flow_control(self) -> None:
        """Raise the limit of the queue.

        Unlike a global read lock, a table lock does not desync the member, and wsrep_desync would wait behind
        the blocked appliers. Galera ends a pause only when an applier takes a transaction from the queue
        (gcs_recv in gcs.cpp), which takes one more applier.
        """
        if self.state.is_relaxed:
            return
        try:
            limit, appliers = map(int, self._rows(_FLOW_CONTROL)[0])
        except (SqlError, ValueError, TypeError):
            return
        self.state.relaxed = limit, appliers
        Reports(self.state).say("A session holds a table lock; queueing transactions without flow control")
        if not self._set_flow_control(RELAXED_FLOW_LIMIT, appliers + 1):
            self.restore_flow_control()

    def restore_flow_control(self) -> None:
        """Call this once the queue is short again. With a long one, the old limit would pause the cluster."""
        if (before := self.state.relaxed) and self._set_flow_control(*before):
            self.state.relaxed = None

    def _set_flow_control(self, limit: int, appliers: int) -> bool:
        return self.provider.set(
            ("gcs.fc_limit", str(limit)), then=[f"SET GLOBAL wsrep_slave_threads = {appliers}"]
        )

    def give_up_weight(self) -> bool:
        """Set this member's weight in the quorum to 0, and return whether that succeeded."""
        if self.provider.set(("pc.weight", "0")):
            return True
        self.provider.set(("pc.weight", "1"))  # The first change may yet take effect.
        return False


def _process(row: tuple[Any, ...], thread: int | None = None) -> Process:
    session, user, _host, _database, command, seconds, state, statement, *_ = row
    return Process(
        id=session,
        user=_text(user),
        command=_text(command),
        seconds=seconds,
        state=_text(state),
        statement=_text(statement),
        thread=thread,
    )
