"""A partial restore: tables or a database, as of some moment, go into a new database of the cluster.

The new database's comment says whether the restore has finished. It is set by the statement that creates the
database, so whatever a killed restore leaves is known to be ours, and the next one replaces it.

The work runs in the prover, the container for restore tests (prover.py). `present` always lists the running
cluster's objects as (database, name), with an empty name for a database itself.
"""

import hashlib
import re
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.agent_common.masking import printable
from galera_swarm.services.agent_common.quoting import identifier, literal
from galera_swarm.services.agent_common.waiting import wait_for

from . import prover, space, tables
from .agent import Agent
from .catalogue import Part
from .definitions import Copy, Definition, Reader, Request, Table, names_in, read_request
from .errors import OMITTED, BackupError
from .loader import DifferenceError, Loader, assignments
from .plan import NEWEST, parse_target, plan
from .rebuild import rebuild, roll_forward
from .relocation import Name
from .repository import SourceRepository
from .sql import Client, Rows, SqlError
from .system import log_line, new_id

#: A table in the new database that lists the objects which could not be restored.
LEFT_OUT = "galera_swarm_left_out"
_UNFINISHED, _FINISHED = "galera-swarm: unfinished restore", "galera-swarm: restored to "
#: Errors of the connection or the cluster, not of the statement.
_TRANSIENT = re.compile(r"ERROR (2\d\d\d|1040|1047|1053|1205|1213|1290|1317|1927)\b")


def request_extract(agent: Agent, *words: str) -> bool:
    """Delegates a partial restore to the prover, so that it takes no memory from the archive or a backup."""
    job = "extract-source" if isinstance(agent.repository, SourceRepository) else "extract"
    with prover.volume_for_restore(agent.config):
        status = prover.delegate(agent.config, [job, *words])
    if not status.isdecimal():
        raise BackupError(prover.failure(agent.config, status))
    return status == "0"


def extract(agent: Agent, data: Path, wanted: str, to: str, text: str) -> None:
    """Run a partial restore. data: the directory for unpacking the backup. text: the request, as JSON.

    wanted: a backup's ID, or `-` for any. to: the target, as `parse_target` takes it.
    """
    ignores_case = agent.cluster.anywhere("SELECT @@lower_case_table_names")[0][0] != "0"
    request, target = read_request(text, ignores_case=ignores_case), parse_target(to)
    description, into = f"{type(agent.repository).__name__} {wanted} {to} {request}", identifier(request.into)
    wait_for(agent.member_to_back_up, 60, 1)  # a backup desyncs a lone member for a moment
    comment, present = _comment_of(agent, request.into), names_in(Loader(agent.cluster, request.into).writer)
    if comment and comment.endswith(_mark(description, request.into, present)) and target != NEWEST:
        message = (
            f"nothing was restored: an earlier run has filled {into}, as of {_held(comment)}. Its rows were"
            " not checked again; if they may have changed, drop that database or choose another --into"
        )
        log_line(printable(message))
        if any((database, name) == (request.into, LEFT_OUT) for database, name in present):
            log_line(printable(f"{OMITTED}the objects listed in {Name(request.into, LEFT_OUT)}"))
        return
    _refuse_existing(request.into, comment, present)
    with agent.reading():
        catalogue = agent.repository.catalogue(wanted)
        route = plan(catalogue, wanted, target)
        _check_request(agent, request, catalogue.rows_of(route.backup), present)
        rebuilt = rebuild(agent, catalogue, route, data, spare=space.SPARE_BYTES)
        roll_forward(agent, rebuilt.replay, route, target)
    reached = f"GTID {rebuilt.replay.ending}"
    with rebuilt.server.running() as source:
        wait_for(agent.member_to_back_up, 60, 1)
        loader = Loader(agent.cluster, request.into)
        copy = Reader(source, request, names_in(loader.writer), ignores_case=ignores_case).copy()
        space.check_all(agent, 2 * sum(table.size for table in copy.tables), "the copy with its binary log")
        _begin(agent, loader, request, copy)
        try:
            _fill(agent, loader, source, request, copy)
        except BackupError as exc:
            is_final = isinstance(exc, DifferenceError) or _is_refusal(exc)
            advice = "do not use it" if is_final else "run the command again"
            message = f"{exc}; {into} is incomplete: {advice}"
            raise BackupError(printable(message)) from exc
        finished = f"{_FINISHED}{reached} {_mark(description, request.into, names_in(loader.writer))}"
        loader.run(f"ALTER DATABASE {into} {copy.options} COMMENT '{finished}'")
    log_line(printable(f"{into} is complete, as of {reached}"))


def _mark(description: str, into: str, present: Rows) -> str:
    """Return a digest for the comment of a finished copy.

    It matches only while the copy has all its objects.
    """
    names = sorted(name for database, name in present if database == into)
    return f"({hashlib.sha256(f'{description} {names}'.encode()).hexdigest()[:8]})"


def _held(comment: str) -> str:
    """Return the GTID and time in the comment of a finished restore; empty for any other comment."""
    return comment.removeprefix(_FINISHED).rpartition(" ")[0] if comment.startswith(_FINISHED) else ""


def _is_refusal(exc: BackupError) -> bool:
    return isinstance(exc, SqlError) and "ERROR 1" in str(exc) and not _TRANSIENT.search(str(exc))


def _check_request(agent: Agent, request: Request, rows: Part | None, present: Rows) -> None:
    """Checks names and free space against the backup's list of tables, before unpacking it."""
    sizes = agent.repository.with_checksums(rows.id, tables.sizes) if rows else {}
    known = {*sizes, *((database, "") for database, _ in sizes), *map(tuple, present)}
    for name in request.tables or [Name(request.database, "")]:
        if sizes and name not in known:
            shown = name if name.name else identifier(name.database)
            log_line(printable(f"warning: neither the backup nor the cluster has {shown}; is it misspelt?"))
    wanted = (size for name, size in sizes.items() if name[0] == request.database or name in request.tables)
    space.check_all(agent, 2 * sum(wanted), "the copy with its binary log")


def _comment_of(agent: Agent, database: str) -> str | None:
    """Return the database's comment; None if it does not exist."""
    rows = agent.cluster.anywhere(
        "SET SESSION wsrep_sync_wait = 1; SELECT schema_name, schema_comment FROM "
        "information_schema.schemata",
        60,
    )
    return next((comment for name, comment in rows if name == database), None)


def _refuse_existing(database: str, comment: str | None, present: Rows) -> None:
    """Refuses an existing database, unless it is unfinished or all its tables have been moved out."""
    held = _held(comment or "")
    is_emptied = held and {name for owner, name in present if owner == database} <= {"", LEFT_OUT}
    if comment not in (None, _UNFINISHED) and not is_emptied:
        message = (
            f"the database {identifier(database)} exists{held and f', with a finished restore to {held}'};"
            " nothing was changed: choose another name for --into"
        )
        raise BackupError(printable(message))


def _begin(agent: Agent, loader: Loader, request: Request, copy: Copy) -> None:
    """Creates the database, replacing an unfinished one if nobody has added anything to it."""
    into, comment = identifier(request.into), _comment_of(agent, request.into)
    present = names_in(loader.writer)
    _refuse_existing(request.into, comment, present)
    if comment is not None:
        ours = {"", LEFT_OUT, *(table.name.name for table in copy.tables)}
        ours |= {program.name.name for program in copy.programs}
        existing = {name for database, name in present if database == request.into}
        if others := sorted(existing - ours):
            message = (
                f"{into} is an unfinished restore, but has {identifier(others[0])}, which is not part of this"
                " one; nothing was changed: drop that database, or choose another name for --into"
            )
            raise BackupError(printable(message))
        log_line(
            printable(
                f"replaces the {'unfinished' if comment == _UNFINISHED else 'emptied'} restore in {into}"
            )
        )
        loader.writer.query(f"DROP DATABASE {into}", None)
    loader.writer.query(f"CREATE DATABASE {into} {copy.options} COMMENT '{_UNFINISHED}'", None)


def _fill(agent: Agent, loader: Loader, source: Client, request: Request, copy: Copy) -> None:
    """Creates all objects. Triggers come after the rows, which they would otherwise change."""
    for number, table in enumerate(copy.tables, start=1):
        loader.create_table(table)
        if table.is_sequence:
            loader.copy_sequence(source, table.name)
            outcome = "sequence restored"
        else:
            outcome = loader.copy_rows(source, table, _progress(agent, table))
        log_line(printable(f"[{number}/{len(copy.tables)}] {table.name}: {outcome}"))
    left_out = [*copy.left_out, *_create_programs(loader, copy.programs)]
    if any(program.kind == "event" for program in copy.programs):
        _disable_events(agent, request.into)
    if left_out:
        _record(loader, request.into, left_out)


def _progress(agent: Agent, table: Table) -> Callable[[int], None]:
    reported_at = time.monotonic()

    def progress(rows: int) -> None:
        nonlocal reported_at
        if time.monotonic() - reported_at > 10:
            space.check_all(agent, 0, "the rest of the copy")
            log_line(printable(f"{table.name}: {rows} of about {max(rows, table.rows)} rows"))
            reported_at = time.monotonic()

    return progress


def _create_programs(loader: Loader, programs: Sequence[Definition]) -> list[tuple[Definition, str]]:
    """Returns the programs that the cluster refuses. Retries them, since a view may need another."""
    refused = []
    for program in programs:
        try:
            loader.create(program)
        except SqlError as exc:
            reason = re.search(r"ERROR \d+: (.*)", str(exc))
            if not reason or _TRANSIENT.search(str(exc)):
                raise
            refused.append((program, reason[1]))
        else:
            state = ", disabled" if program.kind == "event" else ""
            log_line(printable(f"{program.kind} {program.name}: restored{state}"))
    if 0 < len(refused) < len(programs):
        return _create_programs(loader, [program for program, _ in refused])
    return refused


def _disable_events(agent: Agent, database: str) -> None:
    """Disables the events everywhere. SLAVESIDE_DISABLED, as other members have them, could be overridden."""
    for member in agent.cluster.everybody():
        with suppress(SqlError):
            member.query(
                "SET SESSION wsrep_on = OFF, sql_log_bin = OFF; UPDATE mysql.event SET status = 'DISABLED',"
                f" created = created, modified = modified WHERE db = {literal(database)}"
            )


def _script(item: Definition) -> str:
    """Return a script for the `mariadb` client that creates the object in its original database."""
    # The foreign keys held at that moment. With checks, adding one copies the table and blocks writes.
    unchecked, end = (
        "SET NAMES utf8mb4, foreign_key_checks = 0, check_constraint_checks = 0",
        f"$${new_id()}$$",
    )
    session = ";\n".join([f"USE {identifier(item.name.database)}", unchecked, *assignments(item.settings)])
    return f"{session};\nDELIMITER {end}\n{item.original}\n{end}\nDELIMITER ;\n"


def _record(loader: Loader, database: str, left_out: Sequence[tuple[Definition, str]]) -> None:
    statements = [
        f"CREATE OR REPLACE TABLE {LEFT_OUT} (id INT PRIMARY KEY, object TEXT, reason TEXT, "
        "definition LONGTEXT, script LONGTEXT) ENGINE = InnoDB CHARACTER SET utf8mb4"
    ]
    for number, (item, reason) in enumerate(left_out, start=1):
        log_line(printable(f"{OMITTED}{item.kind} {item.name}: {reason}"))
        values = ", ".join(map(literal, (f"{item.kind} {item.name}", reason, item.original, _script(item))))
        statements.append(f"INSERT INTO {LEFT_OUT} VALUES ({number}, {values})")
    loader.run(*statements)
    log_line(printable(f"the definitions of what was left out are in {Name(database, LEFT_OUT)}"))
