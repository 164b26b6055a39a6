"""Notices a replication source that has lost transactions which the cluster has applied.

After a power cut or a restored snapshot, the source gives their positions to new transactions, and soon
accepts the cluster's position again. But each start of a server, and RESET MASTER, begins a binary log file
whose first event says so. If such a file is newer than the cluster's last connection, it must not begin
before its position.

A `LogFile` is [server id, file name, time of its first event]. A `Position` has `gtids` for MariaDB, and a
`file` and `offset` for MySQL. A StopError ends replication until the data has been copied again.
"""

import struct
from itertools import islice

from .errors import StopError
from .gtids import by_domain, has_reached
from .position import Position
from .server import Server
from .snapshot import Coordinates, current_position
from .stored import LogFile
from .wire import log_events, reconnect

#: A file's first event, after its zero byte: when it was written, and the restart mark.
_FORMAT = struct.Struct("<xI15x52xI")
_FIRST_OFFSET = 4


def newest_log(source: Server) -> LogFile | None:
    """Return the source's newest log file.

    None for a Galera node, which loses nothing in a restart, and where the next session may reach another
    node.
    """
    if source.variables.get("wsrep_on") == "ON":
        return None
    name = _files(source)[-1]
    return [source.variables["server_id"], name, _beginning(source, name)[0]]


def require_continuity(source: Server, applied: Position, known: LogFile | None) -> LogFile | None:
    """Return the source's newest log file, or raise StopError if the source has lost what was applied.

    known: the result at the last connection, or `newest_log` before the copy. A file is given by its server's
    id, its name, and when it was begun.
    """
    newest = newest_log(source)
    found = _earlier_position(source, applied, known, newest) if newest else _cluster_behind(source, applied)
    # Last, or a reset during these reads would pass for another kind of loss, or its file become `known`.
    require_same_log(source, known)
    if found:
        raise _went_back(source, found, applied)
    return newest


def require_same_log(source: Server, known: LogFile | None) -> None:
    """Raises StopError after RESET MASTER, which does not end a replica's connection."""
    if known is None or source.variables["server_id"] != known[0]:
        return
    name, files = str(known[1]), _files(source)
    is_purged = name not in files and Coordinates.of(files[0], 0) > Coordinates.of(name, 0)
    if not is_purged and (name not in files or _beginning(source, name)[0] != known[2]):
        message = f"the binary log of {source.name} has been reset, so its positions mean other transactions"
        raise StopError(message)


def _earlier_position(
    source: Server, applied: Position, known: LogFile | None, newest: LogFile
) -> Position | None:
    """Return the position before `applied` to which a single server has gone back, if it has."""
    is_same_server = known is not None and known[0] == newest[0]
    if not _includes(end := current_position(source), applied) and (is_same_server or known is None):
        return end
    for name in reversed(_files(source)) if is_same_server and newest != known else ():
        begun, is_after_start = _beginning(source, name)
        if [newest[0], name, begun] == known:
            break
        if is_after_start and not _includes(start := _start_of(source, name), applied):
            return start
    return None


def _cluster_behind(source: Server, applied: Position) -> Position | None:
    """Return the position of a Galera source, if it is behind what was applied.

    A Galera cluster goes back when it is bootstrapped from a node that lagged.
    """
    domain = int(source.variables["wsrep_gtid_domain_id"])
    theirs, ours = (by_domain(position.gtids).get(domain) for position in (current_position(source), applied))
    return Position(gtids=theirs) if theirs and ours and not has_reached(theirs, ours) else None


def _includes(later: Position, earlier: Position) -> bool:
    """Return whether the first position is the second or comes after it."""
    return later.order >= earlier.order if earlier.file else has_reached(later.gtids, earlier.gtids)


def _files(source: Server) -> list[str]:
    return [str(row[0]) for row in source.rows("SHOW BINARY LOGS")]


def _beginning(source: Server, name: str) -> tuple[int, bool]:
    """Return when a log file was begun, and whether a start of the server or RESET MASTER began it."""
    _, description = islice(log_events(source, name, _FIRST_OFFSET), 2)
    reconnect(source)
    begun, started = _FORMAT.unpack_from(description)
    return begun, bool(started)


def _start_of(source: Server, name: str) -> Position:
    if source.is_mysql:
        return Position(file=name, offset=_FIRST_OFFSET)
    return Position(gtids=source.value("SELECT BINLOG_GTID_POS(%s, %s)", name, _FIRST_OFFSET) or "")


def _went_back(source: Server, found: Position, applied: Position) -> StopError:
    return StopError(
        f"{source.name} went back to position {str(found) or 'zero'}, but the cluster has applied {applied}."
        " The source has lost transactions, as after a power cut without sync_binlog=1, or was restored"
        " from a backup, or reset",
        fix="Save from the cluster what you need of them",
    )
