"""The statements that make a source's tables fit for the cluster, complete and ready to paste. No I/O.

The source is the server that the cluster is to replicate from. checks_schema.py puts these statements into
its messages, for the operator to run there.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import count

from galera_swarm.services.agent_common.quoting import identifier

from .catalog import Name

_COLLATION = "CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_520_ci"
#: Without it, MariaDB refuses to change the columns of a system-versioned table.
_VERSIONED = "SET STATEMENT system_versioning_alter_history = KEEP FOR "


@dataclass(kw_only=True)
class Shape:
    """What a statement must know about its table.

    counter: its AUTO_INCREMENT column. partitioned_by: the columns that every unique key must include.
    period: the columns in which a system-versioned table keeps the start and end of each row.
    """

    name: Name
    is_versioned: bool = False
    columns: list[str] = field(default_factory=list)
    counter: str = ""
    partitioned_by: list[str] = field(default_factory=list)
    period: list[str] = field(default_factory=list)


def to_innodb(table: Shape) -> str:
    """Return the SQL that converts a table to InnoDB.

    InnoDB refuses the row formats of MyISAM and Aria, which the table would otherwise keep.
    """
    return f"ALTER TABLE {table.name} ENGINE=InnoDB ROW_FORMAT=DYNAMIC;"


def add_primary_key(table: Shape) -> str:
    """Return the SQL that adds a primary key.

    A table can have only one AUTO_INCREMENT column, so an existing one becomes the key.
    """
    key = table.counter or next(_free_names(table.columns))
    column = f"ADD COLUMN {identifier(key)} BIGINT UNSIGNED NOT NULL AUTO_INCREMENT INVISIBLE, "
    parts = ", ".join(map(identifier, dict.fromkeys([key, *table.partitioned_by])))
    return f"ALTER TABLE {table.name} {'' if table.counter else column}ADD PRIMARY KEY ({parts});"


def drop_history(table: Shape) -> str:
    """Return the SQL that ends system versioning.

    The columns of the period have to go in the same statement.
    """
    columns = "".join(f"DROP COLUMN {identifier(column)}, " for column in table.period)
    return (
        f"{_VERSIONED}ALTER TABLE {table.name} {columns}DROP PERIOD FOR SYSTEM_TIME, DROP SYSTEM VERSIONING;"
    )


def convert_table(table: Shape) -> str:
    """Convert the table to a collation that MySQL and every MariaDB have."""
    return f"{_VERSIONED * table.is_versioned}ALTER TABLE {table.name} CONVERT TO {_COLLATION};"


def convert_database(database: str) -> str:
    """Return the SQL that changes a database's collation, which is only the default for new tables."""
    return f"ALTER DATABASE {identifier(database)} {_COLLATION};"


def _free_names(columns: Sequence[str]) -> Iterator[str]:
    taken = {column.casefold() for column in columns}
    names = (f"row_id_{number}" if number > 1 else "row_id" for number in count(1))
    return (name for name in names if name not in taken)
