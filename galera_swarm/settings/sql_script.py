"""Reads an init script, compressed or not, so that the checks can find the databases it uses and creates."""

import gzip
import lzma
import re
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from io import BufferedReader
from itertools import pairwise
from pathlib import Path
from typing import IO, Final, cast

from galera_swarm.services.agent_common.dumps import DECOMPRESSORS
from galera_swarm.services.agent_common.tokens import tokens

#: Bytes to search for CREATE DATABASE. Limited, because every `up` repeats the search.
MOST_READ: Final = 32 * 1024 * 1024
#: Bytes to read for the first statements, or the last.
HEAD: Final = 256 * 1024

_CHUNK: Final = 1024 * 1024

#: How many leading words of a statement are examined.
_WORDS = 10
_ABOUT_TABLE = re.compile(
    r"(?:(?:CREATE|DROP|ALTER|LOCK|TRUNCATE)(?: OR REPLACE)?(?: TEMPORARY)? TABLES?(?: IF(?: NOT)? EXISTS)?"
    r"|(?:INSERT|REPLACE)(?: IGNORE)? INTO) [^ ]+(?P<dot> \.)?"
)
#: Statements that select a database, or whose effect cannot be known here.
_CHOOSES = frozenset({"USE", "SOURCE", "DELIMITER", "\\"})

_CREATE = re.compile(
    rb"(?:^|;)[ \t]*(CREATE[ \t]+(?:DATABASE|SCHEMA)\b[^;\n]{1,300})", re.IGNORECASE | re.MULTILINE
)


@dataclass(frozen=True, kw_only=True)
class CreatedDatabase:
    """A database that a script creates. `charset` and `collation` are empty if the script omits them."""

    name: str
    charset: str
    collation: str


def head(path: Path) -> bytes:
    """Return the beginning of the script, decompressed.

    Raises OSError, EOFError or LZMAError for a damaged file.
    """
    with closing(_opened(path)) as text:
        return text.read(HEAD)


def is_zstandard(beginning: bytes) -> bool:
    """Python can be built without it, so the first member checks these scripts."""
    return DECOMPRESSORS.get(beginning[:2]) == "zstd"


def tail(path: Path) -> bytes:
    """Return the end of the script. A compressed one is read entirely. Raises like `head`."""
    with closing(_opened(path)) as text:
        if isinstance(text, BufferedReader):
            text.seek(max(0, path.stat().st_size - HEAD))
        ending = b""
        while chunk := text.read(_CHUNK):
            ending = (ending + chunk)[-HEAD:]
        return ending


def names_no_database(text: str) -> bool:
    """Return whether the script's first table is unqualified, with no database selected before it."""
    for beginning in _beginnings(text):
        if beginning.split(" ", 1)[0] in _CHOOSES:
            return False
        about = _ABOUT_TABLE.match(beginning)
        if about is not None:
            return about["dot"] is None
    return False


def _beginnings(text: str) -> Iterator[str]:
    """Yield the first words of each statement, as in "DROP TABLE IF EXISTS SHOP . CUSTOMER"."""
    words: list[str] = []
    for token in tokens(text):
        if token.is_one_of("'", '"', "`"):  # the text is cut off inside these quotes
            break
        if token.is_one_of(";"):
            if len(words) < _WORDS:
                yield " ".join(words)
            words = []
        elif len(words) < _WORDS and (token.kind != "other" or token.is_one_of(".", "(", "\\")):
            words.append("?" if token.kind in ("string", "quoted") else token.value.upper())
            if len(words) == _WORDS:
                yield " ".join(words)
    if len(words) < _WORDS:
        yield " ".join(words)


def created_databases(path: Path) -> Iterator[CreatedDatabase]:
    """Yield the databases that a script creates within its first `MOST_READ` bytes."""
    with closing(_opened(path)) as text:
        kept = b""
        for _ in range(MOST_READ // _CHUNK):
            chunk = text.read(_CHUNK)
            seen = kept + chunk
            # An unfinished line is carried over to the next chunk.
            end = len(seen) if len(chunk) < _CHUNK else max(seen.rfind(b"\n") + 1, len(seen) - _LONGEST)
            if b"create" in seen.lower():
                for found in _CREATE.finditer(seen, 0, end):
                    yield _created(found[1].decode(errors="replace"))
            kept = seen[end:]
            if len(chunk) < _CHUNK:
                return


#: The most bytes carried over between chunks; `_CREATE` reads about 300 of a statement.
_LONGEST = 400


def _created(statement: str) -> CreatedDatabase:
    """Read `CREATE DATABASE [IF NOT EXISTS] NAME [OPTION [=] VALUE …]`."""
    words = [token for token in tokens(statement) if token.kind != "other"][2:]
    if words and words[0].is_one_of("IF"):
        del words[:3]

    def value_of(*option: str) -> str:
        values = (value for word, value in pairwise(words[1:]) if word.is_one_of(*option))
        return next((value.value.strip("'\"").lower() for value in values), "")

    return CreatedDatabase(
        name=words[0].value if words else "",
        charset=value_of("SET", "CHARSET"),
        collation=value_of("COLLATE"),
    )


def _opened(path: Path) -> IO[bytes]:
    with path.open("rb") as file:
        program = DECOMPRESSORS.get(file.read(2))
    if program == "gzip":
        return cast("IO[bytes]", gzip.open(path))
    return lzma.open(path) if program == "xz" else path.open("rb")
