"""The DDL statements in a binary log file, and a search among them."""

import re
import struct
import zlib
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from . import binlog
from .errors import without_secrets
from .gtid import Gtid

#: Flags of a GTID event: its statement is not in a transaction, or is DDL.
_STANDALONE_OR_DDL = 1 | 32
_QUERY_HEAD = struct.Struct("<8xB2xH")  # lengths of the database's name and of the status variables
_CHECKSUM_BYTES = 4
#: Transaction control, and what consistency checks run.
_HIDDEN = re.compile(
    r"(BEGIN|COMMIT|ROLLBACK|SAVEPOINT|XA)\b"
    r"|(DROP|CREATE) TABLE (IF (NOT )?EXISTS )?`?mysql`?\.`?galera_swarm_check\w+`?( \(| /\*|$)"
)


@dataclass(frozen=True, kw_only=True)
class Statement:
    """database: the session's default. text: on one line, without passwords.

    previous: the last transaction before it that a restore replays, if the files have one.
    """

    gtid: Gtid
    time: int
    database: str
    text: str
    previous: Gtid | None = None

    def matches(self, words: str) -> bool:
        """Whether the statement has these words in this order, ignoring case and quotes."""
        text, at = self.text.lower().replace("`", ""), 0
        for word in words.lower().replace("`", "").split():
            within = word.removeprefix(f"{self.database.lower()}.")
            at = text.find(within, at)
            if at < 0:
                return False
            at += len(within)
        return True


def statements(files: Iterable[binlog.Bytes], is_replayed: Callable[[int], bool]) -> Iterator[Statement]:
    """The DDL statements in consecutive files. is_replayed: whether a restore replays a GTID domain."""
    gtid, previous, last, time, checksum = None, None, None, 0, 0
    for data, (kind, start, end) in ((file, event) for file in files for event in binlog.events(file)):
        if kind == binlog.GTID:
            found, time, flags = binlog.gtid_at(data, start)
            previous, last = last, found if is_replayed(found.domain) else last
            gtid = found if flags & _STANDALONE_OR_DDL else None
        elif kind == binlog.FORMAT:
            checksum = _CHECKSUM_BYTES if data[end - _CHECKSUM_BYTES - 1] else 0
        elif gtid and kind in (binlog.QUERY, binlog.QUERY_COMPRESSED):
            name_length, variables = _QUERY_HEAD.unpack_from(data, start + binlog.HEADER.size)
            name = start + binlog.HEADER.size + _QUERY_HEAD.size + variables
            raw = data[name + name_length + 1 : end - checksum]
            if kind == binlog.QUERY_COMPRESSED:  # the first byte has the size of the length field
                raw = zlib.decompress(raw[1 + (raw[0] & 7) :])
            text = without_secrets(_decoded(raw))
            if not _HIDDEN.match(text):
                database = _decoded(data[name : name + name_length])
                yield Statement(gtid=gtid, time=time, database=database, text=text, previous=previous)


def _decoded(raw: bytes) -> str:
    try:
        return raw.decode()
    except UnicodeDecodeError:
        return raw.decode("cp1252", errors="replace")
