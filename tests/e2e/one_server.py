"""Patterns that give other results on several writers than on one MariaDB server."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from providers.galera.sql import rows

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection


def lock_holders(sessions: Sequence[SqlConnection]) -> int:
    """Return how many sessions get the same named lock."""
    return sum(int(rows(session, "SELECT GET_LOCK('leader', 0)")[0][0]) for session in sessions)


def first_ids(sessions: Sequence[SqlConnection]) -> list[int]:
    """Return the IDs of a new table into which each session inserts a row."""
    rows(sessions[0], "CREATE TABLE numbered (id SERIAL PRIMARY KEY)")
    return [rows(session, "INSERT INTO numbered VALUES () RETURNING id")[0][0] for session in sessions]


def sold_seats(sessions: Sequence[SqlConnection], each: int) -> list[int]:
    """Let all sessions at once sell the next free seat under a row lock, and return the seats in order."""
    rows(sessions[0], "CREATE TABLE shows (id INT PRIMARY KEY)")
    rows(sessions[0], "CREATE TABLE seats (id SERIAL PRIMARY KEY, seat INT)")
    rows(sessions[0], "INSERT INTO shows VALUES (1)")

    def sell(session: SqlConnection) -> None:
        for _ in range(each):
            rows(session, "BEGIN")
            rows(session, "SELECT id FROM shows FOR UPDATE")
            ((seat,),) = rows(session, "SELECT COALESCE(MAX(seat), 0) + 1 FROM seats")
            rows(session, "INSERT INTO seats (seat) VALUES (%s)", seat)
            rows(session, "COMMIT")

    with ThreadPoolExecutor(len(sessions)) as pool:
        list(pool.map(sell, sessions))
    return [seat for (seat,) in rows(sessions[0], "SELECT seat FROM seats ORDER BY seat")]
