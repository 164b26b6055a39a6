"""Copies single tables from the replication source again, for `galera-swarm recopy --table`.

The tables are dropped, the source's transactions are applied without them up to a new snapshot, and then they
are copied from that snapshot. The state's `repair` says what is left to do, so any member can go on with it:
its `tables` are pairs of database and name, and `compares` asks to copy all that differs afterwards.
A `Scope` says what the replica applies meanwhile. A StopError that `is_limited` names further `tables` to
copy, or `needs_comparison`; any other needs a full copy.
"""

import threading
from collections.abc import Callable, Iterable
from functools import partial

from .catalog import Name, read_catalog
from .config import Config
from .copying import Progress, Selection, copy_databases
from .errors import ReplicationError, StopError
from .exactness import Scope
from .position import Position
from .replica import Replica
from .server import Server, user_databases
from .state import State
from .stored import Repair
from .system import log_line
from .upkeep import catch_up, record
from .verification import compare_members

_CHILDREN = (
    "SELECT unique_constraint_schema, referenced_table_name, constraint_schema, table_name"
    " FROM information_schema.referential_constraints"
)
_TABLE_KINDS = ("TABLE", "VIEW", "SEQUENCE")


def request(state: State, tables: Iterable[tuple[str, str]], *, compares: bool) -> bool:
    """Adds to the repair, and returns whether that has changed it."""
    before = state.stored.get("repair")
    names = {*map(tuple, before["tables"] if before else ()), *tables}
    after: Repair = {
        "tables": sorted(map(list, names)),
        "compares": compares or bool(before and before["compares"]),
    }
    state.set(repair=after, stopped=None)
    return after != before


def with_dependents(tables: Iterable[Name], *servers: Server) -> set[Name]:
    """Add the tables whose foreign keys lead to these, since cascades are not in the binary log."""
    links = {(Name(*row[:2]), Name(*row[2:])) for server in servers for row in server.rows(_CHILDREN)}
    found = set(tables)
    while more := {child for parent, child in links if parent in found} - found:
        found |= more
    return found


def repair(config: Config, member: Server, state: State, progress: Callable[[Progress], None]) -> None:
    """Copies the requested tables until none is left. The replica is stopped afterwards."""
    while wanted := state.stored.get("repair"):
        try:
            _copy(config, member, state, wanted, progress)
            state.set(repair={"tables": [], "compares": True} if wanted["compares"] else None)
            if wanted["compares"]:
                _compare(config, member, state, progress)
        except StopError as exc:
            if not exc.is_limited or not request(state, exc.tables, compares=exc.needs_comparison):
                raise
            log_line(f"The repair is extended: {exc}")
        finally:
            Replica(member).reset()


def _copy(
    config: Config, member: Server, state: State, wanted: Repair, progress: Callable[[Progress], None]
) -> None:
    """Copy the wanted tables and their dependents. `make_room` runs once the snapshot's position is known."""
    scope = Scope(config.databases)
    with config.source.connect(60) as source:
        databases = user_databases(source, config.databases)
        names = frozenset(
            filter(scope.has, with_dependents(map(Name._make, wanted["tables"]), source, member))
        )
    if not names:
        return
    if odd := [name for name in names if "," in name.database + name.name or "." in name.database]:
        message = f"the replica's filter cannot name {odd[0]}"
        raise StopError(message)
    request(state, names, compares=False)
    log_line(f"Copying again: {', '.join(map(str, sorted(names)))}")

    busy, without = (
        threading.Lock(),
        Scope(config.databases, skipped=names, skips_statements=wanted["compares"]),
    )

    def make_room(position: Position) -> None:
        with busy:
            Replica(member).reset()
            _drop(member, names, tables_only=True)
            catch_up(config, member, state, position, without)
            _drop(member, names, tables_only=False)

    selection = Selection(names, make_room)
    try:
        position = copy_databases(
            config.source.connect, config.member.connect, databases, progress, selection
        )
    finally:
        with busy:  # a failed copy does not wait for its thread, which may still use this session
            pass
    record(member, state, position)


def _drop(member: Server, names: frozenset[Name], *, tables_only: bool) -> None:
    """Drop the named objects on the member.

    Programs stay until the replica has applied their DDL, since its filters cover only tables.
    """
    member.rows("SET SESSION foreign_key_checks = 0")
    for kind, name in read_catalog(member, sorted({name.database for name in names})).items:
        if name in names and (kind in _TABLE_KINDS or not tables_only):
            member.rows("SET SESSION sql_mode = %s", "ORACLE" if kind.startswith("PACKAGE") else "")
            member.rows(f"DROP {kind} IF EXISTS {name}")
    member.rows("SET SESSION sql_mode = '', foreign_key_checks = 1")


def _compare(config: Config, member: Server, state: State, progress: Callable[[Progress], None]) -> None:
    """Compare the members with the source, and store what differs or is undecided as the next repair."""
    Replica(member).reset()
    reach = partial(catch_up, config, member, state, scope=Scope(config.databases, skips_statements=True))
    found, _ = compare_members(config, reach, progress=lambda line: progress(Progress(0, 0, line)))
    if whole := [name.database for name in found.differing if not name.name]:
        message = f"the database {whole[0]} itself differs from the source's"
        raise StopError(message)
    if any(not name.name for name in found.undecided):
        raise ReplicationError("; ".join(found.differences))
    names = sorted(map(list, found.differing | found.undecided))
    state.set(repair={"tables": names, "compares": False} if names else None)
