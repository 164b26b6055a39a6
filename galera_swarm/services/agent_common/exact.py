"""Corrects SHOW CREATE TABLE, so that partial restores and replication create exact copies of tables.

MariaDB shows a default or a label of an ENUM or SET with `?` for what utf8mb3 lacks, such as an emoji or a
byte that is no character, and a FLOAT's default with six digits.
"""

import re
from collections.abc import Callable, Iterable

#: Runs one statement on the table's server, and returns the first value of each of its results' rows.
Query = Callable[[str], list[str]]

_DOCUMENT_ID = "FTS_DOC_ID"
_STRING = r"'(?>[^'\\]|\\.|'')*+'"
_COLUMN = r"^  (?P<name>`(?>[^`]|``)++`) "
_LABELS = re.compile(rf"{_COLUMN}(?P<kind>enum|set)\((?P<value>(?>{_STRING},?)++)", re.MULTILINE)
_DEFAULT = re.compile(
    rf"{_COLUMN}(?P<kind>(?:var)?(?:char|binary)|enum|set|float)(?:\((?>{_STRING}|[^')])*+\))?"
    rf"[^'(\n]*? DEFAULT (?P<value>{_STRING}|-?\d[\d.e+-]*+)",
    re.MULTILINE,
)
#: The times that a definition shows in its session's zone.
_TIME = re.compile(
    rf"(?:{_COLUMN}timestamp\b[^'\n]*? DEFAULT |^ PARTITION BY SYSTEM_TIME [^\n]*? STARTS TIMESTAMP)"
    r"(?P<value>'[12]\d{3}-[\d :.-]++')",
    re.MULTILINE,
)
#: A `?`, or anything but printable ASCII. The server may have shown such a value inexactly.
_DOUBTFUL = re.compile(r"[^ ->@-~]")


def row_order(columns: Iterable[str]) -> str:
    """Return the ORDER BY clause for loading a table with these columns, if it needs one.

    A full-text index refuses a document ID below the highest ID that it has.
    """
    return f" ORDER BY {_DOCUMENT_ID}" if _DOCUMENT_ID in columns else ""


def _with(column: re.Match[str], value: str) -> str:
    """Return the matched text with its group `value` replaced."""
    return column.string[column.start() : column.start("value")] + value


def exact_defaults(definition: str, table: str, query: Query) -> str:
    """Return a table's definition with the defaults that it really has. table: its quoted name."""

    def exact(column: re.Match[str]) -> str:
        default = f"DEFAULT({column['name']})"
        if column["kind"] == "float":
            value = f"CONCAT({default} + 0e0)"
        elif _DOUBTFUL.search(column["value"]):
            value = f"CONCAT('_', CHARSET({default}), ' X''', HEX({default}), '''')"
        else:
            return column[0]
        no_row = f"(SELECT {column['name']} FROM {table} LIMIT 0) AS no_row"
        return _with(
            column, query(f"SELECT {value} FROM (SELECT 1) AS one_row LEFT JOIN {no_row} ON TRUE")[0]
        )

    return _DEFAULT.sub(exact, definition)


def exact_labels(definition: str, table: str, query: Query) -> str:
    """Return a table's definition with the real labels of its ENUM and SET columns."""

    def exact(column: re.Match[str]) -> str:
        if not _DOUBTFUL.search(column["value"]):
            return column[0]
        count = len(re.findall(_STRING, column["value"]))
        numbers = (index + 1 if column["kind"] == "enum" else 1 << index for index in range(count))
        steps = "".join(f"SET label = {number}; SELECT HEX(label); " for number in numbers)
        labels = query(f"BEGIN NOT ATOMIC DECLARE label TYPE OF {table}.{column['name']}; {steps}END")
        return _with(column, ",".join(f"X'{label}'" for label in labels))

    return _LABELS.sub(exact, definition)


def in_cluster_zone(definition: str, query: Query, *settings: str) -> str:
    """Return the statement that creates a table, which was read in UTC, equally on all members of a cluster.

    Galera does not replicate a session's time zone, so the statement has to set it. That must be the
    cluster's own zone, because an applier keeps it for everybody's later DDL.
    """
    (zone,) = query("SELECT QUOTE(@@global.time_zone)")
    local = {}
    for time in _TIME.finditer(definition):
        converted = f"CONVERT_TZ({time['value']}, '+00:00', {zone})"
        is_unique = f"CONVERT_TZ({converted}, {zone}, '+00:00') = {time['value']}"
        (local[time["value"]],) = query(f"SELECT IF({is_unique}, QUOTE({converted}), '')")
    if all(local.values()):
        definition = _TIME.sub(lambda time: _with(time, local[time["value"]]), definition)
    else:  # only UTC can name a time in the hour that repeats when daylight saving time ends
        zone = "'+00:00'"
    return f"SET STATEMENT {', '.join([f'time_zone = {zone}', *settings])} FOR {definition}"
