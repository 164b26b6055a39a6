"""`top-queries`: the statements that took the most time, summed over the members' performance_schema."""

import sys
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from galera_swarm.cli.client.member_sql import member_sql
from galera_swarm.cli.client.members import SSH_SECONDS, Member, members_of
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.progress import duration
from galera_swarm.workstation.terminal.layout import Part, Table
from providers.galera.errors import GaleraError
from providers.galera.sql import rows
from providers.ssh import SshError, connect

_DIGESTS = """
SELECT SCHEMA_NAME, DIGEST, DIGEST_TEXT, SUM_TIMER_WAIT, COUNT_STAR, SUM_ROWS_EXAMINED
FROM performance_schema.events_statements_summary_by_digest
"""
#: The dashboard leaves these out too (mysqld_exporter's query). The stack's own checks use no database.
_NOT_THE_USERS = (None, "mysql", "performance_schema", "information_schema")
_OTHERS = "(statements that did not fit into performance_schema_digests_size)"
_PICOSECONDS = 1e12

#: Picoseconds, calls and examined rows, by database, digest and normalised text.
Counts = Mapping[tuple[str | None, str | None, str], tuple[int, int, int]]


@dataclass(frozen=True, kw_only=True)
class Query:
    """All executions of statements that differ only in their values."""

    database: str | None
    text: str
    seconds: float
    calls: int
    rows_examined: int


def top_queries(
    outputs: Outputs, password: str, *, seconds: int, everything: bool
) -> tuple[list[Query], list[str]]:
    """Return the queries, slowest first, and the members that are left out. Raises OperationError.

    The counts cover the next `seconds`, or if that is 0, the time since each member started.
    """
    before, unread_before = _read_all(outputs, password) if seconds else ({}, {})
    if seconds:
        print(f"Measuring for {seconds} s …", file=sys.stderr)
        time.sleep(seconds)
    after, unread = _read_all(outputs, password)
    measured = [
        (before.get(name, {}), counts) for name, counts in after.items() if name in before or not seconds
    ]
    missing = [f"{name} is left out: {reason}" for name, reason in (unread_before | unread).items()]
    return ranked(measured, everything=everything), missing


def ranked(members: Sequence[tuple[Counts, Counts]], *, everything: bool) -> list[Query]:
    """Return what was added between two readings of each member, summed."""
    sums: dict[tuple[str | None, str | None, str], list[int]] = {}
    for before, after in members:
        for key, counts in after.items():
            earlier = before.get(key, (0, 0, 0))
            if counts[1] < earlier[1]:  # the member has restarted
                earlier = (0, 0, 0)
            total = sums.setdefault(key, [0, 0, 0])
            total[:] = (so_far + now - then for so_far, now, then in zip(total, counts, earlier, strict=True))
    found = [
        Query(database=database, text=text, seconds=taken / _PICOSECONDS, calls=calls, rows_examined=examined)
        for (database, digest, text), (taken, calls, examined) in sums.items()
        if calls and (everything or digest is None or database not in _NOT_THE_USERS)
    ]
    return sorted(found, key=lambda query: -query.seconds)


def table(queries: Sequence[Query], limit: int) -> Part:
    """Return the first `limit` queries as a table."""
    if not queries:
        return "No statement was recorded in a database of yours. --all also shows sessions without one."
    whole = sum(query.seconds for query in queries) or 1.0
    numbers = {"TOTAL": 12, "SHARE": 5, "CALLS": 9, "MEAN": 9, "ROWS/CALL": 9}
    optional = ("CALLS", "DATABASE", "MEAN", "SHARE", "ROWS/CALL")
    listed = Table(
        *numbers, "DATABASE", "QUERY", right=list(numbers), widths=numbers, wrapped="QUERY", optional=optional
    )
    for query in queries[:limit]:
        total = (_time(query.seconds), f"{query.seconds / whole:.1%}", str(query.calls))
        each = (_time(query.seconds / query.calls), str(query.rows_examined // query.calls))
        listed.add_row(*total, *each, printable(query.database or "-"), printable(query.text))
    return listed


def document(queries: Sequence[Query], limit: int) -> dict[str, Any]:
    """Return the first `limit` queries as JSON (docs/reference/json.md)."""
    listed = [
        {
            "database": query.database,
            "query": query.text,
            "seconds": query.seconds,
            "calls": query.calls,
            "rowsExamined": query.rows_examined,
        }
        for query in queries[:limit]
    ]
    return {"format": 1, "queries": listed}


def _time(seconds: float) -> str:
    return f"{seconds * 1000:.2f} ms" if seconds < 1 else duration(seconds)


def _read_all(outputs: Outputs, password: str) -> tuple[dict[str, Counts], dict[str, str]]:
    """Return the counts of each member that can be read, and the reason for each other member."""
    members = members_of(outputs)
    with ThreadPoolExecutor(max_workers=len(members)) as pool:
        answers = list(pool.map(lambda member: _read(member, outputs, password), members))
    if all(answer is None for answer in answers):
        message = (
            "query statistics are off; set database.queryStatistics: true and run `galera-swarm up`, which"
            " restarts the members one at a time"
        )
        raise OperationError(message)
    found, unread = {}, {}
    for member, answer in zip(members, answers, strict=True):
        if answer is None or isinstance(answer, str):
            unread[member.name] = answer or "its statistics are off"
        else:
            found[member.name] = answer
    if not found:
        message = f"no member could be read ({'; '.join(unread.values())}); see `galera-swarm status`"
        raise OperationError(message)
    return found, unread


def _read(member: Member, outputs: Outputs, password: str) -> Counts | str | None:
    """Return a member's counts, or why it does not answer, or None if it collects none."""
    try:
        with (
            connect(member.target, deadline_seconds=SSH_SECONDS) as server,
            member_sql(server, outputs, member.name, password) as client,
        ):
            if not int(
                rows(client, "SELECT @@performance_schema AND @@performance_schema_digests_size")[0][0]
            ):
                return None
            return {
                (database, digest, (text or _OTHERS).strip()): (int(taken), int(calls), int(examined))
                for database, digest, text, taken, calls, examined in rows(client, _DIGESTS)
            }
    except (SshError, GaleraError) as exc:
        return str(exc)
