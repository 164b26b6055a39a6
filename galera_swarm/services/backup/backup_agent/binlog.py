"""Reads MariaDB's binary log files, for the backup agent's archive and its replays.

Events are copied, never decoded, so a replay is exact and needs no memory for the rows of a statement.
The format is documented under "Replication Protocol" in MariaDB's client/server protocol reference.
"""

import mmap
import struct
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from galera_swarm.services.agent_common.events import GTID, QUERY, QUERY_COMPRESSED, ROTATE, STANDALONE
from galera_swarm.services.agent_common.gtid import Gtid, Position, position_of

from .errors import BackupError

MAGIC = b"\xfebin"
HEADER = struct.Struct("<IBII6x")  # time, type, server id, size
_GTID_BODY = struct.Struct("<QIB")  # sequence number, domain, flags
_DURATION = struct.Struct("<4xi")  # of a statement, after its thread id; negative after `SET timestamp`
_LISTED = struct.Struct("<IIQ")  # an entry of a GTID list: domain, server id, sequence number

STOP, FORMAT, XID, INCIDENT, XA_PREPARE = 3, 15, 16, 26, 38
ANNOTATE, CHECKPOINT, GTID_LIST, START_ENCRYPTION = 160, 161, 163, 164
_BETWEEN_TRANSACTIONS = frozenset({STOP, ROTATE, FORMAT, CHECKPOINT, GTID_LIST})
#: An annotation is the statement's text, as a comment. The server would read it into memory whole.
_LONGEST_ANNOTATION = 65536
CHUNK = 1 << 20

Bytes = bytes | mmap.mmap
Span = tuple[int, int]


@dataclass(frozen=True, kw_only=True)
class Head:
    """The start of a file. listed: the position before it. first: its first transaction in each domain."""

    listed: Position
    first: Position

    def before(self, domain: int) -> int | None:
        """Return the last sequence number before the file. After an SST, the file's GTID list is empty."""
        listed, first = self.listed.get(domain), self.first.get(domain)
        if first and (not listed or first.number <= listed.number):
            return first.number - 1
        return listed.number if listed else None


@dataclass(slots=True)
class Transaction:
    """A transaction in a log file. spans: the byte ranges of its events.

    time: when its last statement began. duration: for DDL, the seconds until this member had completed it.
    """

    gtid: Gtid
    time: int
    spans: list[Span]
    duration: int = 0


@contextmanager
def opened(path: Path) -> Iterator[Bytes]:
    """Memory-maps a log file."""
    with path.open("rb") as file:
        if file.read(len(MAGIC)) != MAGIC:
            message = f"{path.name} is not a binary log"
            raise BackupError(message)
        with mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
            yield data


def files_in(directory: Path) -> list[Path]:
    """Return the log files of a snapshot that was restored into the directory, oldest first."""
    files = [path for path in directory.rglob("*") if path.is_file()]
    return sorted(files, key=lambda path: int(path.suffix[1:]))


def events(data: Bytes) -> Iterator[tuple[int, int, int]]:
    """Yield the type, start and end of each event. A crash may have cut the last one short."""
    start, length, unpack = len(MAGIC), len(data), HEADER.unpack_from
    while start + HEADER.size <= length:
        _, kind, _, size = unpack(data, start)
        if size < HEADER.size or start + size > length:
            return
        yield kind, start, start + size
        start += size


def gtid_at(data: Bytes, start: int) -> tuple[Gtid, int, int]:
    """Return the GTID, time and flags of the GTID event that starts there."""
    time, _, server, _ = HEADER.unpack_from(data, start)
    number, domain, flags = _GTID_BODY.unpack_from(data, start + HEADER.size)
    return Gtid(domain, server, number), time, flags


def _listed_at(data: Bytes, start: int) -> list[Gtid]:
    """Return the GTID list event at `start`: one GTID per domain and server, a domain's newest last."""
    body = start + HEADER.size
    count = struct.unpack_from("<I", data, body)[0] & 0x0FFFFFFF
    return [Gtid(*_LISTED.unpack_from(data, body + 4 + index * _LISTED.size)) for index in range(count)]


def state_at(data: Bytes, offset: int) -> list[Gtid]:
    """Return the last GTID of each domain and server before an offset; the newest of a domain comes last."""
    state: dict[tuple[int, int], Gtid] = {}
    for kind, start, _ in events(data):
        if kind == GTID_LIST:
            state = {(other.domain, other.server): other for other in _listed_at(data, start)}
        elif kind == GTID:
            if start >= offset:
                break
            gtid = gtid_at(data, start)[0]
            state.pop((gtid.domain, gtid.server), None)
            state[gtid.domain, gtid.server] = gtid
    return list(state.values())


def head(data: Bytes, domain: int) -> Head:
    """Reads up to the first transaction of a domain."""
    listed: dict[int, Gtid] = {}
    first: dict[int, Gtid] = {}
    for kind, start, _ in events(data):
        if kind == START_ENCRYPTION:
            message = "the binary log is encrypted and cannot be replayed: switch encrypt_binlog off"
            raise BackupError(message)
        if kind == GTID_LIST:
            listed = position_of(_listed_at(data, start))
        elif kind == GTID:
            gtid = gtid_at(data, start)[0]
            first.setdefault(gtid.domain, gtid)
            if gtid.domain == domain:
                break
    return Head(listed=listed, first=first)


def transactions(data: Bytes) -> Iterator[Transaction]:
    """Yield the complete transactions of a file, in order."""
    current: Transaction | None = None
    begin = flags = 0
    last = (0, 0, 0)
    for event in events(data):
        kind, start, end = event
        if kind == GTID or kind in _BETWEEN_TRANSACTIONS:
            if current:
                current.spans.append((begin, start))
                yield current
            current = None
            if kind == GTID:
                gtid, time, flags = gtid_at(data, start)
                current, begin = Transaction(gtid, time, []), start
        elif kind == ANNOTATE and current and end - start > _LONGEST_ANNOTATION:
            current.spans.append((begin, start))
            begin = end
        elif kind in (QUERY, QUERY_COMPRESSED) and current and flags & STANDALONE:
            (current.duration,) = _DURATION.unpack_from(data, start + HEADER.size)
        elif kind == INCIDENT:
            message = "the binary log records an incident: the server could not log a change"
            raise BackupError(message)
        last = event
    if current and _ends_transaction(data, *last, flags):  # the file was never closed
        current.spans.append((begin, last[2]))
        yield current


def _ends_transaction(data: Bytes, kind: int, start: int, end: int, flags: int) -> bool:
    if kind in (QUERY, QUERY_COMPRESSED) and flags & STANDALONE:
        return True
    tail = data[max(start, end - 12) : end]  # the statement, and maybe a checksum
    return kind in (XID, XA_PREPARE) or (kind == QUERY and (b"COMMIT" in tail or b"ROLLBACK" in tail))


def write_relay_log(data: Bytes, spans: list[Span], path: Path) -> None:
    """Writes a relay log with the source file's format description and the given spans."""
    _, _, described = next(events(data))
    with path.open("wb") as file:
        copy(data, [(0, described), *spans], file)


def copy(data: Bytes, spans: list[Span], file: IO[bytes]) -> None:
    """Writes the spans, without holding any in memory whole."""
    for start, end in spans:
        for at in range(start, end, CHUNK):
            file.write(data[at : min(end, at + CHUNK)])


def holds(data: Bytes, gtid: Gtid, text: str) -> bool | None:
    """Return whether the transaction with this GTID contains the text; None if the file lacks it.

    Only the domain and the sequence number are compared, not the server ID.
    """
    begin = None
    for kind, start, _ in events(data):
        if kind == GTID and begin:
            return data.find(text.encode(), begin, start) >= 0
        if kind == GTID and gtid_at(data, start)[0][::2] == gtid[::2]:
            begin = start
    return data.find(text.encode(), begin) >= 0 if begin else None
