"""Carries out the writer role's actions on the database server.

A read waits until its member has applied all earlier commits (wsrep_sync_wait). The writer applies them once,
before it takes the role. Its sessions then read without waiting, and are called local readers here. A session
keeps that setting for life, so they must end when the role moves on.
"""

import socket
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.services.supervisor import sessions
from galera_swarm.services.supervisor.log import ErrorLog
from galera_swarm.services.supervisor.rules import CUT_AFTER
from galera_swarm.services.supervisor.sessions import APPLICATIONS, REPLICAS, from_hosts
from galera_swarm.services.supervisor.sql import DIRTY_READS, Session, SqlError, is_refusal

_CURRENT_READS = "wsrep_sync_wait = 1, wsrep_dirty_reads = OFF"
#: Only MariaDB runs what is in this comment.
_FOLLOW_READ_ONLY = f"/*M! {Path(__file__).with_name('osu_method.sql').read_text('utf-8')} */"
#: Sessions that may hold a lock for which `read_only` waits. The account mysql runs an SST.
_MAY_WRITE = (
    f"id <> CONNECTION_ID() AND NOT {REPLICAS}"
    " AND user NOT IN ('system user', 'event_scheduler', 'galera_swarm_monitor', 'mysql')"
)
#: The sessions of clients, agents and running events.
_SERVED = (
    f"id <> CONNECTION_ID() AND user <> 'system user' AND NOT {REPLICAS}"
    " AND (host LIKE '%:%' OR command = 'Connect')"
)
#: InnoDB's list can be 0.1 s old, so the statement's text counts too.
_COMMITTING = (
    f"{APPLICATIONS} AND command NOT IN ('Sleep', 'Killed') AND (info LIKE 'COMMIT%' OR id IN"
    " (SELECT trx_mysql_thread_id FROM information_schema.innodb_trx"
    " WHERE trx_rows_modified > 0 AND trx_state <> 'ROLLING BACK'))"
)


@dataclass(frozen=True)
class _LocalReaders:
    """They are the sessions up to `last_id`. since: the Unix time at the start of the handover."""

    last_id: int
    since: int

    @property
    def condition(self) -> str:
        return f"(id <= {self.last_id} AND {APPLICATIONS})"


class Server:
    """The server, as the writer role sees it. No method raises SqlError, since the next turn tries again.

    running: returns a name for the server's present run, or nothing. What was set ends with a run.
    close_later: closes the sessions that meet a condition, between transactions and in the background.
    keeps_sync_wait: the user's my.cnf has a value, which applies to the writer too.
    """

    def __init__(
        self,
        session: Session,
        running: Callable[[], str],
        close_later: Callable[[str], object],
        *,
        keeps_sync_wait: bool,
    ) -> None:
        self._session, self._running, self._close_later = session, running, close_later
        self._keeps_sync_wait = keeps_sync_wait
        self._writable_run = self._rejecting_run = self._local_reads_run = ""
        self._local_readers: _LocalReaders | None = None
        self._has_caught_up = False
        self._errors = ErrorLog("switch this member's read_only")

    def _is_running(self, run: str) -> bool:
        return bool(run) and run == self._running()

    def catch_up(self, *, or_refused: bool) -> bool:
        """Return True once the server has applied everything that the cluster had committed before.

        or_refused: also if every login is refused, which need not leave the cluster without a writer.
        """
        self._has_caught_up = False
        try:
            self._session.open()
        except SqlError as exc:
            return or_refused and is_refusal(exc)
        try:
            with self._setting(_CURRENT_READS, DIRTY_READS):
                self._session.rows("SELECT 1")
        except SqlError:
            return False
        self._has_caught_up = True
        return True

    @contextmanager
    def _setting(self, values: str, usual_values: str) -> Iterator[None]:
        """Raises SqlError if the connection was replaced meanwhile, since the new one lacks the values."""
        connection = self._session.open()
        self._session.rows(f"SET SESSION {values}")
        try:
            yield
            if self._session.open() is not connection:
                raise SqlError
        finally:
            with suppress(SqlError):
                self._session.rows(f"SET SESSION {usual_values}")

    # ---- read_only ----

    def accept_writes(self) -> bool:
        self._writable_run = self._running()  # A statement may take effect after its client's timeout.
        return self._set_read_only("OFF")

    def refuse_writes(self) -> bool:
        """Return whether it is known that no client can commit, as from the server's start."""
        if self._is_running(self._writable_run):
            try:
                if not self._set_read_only("ON"):
                    self._reject_queries()
                if self._is_committing():
                    return False
            except SqlError:
                return False
        self._writable_run = ""
        return True

    def _reject_queries(self) -> None:
        """read_only waits for running writes and their rollback. This takes no lock, but ends reads too."""
        if self._session.rows("SELECT @@wsrep_reject_queries")[0][0] == "NONE":
            self._rejecting_run = self._running()
            self._session.rows("SET GLOBAL wsrep_reject_queries = ALL")
        sessions.kill(self._session, sessions.find(self._session, _MAY_WRITE))
        self._set_read_only("ON")

    def _is_committing(self) -> bool:
        """Under Galera, read_only does not wait for a COMMIT, which the next writer could then miss."""
        sessions.kill(self._session, sessions.find(self._session, f"{_COMMITTING} AND time >= {CUT_AFTER}"))
        return bool(sessions.find(self._session, _COMMITTING))

    def close_to_clients(self) -> bool:
        """Return True once read_only is on, and every session from before that has been killed.

        The first kill frees the locks for which read_only waits, and the second gets the clients that have
        returned meanwhile. A session that runs DDL or commits may not be killed yet.
        """
        self._kill(_SERVED)
        if not self._set_read_only("ON"):
            return False
        listing = "SELECT id FROM information_schema.processlist WHERE"
        try:
            ids = ", ".join(str(row[0]) for row in self._session.rows(f"{listing} {_SERVED}"))
            remaining = f"id IN ({ids or 'NULL'}) AND command <> 'Killed'"
            self._kill(remaining)
            return not self._session.rows(f"{listing} {remaining}")
        except SqlError:
            return False

    def stay_read_only(self) -> None:
        """Undo a manual change. That also opens the session before this member may need it."""
        self._set_read_only("ON")

    def _set_read_only(self, value: str) -> bool:
        """With wsrep_on, this would desync the member and pause Galera, and fail without quorum."""
        try:
            with self._setting("wsrep_on = OFF, lock_wait_timeout = 1", "wsrep_on = ON"):
                self._session.rows(f"SET GLOBAL read_only = {value}")
                self._session.rows(_FOLLOW_READ_ONLY)
            if self._is_running(self._rejecting_run):
                self._session.rows("SET GLOBAL wsrep_reject_queries = NONE")
        except SqlError as exc:
            if is_refusal(exc):
                self._errors.failed(exc)
            return False
        self._rejecting_run = ""
        self._errors.succeeded()
        return True

    def close_read_only_sessions(self, balancers: Sequence[str]) -> None:
        """Those that began on a read-only server can never run DDL (flavors/mariadb_start.sql).

        Our commands log in as root on the member's own port, and choose their method themselves.
        """
        with suppress(SqlError):
            ordinary = (
                f"{APPLICATIONS} AND user <> 'swarm_monitoring'"
                f" AND (user <> 'root' OR {from_hosts(balancers)})"
            )
            if found := sessions.find(self._session, ordinary):
                self._close_later(f"id IN ({', '.join(map(str, found))})")

    # ---- local readers ----

    def allow_local_reads(self) -> None:
        if self._has_caught_up and not self._keeps_sync_wait:
            self._local_reads_run, self._local_readers = self._running(), None
            with suppress(SqlError):
                self._session.rows("SET GLOBAL wsrep_sync_wait = 0")

    def has_local_readers(self) -> bool:
        """Make new sessions wait again, and return whether local readers are known to remain."""
        if not self._is_running(self._local_reads_run):
            return False
        try:
            if self._local_readers is None:
                self._session.rows("SET GLOBAL wsrep_sync_wait = 1")
                ((now,),) = self._session.rows("SELECT UNIX_TIMESTAMP()")
                self._local_readers = _LocalReaders(sessions.last_id(self._session), int(now))
            if not sessions.find(self._session, self._local_readers.condition):
                self._local_reads_run, self._local_readers = "", None
        except SqlError:
            return False
        return self._local_readers is not None

    def kill_local_readers(self) -> None:
        """Spare a transaction that began before the handover, since it reads from its snapshot anyway."""
        if readers := self._local_readers:
            begun = sessions.in_transaction(begun_by=f"FROM_UNIXTIME({readers.since})")
            self._kill(f"{readers.condition} AND NOT {begun}")

    # ---- the load balancers' sessions ----

    def close_writer_sessions(self, balancers: Sequence[str]) -> None:
        """Begin to close the sessions from these hosts, and the local readers."""
        readers = self._local_readers.condition if self._local_readers else "FALSE"
        self._close_later(f"{from_hosts(balancers)} OR {readers}")

    def kill_replicas(self, balancers: Sequence[str]) -> None:
        self._kill(f"{from_hosts(balancers)} AND {REPLICAS}")

    def kill_cut_sessions(self, balancers: Sequence[str]) -> None:
        """The server notices a closed connection only between statements, so a procedure would go on."""
        with suppress(SqlError):
            busy = sessions.find(self._session, f"{from_hosts(balancers)} AND command <> 'Sleep'")
            connected = connected_clients(Path("/proc/net/tcp").read_text("ascii")) if busy else set()
            sessions.kill(self._session, (id_ for id_, host in busy.items() if host not in connected))

    def _kill(self, condition: str) -> None:
        with suppress(SqlError):
            sessions.kill(self._session, sessions.find(self._session, condition))


def connected_clients(table: str) -> set[str]:
    """Return the remote HOST:PORT of each established connection (state 01) in the kernel's table."""
    remotes = (row[2].split(":") for row in map(str.split, table.splitlines()) if row[3] == "01")
    return {
        f"{socket.inet_ntoa(int(host, 16).to_bytes(4, sys.byteorder))}:{int(port, 16)}"
        for host, port in remotes
    }
