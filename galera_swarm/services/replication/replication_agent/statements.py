"""Splits and classifies the statements in a replication source's binary log."""

import re
from collections.abc import Iterator
from itertools import dropwhile, islice

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.agent_common.tokens import tokens

_ADMINISTRATION = re.compile(
    r"(grant|revoke|flush|(create( or replace)?|alter|drop|rename) (user|role|server)"
    r"|set (password|default role)|alter instance|analyze .* (update|drop) histogram on) "
)
_LEADING_WORDS = 12


def _texts(statement: str, sql_mode: str) -> Iterator[str]:
    for kind, value, *_ in tokens(statement, sql_mode):
        if kind == "quoted":
            yield identifier(value)
        elif kind != "other":
            yield value
        elif value != ";":
            yield from filter(None, value.partition("@"))


def parts(statement: str, sql_mode: str) -> Iterator[str]:
    """Yield its tokens after any `SET STATEMENT … FOR`. Quoted names have backticks, and `@` stands alone."""
    found = _texts(statement, sql_mode)
    first = list(islice(found, 2))
    if [token.lower() for token in first] == ["set", "statement"]:
        yield from islice(dropwhile(lambda word: word.lower() != "for", found), 1, None)
    else:
        yield from first
        yield from found


def words(statement: str, sql_mode: str = "") -> Iterator[str]:
    """Return its parts in lower case."""
    return map(str.lower, parts(statement, sql_mode))


def is_administration(statement: str, sql_mode: str = "") -> bool:
    """Return whether it changes accounts, or the source's caches or statistics, and no data or schema."""
    return bool(_ADMINISTRATION.match(" ".join(islice(words(statement, sql_mode), _LEADING_WORDS)) + " "))
