"""Finds the position at which to resume replication from MySQL after the replicating member is lost.

MySQL's file and offset are known only to that member. It therefore writes them to a checkpoint table every
few seconds, which also leaves a marker in every member's binary log. The transactions after the last marker
are the source's transactions after the checkpoint, in the same order, less those that were filtered out.

`source` and `member` are sessions on MySQL and on this agent's member. `wanted` names the replicated
databases, or is empty for all.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass
from itertools import chain
from typing import NamedTuple

import pymysql
from pymysql.cursors import SSCursor

from . import statements
from .errors import ReplicationError
from .position import Position
from .server import SYSTEM_DATABASES, Connect, Server, as_error
from .state import CHECKPOINT

#: Events per query. The server skips events much faster than it sends them.
_PAGE = 5000
_FIRST_OFFSET = 4
#: DDL's parts begin with its verb, its kind, a database and a name.
_OBJECT_PARTS = 4

_TABLE_MAP = re.compile(r"table_id: (\d+) \((.*)\)", re.DOTALL)
_ROWS = re.compile(r"(Write|Update|Delete)_rows")
_USE = re.compile(r"use `((?:[^`]|``)*)`; ")
#: MariaDB logs these as plain comments.
_FOR_MYSQL = re.compile(r"/\*!(?:50[7-9]|[89]\d\d)\d\d\b.*?\*/", re.DOTALL)
_VERBS = ("create", "alter", "drop", "rename", "truncate")
_STORED = ("view", "trigger", "procedure", "function", "event")
_KINDS = (*_STORED, "table", "tables", "index", "database", "schema", "user", "role", "server", "tablespace")


class Event(NamedTuple):
    """A row of SHOW BINLOG EVENTS. end: the offset of the next event."""

    file: str
    offset: int
    kind: str
    end: int
    info: str


@dataclass(frozen=True)
class Change:
    """What identifies a transaction in both logs: its tables and operations, or the words of its DDL."""

    parts: tuple[str, ...]
    is_ddl: bool = False


def unlimited_session(connect: Connect) -> Server:
    """Return a session with the largest max_allowed_packet, so that `resume_position` can read any event."""
    with connect() as member:
        limit = member.value("SELECT @@global.max_allowed_packet")
        member.rows("SET GLOBAL max_allowed_packet = 1 << 30")  # a session cannot set its own
        try:
            return connect()
        finally:
            member.rows("SET GLOBAL max_allowed_packet = %s", limit)


def resume_position(
    source: Server, member: Server, wanted: Sequence[str], checkpoint: Position, skipped: Collection[str] = ()
) -> Position:
    """Return the source's position after the last transaction that the cluster has.

    No member may be replicating.

    Raises ReplicationError if this member's binary log does not show it; another member's may.
    skipped: tables that are being copied again, each as DATABASE.TABLE.
    """
    # Waits until the member has applied and logged all that the cluster has received.
    latest = member.value(f"SET STATEMENT wsrep_sync_wait = 1 FOR SELECT position FROM {CHECKPOINT}")
    if latest != str(checkpoint):  # with uniform transactions, the logs would match at a wrong place
        message = f"{checkpoint} is not the cluster's last checkpoint"
        raise ReplicationError(message)
    applied = replicated(_events(member, _last_marker(member)), member.variables["gtid_domain_id"])
    return match(
        (change for change, _ in changes(applied, wanted, skipped)),
        changes(_events(source, checkpoint), wanted, skipped),
        checkpoint,
    )


def match(applied: Iterable[Change], logged: Iterable[tuple[Change, Position]], start: Position) -> Position:
    """Return the position after the last of `applied` in `logged`.

    `applied` are the cluster's changes since `start`, and `logged` are the source's.
    Every row transaction must have been applied. DDL may have been filtered out or have had no effect.
    DDL of a kind that the source has not run on that object is the cluster's own.

    `ahead` has the source's changes that were read but not matched yet. `own` has the unmatched DDL since the
    last match.
    """
    remaining, position = iter(logged), start
    ahead: list[tuple[Change, Position]] = []
    own = set[tuple[str, ...]]()
    for change in applied:
        found = _next_candidate(ahead, remaining, change)
        if found and found[0] == change:
            position, own = found[1], set()
            del ahead[: ahead.index(found) + 1]
        elif change.is_ddl:
            own.add(change.parts[:_OBJECT_PARTS])
        else:
            raise _mismatch(position)
    if own and any(event.parts[:_OBJECT_PARTS] in own for event, _ in chain(ahead, remaining)):
        raise _mismatch(position)
    return position


def _mismatch(position: Position) -> ReplicationError:
    return ReplicationError(
        f"the cluster's binary log does not match the source's after {position},"
        " so replication cannot resume without losing or repeating a transaction"
    )


def _next_candidate(
    ahead: list[tuple[Change, Position]], remaining: Iterator[tuple[Change, Position]], change: Change
) -> tuple[Change, Position] | None:
    """Return the change, or the first row transaction before it. All that is read stays in `ahead`."""
    for at, event in enumerate(chain(ahead.copy(), remaining)):
        if at == len(ahead):
            ahead.append(event)
        if event[0] == change or not event[0].is_ddl:
            return event
    return None


def changes(
    events: Iterable[Event], wanted: Sequence[str], skipped: Collection[str] = ()
) -> Iterator[tuple[Change, Position]]:
    """Yield committed changes to rows of replicated databases, and DDL, each with the position after it."""
    tables: dict[str, str] = {}
    parts: list[str] = []
    for event in events:
        change = None
        if event.kind == "Table_map" and (mapped := _TABLE_MAP.match(event.info)):
            tables[mapped[1]] = mapped[2]
        elif rows := _ROWS.match(event.kind):
            table = tables.get(event.info.split()[1], "mysql.")  # unknown only in the marker's transaction
            part = f"{rows[1]} {table}"
            # The servers split a statement's rows into events differently.
            if _is_replicated(table, wanted) and table not in skipped and part not in parts:
                parts.append(part)
        elif event.kind == "Xid" or (event.kind == "Query" and event.info == "COMMIT"):
            change = Change(tuple(parts)) if parts else None
            tables, parts = {}, []
        elif event.kind.startswith("Query"):
            change = ddl(event.info)
        if change:
            yield change, Position(file=event.file, offset=event.end)


def replicated(events: Iterable[Event], local_domain: str) -> Iterator[Event]:
    """Yield the events without a member's unreplicated changes, such as an upgrade."""
    is_local = False
    for event in events:
        if event.kind == "Gtid":
            is_local = f"GTID {local_domain}-" in event.info
        if not is_local:
            yield event


def ddl(info: str) -> Change | None:
    """Return a statement that changes a schema, in a form that survives the servers' rewriting; else None."""
    use = _USE.match(info)
    default = use[1].replace("``", "`").lower() if use else ""
    words = list(statements.words(_FOR_MYSQL.sub("", info[use.end() if use else 0 :])))
    if not words or words[0] not in _VERBS:
        return None
    at = next((n for n, word in enumerate(words) if word in _KINDS and words[n - 1] not in "=@."), 0)
    verb, kind = words[0], words[at]
    rest = [word.strip('`"') for word in words[at + 1 :] if word not in ("if", "not", "exists")]
    if kind in ("user", "role") or "temporary" in words[:at] or not rest:
        return None
    name = (rest[0], *rest[2:3]) if rest[1:2] == ["."] else (default, rest[0])
    if kind in ("database", "schema"):
        return Change((verb, "database", *rest), is_ddl=True)
    if name[0] in SYSTEM_DATABASES and kind != "index":
        return None
    # The servers rewrite these: they add a definer, expand a view's query, and list the tables dropped.
    is_rewritten = kind in _STORED or (verb == "drop" and kind != "index")
    return Change((verb, kind, *name, *(() if is_rewritten else rest)), is_ddl=True)


def _is_replicated(table: str, wanted: Sequence[str]) -> bool:
    if wanted:
        return table.startswith(tuple(f"{name}." for name in wanted))
    return table.partition(".")[0] not in SYSTEM_DATABASES


def _last_marker(member: Server) -> Position:
    """Return the place of the last write to the checkpoint table in the member's binary log."""
    for file in reversed(_files(member)):
        pages = [_FIRST_OFFSET]
        while following := list(_page(member, file, pages[-1], f"{_PAGE}, 1")):
            pages.append(following[0].offset)
        for start in reversed(pages):
            events = _page(member, file, start, str(_PAGE))
            if offsets := [
                event.offset
                for event in events
                if event.kind == "Table_map" and f"({CHECKPOINT})" in event.info
            ]:
                return Position(file=file, offset=offsets[-1])
    message = f"the binary log of {member.name} contains no checkpoint, as after an SST"
    raise ReplicationError(message)


def _files(server: Server) -> list[str]:
    return [str(row[0]) for row in server.rows("SHOW BINARY LOGS")]


def _events(server: Server, start: Position) -> Iterator[Event]:
    files = _files(server)
    if start.file not in files:
        message = f"{server.name} no longer has the binary log {start.file}"
        raise ReplicationError(message)
    for file in files[files.index(start.file) :]:
        offset = start.offset if file == start.file else _FIRST_OFFSET
        while len(events := list(_page(server, file, offset, str(_PAGE + 1)))) > _PAGE:
            yield from events[:-1]
            offset = events[-1].offset
        yield from events


def _page(server: Server, file: str, offset: int, limit: str) -> Iterator[Event]:
    """Streams, and drops the statements that accompany row events, since each may be large."""
    connection = server.connection
    connection.use_unicode = False  # statements are logged in their client's character set
    try:
        with closing(connection.cursor(SSCursor)) as cursor:
            cursor.execute(f"SHOW BINLOG EVENTS IN %s FROM {offset} LIMIT {limit}", (file,))
            for _, start, kind, _, end, info in cursor:
                text = "" if kind in (b"Annotate_rows", b"Rows_query") else info.decode(errors="replace")
                yield Event(file, int(start), kind.decode(), int(end), text)
    except (pymysql.Error, OSError) as exc:
        raise as_error(server.name, exc) from exc
    finally:
        connection.use_unicode = True
