"""Explains skipped GTIDs by counting DDL statements, for when no other member's log can (skips.py).

Every DDL statement takes a number, and is then either logged or skipped. If the members ran as many
statements as a round's files have skips and logged DDL, no number is left for an unlogged write of rows.
The count cannot distinguish DDL without effect from DDL with sql_log_bin=0.

A round is one pass of the archiver, from one rotation of the log to the next. A number is the sequence
number of a GTID.
"""

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.agent_common.events import GTID, STANDALONE

from . import binlog
from .skips import skips_in
from .sql import Client, SqlError

#: The DDL statements that a member has sent: all its write sets, less the committed and the failed
#: transactions.
_DDL = """SELECT SUM(IF(variable_name = 'WSREP_REPLICATED', 1, -1) * variable_value)
    FROM information_schema.global_status
    WHERE variable_name IN ('WSREP_REPLICATED', 'WSREP_LOCAL_COMMITS', 'WSREP_LOCAL_CERT_FAILURES');"""


class DdlCount:
    """Judges the files of each round once, so that a retry neither loses statements nor counts them twice."""

    def __init__(self) -> None:
        self.explained: set[str] = set()
        """The files that skip only the numbers of DDL."""
        self._members: Sequence[Client] = ()
        self._previous: dict[str, int] = {}
        self._current: dict[str, int] = {}
        self._open = ""

    def begin_round(self, members: Sequence[Client]) -> None:
        """Begin a round; call this before its marker.

        `members` are those whose statements count; none if the peers' logs can explain the skips.
        """
        self._members = members
        self._current = self._counts()

    def end_round(self, directory: Path, names: Sequence[str], domain: int) -> None:
        """End a round; call this after the log was rotated. `names` are all of the log's files."""
        closed = names[names.index(self._open) : -1] if self._open in names else []
        ran = sum(count - self._previous.get(name, count) for name, count in self._counts().items())
        self._previous, self._open = self._current, names[-1]
        self.explained = self.explained.intersection(names[:-1]).difference(closed)
        if ran > 0 and sum(_numbers_taken(directory / name, domain) for name in closed) <= ran:
            self.explained.update(closed)

    def _counts(self) -> dict[str, int]:
        found = {}
        for member in self._members:
            with suppress(SqlError):  # the lowest of several readings, since a running commit raises it
                found[member.name] = min(int(row[0]) for row in member.query(_DDL * 9))
        return found


def _numbers_taken(path: Path, domain: int) -> int:
    """Return how many numbers a file skips or gives to DDL."""
    with binlog.opened(path) as data:
        skips = skips_in(data, domain, binlog.head(data, domain).before(domain) or 0)
        heads = (binlog.gtid_at(data, start) for kind, start, _ in binlog.events(data) if kind == GTID)
        logged = sum(gtid.domain == domain for gtid, _, flags in heads if flags & STANDALONE)
    return logged + sum(skip.until - skip.after for skip in skips)
