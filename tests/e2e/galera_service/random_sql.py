"""Random DDL and DML by seed, and everything that a client can see of the result."""

import random
import re
from collections.abc import Callable
from typing import Any

SCHEMA = "dice"
#: Texts that a client or a tool between two servers is likely to alter.
TEXTS = (
    "line\r\nend",
    "tab\there",
    "nul\0byte",
    "back\\slash",
    "qu'ote\"s",
    "; DELIMITER //",
    "/* no */ -- #",
    "Zoë 😀",
)
NAMES = (
    "plain",
    "Plain",
    "with space",
    "back`tick",
    "new\nline",
    "dot.ted",
    "größe",
    "back\\slash",
    "it's",
    "表",
)
_COLUMNS = (
    *("BIGINT UNSIGNED", "DOUBLE", "DECIMAL(30, 10)", "VARCHAR(200) CHARSET utf8mb4", "BLOB", "BIT(40)"),
    *("TEXT CHARSET latin1", "TIMESTAMP(6) NULL DEFAULT '2020-02-02 02:02:02'", "CHAR(30) CHARSET utf16"),
)
_KINDS = ("", "", "WITH SYSTEM VERSIONING", "PARTITION BY HASH (id) PARTITIONS 2", "ROW_FORMAT=COMPACT")


def quoted(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def rows(connection: Any, statement: str) -> list[tuple[Any, ...]]:
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return list(cursor.fetchall())


class Dice:
    """Makes statements that the server accepts."""

    def __init__(self, connection: Any, seed: int) -> None:
        self._connection, self._random, self._serial = connection, random.Random(seed), 0  # noqa: S311
        self._tables: dict[str, list[str]] = {}
        self._versioned: set[str] = set()
        for statement in (f"CREATE OR REPLACE DATABASE {SCHEMA}", f"USE {SCHEMA}", "SET sql_mode = ''"):
            rows(connection, statement)

    def roll(self) -> None:
        """Run one random statement or transaction."""
        self._serial += 1
        steps: list[Callable[[str], list[str]]] = [
            *(self._insert, self._insert, self._insert, self._update, self._delete, self._transaction),
            *(self._alter, self._program, self._rearrange),
        ]
        free = [name for name in NAMES if name not in self._tables]
        if not self._tables or (free and self._random.random() < 0.15):
            statements = self._create(self._random.choice(free))
        else:
            statements = self._random.choice(steps)(self._random.choice(list(self._tables)))
        for statement in statements:
            rows(self._connection, statement)

    def _text(self, *, without: str = "") -> str:
        """Raw in the statement: only quote and backslash are escaped."""
        text = "".join(
            character for character in "".join(self._random.sample(TEXTS, 2)) if character not in without
        )
        return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'"

    def _value(self) -> str:
        random_bytes = f"TO_BASE64(X'{self._random.randbytes(20).hex()}')"
        return self._random.choice([self._text(), random_bytes, "NULL", "RAND() * 1e9", "NOW(6)", "UUID()"])

    def _create(self, name: str) -> list[str]:
        kinds, kind = self._random.sample(_COLUMNS, 3), self._random.choice(_KINDS)
        self._tables[name] = ["a", "b", "c"]
        self._versioned = self._versioned | {name} if "VERSIONING" in kind else self._versioned - {name}
        columns = ", ".join(f"{column} {kind}" for column, kind in zip("abc", kinds, strict=True))
        comment = self._text(without="\0😀")
        return [
            f"CREATE TABLE {quoted(name)} (id INT AUTO_INCREMENT PRIMARY KEY, {columns}) COMMENT"
            f" {comment} {kind}"
        ]

    def _insert(self, name: str) -> list[str]:
        columns = self._tables[name]
        values = (f"({', '.join(self._value() for _ in columns)})" for _ in range(self._random.randint(1, 9)))
        return [f"INSERT INTO {quoted(name)} ({', '.join(columns)}) VALUES {', '.join(values)}"]

    def _update(self, name: str) -> list[str]:
        column = self._random.choice(self._tables[name])
        return [f"UPDATE {quoted(name)} SET {column} = {self._value()} WHERE RAND() < 0.6"]

    def _delete(self, name: str) -> list[str]:
        return [f"DELETE FROM {quoted(name)} WHERE RAND() < 0.3"]

    def _transaction(self, name: str) -> list[str]:
        undone = ["SAVEPOINT s", *self._delete(name), "ROLLBACK TO s"]
        return [
            "BEGIN",
            *self._insert(name),
            *undone,
            *self._update(name),
            self._random.choice(["COMMIT", "ROLLBACK"]),
        ]

    def _alter(self, name: str) -> list[str]:
        column, default = f"c{self._serial}", self._text(without="😀")
        self._tables[name].append(column)
        added = f"ADD {column} VARCHAR(60) CHARSET utf8mb4 DEFAULT {default}, ADD INDEX ({column})"
        return ["SET system_versioning_alter_history = KEEP", f"ALTER TABLE {quoted(name)} {added}"]

    def _program(self, name: str) -> list[str]:
        body, new = f"\r\n/* kept */ {self._text()} -- too\r\n", f"p{self._serial}"
        return [
            self._random.choice(
                [
                    f"CREATE FUNCTION {new}() RETURNS BLOB RETURN CONCAT({body}, UUID())",
                    f"CREATE PROCEDURE {new}() BEGIN SELECT {body}; SELECT 2; END",
                    f"CREATE VIEW {new} AS SELECT {body} AS v",
                    f"CREATE SEQUENCE {new} START WITH {self._serial} NOCACHE",
                    f"CREATE TRIGGER {new} BEFORE INSERT ON {quoted(name)} FOR EACH ROW SET NEW.a ="
                    f" CONCAT({body})",
                ]
            )
        ]

    def _rearrange(self, name: str) -> list[str]:
        free = [candidate for candidate in NAMES if candidate not in self._tables]
        if name not in self._versioned and self._random.random() < 0.3:
            return [f"TRUNCATE TABLE {quoted(name)}"]
        columns = self._tables.pop(name)
        if not free or name in self._versioned or self._random.random() < 0.3:
            return [f"DROP TABLE {quoted(name)}"]
        self._tables[free[0]] = columns
        self._versioned.discard(free[0])
        return [f"RENAME TABLE {quoted(name)} TO {quoted(free[0])}"]


def everything(connection: Any) -> dict[str, object]:
    """Return all definitions and rows, with their history.

    A member's next AUTO_INCREMENT depends on its place in the view.
    """
    rows(connection, "SET time_zone = '+00:00'")
    rows(connection, f"USE {SCHEMA}")
    found: dict[str, object] = {}
    for name, kind in rows(connection, f"SHOW FULL TABLES FROM {SCHEMA}"):
        table = f"{SCHEMA}.{quoted(name)}"
        definition = rows(connection, f"SHOW CREATE TABLE {table}")[0][1]
        found[f"definition of {name}"] = re.sub(r" AUTO_INCREMENT=\d+", "", definition)
        every = (
            f"*, row_start, row_end FROM {table} FOR SYSTEM_TIME ALL"
            if kind == "SYSTEM VERSIONED"
            else f"* FROM {table}"
        )
        found[f"rows of {name}"] = sorted(map(repr, rows(connection, f"SELECT {every}")))
    for statement in (
        f"SELECT name, type, body, definer, sql_mode FROM mysql.proc WHERE db = '{SCHEMA}'",
        "SELECT trigger_name, HEX(action_statement), event_object_table FROM information_schema.triggers"
        f" WHERE trigger_schema = '{SCHEMA}'",
    ):
        found |= {row[0]: row[1:] for row in rows(connection, statement)}
    return found
