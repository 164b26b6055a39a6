"""Rewrites the source's binary log on its way to the replica.

Galera sends DDL to the other members before the replica consults its filters. An account statement, or DDL on
a routine of another database, would run on all members but the replicating one, or fail there and get members
voted out. `CREATE TABLE ... SELECT` reaches them twice, with the same result. What cannot be made
exact (exactness.py) ends the stream.

An event's header has its type at byte 4, its length at 9 and the next event's offset at 13. The body of a
GTID event has the sequence number, the domain and, at byte 12, the flags.

The agent's proxy (relay.py) passes the events through a `Rewriter`. `judge` returns False for a statement to
skip, True for one to pass on, and the parsed `Ddl` for one that changes replicated objects.
"""

import codecs
import re
import struct
import time
import zlib
from contextlib import suppress

from pymysql.charset import charset_by_id

from galera_swarm.services.agent_common.engines import with_innodb
from galera_swarm.services.agent_common.events import (
    DDL,
    GTID,
    HEADER_BYTES,
    HEARTBEAT,
    LOAD_HEAD_BYTES,
    LOAD_QUERY,
    QUERY,
    QUERY_COMPRESSED,
    QUERY_HEAD,
    STANDALONE,
    has_checksum,
    quoting_modes,
    read_query,
)

from .ddl import Ddl
from .exactness import Scope, judge, stop
from .zones import ADOPT_ZONE, SYSTEM, Zones

STATEMENTS = (QUERY, LOAD_QUERY, QUERY_COMPRESSED)
#: The status variables begin with the session's flags, and then with this code and its sql_mode.
_SQL_MODE_AT, _SQL_MODE_CODE, _IGNORE_BAD_TABLE_OPTIONS = HEADER_BYTES + QUERY_HEAD.size + 5, 1, 16
#: The sizes of the status variables that are written before the time zone. The catalog has a length byte.
_BEFORE_ZONE, _CATALOG_CODE, _CHARSET_CODE, _ZONE_CODE = {0: 4, 1: 8, 3: 4, 4: 6}, 6, 4, 5
_CREATE_TABLE = re.compile(rb"CREATE (?:OR REPLACE )?TABLE (?:IF NOT EXISTS )?")
_ZONE_NAME = re.compile(r"[\w/+:-]+")


def _sealed(event: bytearray, with_checksum: bool) -> bytes:
    """Return the event with its length and checksum updated."""
    struct.pack_into("<I", event, 9, len(event) + 4 * with_checksum)
    return bytes(event) + zlib.crc32(event).to_bytes(4, "little") * with_checksum


def _regrouped(gtid: bytes, flags: int, domain: int | None = None) -> bytes:
    """Return a GTID event of another kind. With a domain it is a new GTID, whose number is the time."""
    with_checksum = has_checksum(gtid)
    event = bytearray(gtid[: len(gtid) - 4 * with_checksum])
    event[HEADER_BYTES + 12] = event[HEADER_BYTES + 12] & ~(STANDALONE | DDL) | flags
    if domain is not None:
        struct.pack_into("<QI", event, HEADER_BYTES, time.time_ns() // 1000, domain)
    return _sealed(event, with_checksum)


def _at_last_offset(heartbeat: bytes) -> bytes:
    """Return a heartbeat with the highest possible offset.

    A replica adds up the events' lengths, and stops at a heartbeat whose offset is below that sum.
    """
    with_checksum = has_checksum(heartbeat)
    event = bytearray(heartbeat[: len(heartbeat) - 4 * with_checksum])
    if any(event[13:17]):  # zero announces a longer offset in the body
        event[13:17] = b"\xff" * 4
    return _sealed(event, with_checksum)


class Query:
    """An event with a statement."""

    def __init__(self, event: bytes) -> None:
        self._has_checksum = has_checksum(event)
        body = event[: len(event) - 4 * self._has_checksum]
        database, self.text, self.error, self.variables, start = read_query(body)
        self.database = database.decode(errors="replace")
        self._head, self._raw = body[:start], body[start:]

    @property
    def zone(self) -> str:
        """Return its session's time zone; empty unless the statement has used it."""
        at = self._variable_at(_ZONE_CODE)
        return self._head[at + 1 : at + 1 + self._head[at]].decode() if at else ""

    @property
    def encoding(self) -> str:
        """Return the codec of its client's character set. Those that have none are read as UTF-8."""
        if at := self._variable_at(_CHARSET_CODE):
            with suppress(LookupError):
                return codecs.lookup(charset_by_id(self._head[at] | self._head[at + 1] << 8).encoding).name
        return "utf-8"

    def _variable_at(self, code: int) -> int:
        """Return the offset of a status variable's value, up to the time zone's; 0 without that variable."""
        at, head = self.variables.start, self._head
        while at in self.variables and head[at] != code and head[at] in (*_BEFORE_ZONE, _CATALOG_CODE):
            at += 1 + _BEFORE_ZONE.get(head[at], 1 + head[at + 1])
        return at + 1 if at in self.variables and head[at] == code else 0

    def set_zone(self, zone: str) -> None:
        """Changes the time zone in the events that the other methods return."""
        at, head = self._variable_at(_ZONE_CODE), bytearray(self._head)
        head[at : at + 1 + head[at]] = bytes([len(zone)]) + zone.encode()
        self.variables = range(self.variables.start, self.variables.stop + len(head) - len(self._head))
        struct.pack_into("<H", head, HEADER_BYTES + 11, len(self.variables))
        self._head = bytes(head)

    def with_text(self, text: bytes) -> bytes:
        """Return the event with another statement, which is expected to succeed."""
        event = bytearray(self._head + text)
        if event[4] == LOAD_QUERY:
            del event[self.variables.start - LOAD_HEAD_BYTES : self.variables.start]
            event += b" " * LOAD_HEAD_BYTES
        event[4] = QUERY
        struct.pack_into("<H", event, HEADER_BYTES + 9, 0)
        return _sealed(event, self._has_checksum)

    def tolerate_options(self) -> None:
        """Set IGNORE_BAD_TABLE_OPTIONS in the event's SQL mode.

        A replica ignores unknown table options, such as MySQL's. So must the other members.
        """
        head = bytearray(self._head)
        if len(head) > _SQL_MODE_AT + 8 and head[_SQL_MODE_AT] == _SQL_MODE_CODE:
            head[_SQL_MODE_AT + 1] |= _IGNORE_BAD_TABLE_OPTIONS
        self._head = bytes(head)

    def blanked(self) -> bytes:
        """Return the event with a comment of equal length as its text, since a MySQL replica counts bytes."""
        return self.with_text(b"#".ljust(len(self._raw)))


class Rewriter:
    """Takes the GTID, statement and heartbeat events of one stream, in order.

    spare_domain: a GTID domain that the source does not use.
    keeps_lengths: for MySQL, whose replica counts bytes.
    """

    def __init__(
        self, scope: Scope, spare_domain: int, zones: Zones | None = None, *, keeps_lengths: bool = False
    ) -> None:
        self._scope, self._spare_domain = scope, spare_domain
        self._zones, self._keeps_lengths = zones or Zones(), keeps_lengths
        self._held: bytes | None = None
        """The GTID event of DDL inside a transaction, kept until its statement has been seen."""

    @property
    def is_holding(self) -> bool:
        """Return whether it has to see the next event, whatever its type."""
        return self._held is not None

    def take(self, event: bytes) -> list[bytes]:
        """Return the events to send now. Raises StopError at a statement that must not be applied."""
        if event[4] == HEARTBEAT:
            return [event if self._keeps_lengths else _at_last_offset(event)]
        held, self._held = [self._held] if self._held else [], None
        if event[4] == GTID and event[HEADER_BYTES + 12] & (STANDALONE | DDL) == DDL:
            self._held = event
            return held
        if event[4] not in STATEMENTS or (query := Query(event)).text in (b"BEGIN", b"COMMIT"):
            return [*held, event]
        modes = quoting_modes(event, query.variables)
        if _CREATE_TABLE.match(query.text[:64].upper()) and not (modes and b"\\" in query.text):
            converted = with_innodb(query.text)
            if len(converted) == len(query.text) or not self._keeps_lengths:
                query.text = converted
        statement = query.text.decode(query.encoding, "replace")
        ddl = judge(statement, query.database, self._scope, modes)
        if not isinstance(ddl, Ddl):
            return [*held, event if ddl else query.blanked()]
        if query.error:
            cause = f"a statement failed on the source with error {query.error}, after changing something"
            raise stop(cause, statement, self._scope.replicated([name for name in ddl.changed if name.name]))
        prefix = self._settle_zone(query, statement, ddl)
        if ddl.kind == "table" and ddl.verb in ("create", "alter"):
            query.tolerate_options()
        if held and (create := _CREATE_TABLE.match(query.text)):
            # A statement of its own, which is run again if its rows have not been committed.
            repeatable = query.with_text(prefix + b"CREATE OR REPLACE TABLE " + query.text[create.end() :])
            return [
                _regrouped(held[0], STANDALONE | DDL, self._spare_domain),
                repeatable,
                _regrouped(held[0], 0),
            ]
        return [*held, query.with_text(prefix + query.text)]

    def _settle_zone(self, query: Query, statement: str, ddl: Ddl) -> bytes:
        """Returns a prefix that sets the statement's time zone on the other members.

        They run DDL on a table in their global zone, or in that of the last event that they created.
        """
        if not query.zone or ddl.is_maintenance or ddl.kind not in ("table", "index", "event"):
            return b""
        zone, is_on_table = self._zones.on_cluster(query.zone), ddl.kind != "event"
        has_prefix = re.search(r"\bSET\s+STATEMENT\b", statement, re.IGNORECASE)
        takes_prefix = is_on_table and not self._keeps_lengths and not has_prefix
        is_exact = takes_prefix or not is_on_table or zone in self._zones.default
        fits = len(zone) == len(query.zone) or not self._keeps_lengths
        if not (_ZONE_NAME.fullmatch(zone) and is_exact and fits):
            named = "the source machine's time zone" if query.zone == SYSTEM else f"the time zone {zone}"
            cause = f"the members cannot run this statement in {named}"
            fix = "" if zone else ADOPT_ZONE
            if zone and self._keeps_lengths:
                fix = "Give the source's sessions the cluster's default_time_zone by the same name"
            raise stop(cause, statement, self._scope.replicated(ddl.changed), fix)
        query.set_zone(zone)
        return f"SET STATEMENT time_zone = '{zone}' FOR ".encode() * takes_prefix
