"""Warnings in `galera-swarm status` for tables that Galera replicates badly or not at all.

These warnings do not make the cluster unhealthy.
The kinds are `engine` (not InnoDB), `key` (no primary key) and `late` (the member could not list them).
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from galera_swarm.services.agent_common.masking import printable

#: For each kind, the query that lists every such table. A member reports only the first few.
LIST_ALL = {
    "engine": "SELECT table_schema, table_name, engine FROM information_schema.tables"
    " WHERE engine <> 'InnoDB' AND table_schema NOT IN ('mysql', 'sys', 'information_schema',"
    " 'performance_schema');",
    "key": "SELECT table_schema, table_name FROM information_schema.tables WHERE engine = 'InnoDB'"
    " AND table_type <> 'SEQUENCE' AND table_schema NOT IN ('mysql', 'sys')"
    " AND MD5(CONCAT(table_schema, '/', table_name)) NOT IN"
    " (SELECT MD5(CONCAT(table_schema, '/', table_name)) FROM information_schema.columns"
    " WHERE column_key = 'PRI');",
}


@dataclass(frozen=True, kw_only=True)
class TablesNow:
    """Tables of one kind: how many there are, and the first of them."""

    kind: str
    count: int
    first: tuple[str, ...]


def tables_now(rows: Iterable[tuple[str, int, str, str]]) -> tuple[TablesNow, ...]:
    """Group a member's rows of kind, count, table and engine."""
    found: dict[str, TablesNow] = {}
    for kind, count, table, engine in rows:
        before = found[kind].first if kind in found else ()
        name = printable(table if engine == "-" else f"{table} ({engine})")
        found[kind] = TablesNow(kind=kind, count=count, first=(*before, name))
    return tuple(found.values())


def table_warnings(tables: Iterable[TablesNow]) -> Iterator[str]:
    """Yield one paragraph for each kind."""
    for table in tables:
        more = table.count - len(table.first)
        names = ", ".join(table.first) + (f" and {more} more" if more else "")
        many = table.count > 1
        rest = (
            f"\n  To list them all, run in `galera-swarm sql`:\n  {LIST_ALL[table.kind]}" if more > 0 else ""
        )
        if table.kind == "late":
            yield "Tables could not be listed in 5 s: check yourself that all have InnoDB and a primary key."
        elif table.kind == "engine":
            yield (
                f"{table.count} {'tables are' if many else 'table is'} not InnoDB: {names}\n  Galera does not"
                " replicate their rows. Convert them as docs/how-to/import-data.md describes: a plain ALTER"
                f" TABLE gets the other members evicted.{rest}"
            )
        else:
            yield (
                f"{table.count} {'tables have' if many else 'table has'} no primary key: {names}\n  Each"
                " changed row costs the other members a table scan, and row order may differ. Add one"
                " as docs/how-to/schema-changes.md#add-a-primary-key describes: a plain ALTER TABLE with"
                f" AUTO_INCREMENT can number the rows differently on each member.{rest}"
            )
