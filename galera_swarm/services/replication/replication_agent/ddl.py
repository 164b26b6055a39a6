"""Reads from a DDL statement which objects it changes, and which tables it needs.

The replication agent uses this on the statements in its source's binary log. It is no full parser: it finds
the verb, the kind of object and the names, and skips the rest.
"""

from dataclasses import dataclass, field

from .catalog import Name
from .statements import parts

_VERBS = ("create", "alter", "drop", "rename", "truncate", "analyze", "optimize", "repair")
_PROGRAMS = ("procedure", "function", "event", "package")
_KINDS = ("table", "tables", "view", "sequence", "index", "trigger", "database", "schema", *_PROGRAMS)
_DATABASE_OPTIONS = ("default", "character", "charset", "collate", "comment")


@dataclass(frozen=True)
class Ddl:
    """A parsed DDL statement.

    kind: table, view, sequence, index, trigger, database, or a kind of stored program.

    changed: for an index or a new trigger, its table; for a database, a name with an empty second part.
    needed: tables that it only reads. words: all tokens, in lower case.
    """

    verb: str
    kind: str
    words: list[str]
    changed: list[Name] = field(default_factory=list)
    needed: list[Name] = field(default_factory=list)

    @property
    def is_on_tables(self) -> bool:
        """Return whether the replica's table filters apply to it."""
        return self.kind not in ("database", *_PROGRAMS)

    @property
    def is_maintenance(self) -> bool:
        """Return whether it leaves definitions and rows as they are."""
        return self.verb in ("analyze", "optimize", "repair")


def unquoted(token: str) -> str:
    """Return a name as it is stored."""
    return token[1:-1].replace(token[0] * 2, token[0]) if token[:1] in ("`", '"', "'") else token


class _Reader:
    """A cursor over a statement's tokens. `word` peeks; the other methods advance."""

    def __init__(self, tokens: list[str], database: str) -> None:
        self.tokens, self.database, self.at = tokens, database, 0
        self.words = [token.lower() for token in self.tokens]

    def word(self, ahead: int = 0) -> str:
        return "".join(self.words[self.at + ahead : self.at + ahead + 1])

    def skip(self, *words: str) -> bool:
        is_found = self.word() in words
        self.at += is_found
        return is_found

    def find(self, *words: str) -> str:
        """Moves past the next of these keywords. A word beside `.` or `@`, or after `=`, is a name."""
        while word := self.word():
            self.at += 1
            if word in words and self.word(-2) not in (".", "@", "=") and self.word() != "@":
                return word
        return ""

    def skip_condition(self) -> None:
        if self.skip("if"):
            self.skip("not")
            self.skip("exists")

    def part(self) -> str:
        self.at += 1
        return unquoted("".join(self.tokens[self.at - 1 : self.at]))

    def name(self, database: str | None = None) -> Name:
        """Read a name. `database` replaces the session's default for an unqualified name."""
        self.skip_condition()
        first = database if database is not None else self.database
        first = first if self.word() == "." else self.part()
        if self.skip("."):
            return Name(first, self.part())
        return Name(database if database is not None else self.database, first)


def parse(statement: str, database: str, sql_mode: str = "") -> Ddl | None:
    """Parses DDL of a known form; None for anything else. database: the session's default."""
    reader = _Reader(list(parts(statement, sql_mode)), database)
    verb = reader.word()
    if not reader.skip(*_VERBS):
        return None
    if verb == "truncate":
        reader.skip("table")
    if not (kind := "table" if verb == "truncate" else reader.find(*_KINDS)):
        return None
    ddl = Ddl(verb, {"tables": "table", "schema": "database"}.get(kind, kind), reader.words)
    if ddl.kind == "database":
        reader.skip_condition()
        is_default = verb == "alter" and reader.word() in _DATABASE_OPTIONS
        ddl.changed.append(Name(database if is_default else reader.part(), ""))
    elif kind == "index":
        reader.find("on")
        ddl.changed.append(reader.name())
    elif kind == "trigger" and verb == "create":
        trigger = reader.name()
        reader.find("on")
        ddl.changed.append(reader.name(trigger.database))
    else:
        if kind == "package":
            reader.skip("body")
        ddl.changed.append(reader.name())
        _read_rest(reader, ddl)
    return ddl if all(name.name or ddl.kind == "database" for name in ddl.changed) else None


def _read_rest(reader: _Reader, ddl: Ddl) -> None:
    """Read the names after the first."""
    if ddl.verb not in ("create", "alter"):
        while reader.find(",", "to"):
            ddl.changed.append(reader.name())
    elif ddl.kind == "event":
        if reader.find("rename", "do") == "rename" and reader.skip("to"):
            ddl.changed.append(reader.name())
    elif ddl.kind == "table":
        reader.skip("(")
        if reader.skip("like"):
            ddl.needed.append(reader.name())
        while word := reader.find("references", "rename", "table"):
            if word == "references":
                ddl.needed.append(reader.name(ddl.changed[0].database))
            elif reader.word() not in ("column", "index", "key"):
                reader.skip("to", "as", "=")
                ddl.changed.append(reader.name())
