"""Compares members with their source at one position of the binary log, while the source takes writes.

The source is the server that the cluster replicates from. `theirs` is always the source's side, and `ours`
are the members'. Definitions are compared first, and then each table's row count and checksum.
An `Item` is an object's kind and name. A `Part` is a piece of its definition, such as a column; it
`is_portable` if MySQL and MariaDB show it in the same words.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.agent_common.row_hash import hashed_value, sum_of_rows

from .catalog import END_OF_TIME, Catalog, Column, Item, Name, Table, quoted_bytes, read_catalog
from .definitions import Definitions, Part, read_parts
from .errors import SqlError, excerpt
from .frozen import Frozen
from .position import Position
from .schema_changes import changed_before, changes_between
from .server import Server
from .snapshot import allow_releasing, begin_reading, log_end, release_tables
from .wire import interrupt

_AGAIN = "run the comparison again"
#: A placeholder in a difference's text, for the members that have the difference.
_WHERE = "\0"


@dataclass(frozen=True)
class Comparison:
    """The result. tables, rows: how many were compared. differences: sentences, also about omissions.

    differing, undecided: the objects that these are about.
    """

    tables: int
    rows: int
    differences: list[str]
    differing: set[Name]
    undecided: set[Name]


@dataclass
class _Finding:
    """The result for one object.

    differences: each with the members that have it. doubt: why it was not compared.
    """

    differences: dict[str, list[str]] = field(default_factory=lambda: defaultdict(list))
    doubt: str = ""
    rows: int | None = None


class _Side(NamedTuple):
    server: Server
    catalog: Catalog
    definitions: Definitions


def compare(
    source: Server,
    member: Server,
    databases: Sequence[str],
    catch_up: Callable[[Position], None],
    resume: Callable[[], None],
    progress: Callable[[str], None],
    *,
    others: Sequence[Server] = (),
    only: Callable[[Name], bool] = lambda _: True,
) -> Comparison:
    """Compare the source with the members.

    The replica's SQL thread has to be stopped. `catch_up` applies exactly up to a position.

    `resume` is called once, also after a failure. It must not use `member`, which is in a transaction then.
    others: the other members.
    """
    members, frozen = [member, *others], Frozen(_whole_checksum)
    try:
        try:
            for server in (source, *members):
                allow_releasing(server)
            position, start = frozen.locate_snapshot(source, databases, only)
            theirs, listed_at = _read_side(source, databases), log_end(source)
            catch_up(position)
            for server in members:
                begin_reading(server)
            ours = [_read_side(server, databases) for server in members]
        finally:
            resume()
        findings = {
            item: differences
            for item, differences in _compare_definitions(theirs, ours).items()
            if only(item.name)
        }
        read_at = {item.name: listed_at for item, finding in findings.items() if finding.differences}
        names = [name for name in theirs.catalog.tables if only(name)]
        with ThreadPoolExecutor(len(members)) as pool:
            for number, name in enumerate(names, start=1):
                progress(f"comparing {name} ({number} of {len(names)})")
                known = frozen.get(theirs.catalog.tables[name])
                _compare_rows(pool, name, theirs, ours, findings[Item("TABLE", name)], known=known)
                read_at[name] = log_end(source)  # DDL reaches the members only through that log
        for server in members:
            server.rows("ROLLBACK")
        changes = changes_between(source, start, max(read_at.values(), default=start))
    finally:
        for server in (source, *members):
            with suppress(SqlError):
                server.rows("ROLLBACK")
                server.rows("SET SESSION sql_log_bin = 1")
    changed = changed_before(changes, read_at)
    for item in findings:
        if item.name in changed:
            findings[item] = _Finding(doubt=f", because it was altered meanwhile; {_AGAIN}")
    return _summary(findings, len(members))


def _read_side(server: Server, databases: Sequence[str]) -> _Side:
    catalog = read_catalog(server, databases)
    side = _Side(server, catalog, read_parts(server, catalog))
    release_tables(server)
    return side


def _summary(findings: Mapping[Item, _Finding], members: int) -> Comparison:
    texts = []
    for item, finding in findings.items():
        texts += [f"{item} was not compared{finding.doubt}"] if finding.doubt else []
        for text, names in finding.differences.items():
            where = "in the cluster" if len(names) == members else f"on {', '.join(names)}"
            texts.append(text.replace(_WHERE, where).replace("differ in the cluster", "differ"))
    rows = {item.name: finding.rows for item, finding in findings.items() if finding.rows is not None}
    return Comparison(
        tables=len(rows),
        rows=sum(rows.values()),
        differences=texts,
        differing={item.name for item, finding in findings.items() if finding.differences},
        undecided={item.name for item, finding in findings.items() if finding.doubt},
    )


def checksum_query(table: Table, names: Sequence[str]) -> str:
    """Return the number of rows and the sum of their hashes, over these columns."""
    columns = {column.name: column for column in table.columns}
    return f"SELECT COUNT(*), {sum_of_rows(_hashed(columns[name]) for name in names)} FROM {table.every_row}"


def _stored(table: Table) -> list[str]:
    return [column.name for column in table.columns if column.role != "VIRTUAL"]


def _whole_checksum(source: Server, table: Table) -> tuple[int, int]:
    ((rows, total),) = source.rows(checksum_query(table, _stored(table)))
    return int(rows), int(total or 0)


def _hashed(column: Column) -> str:
    """Return an expression for a column's value that is the same on every version and flavor."""
    if column.is_long or column.is_floating:
        return hashed_value(column.name, column.kind)
    if column.kind in ("enum", "set"):
        return quoted_bytes(identifier(column.name))  # a number may stand for another label
    return column.as_literal(END_OF_TIME[0])


def _one_sided(what: object, *, is_on_source: bool) -> str:
    return f"{what} is missing {_WHERE}" if is_on_source else f"{what} exists only {_WHERE}"


def _items(catalog: Catalog, databases: Sequence[str]) -> set[Item]:
    """Return the objects to compare. A database that only one side has is compared without its objects."""
    own = {Item("DATABASE", Name(database, "")) for database in catalog.databases}
    return own | {item for item in catalog.items if item.name.database in databases}


def _compare_definitions(theirs: _Side, ours: Sequence[_Side]) -> dict[Item, _Finding]:
    """Return a finding for every object."""
    every = {item for side in (theirs, *ours) for item in _items(side.catalog, side.catalog.databases)}
    findings = {item: _Finding() for item in sorted(every, key=lambda item: (item.kind == "TABLE", item))}
    for side in ours:
        wanted, found = (
            _items(theirs.catalog, side.catalog.databases),
            _items(side.catalog, theirs.catalog.databases),
        )
        for item in wanted | found:
            if item not in wanted or item not in found:
                texts = [_one_sided(item, is_on_source=item in wanted)]
            else:
                expected = theirs.definitions.get(item, {})
                if theirs.server.is_mysql:  # what it words differently has to be the same on all members
                    first = ours[0].definitions.get(item, {})
                    expected = expected | {
                        part: checksum for part, checksum in first.items() if not part.is_portable
                    }
                texts = list(_unequal_parts(item, expected, side.definitions.get(item, {})))
            for text in dict.fromkeys(texts):
                findings[item].differences[text].append(side.server.name)
    return findings


def _unequal_parts(
    item: Item, expected: Mapping[Part, list[str]], found: Mapping[Part, list[str]]
) -> Iterator[str]:
    """Yield a sentence for each difference between two definitions of an object."""
    columns = {
        definition
        for definition in expected
        if definition in found and definition.is_portable and definition.label.startswith("column")
    }
    if [definition for definition in expected if definition in columns] != [
        column for column in found if column in columns
    ]:
        yield f"the columns of {item} have another order {_WHERE}"
    for part in sorted({*expected, *found}):
        what = f"{part.label} of {item}" if part.label else item
        if part.label and (part not in expected or part not in found):
            yield _one_sided(what, is_on_source=part in expected)
        elif expected.get(part) != found.get(part):
            ours, theirs = (excerpt("; ".join(side.get(part, []))) for side in (found, expected))
            yield f"{what} is defined differently {_WHERE}: ({ours}) instead of ({theirs})"


def _compare_rows(
    pool: ThreadPoolExecutor,
    name: Name,
    theirs: _Side,
    ours: Sequence[_Side],
    finding: _Finding,
    *,
    known: tuple[int, int] | None,
) -> None:
    """Compares checksums on all servers at once, over the columns that all have.

    known: the source's checksum of a table that its snapshot does not cover.
    """
    table, sides = theirs.catalog.tables[name], [side for side in ours if name in side.catalog.tables]
    if not sides:
        return
    present = [{column.name for column in side.catalog.tables[name].columns} for side in sides]
    common = [column for column in _stored(table) if all(column in names for names in present)]
    known = known if common == _stored(table) else None
    if table.engine != "InnoDB" and not known:
        finding.doubt = ", because only InnoDB tables have a snapshot"
        return
    running = [
        pool.submit(_checksum, side.server, checksum_query(side.catalog.tables[name], common))
        for side in sides
    ]
    try:
        expected = known or _checksum(theirs.server, checksum_query(table, common))
        results = [future.result() for future in running]
    except BaseException:
        for other in sides:
            interrupt(other.server)
        raise
    for side, found in zip(sides, results, strict=True):
        if isinstance(expected, SqlError) or isinstance(found, SqlError):
            finding.doubt = f" ({expected if isinstance(expected, SqlError) else found}); {_AGAIN}"
        elif expected[0] != found[0]:
            text = f"table {name} has {expected[0]} rows on the source and {found[0]} {_WHERE}"
            finding.differences[text].append(side.server.name)
        elif expected != found:
            text = f"table {name} has {found[0]} rows on both sides, but their values differ {_WHERE}"
            finding.differences[text].append(side.server.name)
    finding.rows = None if finding.doubt or isinstance(expected, SqlError) else expected[0]


def _checksum(server: Server, query: str) -> tuple[int, int] | SqlError:
    """Return a table's row count and checksum, or the error.

    A result counts only if the snapshot still exists afterwards. Galera ends one that is in DDL's way.
    """
    try:
        release_tables(server)
        try:
            ((rows, total),) = server.rows(query)
        finally:
            release_tables(server)
    except SqlError as exc:
        if exc.is_disconnect:
            raise
        return exc
    return int(rows), int(total or 0)
