"""Tells what kind of statement a binary log holds."""

import re
from collections.abc import Iterator
from itertools import dropwhile, islice

#: The text of an executable comment counts as code.
_TOKEN = re.compile(
    r"""(?P<skipped>\s+|/\*M?!\d*|\*/|/\*.*?\*/|(?:--\s|\#)[^\n]*|;)"""
    r"""|`(?:[^`]|``)*`|'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|[\w$\x80-\uffff]+|.""",
    re.DOTALL | re.ASCII,
)
_ADMINISTRATION = re.compile(
    r"(grant|revoke|flush|(create( or replace)?|alter|drop|rename) (user|role|server)"
    r"|set (password|default role)|alter instance|analyze .* (update|drop) histogram on) "
)
_WORDS_THAT_TELL = 12
_LATIN1 = {0xDC00 + byte: byte for byte in range(0x80, 0x100)}


def tokens(statement: str) -> Iterator[str]:
    """Its tokens, without comments and without a prefix `SET STATEMENT … FOR`."""
    found = (one[0] for one in _TOKEN.finditer(statement) if not one["skipped"])
    first = list(islice(found, 2))
    if [one.lower() for one in first] == ["set", "statement"]:
        yield from islice(dropwhile(lambda word: word.lower() != "for", found), 1, None)
    else:
        yield from first
        yield from found


def words(statement: str) -> Iterator[str]:
    """Its tokens in lower case."""
    return map(str.lower, tokens(statement))


def decoded(statement: bytes) -> str:
    """A statement is logged in its client's character set, which is nearly always UTF-8 or latin1."""
    return statement.decode(errors="surrogateescape").translate(_LATIN1)


def is_administration(statement: str) -> bool:
    """Whether it changes accounts, or the source's caches or statistics, and no data or schema."""
    return bool(_ADMINISTRATION.match(" ".join(islice(words(statement), _WORDS_THAT_TELL)) + " "))
