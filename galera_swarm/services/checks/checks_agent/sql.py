"""Opens the checks' sessions on the members, and stores the progress of `cluster-checks` in a table."""

import pickle
import zlib
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, TypeVar

import pymysql

from galera_swarm.services.agent_common.login import AGENT_USER, EXTRA_PORT
from galera_swarm.services.agent_common.orders import CHECKS_TABLE
from galera_swarm.services.agent_common.session import open_session

if TYPE_CHECKING:
    Connection = pymysql.Connection[Any]
else:
    Connection = pymysql.Connection

S = TypeVar("S")
T = TypeVar("T")


@dataclass(frozen=True, kw_only=True)
class Login:
    """How to log in to the members.

    name: resolves to every member. authority: the CA that verifies them under that name, if any.
    """

    name: str
    password: str = field(repr=False)
    authority: str = ""

    def connect(self, address: str, seconds: float) -> Connection:
        """Open a session. `seconds` is the limit for each answer. Raises MySQLError."""
        return open_session(
            (address, EXTRA_PORT),
            AGENT_USER,
            self.password,
            self.authority,
            seconds,
            host=self.name,
            client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS,
        )


def rows(connection: Connection, statement: str, *values: object) -> list[tuple[Any, ...]]:
    """Return all rows of a statement. Without values, it is sent as it is."""
    with connection.cursor() as cursor:
        cursor.execute(statement, values or None)
        return list(cursor.fetchall())


class PackedRows:
    """A long result, compressed. It is fetched at once, since a statement keeps its locks until then."""

    def __init__(self, connection: Connection, statement: str) -> None:
        self._batches = []
        cursor = connection.cursor(pymysql.cursors.SSCursor)  # closing it would hide a lost connection
        cursor.execute(statement)
        while batch := cursor.fetchmany(500):
            self._batches.append(zlib.compress(pickle.dumps(batch), 1))

    def __iter__(self) -> Iterator[tuple[Any, ...]]:
        for batch in self._batches:
            yield from pickle.loads(zlib.decompress(batch))  # noqa: S301 - pickled above


def on_each(members: Mapping[str, S], work: Callable[[str, S], T]) -> dict[str, T]:
    """Do the work for all members at once."""
    pool = ThreadPoolExecutor(max_workers=len(members) or 1)
    try:
        return dict(zip(members, pool.map(work, members, members.values()), strict=True))
    finally:
        pool.shutdown(wait=False)  # after Ctrl-C, closing the sessions ends the threads


def load(connection: Connection, name: str) -> str | None:
    """Return what `store` has stored under that name."""
    found = _has_table(connection) and rows(
        connection, f"SELECT value FROM {CHECKS_TABLE} WHERE name = %s", name
    )
    return str(found[0][0]) if found else None


def _has_table(connection: Connection) -> bool:
    return bool(rows(connection, "SHOW TABLES FROM mysql LIKE 'galera_swarm_checks'"))


def store(connection: Connection, name: str, value: str) -> None:
    """Commit a row. The table is created when it is missing, as after the restore of an older backup."""
    if not _has_table(connection):
        columns = "name VARCHAR(100) PRIMARY KEY, value LONGTEXT NOT NULL"
        rows(
            connection,
            f"CREATE TABLE IF NOT EXISTS {CHECKS_TABLE} ({columns}) ENGINE = InnoDB CHARSET = ascii",
        )
    rows(connection, f"REPLACE INTO {CHECKS_TABLE} VALUES (%s, %s)", name, value)
