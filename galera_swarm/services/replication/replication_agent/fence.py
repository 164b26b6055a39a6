"""Makes the source read-only for a cutover, and writable again if the cutover fails.

The source is the server that the cluster replicates from.

A `Fence` records that change. A galera-swarm source is read-only while its table READ_ONLY exists, and the
fence has a random `token` that is left there. For any other source the token is empty, and `before` has each
host's variables with their old values.
"""

import hashlib
import secrets
from contextlib import ExitStack, suppress

from galera_swarm.services.agent_common.waiting import wait_for

from .checks_facts import readable, upstreams
from .checks_privileges import grant_statement, missing, to_cut_over
from .errors import ReplicationError, SqlError
from .grants import read_grants
from .server import Login, Server, is_stack
from .snapshot import DENIED
from .state import READ_ONLY, is_read_only, is_writable, make_read_only, make_writable, read_pairs
from .stored import Fence
from .system import log_line

#: Seconds for one statement. Each may hold up the source's clients.
_SECONDS = 4
_SWITCHES = {"event_scheduler": "OFF", "read_only": "ON", "super_read_only": "ON"}
_NOT_CLIENTS = ("Binlog Dump", "Binlog Dump GTID", "Daemon", "Slave_IO", "Slave_SQL", "Slave_worker")
#: A read-only stack refuses the writes of the replication account too. This procedure does the two writes
#: that remain, and only for a caller who knows the key of this cutover.
_SWITCH = "mysql.galera_swarm_fence"
_CREATE_SWITCH = f"""
CREATE OR REPLACE DEFINER = root@localhost PROCEDURE {_SWITCH} (secret BLOB, is_raised BOOL)
IF NOT SHA2(secret, 256) <=> %s THEN
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'the key is of another cutover';
ELSEIF is_raised THEN INSERT INTO {READ_ONLY} VALUES ('token', %s);
ELSE DROP TABLE IF EXISTS {READ_ONLY};
END IF"""
#: The errors with which a read-only member refuses a statement.
_REFUSED = (1290, 4165)


def plan_fence(source: Server, login: Login, *, is_forced: bool = False) -> Fence:
    """Return the fence to raise, or raise ReplicationError unless every host can be made read-only.

    This changes nothing. With `is_forced`, other servers may go on taking writes for the source. The result's
    `is_managed` means that the account may not set read_only, which the source's owner has set instead.
    """
    if is_stack(source):
        if read_pairs(source, READ_ONLY) is not None:
            message = (
                "the source is a read-only stack itself, and may still receive changes: cut over there first"
            )
            raise ReplicationError(message)
        return {"token": secrets.token_hex(8), "before": {}}
    before, nodes, size = {}, set[str](), 0
    for host in login.hosts:
        try:
            with login.connect_to(host, _SECONDS) as server:
                now = {name: server.variables.get(name, wanted) for name, wanted in _SWITCHES.items()}
                if not is_forced:
                    _require_no_replica(server)
                    nodes.add(server.status("wsrep_gcomm_uuid"))
                    size = max(size, int(server.status("wsrep_cluster_size") or 0))
        except SqlError as exc:
            message = (
                f"{host} cannot be made read-only ({exc}). Let it accept another connection, or remove it"
                " from database.replicateFrom.host if it is gone"
            )
            raise ReplicationError(message) from exc
        before[host] = {
            name: value for name, value in now.items() if value not in (_SWITCHES[name], "DISABLED")
        }
    if size > len(nodes):
        message = (
            f"the source is a Galera cluster of {size} nodes, of which only {len(nodes)} would become"
            " read-only. List each node's own address in database.replicateFrom.host and run"
            " `galera-swarm up`, or shut down the other nodes and any arbitrator"
        )
        raise ReplicationError(message)
    grants = read_grants(str(line) for (line,) in source.rows("SHOW GRANTS"))
    needed = ["SYSTEM_VARIABLES_ADMIN" if source.is_mysql else "READ_ONLY ADMIN"]
    is_managed = bool(missing(needed, grants, ())) and source.version >= (
        (8,) if source.is_mysql else (10, 11)
    )
    cannot_lock = not (source.is_mysql or is_forced) and bool(missing(["CREATE USER"], grants, ()))
    if (is_managed or cannot_lock) and any("read_only" in variables for variables in before.values()):
        statement = grant_statement(to_cut_over(is_mysql=source.is_mysql), login.user)
        message = (
            "the replication account may not make the source read-only for good. Set read_only there"
            f" yourself, as in a managed service's parameters, or run there: {statement}"
        )
        raise ReplicationError(message)
    return {"token": "", "before": before, "is_managed": is_managed}


def _require_no_replica(server: Server) -> None:
    """Refuse a server that is itself a replica.

    A replica whose threads have stopped counts too: its primary may have taken writes ever since.
    """
    if upstreams(server):
        word = "REPLICA" if server.is_mysql and server.version >= (8, 2) else "SLAVE"
        message = (
            f"{server.name} is a replica, and the cutover cannot make its primary read-only. Stop the writes"
            f" on that primary, let the replica catch up, and run on the replica: STOP {word};"
            f" RESET {word} ALL"
        )
        raise ReplicationError(message)


def raise_fence(fence: Fence, login: Login, seconds: float) -> None:
    """Returns when the source refuses writes, and has closed its clients' sessions."""
    if fence["token"]:
        _fence_stack(fence["token"], login, seconds)
    for host, before in fence["before"].items():
        with login.connect_to(host, _SECONDS + 1) as server:
            server.rows(f"SET SESSION lock_wait_timeout = {_SECONDS - 1}")
            for name in filter(before.__contains__, _SWITCHES):
                try:
                    server.rows(f"SET GLOBAL {name} = {_SWITCHES[name]}")
                except SqlError as exc:
                    if exc.code not in DENIED or "read_only" in before:
                        raise
                    log_line(f"Warning: the account may not set {name} on {host}, which stays {before[name]}")
            _close_sessions(server)


def require_fenced(fence: Fence, source: Server, login: Login) -> None:
    """Reads back from this session's server, and from every other host, that it is read-only."""
    hosts = [host for host in fence["before"] if f"{host}:{login.port}" != source.name]
    with ExitStack() as stack:
        for server in (source, *(stack.enter_context(login.connect_to(host, _SECONDS)) for host in hosts)):
            if is_writable(server) or (fence["token"] and not is_read_only(server)):
                message = f"{server.name} is not read-only: it has restarted, or somebody has opened it"
                raise ReplicationError(message)


def persist_fence(fence: Fence, login: Login) -> bool:
    """Return whether all hosts will still be read-only after a restart. Only MySQL can persist that."""
    persisted = (
        "SELECT variable_name AS name, variable_value AS value FROM performance_schema.persisted_variables"
    )
    for host in fence["before"]:
        try:
            with login.connect_to(host, _SECONDS) as server:
                if not server.is_mysql or server.variables.get("persisted_globals_load") != "ON":
                    return False
                server.rows(
                    "SET " + ", ".join(f"PERSIST {name} = {value}" for name, value in _SWITCHES.items())
                )
                found = {variable["name"]: variable["value"] for variable in readable(server, persisted)}
        except SqlError:
            return False
        if not _SWITCHES.items() <= found.items():
            return False
    return True


def _fence_stack(token: str, login: Login, seconds: float) -> None:
    """Fences a galera-swarm source. Its members close this session too, so each attempt opens one."""
    failure = "not all of its members have confirmed (they may be overloaded)"

    def is_done() -> bool:
        nonlocal failure
        try:
            with login.connect(_SECONDS) as source:
                if read_pairs(source, READ_ONLY) is None:
                    source.rows(_CREATE_SWITCH, _digest(_key(token, login)), token)
                    make_read_only(source)
                if "token" not in (read_pairs(source, READ_ONLY) or {}):
                    source.rows(f"CALL {_SWITCH}(%s, TRUE)", _key(token, login))
                return is_read_only(source)
        except SqlError as exc:
            failure = str(exc)
            return False

    if not wait_for(is_done, seconds, 0.05):
        message = f"the source did not become read-only in time: {failure}"
        raise ReplicationError(message)


def _key(token: str, login: Login) -> str:
    """Return a key derived from the token and the password.

    The token alone would not do, because every account with SELECT on all databases can read it.
    """
    return _digest(token + login.password)


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def _close_sessions(server: Server) -> None:
    """Closes client sessions, so that applications reconnect and open transactions end."""
    own = server.value("SELECT CONNECTION_ID()")
    for session in server.records("SHOW PROCESSLIST"):
        if (
            session["Id"] != own
            and session["User"] != "system user"
            and session["Command"] not in _NOT_CLIENTS
        ):
            with suppress(SqlError):  # it has ended, or belongs to the provider of a managed service
                server.rows(f"KILL CONNECTION {int(session['Id'])}")


def lower_fence(fence: Fence, login: Login) -> None:
    """Makes the source writable. Safe to repeat, and if the fence was never raised."""
    if fence["token"]:
        with login.connect(_SECONDS) as source:
            pairs = read_pairs(source, READ_ONLY)
            if pairs is not None and pairs.get("token", fence["token"]) == fence["token"]:
                # A session that begins on a read-only member has a method that refuses DDL.
                source.rows("SET SESSION wsrep_OSU_method = TOI")
                try:
                    make_writable(source)  # the fence of an earlier release has no procedure
                except SqlError as exc:
                    if exc.code not in _REFUSED:
                        raise
                    source.rows(f"CALL {_SWITCH}(%s, FALSE)", _key(fence["token"], login))
    for host, before in fence["before"].items():
        with login.connect_to(host, _SECONDS) as server:
            for name in filter(before.__contains__, reversed(_SWITCHES)):
                if server.variables[name] != before[name]:
                    server.rows(f"SET GLOBAL {name} = %s", before[name])


def accepts_writes(fence: Fence, login: Login) -> bool:
    """Return whether the source accepts writes after `lower_fence`. A stack's members take a moment."""
    with login.connect(_SECONDS) as source:
        return wait_for(lambda: is_writable(source), _SECONDS if fence["token"] else 0)
