"""Extracts the DDL statements from binary log files, for `galera-swarm backups --find` (search.py)."""

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from galera_swarm.services.agent_common.events import DDL, GTID, QUERY, QUERY_COMPRESSED, STANDALONE, read_query  # noqa: E501  # fmt: skip  # isort: skip
from galera_swarm.services.agent_common.gtid import Gtid
from galera_swarm.services.agent_common.masking import without_secrets

from . import binlog

_CHECKSUM_BYTES = 4
#: Transaction control, and what consistency checks run.
_HIDDEN = re.compile(
    r"(BEGIN|COMMIT|ROLLBACK|SAVEPOINT|XA)\b"
    r"|(DROP|CREATE) TABLE (IF (NOT )?EXISTS )?`?mysql`?\.`?galera_swarm_check\w+`?( \(| /\*|$)"
)


@dataclass(frozen=True, kw_only=True)
class Statement:
    """A logged statement. database: the session's default. text: on one line, without passwords.

    previous: the last transaction before it that a restore replays, if the files have one.
    """

    gtid: Gtid
    time: int
    database: str
    text: str
    previous: Gtid | None = None

    def matches(self, words: str) -> bool:
        """Return whether the statement has these words in this order, ignoring case and quotes."""
        text, at = self.text.lower().replace("`", ""), 0
        for word in words.lower().replace("`", "").split():
            within = word.removeprefix(f"{self.database.lower()}.")
            at = text.find(within, at)
            if at < 0:
                return False
            at += len(within)
        return True


def statements(files: Iterable[binlog.Bytes], is_replayed: Callable[[int], bool]) -> Iterator[Statement]:
    """Yield the DDL statements in consecutive files. is_replayed: whether a restore replays a GTID domain."""
    gtid, previous, last, time, checksum = None, None, None, 0, 0
    for data, (kind, start, end) in ((file, event) for file in files for event in binlog.events(file)):
        if kind == GTID:
            found, time, flags = binlog.gtid_at(data, start)
            previous, last = last, found if is_replayed(found.domain) else last
            gtid = found if flags & (STANDALONE | DDL) else None
        elif kind == binlog.FORMAT:
            checksum = _CHECKSUM_BYTES if data[end - _CHECKSUM_BYTES - 1] else 0
        elif gtid and kind in (QUERY, QUERY_COMPRESSED):
            query = read_query(data[start : end - checksum])
            text = without_secrets(query.text.decode(errors="backslashreplace"))
            if not _HIDDEN.match(text):
                database = query.database.decode(errors="backslashreplace")
                yield Statement(gtid=gtid, time=time, database=database, text=text, previous=previous)
