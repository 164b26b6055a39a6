"""Before Python 3.11.5, as in Debian 12, `(?:ab?c)*+` consumes the start of a repetition that fails.

That is CPython's issue 106052. `(?>ab?c)*+` is correct there too, and needs no more memory.
"""

import re
from re import _parser

import pytest

from galera_swarm.cli.operations.shell import script
from galera_swarm.services.agent_common import exact, masking, tokens

_VALUES = (
    *(value for owner in (script, script.Script(), exact, masking) for value in vars(owner).values()),
    *script._CLOSES.values(),
    *map(tokens._pattern, ("", "ANSI_QUOTES,MSSQL,NO_BACKSLASH_ESCAPES")),
)


def repeated_possessively(node):
    """Yield the operators in the body of each possessive repetition."""
    if isinstance(node, tuple) and node[0] is _parser.POSSESSIVE_REPEAT:
        yield " ".join(str(operator) for operator, _ in node[1][2])
    if isinstance(node, tuple | list | _parser.SubPattern):
        for child in filter(None, node):
            yield from repeated_possessively(child)


@pytest.mark.parametrize("pattern", [value for value in _VALUES if isinstance(value, re.Pattern)])
def test_only_characters_and_atomic_groups_are_repeated_possessively(pattern) -> None:
    bodies = set(repeated_possessively(_parser.parse(pattern.pattern, pattern.flags)))
    assert bodies <= {"ATOMIC_GROUP", "ANY", "IN", "LITERAL", "NOT_LITERAL"}
