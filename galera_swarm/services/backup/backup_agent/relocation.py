"""Rewrites the definitions of restored objects so that they refer to the copy, and to nothing outside it.

The copy is the new database of a partial restore, named `target`.

The text is only split into tokens. What cannot be decided from those is refused, never guessed.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.agent_common.tokens import Token, tokens

#: Schemas that every account can read and none can write.
_READ_ONLY = ("information_schema", "performance_schema")
_SEQUENCE_FUNCTIONS = ("NEXTVAL", "LASTVAL", "SETVAL")


class Name(NamedTuple):
    """An object in a database."""

    database: str
    name: str

    def __str__(self) -> str:
        return f"{identifier(self.database)}.{identifier(self.name)}"


class OutsideError(Exception):
    """A definition may reach outside the copy. The message says how."""


def _chain(found: Sequence[Token], at: int) -> list[Token]:
    """Return the parts of the dotted name that begins there."""
    parts = [found[at]]
    while at + 2 < len(found) and found[at + 1].is_one_of("."):
        at += 2
        parts.append(found[at])
    return parts


def _chains(found: Sequence[Token]) -> Iterator[list[Token]]:
    at = 0
    while at < len(found):
        parts = _chain(found, at) if found[at].is_name else []
        at += max(1, 2 * len(parts) - 1)
        if parts:
            yield parts


def _replaced(text: str, edits: Sequence[tuple[int, int, str]]) -> str:
    for start, end, new in sorted(edits, reverse=True):
        text = text[:start] + new + text[end:]
    return text


def _name(parts: Sequence[Token], database: str) -> Name:
    return Name(parts[0].value if len(parts) > 1 else database, parts[-1].value)


def _sequences(found: Sequence[Token]) -> list[list[Token]]:
    return [
        _chain(found, at + 2)
        for at, token in enumerate(found[:-2])
        if token.is_one_of(*_SEQUENCE_FUNCTIONS) and found[at + 1].is_one_of("(")
    ]


def sequences_of(table: Name, definition: str) -> list[Name]:
    """Return the sequences that a table's column defaults use. definition: from SHOW CREATE TABLE."""
    return [_name(parts, table.database) for parts in _sequences(list(tokens(definition)))]


def relocate_table(
    table: Name, definition: str, target: str, restored: Collection[Name]
) -> tuple[str, list[tuple[Name, str]]]:
    """Return a table's definition in the copy, and the parent and clause of each foreign key left out.

    A foreign key to a table outside the copy would block that table's deletes, or cascade into the copy.
    """
    found = list(tokens(definition))
    edits = [
        (parts[0].start, parts[-1].end, str(Name(target, parts[-1].value))) for parts in _sequences(found)
    ]
    # `borders` gets the commas between the table's clauses, and the parenthesis after the last.
    depth, borders, dropped = 0, [], []
    for at, token in enumerate(found):
        depth += token.is_one_of("(") - token.is_one_of(")")
        if (depth == 1 and token.is_one_of(",")) or (depth == 0 and token.is_one_of(")")):
            borders.append(at)
            if depth == 0:
                break
    for comma, following in pairwise(borders):
        if not (found[comma + 1].is_one_of("CONSTRAINT") and found[comma + 3].is_one_of("FOREIGN")):
            continue
        keyword = next(at for at in range(comma, following) if found[at].is_one_of("REFERENCES"))
        parts, end = _chain(found, keyword + 1), found[following - 1].end
        if (parent := _name(parts, table.database)) in restored:
            edits.append((parts[0].start, parts[-1].end, identifier(parent.name)))
        else:
            edits.append((found[comma].start, end, ""))
            dropped.append((parent, definition[found[comma + 1].start : end]))
    return _replaced(definition, edits), dropped


@dataclass(frozen=True, kw_only=True)
class Scope:
    """What the names in a definition can refer to.

    sources: the databases that are restored from. objects: the names in each database, in the backup or now.
    columns: those of the sources. These names are in lower case, except for the databases'. ignores_case:
    lower_case_table_names is set.
    """

    target: str
    sources: Collection[str]
    restored: Collection[Name]
    objects: Mapping[str, Collection[str]]
    columns: Collection[str]
    ignores_case: bool = False

    def is_shadowed(self, name: Name) -> bool:
        """Return whether the copy has another database's object under this name."""
        return name not in self.restored and any(other.name == name.name for other in self.restored)


def relocate(definition: str, sql_mode: str, scope: Scope) -> str:
    """Rewrites a view, routine, trigger or event for the copy. Raises OutsideError."""
    found = list(tokens(definition, sql_mode))
    for token, following in pairwise(found):
        if token.is_one_of("PREPARE", "EXECUTE"):
            message = "it runs dynamic SQL, which could name any database"
            raise OutsideError(message)
        if token.is_one_of("DATABASE", "SCHEMA") and not following.is_one_of("("):
            message = "it has a statement about a whole database"
            raise OutsideError(message)
    chains = list(_chains(found))
    tables = {"new", "old", *(parts[-1].value.lower() for parts in chains)}
    edits = []
    for parts in chains:
        database = parts[0].value.lower() if scope.ignores_case else parts[0].value
        if len(parts) == 1 or database not in scope.objects or database in _READ_ONLY:
            continue
        name = Name(database, parts[1].value)
        if len(parts) == 2 and database.lower() in tables and _is_column(name, scope):
            continue
        if database not in scope.sources or scope.is_shadowed(name):
            message = f"it refers to {name}, outside the copy"
            raise OutsideError(message)
        edits.append((parts[0].start, parts[0].end, identifier(scope.target)))
    return _replaced(definition, edits)


def _is_column(name: Name, scope: Scope) -> bool:
    """Return whether `shop.x` is a column, where a table or alias has the name of a database."""
    is_column = name.name == "*" or name.name.lower() in scope.columns
    if is_column == (name.name.lower() in scope.objects[name.database]):
        message = f"{name} in it can be a column or an object outside the copy"
        raise OutsideError(message)
    return is_column


def disabled_event(definition: str, sql_mode: str) -> str:
    """Disables an event in its definition. Without PRESERVE the server would drop an expired one."""
    found = list(tokens(definition, sql_mode))
    start = next(at for at, token in enumerate(found) if token.is_one_of("COMPLETION"))
    end = next(token for token in found[start:] if token.is_one_of("COMMENT", "DO"))
    return _replaced(definition, [(found[start].end, end.start, " PRESERVE DISABLE ")])
