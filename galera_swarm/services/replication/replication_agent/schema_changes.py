"""Finds the DDL that ran on the source after a snapshot began.

A snapshot covers rows, not definitions. Comparing definitions is not enough either: two tables that swap
their names, or a partition that is exchanged, look the same afterwards. The binary log has every such change.

The replication agent checks this after it has copied or compared tables. `Coordinates` are a place in the
log, and `read_at` has the log's end at the time when each object was read.
"""

import re
import struct
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property

from galera_swarm.services.agent_common.events import (
    HEADER_BYTES,
    QUERY,
    QUERY_COMPRESSED,
    ROTATE,
    has_checksum,
    quoting_modes,
    read_query,
)

from .catalog import Name
from .ddl import Ddl, parse
from .errors import SqlError
from .server import Server
from .snapshot import Coordinates
from .statements import is_administration
from .wire import log_events, reconnect

#: In a packet, which is a zero byte and an event: the event's type, and its body.
_TYPE, _BODY = 5, 1 + HEADER_BYTES
_DDL = re.compile(rb"(?!\s*(GRANT|REVOKE)\b).*?\b(ALTER|CREATE|DROP|RENAME|TRUNCATE)\b", re.I | re.S)
_QUOTES = str.maketrans("", "", '`"')


@dataclass(frozen=True)
class Statement:
    """A logged statement. database: the default database of its session."""

    database: str
    text: bytes
    sql_mode: str = ""

    @property
    def is_ddl(self) -> bool:
        """Return whether the statement is DDL; true in doubt."""
        return bool(_DDL.match(self.text)) and not is_administration(
            self.text.decode(errors="replace"), self.sql_mode
        )

    @cached_property
    def _parsed(self) -> Ddl | None:
        """Return None in doubt, since the client's character set is not known."""
        return parse(self.text.decode(), self.database, self.sql_mode) if self.text.isascii() else None

    def may_change(self, database: str, name: str = "") -> bool:
        """Return whether it may be about that object, or without a name about anything in that database."""
        if ddl := self._parsed:
            changed = [
                table.name.lower() for table in ddl.changed if table.database.lower() == database.lower()
            ]
            # The words include the name of a new trigger, and the new name of an event.
            is_named = ddl.kind in ("trigger", "event") and self._mentions(name)
            return not ddl.is_maintenance and any(
                not name or changed_name in ("", name.lower()) or is_named for changed_name in changed
            )
        is_inside = self.database.lower() == database.lower() or self._mentions(database)
        return is_inside and (not name or self._mentions(name))

    def _mentions(self, name: str) -> bool:
        if not name.isascii():
            return not self.text.isascii()  # its character set is the client's
        text = self.text.decode("latin1").lower()
        if name != (bare := name.translate(_QUOTES)):
            return bare.lower() in text.translate(_QUOTES)
        word = name.lower()
        return word in text and re.search(rf"(?<![a-z_$]){re.escape(word)}(?![a-z0-9_$])", text) is not None


#: Statements, each with the place where it ends.
Changes = list[tuple[Coordinates, Statement]]


def changes_between(source: Server, start: Coordinates, end: Coordinates) -> Changes:
    """Reads the DDL on the snapshot's session, as another may reach another server. Ends the snapshot."""
    source.rows("ROLLBACK")
    if start >= end:
        return []
    trailer = 0 if source.variables["binlog_checksum"] == "NONE" else 4
    found = list(ddl_in(log_events(source, start.file, start.offset), start, end, trailer))
    with suppress(SqlError):  # the result stands
        reconnect(source)
    return found


def changed_before(changes: Changes, read_at: Mapping[Name, Coordinates]) -> dict[Name, Statement]:
    """Return the objects that may have changed before they were read, each with its statement."""
    return {
        name: statement
        for name, moment in read_at.items()
        for at, statement in reversed(changes)
        if at <= moment and statement.may_change(*name)
    }


def ddl_in(
    events: Iterable[bytes], start: Coordinates, end: Coordinates, trailer: int
) -> Iterator[tuple[Coordinates, Statement]]:
    """Yield the DDL among the events. `trailer` is the size of an event's checksum."""
    file = start
    for event in events:
        kind = event[_TYPE]
        if kind == ROTATE:
            file = Coordinates.of(_next_file(event), 0)
        elif kind in (QUERY, QUERY_COMPRESSED):
            # Byte 14 of the packet has the offset at which the event ends.
            at = Coordinates(file.number, struct.unpack_from("<I", event, 14)[0], file.file)
            if at > end:
                return
            if (statement := _statement(event, trailer)).is_ddl:
                yield at, statement


def _next_file(event: bytes) -> bytes:
    """Return the file that a rotate event names.

    The previous file determines whether the event has a checksum, so this tests for a valid one.
    """
    return event[_BODY + 8 : -4 if has_checksum(event[1:]) else None]


def _statement(event: bytes, trailer: int) -> Statement:
    query = read_query(body := bytes(event[1 : len(event) - trailer]))
    return Statement(
        query.database.decode(errors="replace"), query.text, quoting_modes(body, query.variables)
    )
