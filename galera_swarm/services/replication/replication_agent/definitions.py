"""The definitions of a server's objects, in a form that can be compared between a source and the cluster.

The source may be another version of MariaDB, or MySQL.
"""

import re
from collections import defaultdict
from dataclasses import dataclass
from typing import NamedTuple

from galera_swarm.services.agent_common.quoting import identifier

from .accounts_roles import IS_ROLE, ROLE
from .catalog import Catalog, Item, Name, rows_of
from .frozen import ENGINES
from .server import Server


class Part(NamedTuple):
    """One part of a definition.

    label: such as "column `id`"; empty for the object itself. is_portable: MySQL and MariaDB show these
    values in the same words, so they can be compared between the two.
    """

    label: str
    is_portable: bool


#: The values of each part of an object. A table's columns are in their order.
Definitions = dict[Item, dict[Part, list[str]]]


@dataclass(frozen=True)
class _View:
    """A query of one view of information_schema.

    database, kind, name, part: SQL for the object's database, kind and name, and the name of a part such as a
    column. label: the word for such a part. condition: the end of the WHERE clause, with any ORDER BY.

    portable: the columns to compare on any server. native: those read only from MariaDB, since MySQL words
    them differently.
    """

    view: str
    database: str
    kind: str
    name: str
    portable: str
    native: str = ""
    label: str = ""
    part: str = "''"
    condition: str = "TRUE"


_OF_TABLE = {"database": "table_schema", "kind": "'TABLE'", "name": "table_name"}
_OF_CONSTRAINT = _OF_TABLE | {"database": "constraint_schema", "part": "constraint_name"}
_RULES = "REPLACE(update_rule, 'NO ACTION', 'RESTRICT'), REPLACE(delete_rule, 'NO ACTION', 'RESTRICT')"
#: A definer that is a role has no host, and is `role@%` on the cluster (accounts_roles.py).
_DEFINER = f"IF({IS_ROLE}, CONCAT({ROLE}, '@%%'), definer)"
_VIEWS = (
    _View("schemata", "schema_name", "'DATABASE'", "''", "default_collation_name"),
    _View(
        "tables",
        **_OF_TABLE,
        portable=f"IF(engine IN {ENGINES}, 'InnoDB', engine), table_collation",
        native="table_type, table_comment",
    ),
    _View(
        "columns",
        **_OF_TABLE,
        label="column",
        part="column_name",
        portable="column_type, is_nullable, collation_name, extra LIKE 'auto_inc%%'",
        # Older servers show a binary default with `?` for each byte that is no character.
        native="IF(data_type RLIKE 'binary|blob', '', column_default), extra, generation_expression,"
        " column_comment",
        condition="TRUE ORDER BY ordinal_position",
    ),
    _View(
        "statistics",
        **_OF_TABLE,
        label="index",
        part="index_name",
        portable="seq_in_index, column_name, non_unique, IF(index_type = 'SPATIAL', NULL, sub_part)",
        native="REPLACE(index_type, 'HASH', 'BTREE'), IFNULL(collation, 'A')",  # MEMORY tables use hashes
    ),
    _View("referential_constraints", **_OF_CONSTRAINT, label="foreign key", portable=_RULES),
    _View(
        "key_column_usage",
        **_OF_CONSTRAINT,
        label="foreign key",
        portable="ordinal_position, column_name, referenced_table_name, referenced_column_name",
        condition="referenced_table_name IS NOT NULL",
    ),
    _View("check_constraints", **_OF_CONSTRAINT, label="constraint", portable="", native="check_clause"),
    _View(
        "partitions",
        **_OF_TABLE,
        label="partition",
        part="partition_name",
        portable="partition_ordinal_position",
        native="subpartition_name, partition_method, partition_expression, partition_description",
        condition="partition_name IS NOT NULL",
    ),
    _View(
        "views",
        "table_schema",
        "'VIEW'",
        "table_name",
        f"{_DEFINER}, security_type, check_option",
        "view_definition",
    ),
    _View(
        "routines",
        "routine_schema",
        "routine_type",
        "routine_name",
        f"{_DEFINER}, security_type, is_deterministic",
        "routine_definition, dtd_identifier, sql_mode",
    ),
    _View(
        "parameters",
        "specific_schema",
        "routine_type",
        "specific_name",
        "ordinal_position, parameter_mode, parameter_name, data_type",
    ),
    _View(
        "triggers",
        "trigger_schema",
        "'TRIGGER'",
        "trigger_name",
        f"{_DEFINER}, event_object_table, action_timing, event_manipulation, action_order",
        "action_statement, sql_mode",
    ),
    _View(
        "events",
        "event_schema",
        "'EVENT'",
        "event_name",
        f"{_DEFINER}, interval_value, interval_field",
        "event_definition, sql_mode",
    ),
)
#: MySQL 8 shows no display width, and older servers call utf8mb3 `utf8`.
_SPELLINGS = (
    (re.compile(r"^((?:tiny|small|medium|big)?int|year)\(\d+\)"), r"\1"),
    (re.compile("^utf8_"), "utf8mb3_"),
)


def read_parts(server: Server, catalog: Catalog) -> Definitions:
    """Reads the definitions of the catalog's databases and objects, without counters and statistics."""
    found: Definitions = defaultdict(lambda: defaultdict(list))
    for database in catalog.databases:
        for view in _VIEWS:
            for is_portable, columns in (
                (True, view.portable),
                (False, "" if server.is_mysql else view.native),
            ):
                select = (
                    f"SELECT {view.database}, {view.kind}, {view.name}, {view.part}, {columns}"
                    f" FROM information_schema.{view.view} WHERE {view.database} = %s AND {view.condition}"
                )
                for kind, name, part, *values in rows_of(server, database, select) if columns else ():
                    label = f"{view.label} {identifier(part)}" if view.label else ""
                    found[Item(kind, Name(database, name))][Part(label, is_portable)].append(_text(values))
    return {item: {part: sorted(values) for part, values in parts.items()} for item, parts in found.items()}


def _text(values: list[object]) -> str:
    texts = ["NULL" if value is None else str(value) for value in values]
    for pattern, replacement in _SPELLINGS:
        texts = [pattern.sub(replacement, text) for text in texts]
    return ", ".join(texts)
