"""Opens a consistent snapshot of a server's rows, and finds its position in the binary log.

The replication agent copies and compares tables in such snapshots. A `Position` is where replication can
resume (GTIDs for MariaDB), while `Coordinates` are always a file and an offset on one server.
"""

import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

from pymysql.constants import ER

from galera_swarm.services.agent_common.quoting import identifier

from .errors import ReplicationError, SqlError
from .position import Position
from .server import Server, user_databases

#: A snapshot lasts as long as a copy, whatever limits the server has for other clients.
_UNLIMITED = {
    "net_write_timeout": 86400,
    "max_statement_time": 0,
    "max_execution_time": 0,
    "idle_transaction_timeout": 0,
    "idle_readonly_transaction_timeout": 0,
    "query_cache_type": 0,
}
_GTID_ATTEMPTS, _LOCK_ATTEMPTS, _PAUSE_SECONDS = 3, 30, 2
#: What servers answer to a statement for which the account lacks a privilege.
DENIED = (ER.DBACCESS_DENIED_ERROR, ER.ACCESS_DENIED_ERROR, ER.SPECIFIC_ACCESS_DENIED_ERROR)
_STILL_SECONDS = 0.5
_TABLES = (
    "SELECT table_name FROM information_schema.tables WHERE table_schema = %s AND table_type = 'BASE TABLE'"
)
_LONG_STATEMENT = (
    "SELECT id FROM information_schema.processlist WHERE command IN ('Query', 'Execute') AND time > 0"
    " AND info IS NOT NULL AND state <> 'User lock' AND id <> CONNECTION_ID() ORDER BY time DESC LIMIT 1"
)


class Coordinates(NamedTuple):
    """A place in the binary log of one server. Later places compare as greater."""

    number: int
    offset: int
    file: str

    @classmethod
    def of(cls, file: str | bytes, offset: int | str) -> "Coordinates":
        """Parses the file name and offset that the server shows."""
        name = file.decode() if isinstance(file, bytes) else file
        return cls(int(name.rpartition(".")[2]), int(offset), name)


#: Called with a session, while nothing has been written since the snapshot's position.
WhileLocked = Callable[[Server], None]


def locate_snapshot(
    source: Server, databases: Sequence[str] = (), while_locked: WhileLocked | None = None
) -> tuple[Position, Coordinates]:
    """Starts a read-only transaction, and returns exactly how far it sees, also in this server's own files.

    databases: those for which the snapshot has to be exact; empty for all.
    """
    if source.is_mysql:
        start = _begin_under_lock(source, databases, while_locked or (lambda _: None))
        return Position(file=start.file, offset=start.offset), start
    for attempt in range(_GTID_ATTEMPTS):
        if attempt:  # the function fails on a file that has a row larger than max_allowed_packet
            source.rows("ROLLBACK")
            source.rows("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS")
        if while_locked:
            start = _begin_under_lock(source, databases, while_locked)
        else:
            begin_reading(source)
            start = _snapshot_coordinates(source)
        if (gtids := source.value("SELECT BINLOG_GTID_POS(%s, %s)", start.file, start.offset)) is not None:
            return Position(gtids=str(gtids)), start
    message = f"{source.name} finds no GTID position in {start.file}; raise max_allowed_packet there"
    raise ReplicationError(message)


def begin_reading(server: Server) -> None:
    """Starts a read-only transaction with a consistent view, for `release_tables`."""
    _prepare(server)
    _begin(server)


def allow_releasing(server: Server) -> bool:
    """Prepare a session for `release_tables`, and return whether that will work.

    Call this before the snapshot, in a session that writes nothing.

    MariaDB keeps the locks of a session with a binary log, and switching that off takes BINLOG ADMIN.
    """
    try:
        if not server.is_mysql:
            server.rows("SET SESSION sql_log_bin = 0")
    except SqlError as exc:
        if exc.code != ER.SPECIFIC_ACCESS_DENIED_ERROR:
            raise
        return False
    return True


def release_tables(server: Server) -> None:
    """Gives up the metadata locks of the tables read so far. Raises SqlError if the snapshot is lost."""
    server.rows("ROLLBACK TO SAVEPOINT unlocked")


def current_position(source: Server) -> Position:
    """Return the end of the binary log. On a Galera node, it includes what other nodes have committed."""
    if source.is_mysql:
        end = log_end(source)
        return Position(file=end.file, offset=end.offset)
    causal = "SET STATEMENT wsrep_sync_wait = 1 FOR " if _is_galera(source) else ""
    return Position(gtids=str(source.value(f"{causal}SELECT @@global.gtid_binlog_pos")))


def log_end(source: Server) -> Coordinates:
    """Return where the next transaction will be written."""
    is_renamed = source.is_mysql and source.version >= (8, 2)
    rows = source.rows("SHOW BINARY LOG STATUS" if is_renamed else "SHOW MASTER STATUS")
    if not rows:
        raise _no_log(source)
    return Coordinates.of(*rows[0][:2])


def _no_log(source: Server) -> ReplicationError:
    return ReplicationError(f"{source.name} has no binary log; set log_bin there and restart it")


def _is_galera(server: Server) -> bool:
    return server.variables.get("wsrep_on") == "ON"


def _prepare(server: Server) -> None:
    settings = [f"{name} = {value}" for name, value in _UNLIMITED.items() if name in server.variables]
    settings += ["wsrep_sync_wait = 0"] if _is_galera(server) else []
    server.rows(f"SET SESSION {', '.join(settings)}")
    if _is_galera(server):
        server.rows("SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1")


def _begin(server: Server) -> None:
    server.rows("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
    server.rows("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY")
    server.rows("SAVEPOINT unlocked")


def _snapshot_coordinates(source: Server) -> Coordinates:
    """Return the snapshot's position in the binary log.

    MariaDB passes it through variables that all sessions share, so another session's SHOW STATUS can replace
    it. Ours never changes, so an answer counts once it has been repeated.
    """
    answers: list[dict[str, str]] = []
    while len(answers) < 5 or any(answer != answers[-1] for answer in answers[-5:]):
        answers.append(dict(source.rows("SHOW SESSION STATUS LIKE 'binlog_snapshot_%'")))
    if not answers[-1].get("Binlog_snapshot_file"):
        raise _no_log(source)
    return Coordinates.of(answers[-1]["Binlog_snapshot_file"], answers[-1]["Binlog_snapshot_position"])


def _begin_under_lock(source: Server, databases: Sequence[str], then: WhileLocked) -> Coordinates:
    """Begin a snapshot under a global lock, and return its position.

    MySQL reports a snapshot's position only while commits are locked out.

    A flush that has timed out still makes new statements wait for the tables of a long one. So the lock is
    not even requested while a long statement runs.
    """
    _prepare(source)
    obstacle = ""
    for attempt in range(_LOCK_ATTEMPTS):
        time.sleep(_PAUSE_SECONDS if attempt else 0)
        if (session := source.value(_LONG_STATEMENT)) is not None:
            obstacle = f" (session {session})"
            continue
        try:
            start = _begin_locked(source, source, "FLUSH TABLES WITH READ LOCK", then)
        except SqlError as exc:
            if exc.code not in DENIED:
                raise
            start = _begin_unprivileged(source, databases, then)
        if start:
            return start
    message = (
        f"{source.name} cannot be locked for the moment that a snapshot takes, because long statements keep"
        f" running there{obstacle}; let them finish or end them"
    )
    raise ReplicationError(message)


def _begin_unprivileged(source: Server, databases: Sequence[str], then: WhileLocked) -> Coordinates | None:
    """Begin a snapshot without the global lock, and return its position.

    Managed services deny the global lock. A read-only source needs none while its log stands still.
    """
    if source.value("SELECT @@global.read_only"):
        before = log_end(source)
        time.sleep(_STILL_SECONDS)  # a transaction is logged before it becomes visible
        _begin(source)
        then(source)
        if log_end(source) == before:
            return before
        source.rows("ROLLBACK")
    with source.another() as locker:  # a transaction would end the table locks of its own session
        tables = [
            f"{identifier(database)}.{identifier(table)} READ"
            for database in user_databases(locker, databases)
            for (table,) in locker.rows(_TABLES, database)
        ]
        try:
            lock = f"LOCK TABLES {', '.join(tables)}" if tables else "DO 0"
            return _begin_locked(source, locker, lock, then)
        except SqlError as exc:
            if exc.code not in DENIED:
                raise
            message = (
                f"{source.name} denies the locks that a snapshot needs. Grant LOCK TABLES to the replication"
                " account, or make the source read-only"
            )
            raise ReplicationError(message) from exc


def _begin_locked(source: Server, locker: Server, lock: str, then: WhileLocked) -> Coordinates | None:
    """Begin the snapshot while `locker` holds the lock; None if that is not granted within a second."""
    limit = "SET SESSION lock_wait_timeout = "
    locker.rows(f"{limit}1")
    try:
        locker.rows(lock)
    except SqlError as exc:
        if exc.code not in (ER.LOCK_WAIT_TIMEOUT, ER.LOCK_DEADLOCK):
            raise
        return None
    finally:
        locker.rows(f"{limit}DEFAULT")
    try:
        _begin(source)
        then(locker)
        return log_end(source)
    finally:
        locker.rows("UNLOCK TABLES")
