"""Finds the SQL of one write set in the gcache.

The log of a member that is voted out rarely has the statement, but its gcache does, whether it came from a
client or a peer.
"""

import os
import re
import struct
import time
import zlib
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

_QUERY_EVENT, _ANNOTATE_ROWS_EVENT = 2, 160
_CHUNK_BYTES, _MAX_BYTES, _MAX_LENGTH, _MAX_SECONDS = 1 << 20, 1 << 16, 400, 60
#: Buffers in the ring are aligned to 8 bytes. Their header has 24: seqno, context, size, flags, store (1: the
#: ring) and type. A write set begins with G.
_HEADER = re.compile(rb".{16}(.{4})..\x01.G", re.DOTALL)
#: A string has backslash escapes and doubled quotes. Its closing quote may be cut off.
_LITERAL = re.compile(
    rb"""(`[^`]*`) | (/\*(?!M?!).*?(?:\*/|\Z) | (?:--\s|\#)[^\n]*)
    | '(?:[^\\']++|\\.?|'')*+'? | "(?:[^\\"]++|\\.?|"")*+"? | \b0x[0-9a-f]+ | (?<![\w!])\d{4,}\b""",
    re.VERBOSE | re.DOTALL | re.IGNORECASE,
)
_CREDENTIAL = re.compile(rb"\b(IDENTIFIED|SET\s+PASSWORD)\b.*", re.DOTALL | re.IGNORECASE)


def statement_at(cache: Path, seqno: int) -> str:
    """Return it on one line, or nothing if it is not found."""
    with suppress(OSError), cache.open("rb", buffering=0) as file:
        for buffer, size in _buffers(file.fileno(), seqno):
            if found := list(_statements(buffer, size)):
                text = b"; ".join(map(without_literals, found))
                return (text[:_MAX_LENGTH] + b"..." * (len(text) > _MAX_LENGTH)).decode(errors="ignore")
    return ""


def _buffers(file: int, seqno: int) -> Iterator[tuple[bytes, int]]:
    mark, start, deadline = struct.pack("<Q", seqno), 0, time.monotonic() + _MAX_SECONDS
    while (chunk := os.pread(file, _CHUNK_BYTES, start)) and time.monotonic() < deadline:
        at = -1
        while (at := chunk.find(mark, at + 1)) >= 0:
            if at % 8 == 0 and (header := _HEADER.match(os.pread(file, 25, start + at))):
                size = int.from_bytes(header[1], "little")
                yield os.pread(file, min(size, _MAX_BYTES), start + at), size
        start += _CHUNK_BYTES


def _statements(buffer: bytes, size: int) -> Iterator[bytes]:
    """Events follow the keys. A header has 19 bytes: time, type, server id, length, position and flags."""
    at, now = 24, time.time()
    while at + 32 < len(buffer):
        written, kind, length = struct.unpack_from("<IB4xI", buffer, at)
        is_plausible = abs(now - written) <= 7 * 86400 and length > 19 and at + length <= size
        text = _statement(kind, buffer[at : at + length]) if is_plausible else None
        if text is not None:
            yield text
        at += 1 if text is None else length


def _statement(kind: int, event: bytes) -> bytes | None:
    """Some events end with a CRC-32, and no flag marks them."""
    has_checksum = len(event) >= 23 and zlib.crc32(event[:-4]).to_bytes(4, "little") == event[-4:]
    body = event[19:-4] if has_checksum else event[19:]
    if kind == _QUERY_EVENT and len(body) >= 14:
        start = 14 + sum(struct.unpack_from("<8xB2xH", body))  # The database's name and the variables.
        return body[start:] if start <= len(body) else None
    return body if kind == _ANNOTATE_ROWS_EVENT else None


def without_literals(sql: bytes) -> bytes:
    """Put `?` for strings, hex values and long numbers, since the text ends up in logs and alerts."""
    sql = _LITERAL.sub(lambda found: found[1] or (b" " if found[2] else b"?"), _CREDENTIAL.sub(rb"\1 ?", sql))
    return re.sub(rb"[\x00-\x20\x7f]+", b" ", sql).strip(b" ")
