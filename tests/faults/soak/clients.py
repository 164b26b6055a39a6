"""The applications: they write through the load balancers, and record the answers."""

import itertools
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Any

import pymysql

from tests.e2e.balancer_clients import balancer_ports, writer_ports
from tests.e2e.ledger import Endpoint, connect
from tests.faults.soak.record import ACCOUNTS, Contents, Kind, Record, parties

TIMEOUT_SECONDS = 15
#: Seconds between the writes of each client. The two that transfer conflict with each other.
_PACES: list[tuple[Kind, float]] = [
    ("row", 0.1),
    ("transfer", 0.5),
    ("transfer", 0.5),
    ("large", 15),
    ("ddl", 20),
]
_DUMP_PACE = 30
#: Answers to COMMIT after which an application repeats the transaction: not ready, deadlock, read-only.
_REFUSALS = (1047, 1213, 1290)
_SCHEMA = (
    "CREATE DATABASE IF NOT EXISTS soak",
    "CREATE DATABASE IF NOT EXISTS soak_slow",
    "CREATE TABLE IF NOT EXISTS soak.entries (n INT PRIMARY KEY)",
    "CREATE TABLE IF NOT EXISTS soak.accounts (id INT PRIMARY KEY, balance BIGINT)",
    f"INSERT IGNORE INTO soak.accounts SELECT seq - 1, 0 FROM soak.seq_1_to_{ACCOUNTS}",
    "CREATE TABLE IF NOT EXISTS soak.bulk (id INT PRIMARY KEY, total BIGINT, padding TEXT)",
    "INSERT IGNORE INTO soak.bulk SELECT seq, 0, REPEAT(MD5(seq), 16) FROM soak.seq_1_to_2000",
    "CREATE TABLE IF NOT EXISTS soak.{table} (id INT PRIMARY KEY)",
    "CREATE TABLE IF NOT EXISTS soak_slow.{table} (id INT PRIMARY KEY)",
    "INSERT IGNORE INTO soak_slow.{table} SELECT seq FROM soak.seq_1_to_1000",
)


class Clients:
    """The clients of one round, which has its own tables for DDL."""

    def __init__(self, outputs: dict[str, Any], record: Record, number: int) -> None:
        self.record, self._table = record, f"round_{number}"
        self._password = outputs["databaseRootPassword"]
        self._writers = itertools.cycle(writer_ports(outputs))
        self._readers = itertools.cycle(balancer_ports(outputs, "reader"))
        self._ended = threading.Event()

    @contextmanager
    def running(self) -> Iterator[None]:
        with self._session(next(self._writers), 120) as cursor:
            for statement in _SCHEMA:
                cursor.execute(statement.format(table=self._table))
        with ThreadPoolExecutor(len(_PACES) + 1) as pool:
            clients = [pool.submit(self._reconnecting, self._keep_writing, *pace) for pace in _PACES]
            clients.append(pool.submit(self._reconnecting, self._keep_dumping))
            try:
                yield
            finally:
                self._ended.set()
        for client in clients:
            client.result()

    def alter_slowly(self) -> None:
        with suppress(pymysql.Error, OSError), self._session(next(self._writers), 120) as cursor:
            self._write(cursor, "long ddl")

    @contextmanager
    def dumping(self, endpoint: Endpoint, seconds: int = TIMEOUT_SECONDS) -> Iterator[None]:
        """Lock a member like `mariadb-dump --lock-all-tables`, so that it applies nothing in the block."""
        with self._session(endpoint, seconds) as cursor:
            cursor.execute("SET wsrep_sync_wait = 0")  # as the members set it for that program
            cursor.execute("FLUSH TABLES WITH READ LOCK")
            cursor.execute("SELECT * FROM soak.bulk")
            yield

    @contextmanager
    def _session(self, endpoint: Endpoint, seconds: int = TIMEOUT_SECONDS) -> Iterator[Any]:
        with connect(endpoint, self._password, seconds=seconds) as connection:
            yield connection.cursor()

    def _reconnecting(self, work: Callable[..., None], *arguments: object) -> None:
        while not self._ended.wait(0.5):
            with suppress(pymysql.Error, OSError):
                work(*arguments)

    def _keep_dumping(self) -> None:
        while not self._ended.wait(_DUMP_PACE):
            with self.dumping(next(self._readers)):
                self._ended.wait(1)

    def _keep_writing(self, kind: Kind, pace: float) -> None:
        with self._session(next(self._writers)) as cursor:
            while not self._ended.is_set():
                self._write(cursor, kind)
                self._ended.wait(pace)

    def _write(self, cursor: Any, kind: Kind) -> None:
        write = self.record.begin(kind)
        statements = self._statements(kind, write.number)
        for statement in statements:
            try:
                cursor.execute(statement)
            except (pymysql.Error, OSError) as error:
                is_refused = statement != statements[-1] or ("ddl" not in kind and error.args[0] in _REFUSALS)
                self.record.end(write, "refused" if is_refused else "unknown", str(error))
                raise
        self.record.end(write, "acknowledged")

    def _statements(self, kind: Kind, n: int) -> list[str]:
        entry, (source, target) = f"INSERT INTO soak.entries VALUES ({n})", parties(n)
        move = "UPDATE soak.accounts SET balance = balance + {} WHERE id = {}".format
        slow = "TEXT AS (SHA2(REPEAT(id, 1000000), 512)) STORED"
        return {
            "row": [entry],
            "transfer": ["BEGIN", move(-n, source), move(n, target), entry, "COMMIT"],
            "large": ["BEGIN", f"UPDATE soak.bulk SET total = total + {n}", entry, "COMMIT"],
            "ddl": [f"ALTER TABLE soak.{self._table} ADD c{n} INT"],
            "long ddl": [f"ALTER TABLE soak_slow.{self._table} ADD c{n} {slow}"],
        }[kind]


def contents(endpoint: Endpoint, password: str, database: str = "soak") -> Contents:
    """Return what a member has, once it has applied all that the cluster has committed."""
    with connect(endpoint, password, database, seconds=120) as connection, connection.cursor() as cursor:

        def column(query: str) -> list[int]:
            cursor.execute(query)
            return [int(value) for (value,) in cursor.fetchall()]

        cursor.execute("SET wsrep_sync_wait = 1")
        numbers = column("SELECT n FROM entries") + column(
            "SELECT SUBSTR(column_name, 2) FROM information_schema.columns"
            f" WHERE table_schema IN ('{database}', '{database}_slow') AND column_name RLIKE '^c[0-9]+$'"
        )
        balances = column("SELECT balance FROM accounts ORDER BY id")
        return Contents(frozenset(numbers), tuple(balances), frozenset(column("SELECT total FROM bulk")))
