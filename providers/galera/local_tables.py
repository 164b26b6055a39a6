"""Stops `up` before the members begin to refuse writes to existing tables that are not InnoDB.

Galera does not replicate the rows of such a table, so each member has its own. The default `wsrep_mode`
refuses to write to it, and a restart empties a MEMORY table. The error has the statements that convert the
tables with the rows of all members.
"""

import hashlib
import re
import shlex
import sys
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any

from galera_swarm.services.agent_common.masking import printable
from galera_swarm.services.agent_common.quoting import identifier, literal
from providers.containers import find_container
from providers.galera.errors import GaleraError
from providers.galera.running_members import PATIENCE_SECONDS
from providers.galera.upgrade_path import UNTOUCHED
from providers.members.root_client import ROOT_CLIENT
from providers.ssh import Completed, SshError, Target, connect

_SECONDS = 120
_OWN_MODE = re.compile(r"(?im)^\s*(loose[-_])?wsrep[-_]mode\s*=")
_CLIENT = f"{ROOT_CLIENT} --connect-timeout=5 --default-character-set=utf8mb4 -NB"
#: Prints the mode, and each table with its stored columns and its triggers. Servers without `wsrep_mode`
#: fail at once, and so do members outside the primary component.
_QUERY = """SET wsrep_sync_wait = 1, sql_mode = '', sql_select_limit = 1000000000;
SELECT 'mode', @@global.wsrep_mode FROM mysql.global_priv LIMIT 1;
DELIMITER //
FOR t IN (SELECT table_schema db, table_name name FROM information_schema.tables
        WHERE engine IN ('MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE') AND table_type <> 'TEMPORARY'
        AND BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema')) DO
    SELECT 'table', t.db, t.name;
    SELECT 'column', column_name FROM information_schema.columns
        WHERE table_schema = t.db AND table_name = t.name AND is_generated = 'NEVER'
        ORDER BY ordinal_position;
    FOR g IN (SELECT trigger_name name FROM information_schema.triggers
            WHERE event_object_schema = t.db AND event_object_table = t.name ORDER BY action_order) DO
        EXECUTE IMMEDIATE CONCAT('SHOW CREATE TRIGGER `', REPLACE(t.db, '`', '``'), '`.`',
            REPLACE(g.name, '`', '``'), '`');
    END FOR;
END FOR//
"""
_ESCAPES = {"n": "\n", "t": "\t", "0": "\0"}
_SESSION = "SET wsrep_sync_wait = 15, sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'"
_INNODB = "ENGINE=InnoDB ROW_FORMAT=DYNAMIC"


@dataclass(frozen=True)
class Table:
    """A table that is not InnoDB. triggers: the sql_mode and the statement of each."""

    database: str
    name: str
    columns: list[str] = field(default_factory=list, compare=False)
    triggers: list[tuple[str, str]] = field(default_factory=list, compare=False)

    def __str__(self) -> str:
        return f"{identifier(self.database)}.{identifier(self.name)}"

    def beside(self, prefix: str) -> str:
        """Return the name of a helper table, which fits however long this one's is."""
        return f"{identifier(self.database)}.{prefix}_{hashlib.sha256(self.name.encode()).hexdigest()[:8]}"


@dataclass(frozen=True)
class Listing:
    """A member's answer. is_writable: it still takes writes to such tables."""

    is_writable: bool
    tables: Sequence[Table]


def require_innodb(props: Mapping[str, Any]) -> None:
    """Raise GaleraError if the inputs of a `TriedConfiguration` would make existing tables unwritable.

    A cluster that does not answer is not held up, since this run may be its repair.
    """
    if _OWN_MODE.search(str(props["my_cnf"])):
        return
    members = [member for member in props["members"] if member["member"] not in (props.get("absent") or ())]
    with ThreadPoolExecutor(max_workers=16) as pool:
        answers = {
            member["member"]: answer for member, answer in zip(members, pool.map(_ask, members), strict=True)
        }
    if any(answer and answer.is_writable and answer.tables for answer in answers.values()):
        raise GaleraError("\n".join(map(printable, _refusal(answers))))


def run_query(member: Mapping[str, Any], query: str) -> Completed | None:
    """Run SQL as root in a member's container, whatever its release. None if its server does not answer."""
    container = find_container(str(member.get("service") or member["member"]))
    command = f'{container}; [ -z "$c" ] || docker exec -i "$c" bash -c {shlex.quote(_CLIENT)}'
    try:
        with connect(Target.from_inputs(member["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
            return server.run(command, stdin=query, timeout_seconds=_SECONDS)
    except SshError:
        return None


def values_of(line: str) -> list[str]:
    """Return the columns of a line that `run_query` has printed."""
    return [re.sub(r"\\(.)", lambda m: _ESCAPES.get(m[1], m[1]), text) for text in line.split("\t")]


def _ask(member: Mapping[str, Any]) -> Listing | None:
    done = run_query(member, _QUERY)
    if not done or not done.stdout.startswith("mode\t"):
        return None
    if not done.ok:
        print(f"warning: the tables of {member['member']} were not listed: {done.reason()}", file=sys.stderr)
        return None
    return _parsed(done.stdout)


def _parsed(output: str) -> Listing:
    first, *lines = output.split("\n")
    tables: list[Table] = []
    for line in lines:
        match values_of(line):
            case ["table", database, name]:
                tables.append(Table(database, name))
            case ["column", name]:
                tables[-1].columns.append(name)
            case [_, sql_mode, statement, *_]:
                tables[-1].triggers.append((sql_mode, statement))
    return Listing("DISALLOW_LOCAL_GTID" not in first, tables)


def _refusal(answers: Mapping[str, Listing | None]) -> Iterator[str]:
    holders: dict[Table, list[str]] = {}
    for member, answer in answers.items():
        for table in answer.tables if answer else ():
            holders.setdefault(table, []).append(member)
    asked = [member for member, answer in answers.items() if answer]
    yield (
        "the members would refuse writes to these tables, which are not InnoDB, so that each member has"
        f" its own rows: {', '.join(map(str, holders))}; {UNTOUCHED}."
    )
    if silent := [member for member in answers if member not in asked]:
        yield (
            f"No answer came from {', '.join(silent)}, and rows that are only there would be lost. To repair"
            " the cluster first, put `wsrep_mode = ''` into database.myCnf for now."
        )
    if shared := [table for table, members in holders.items() if members == asked]:
        yield from _steps(shared, asked)
    for table, members in holders.items():
        if members != asked:
            yield (
                f"{table} exists only on {', '.join(members)}. Dump it there, remove it there with"
                " `SET STATEMENT wsrep_on = OFF FOR DROP TABLE …`, and load the dump with `galera-swarm sql`."
            )
    yield "Then run `galera-swarm up` again. See docs/how-to/import-data.md#convert-tables-to-innodb."


def _steps(tables: Sequence[Table], members: Sequence[str]) -> Iterator[str]:
    """Yield the conversion. Its statements also work on members that already have the default mode."""
    yield "Stop the clients that write to them. Go on to the next step only if no statement has failed."
    yield "1. In `galera-swarm sql`, create empty copies:"
    for table in tables:
        yield f"  CREATE TABLE {table.beside('new')} LIKE {table};"
        yield f"  ALTER TABLE {table.beside('new')} {_INNODB};"
    yield (
        f"2. In `galera-swarm sql --member NAME`, on each of {', '.join(members)}, the writer first, add its"
        " rows. Rows that were deleted only on other members return. Error 1062 means that this member has"
        " another version of a row; INSERT IGNORE keeps the first."
    )
    yield f"  {_SESSION}, time_zone = '+00:00';"
    for table in tables:
        columns, new = ", ".join(map(identifier, table.columns)), table.beside("new")
        missing = f"SELECT {columns} FROM {table} EXCEPT ALL SELECT {columns} FROM {new}"  # noqa: S608
        yield f"  INSERT INTO {new} ({columns}) {missing};"
    yield "3. In `galera-swarm sql`, replace the tables with their copies:"
    for table in tables:
        yield f"  ALTER TABLE {table} {_INNODB};"  # or the default mode would refuse to rename it
        yield f"  RENAME TABLE {table} TO {table.beside('old')}, {table.beside('new')} TO {table};"
        yield f"  DROP TABLE {table.beside('old')};"
        for sql_mode, statement in table.triggers:
            yield f"  USE {identifier(table.database)};"
            yield f"  SET sql_mode = '{sql_mode}'; EXECUTE IMMEDIATE {literal(statement)}; -- a trigger"
