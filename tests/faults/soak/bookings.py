"""Clients that sell seats and read their own sales, and record what one MariaDB server would never do.

A new writer can only be wrong if it has a backlog, so one client leaves a backlog whenever the role may move.
"""

import itertools
import select
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Any

import pymysql

from providers.galera.sql import rows
from tests.e2e.ledger import Endpoint, ask, connect

_TIMEOUT_SECONDS, _PACE = 15, 0.3
#: The table has no key, so the other members scan it for each row. The writer needs a moment, and they need
#: longer than it takes to evict a silent member.
_BACKLOG, _BACKLOG_ROWS = "UPDATE booking.batch SET n = n + 1", 8000
#: An ordinary account, since root can write on a member that is not the writer.
_USER, _PASSWORD = "booking", "B00king-word"
_SCHEMA = (
    "CREATE DATABASE IF NOT EXISTS booking",
    "CREATE TABLE IF NOT EXISTS booking.shows (id INT PRIMARY KEY)",
    "INSERT IGNORE INTO booking.shows VALUES (1)",
    "CREATE TABLE IF NOT EXISTS booking.seats (id SERIAL PRIMARY KEY, seat INT, KEY (seat))",
    "CREATE TABLE IF NOT EXISTS booking.batch (id INT, n INT)",
    f"INSERT INTO booking.batch SELECT seq, 0 FROM booking.seq_1_to_{_BACKLOG_ROWS}"
    " WHERE NOT EXISTS (SELECT 1 FROM booking.batch)",
    f"CREATE USER IF NOT EXISTS {_USER} IDENTIFIED BY '{_PASSWORD}'",
    f"GRANT SELECT, INSERT, UPDATE ON booking.* TO {_USER}",
)
_LAST_SEAT = "SELECT COALESCE(MAX(seat), 0), @@wsrep_node_name FROM booking.seats"


class Bookings:
    """Three sellers.

    findings: the first seat that was sold twice ("sale"), and the first read that missed a sale, by its port.
    writer: the member that sold the latest seat. changes: each new writer, and whether a backlog was still
    unapplied at the former writer's last sale.
    """

    def __init__(self, writers: Sequence[Endpoint], readers: Sequence[Endpoint], password: str) -> None:
        self.findings: dict[str, str] = {}
        self.sellers: dict[int, str] = {}
        self.writer = ""
        self.changes: list[tuple[str, bool]] = []
        self._writers, self._readers = itertools.cycle(writers), itertools.cycle(readers)
        self._password, self._ended, self._lock = password, threading.Event(), threading.Lock()
        self._failing, self._has_backlog = "", threading.Event()
        # The seat that was sold with the latest backlog, and the latest that was read on another member.
        self._backlog_seat = self._applied_seat = 0
        self._latest_seat, self._was_behind = 0, False

    @contextmanager
    def running(self) -> Iterator[None]:
        endpoint = next(self._writers)
        for statement in _SCHEMA:
            ask(endpoint, self._password, statement, 120)
        work = (self._keep_selling, self._keep_selling, self._leave_backlogs)
        with ThreadPoolExecutor() as pool:
            clients = [pool.submit(self._reconnecting, each) for each in work]
            try:
                yield
            finally:
                self._ended.set()
        for client in clients:
            client.result()

    @contextmanager
    def failing_writer(self) -> Iterator[None]:
        """Keep the other members behind the present writer, which is to fail during the block.

        Nothing commits during DDL, which must not be over before the block. So the wait is short.
        """
        self._has_backlog.clear()
        self._failing = self.writer
        self._has_backlog.wait(2)
        try:
            yield
        finally:
            self._failing = ""

    def _reconnecting(self, work: Callable[[], None]) -> None:
        while not self._ended.wait(_PACE):
            with suppress(pymysql.Error, OSError):
                work()

    def _keep_selling(self) -> None:
        with _session(next(self._writers)) as writer, _session(next(self._readers)) as reader:
            while not self._ended.wait(_PACE):
                seat, seller = self._sell(writer)
                for port, session in (("reader", reader), ("writer", writer)):
                    ((last, member),) = rows(session, _LAST_SEAT)
                    self._check_read(port, member, last, seat)
                    if member != seller:
                        self._applied_seat = last

    def _check_read(self, port: str, member: str, last: int, sold: int) -> None:
        if last < sold:
            self.findings.setdefault(port, f"the {port} port missed seat {sold} on {member}")

    def _leave_backlogs(self) -> None:
        """A handover closes the idle session, and waits for the other, which is always in a transaction.

        The first sale comes at once, since the other sellers may still be waiting for a read.
        """
        endpoint = next(self._writers)
        with _session(endpoint) as idle, _session(endpoint) as writer:
            _, member = self._sell(writer)
            while not self._ended.is_set():
                rows(writer, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
                if select.select([idle._sock], [], [], 0.1)[0]:
                    self._sell(writer, with_backlog=True)
                    return
                is_due = not self._has_backlog.is_set() or self._applied_seat >= self._backlog_seat
                if is_due and self._failing == member:
                    self._sell(writer, with_backlog=True)
                    self._has_backlog.set()

    def _sell(self, writer: Any, *, with_backlog: bool = False) -> tuple[int, str]:
        """Return the seat, and the member that sold it.

        Its read is checked at once, since its commit waits for a backlog, and may time out.
        """
        sold = self._latest_seat
        rows(writer, "BEGIN")
        rows(writer, "SELECT id FROM booking.shows FOR UPDATE")
        ((last, member),) = rows(writer, _LAST_SEAT)
        self._check_read("writer", member, last, sold)
        seat = int(last) + 1
        rows(writer, "INSERT INTO booking.seats (seat) VALUES (%s)", seat)
        if with_backlog:
            rows(writer, _BACKLOG)
        rows(writer, "COMMIT")
        with self._lock:
            if seat in self.sellers:
                self.findings.setdefault(
                    "sale", f"seat {seat} was sold by {self.sellers[seat]} and again by {member}"
                )
            if self.writer not in ("", member):
                self.changes.append((member, self._was_behind))
            self.sellers[seat] = self.writer = member
            self._latest_seat = max(self._latest_seat, seat)
            if with_backlog:
                self._backlog_seat = seat
            self._was_behind = self._applied_seat < self._backlog_seat
        return seat, member


def _session(endpoint: Endpoint) -> Any:
    return connect(endpoint, _PASSWORD, user=_USER, seconds=_TIMEOUT_SECONDS)
