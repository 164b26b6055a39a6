"""Clients that sell seats and read their own sales, and record what one MariaDB server would never do."""

import itertools
import threading
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import pymysql

from providers.galera.sql import rows
from tests.e2e.ledger import Endpoint, ask, connect

_TIMEOUT_SECONDS, _PACE = 15, 0.3
#: An ordinary account, since root can write on a member that is not the writer.
_USER, _PASSWORD = "booking", "B00king-word"
_SCHEMA = (
    "CREATE DATABASE IF NOT EXISTS booking",
    "CREATE TABLE IF NOT EXISTS booking.shows (id INT PRIMARY KEY)",
    "INSERT IGNORE INTO booking.shows VALUES (1)",
    "CREATE TABLE IF NOT EXISTS booking.seats (id SERIAL PRIMARY KEY, seat INT, KEY (seat))",
    f"CREATE USER IF NOT EXISTS {_USER} IDENTIFIED BY '{_PASSWORD}'",
    f"GRANT SELECT, INSERT, UPDATE ON booking.* TO {_USER}",
)
_LAST_SEAT = "SELECT COALESCE(MAX(seat), 0), @@wsrep_node_name FROM booking.seats"


class Bookings:
    """Two sellers. `findings` has each seat that was sold twice, and each read that missed a sale."""

    def __init__(self, writers: Sequence[Endpoint], readers: Sequence[Endpoint], password: str) -> None:
        self.findings: list[str] = []
        self.sellers: dict[int, str] = {}
        self._writers, self._readers = itertools.cycle(writers), itertools.cycle(readers)
        self._password, self._ended = password, threading.Event()

    @contextmanager
    def running(self) -> Iterator[None]:
        endpoint = next(self._writers)
        for statement in _SCHEMA:
            ask(endpoint, self._password, statement, 120)
        with ThreadPoolExecutor() as pool:
            clients = [pool.submit(self._keep_selling) for _ in range(2)]
            try:
                yield
            finally:
                self._ended.set()
        for client in clients:
            client.result()

    def _keep_selling(self) -> None:
        while not self._ended.wait(_PACE):
            with (
                suppress(pymysql.Error, OSError),
                connect(next(self._writers), _PASSWORD, user=_USER, seconds=_TIMEOUT_SECONDS) as writer,
                connect(next(self._readers), _PASSWORD, user=_USER, seconds=_TIMEOUT_SECONDS) as reader,
            ):
                while not self._ended.wait(_PACE):
                    seat = self._sell(writer)
                    for port, session in (("reader", reader), ("writer", writer)):
                        ((last, member),) = rows(session, _LAST_SEAT)
                        if last < seat:
                            self.findings.append(f"the {port} port missed seat {seat} on {member}")

    def _sell(self, writer: pymysql.Connection[pymysql.cursors.Cursor]) -> int:
        rows(writer, "BEGIN")
        rows(writer, "SELECT id FROM booking.shows FOR UPDATE")
        ((last, member),) = rows(writer, _LAST_SEAT)
        seat = int(last) + 1
        rows(writer, "INSERT INTO booking.seats (seat) VALUES (%s)", seat)
        rows(writer, "COMMIT")
        if seat in self.sellers:
            self.findings.append(f"seat {seat} was sold by {self.sellers[seat]} and again by {member}")
        self.sellers[seat] = member
        return seat
