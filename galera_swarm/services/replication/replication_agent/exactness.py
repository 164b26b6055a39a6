"""Decides whether all members can apply a statement of the source's binary log exactly.

The replication agent calls `judge` for each statement on its way to the replica (stream.py). Galera runs DDL
on every member separately, so a statement whose result could differ stops replication with a StopError. The
operator then has the affected tables copied again.

A `Ddl` has a statement's `verb`, the `kind` of its object, its tokens in lower case (`words`), and the names
that it `changed` or only `needed`. The patterns below match such tokens, joined by blanks.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import islice

from .catalog import Name
from .ddl import Ddl, parse, unquoted
from .errors import StopError, excerpt
from .server import SYSTEM_DATABASES
from .statements import is_administration, words

_TRANSACTION = ("begin", "commit", "rollback", "savepoint", "release")
_WRITE = re.compile(r"(?:insert|replace|update|delete)(?: (?:ignore|into|from))* (\S+) (\. )?")
#: Each server computes its own value. Galera passes on the time of a statement only in whole seconds.
_UNREPEATABLE = re.compile(
    r" (?:(?:rand|uuid\w*|sys_guid|random_bytes|sysdate|user|session_user|system_user|connection_id|version"
    r"|nextval) \(|(?:current_user|current_role|auto_increment(?! [=\d])|nextval|next value for) "
    r"|serial default value "
    r"|(?:datetime|timestamp) \( [1-6] \)[^,]* default (?:\( )*(?:now|current_timestamp|localtime\w*) "
    r"|(?:now|curtime|current_time|current_timestamp|localtime|localtimestamp|utc_time|utc_timestamp)"
    r" \( [1-6]|@ )"
)
#: As the type of the first column, or of a further column in a list.
_SERIAL = re.compile(r"(?:^| , \S+) serial ")
_NO_COLUMN = re.compile(
    r" add (?:constraint|check|index|key|unique|primary|foreign|fulltext|spatial|partition) "
)
_BEFORE_A_NAME = (
    "add",
    "drop",
    "change",
    "modify",
    "alter",
    "column",
    "exists",
    "index",
    "key",
    "constraint",
    "unique",
    ".",
    "after",
    "to",
    "as",
    "table",
    "sequence",
    "like",
    "references",
    "rename",
    "by",
    "partition",
)
_ROW_FORMAT = "Reconnect the source's clients that still use binlog_format MIXED or STATEMENT"


@dataclass(frozen=True)
class Scope:
    """What is replicated. databases: empty for all. folds_case: the source's lower_case_table_names.

    skipped: tables that are about to be copied again, so that their changes are left out. skips_statements:
    statement-format writes are left out too, because a comparison follows.
    """

    databases: Sequence[str] = ()
    folds_case: bool = False
    skipped: frozenset[Name] = field(default_factory=frozenset)
    skips_statements: bool = False

    def stored(self, name: Name) -> Name:
        """Return the name as the servers store it."""
        return Name(name.database.lower(), name.name.lower()) if self.folds_case else name

    def has(self, name: Name) -> bool:
        """Return whether it is replicated."""
        database = self.stored(name).database
        return database not in SYSTEM_DATABASES and (not self.databases or database in self.databases)

    def replicated(self, names: Sequence[Name]) -> list[Name]:
        """Return the replicated names among these, as the servers store them."""
        return sorted({self.stored(name) for name in names if self.has(name)})


def stop(cause: str, statement: str, tables: Sequence[Name] = (), fix: str = "") -> StopError:
    """Return a StopError with its remedy: a new copy of these tables, or of everything if there are none."""
    return StopError(f"{cause}: {excerpt(statement)}", tables=tables, fix=fix)


def judge(statement: str, database: str, scope: Scope, sql_mode: str = "") -> Ddl | bool:
    """Decide on a statement. `database` is its session's default. Raises StopError.

    Return False to skip it, True to pass it on unchanged, or its parsed DDL if it affects replicated objects.
    """
    head = list(islice(words(statement, sql_mode), 6))
    if not head or head[0] in _TRANSACTION:
        return True
    if is_administration(statement, sql_mode) or head[:2] == ["drop", "temporary"]:
        return False
    if head[0] == "xa":
        cause = "Galera does not support the source's XA transaction"
        raise stop(cause, statement, fix="Change its client to ordinary transactions")
    ddl = parse(statement, database, sql_mode)
    if ddl is None or _is_statement_format(ddl):
        write = _WRITE.match(" ".join(head) + " ")
        # Amazon RDS logs its heartbeat like this.
        if write and (unquoted(write[1]) if write[2] else database) in SYSTEM_DATABASES:
            return False
        return _statement_format(statement, head[0], scope, ddl)
    inside = scope.replicated(ddl.changed)
    if not inside:
        return ddl.is_on_tables  # those are left to the replica's filters
    if _involves(ddl, scope) and not set(inside) <= scope.skipped:
        cause = "a statement involves a table that is being copied again"
        raise stop(cause, statement, inside)
    if _can_skip(ddl) and set(inside) <= scope.skipped:
        return False
    if problem := _problem(ddl, scope):
        raise stop(problem[0], statement, inside, problem[1])
    return ddl


def _is_statement_format(ddl: Ddl) -> bool:
    """Return whether DDL proves that statements are logged.

    Row format logs neither temporary tables nor the query that fills a new table.
    """
    if ddl.verb != "create" or ddl.kind not in ("table", "sequence"):
        return False
    text = _code(ddl)
    return "temporary" in ddl.words[:4] or bool(re.search(r" select | values \(", text))


def _statement_format(statement: str, verb: str, scope: Scope, ddl: Ddl | None) -> bool:
    """Raise StopError for a logged statement, unless such statements are skipped.

    Triggers and functions can change any table, so only a comparison shows which are affected.
    """
    if scope.skips_statements:
        return False
    cause, fix = "the source logged a statement instead of its rows", _ROW_FORMAT
    if ddl is None and verb in ("create", "alter", "drop"):
        cause, fix = "the source logged a statement of an unknown kind", ""
    message = f"{cause}: {excerpt(statement)}"
    raise StopError(message, fix=fix, needs_comparison=True)


def _can_skip(ddl: Ddl) -> bool:
    """Return whether it is left out while its object is copied again.

    Only these kinds can stop replication.
    """
    return ddl.is_on_tables or ddl.kind == "event"


def _involves(ddl: Ddl, scope: Scope) -> bool:
    """Return whether the statement changes or needs a table that is being copied again."""
    if ddl.kind == "view":
        return bool({name.name.lower() for name in scope.skipped} & set(map(unquoted, ddl.words)))
    return _can_skip(ddl) and not scope.skipped.isdisjoint(scope.replicated(ddl.changed + ddl.needed))


def _code(ddl: Ddl) -> str:
    """Return the statement's words separated by blanks, with `?` for each quoted word."""
    return " " + " ".join("?" if word[0] in "`'\"" else word for word in ddl.words) + " "


def _problem(ddl: Ddl, scope: Scope) -> tuple[str, str] | None:
    """Return why the members cannot apply the DDL exactly, and what to do on the source first; or None."""
    if ddl.is_maintenance or ddl.kind not in ("table", "sequence", "view", "event"):
        return None
    is_harmless = ddl.verb == "drop" and "exists" in ddl.words[:4]
    if not is_harmless and (outside := [name for name in ddl.changed + ddl.needed if not scope.has(name)]):
        return f"a statement also involves {outside[0]}, which is not replicated", ""
    if ddl.verb not in ("create", "alter") or ddl.kind in ("view", "event"):
        return None
    if (engine := _engine(ddl)) not in ("", "innodb", "innobase"):
        cause = f"Galera does not replicate the rows of a table with the engine {engine.upper()}"
        return cause, "Convert it on the source with ALTER TABLE … ENGINE=InnoDB"
    if ddl.verb == "alter" and _fills_unrepeatably(_code(ddl)):
        return "each member would compute its own values for the existing rows", ""
    if ddl.verb == "alter" and re.search(r" (import|discard) (partition .*)?tablespace ", _code(ddl)):
        return "the binary log does not contain a tablespace's rows", ""
    return None


def _engine(ddl: Ddl) -> str:
    """Return the last storage engine among the options of the table or a partition; empty if none is set.

    A column may be named `engine` too.
    """
    found, depth = "", 0
    for at, word in enumerate(ddl.words):
        depth += (word == "(") - (word == ")")
        if word != "engine" or not (value := ddl.words[at + 1 : at + 3]):
            continue
        clause = ddl.words[max(0, at - 2) : at]
        is_name = clause[-1] in _BEFORE_A_NAME or clause[0] in ("change", "column")
        if value[0] == "=" and (not depth or "partition" in ddl.words[:at]):
            found = unquoted(value[-1])
        elif not depth and (clause[-1] == "," or not is_name) and value[0] != ",":
            found = unquoted(value[0])
    return found


def _fills_unrepeatably(code: str) -> bool:
    """Return whether an ALTER TABLE adds a column whose values differ each time that it runs."""
    if " add system versioning " in code or _has_versioning_option(code):
        return True
    for clause in re.split(r"(?= (?:add|modify|change|alter|drop) )", code):
        filled = re.sub(r" on update \w+ \( \d \)| after \S+| references \S+( \. \S+)?", "", clause) + " "
        if filled.startswith(" add ") and not _NO_COLUMN.match(filled):
            # The first word is the column's name.
            definition = re.sub(r"^ add (column )?(if not exists )?(\( )?\S+", "", filled)
            if _UNREPEATABLE.search(definition) or _SERIAL.search(definition):
                return True
    return False


def _has_versioning_option(code: str) -> bool:
    """Return whether WITH SYSTEM VERSIONING is an option of the table, rather than of a column."""
    while (flat := re.sub(r" \([^()]*\)", "", code)) != code:
        code = flat
    return any(
        " with system versioning " in clause and not re.search(" (add|modify|change) ", clause)
        for clause in code.split(",")
    )
