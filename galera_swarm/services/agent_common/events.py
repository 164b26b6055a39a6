"""Decodes binary log events for the backup and replication agents.

The format is in MariaDB's "Replication Protocol" reference. Byte 4 of an event is its type.
"""

import re
import struct
import zlib
from typing import NamedTuple

QUERY, ROTATE, LOAD_QUERY, HEARTBEAT, GTID, QUERY_COMPRESSED = 2, 4, 18, 27, 162, 165
#: Flags of a GTID event: its statement is not in a transaction; it is DDL.
STANDALONE, DDL = 1, 32
HEADER_BYTES = 19
#: After the header: thread id, duration, length of the database's name, error, length of the variables.
QUERY_HEAD = struct.Struct("<8xBHH")
#: What a LOAD DATA event has between those and its status variables.
LOAD_HEAD_BYTES = 13
#: The status variables begin with code 0 and the session's flags, then code 1 and its sql_mode.
_SQL_MODE = re.compile(rb"(?:\x00.{4})?\x01(.{8})", re.DOTALL)
_QUOTING_MODES = {"ANSI_QUOTES": 1 << 2, "MSSQL": 1 << 10, "NO_BACKSLASH_ESCAPES": 1 << 20}


class QueryEvent(NamedTuple):
    """The parts of an event with a statement.

    database: the session's default. error: the statement's error code. variables: the offsets of the status
    variables. start: the offset of the statement, which may be compressed there.
    """

    database: bytes
    text: bytes
    error: int
    variables: range
    start: int


def has_checksum(event: bytes) -> bool:
    """Return whether the event ends in its own checksum."""
    return zlib.crc32(event[:-4]).to_bytes(4, "little") == event[-4:]


def quoting_modes(event: bytes, variables: range) -> str:
    """Return the part of a statement's sql_mode that decides how it splits into tokens."""
    found = _SQL_MODE.match(event, variables.start, variables.stop)
    bits = int.from_bytes(found[1], "little") if found else 0
    return ",".join(name for name, bit in _QUOTING_MODES.items() if bits & bit)


def read_query(event: bytes) -> QueryEvent:
    """Decodes an event with a statement. Its checksum has to be cut off."""
    name_length, error, size = QUERY_HEAD.unpack_from(event, HEADER_BYTES)
    variables = HEADER_BYTES + QUERY_HEAD.size + LOAD_HEAD_BYTES * (event[4] == LOAD_QUERY)
    start = variables + size + name_length + 1
    text = event[start:]
    if event[4] == QUERY_COMPRESSED:  # the first byte has the size of the length field
        text = zlib.decompress(text[1 + (text[0] & 7) :])
    return QueryEvent(
        event[variables + size : start - 1], text, error, range(variables, variables + size), start
    )
