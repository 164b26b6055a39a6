"""Starts the replica, records the position from which any member can resume, and copies the accounts.

The agent whose member replicates calls these functions. `state` is the agents' shared table; stored.py
describes its rows. A position is a list of GTIDs for a MariaDB source, and a file and offset for MySQL.

The rows used here: `history` identifies the source's timeline (`history_of`), `log` is its newest binary log
file at the last connection, and `stale` has the GTIDs that the cluster logged before it followed this source.
A StopError means that data must be copied again.
"""

from contextlib import ExitStack, suppress
from dataclasses import asdict

from galera_swarm.services.agent_common.waiting import wait_for

from .accounts import sync_accounts
from .config import Config
from .continuity import require_continuity, require_same_log
from .errors import ReplicationError, SqlError, StopError
from .events import read_events
from .exactness import Scope
from .gtids import by_domain, has_reached, resume_gtids
from .mysql_position import resume_position, unlimited_session
from .position import Position
from .relay import Relay
from .replica import Replica, own_domains
from .server import Server, is_stack, user_databases
from .snapshot import current_position
from .state import CHECKPOINT, State, despite_conflicts
from .stored import LogFile

#: A comparison or a repair gives up when the replica has applied nothing for this long.
_STALLED_SECONDS = 600
_CONNECT_SECONDS = 15


def mirror_source(config: Config, source: Server, member: Server, state: State) -> None:
    """Bring the accounts up to date, and record the databases and events for the cutover."""
    require_same_log(source, state.stored.get("log"))
    if not state.stored.get("history"):
        state.set(history=history_of(source))
    databases = user_databases(source, config.databases)
    accounts = sync_accounts(
        source, member, config.databases, ours=state.stored.get("accounts", []), declared=config.declared
    )
    state.set(
        databases=databases,
        events=read_events(source, databases),
        accounts=accounts.copied,
        skipped=accounts.skipped,
    )


def adopt_domain(config: Config, member: Server, state: State) -> bool:
    """Moves the member to its configured GTID domain, and returns whether it had another.

    A joiner takes its donor's domain, so a rolling restart leaves a cluster in the old one: in 0, like most
    sources, if it began without a binary log. After a cutover a standby may follow, so nothing is changed.
    """
    former = int(member.variables["wsrep_gtid_domain_id"])
    if config.domain in (None, former) or state.phase == "detached":
        return False
    member.rows("SET GLOBAL wsrep_gtid_domain_id = %s", config.domain)
    if last := by_domain(current_position(member).gtids).get(former):
        state.add_former_gtid(last)
    return True


def begin_following(
    member: Server, state: State, position: Position, history: str, log: LogFile | None = None
) -> None:
    """Record that the cluster's data is the source's at this position."""
    member.rows("TRUNCATE mysql.gtid_slave_pos")  # on all members: it refers to an earlier source
    _mark(member, position)
    state.set(
        phase="following",
        position=asdict(position),
        stale=member.value("SELECT @@gtid_binlog_pos"),
        history=history,
        log=log,
        stopped=None,
        repair=None,
    )


def history_of(source: Server) -> str:
    """Return an id that changes when the source's positions begin to mean other transactions.

    It is empty for a source that has no such id.
    """
    if source.is_mysql:
        return source.variables["server_uuid"]
    with suppress(SqlError):
        if is_stack(source):  # services/backup/backup_agent/notebook.py
            return str(source.value("SELECT note FROM mysql.galera_swarm_backup WHERE what = 'line'") or "")
    return ""


def checkpoint(member: Server, state: State, replica: Replica) -> None:
    """Record the position, so that a successor needs no older binary log of the source or of its own."""
    applied = replica.applied
    if not applied.file:
        record(member, state, applied)
    elif applied != state.position:
        was_applying = replica.is_applying
        replica.pause()
        try:
            record(member, state, replica.applied)
        finally:
            if was_applying:
                replica.resume()


def record(member: Server, state: State, applied: Position) -> None:
    """Store `applied` as the position to resume from. With MySQL, the replica must be paused."""
    if not applied.file:
        stored = state.position.gtids
        applied = Position(
            gtids=resume_gtids(checkpoint=stored, recorded=applied.gtids, own=own_domains(member))
        )
    _mark(member, applied)
    state.set(position=asdict(applied))


def start_replica(
    config: Config, member: Server, state: State, until: Position | None = None, scope: Scope | None = None
) -> Relay:
    """Starts after the last applied transaction, on whichever of the source's hosts answers.

    Returns the proxy between the replica and the source. The old relay log is kept until a host answers.
    Raises StopError.
    """
    replica = Replica(member)
    with ExitStack() as unless_started:
        source = unless_started.enter_context(config.source.connect(_CONNECT_SECONDS))
        replica.reset()
        position = resume_point(config, source, member, state)
        relay = replica.start(source, position, config.databases, until, scope)
        unless_started.pop_all()
    return relay


def resume_point(config: Config, source: Server, member: Server, state: State) -> Position:
    """Return the position to resume from. Raises StopError if the source has lost applied transactions."""
    if source.is_mysql:  # the exact position is looked up in its log
        require_continuity(source, state.position, state.stored.get("log"))
    position = _exact_position(config, source, member, state)
    state.set(log=require_continuity(source, position, state.stored.get("log")))
    return position


def catch_up(
    config: Config, member: Server, state: State, target: Position, scope: Scope | None = None
) -> None:
    """Applies exactly up to the target, which the stopped replica has not passed. Raises StopError."""
    replica = Replica(member)
    if replica.is_configured and replica.has_reached(target):
        return
    relay = start_replica(config, member, state, target, scope)

    def has_ended() -> bool:
        return replica.has_reached(target) or bool(replica.error and not replica.has_backlog)

    before = None
    # Wait again for as long as the position has advanced during the last wait.
    while before != (before := replica.refresh().applied):
        if wait_for(has_ended, _STALLED_SECONDS, 0.05):
            break
    replica.pause()
    record(member, state, replica.applied)
    if replica.has_reached(target):
        return
    if tables := replica.failed_tables:
        raise StopError(replica.error, tables=tables)
    message = f"the cluster did not reach the source's position {target}: {replica.error or 'it lags'}"
    raise relay.refusal or ReplicationError(message)


def _mark(member: Server, position: Position) -> None:
    """Write the position into the checkpoint table.

    Writing the value that a row already has would leave no marker in the binary log.
    """
    if position.file:
        statement = f"REPLACE INTO {CHECKPOINT} VALUES (1, ''), (1, %s)"
        despite_conflicts(lambda: member.rows(statement, str(position)))


def _exact_position(config: Config, source: Server, member: Server, state: State) -> Position:
    """Return the position after the last transaction that any member applied.

    No replica thread may be running.
    """
    if state.stored.get("history") not in ("", history_of(source)):
        message = (
            f"{source.name} has been restored from a backup, or is not the server that was copied: correct"
            " database.replicateFrom.host, or run `galera-swarm recopy`"
        )
        raise ReplicationError(message)
    if source.is_mysql:
        file, _, offset = member.value(
            f"SET STATEMENT wsrep_sync_wait = 1 FOR SELECT position FROM {CHECKPOINT}"
        ).rpartition(":")
        with unlimited_session(config.member.connect) as reader:
            start = Position(file=file, offset=int(offset))
            return resume_position(source, reader, config.databases, start, state.repaired_tables)
    gtids = resume_gtids(
        checkpoint=state.position.gtids,
        logged=member.value("SELECT @@gtid_binlog_pos"),
        recorded=member.value(
            "SELECT COALESCE(GROUP_CONCAT(CONCAT_WS('-', domain_id, server_id, seq_no)), '')"
            " FROM mysql.gtid_slave_pos WHERE (domain_id, seq_no) IN"
            " (SELECT domain_id, MAX(seq_no) FROM mysql.gtid_slave_pos GROUP BY 1)"
        ),
        stale=",".join([state.stored["stale"], *state.former_gtids]),
        own=own_domains(member),
    )
    _require_own_writes(source, member, gtids)
    return Position(gtids=gtids)


def _require_own_writes(source: Server, member: Server, gtids: str) -> None:
    """Refuse a source that has writes which this cluster made and has lost.

    A replica skips transactions with its own server id, so the source cannot give them back.
    """
    ours = by_domain(source.value("SELECT @@gtid_binlog_pos")).get(own_domains(member)[0], "")
    if not has_reached(gtids, ours):
        message = (
            f"{source.name} has transactions that this cluster wrote ({ours}) and has lost by a restore:"
            " run `galera-swarm recopy`"
        )
        raise ReplicationError(message)
