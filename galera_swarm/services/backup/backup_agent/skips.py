"""Completes binary log files that skip GTIDs, before the backup agent archives them.

A member skips the number of a transaction that one of its own sessions wrote with sql_log_bin=0, and the
others log it. All members skip the number of a DDL statement that failed or did nothing. Another member's log
distinguishes the two. What it has goes into a copy of the file, which is archived in place of the original.

A `Skip` stands for the sequence numbers after+1 to until in the cluster's GTID domain.
"""

import os
import tempfile
from bisect import bisect_left
from collections.abc import Sequence
from math import inf
from pathlib import Path
from typing import IO, NamedTuple

from galera_swarm.services.agent_common.events import GTID

from . import binlog, peers
from .agent import Agent
from .catalogue import Skip
from .errors import BackupError
from .plan import APPLY_LAG
from .system import log_line, now

#: How long a file waits for a member whose log cannot be read or compared.
_RETRY_SECONDS = 45


class UndecidedError(BackupError):
    """Another member may have logged what this one has not."""


class Checked(NamedTuple):
    """A file to archive. start: it is complete only after this transaction. unknown: it may lack these."""

    path: Path
    start: int = 0
    unknown: Skip | None = None


def skips_in(data: binlog.Bytes, domain: int, before: int) -> dict[Skip, int]:
    """Return the numbers that a file skips, with the offset at which they belong."""
    found, time = {}, binlog.HEADER.unpack_from(data, len(binlog.MAGIC))[0] - APPLY_LAG
    for kind, start, _ in binlog.events(data):
        if kind == GTID:
            gtid, at, _ = binlog.gtid_at(data, start)
            if gtid.domain == domain:
                if gtid.number > before + 1:
                    found[Skip(before, gtid.number - 1, min(time, at - 1))] = start
                before, time = max(before, gtid.number), at - 1
    return found


class Borrowed:
    """What the other members have logged under skipped numbers. unknown: skips that no log explains."""

    def __init__(self, agent: Agent, domain: int, skips: Sequence[Skip], spool: IO[bytes]) -> None:
        """Read the other members' logs.

        `skips` are in order, and `spool` is a temporary file for the transactions.
        """
        self.unknown, self._skips, self._spool, self._domain = set(skips), skips, spool, domain
        self.found: dict[Skip, dict[int, binlog.Span]] = {}
        self.patience = 0.0
        """Seconds after the file was closed in which asking again may explain more."""
        agreement = peers.agreement(agent)
        for other in agent.cluster.others():
            if not self.unknown or agreement.get(other.name) is False:
                continue
            wanted, known = set(self.unknown), dict(self.found)
            try:
                for data in peers.files_between(agent, other, domain, min(wanted).after, max(wanted).until):
                    self._read(data)
            except (BackupError, OSError) as exc:
                log_line(f"the binary log of {other.name} cannot be read: {exc}")
                self.patience = max(self.patience, _RETRY_SECONDS)
            if other.name not in agreement:  # as during long DDL: it can only confirm that nothing is missing
                self.patience = max(self.patience, inf if wanted & set(self.found) else _RETRY_SECONDS)
                self.unknown, self.found = self.unknown | (wanted & set(self.found)), known
            self.found = {skip: spans for skip, spans in self.found.items() if skip not in self.unknown}

    def _read(self, data: binlog.Bytes) -> None:
        """Copy the skipped transactions from another member's file, and mark the skips that it explains."""
        for transaction in binlog.transactions(data):
            domain, _, number = transaction.gtid
            skip = self._skips[bisect_left(self._skips, (number,)) - 1]
            if domain == self._domain and skip.after < number <= skip.until and skip in self.unknown:
                start = self._spool.tell()
                binlog.copy(data, transaction.spans, self._spool)
                # Files come newest first, and after a crash the later use of a number counts.
                self.found.setdefault(skip, {}).setdefault(number, (start, self._spool.tell()))
        if (before := binlog.head(data, self._domain).before(self._domain)) is not None:
            self.unknown = {skip for skip in self.unknown if skip.after < before}

    def write(self, skip: Skip, file: IO[bytes]) -> None:
        """Writes a skip's transactions in order."""
        for _, (start, end) in sorted(self.found.get(skip, {}).items()):
            self._spool.seek(start)
            for at in range(start, end, binlog.CHUNK):
                file.write(self._spool.read(min(binlog.CHUNK, end - at)))


def check(agent: Agent, path: Path, domain: int, floor: int, directory: Path, *, is_ddl: bool) -> Checked:
    """Checks a closed file after the transaction `floor`.

    directory: for its copy, if it needs one. is_ddl: the count of DDL explains its skips (ddl_count.py).
    """
    with binlog.opened(path) as data:
        every = skips_in(data, domain, binlog.head(data, domain).before(domain) or 0)
        start = max((min(skip.until, floor) for skip in every if skip.after < floor), default=0)
        skips = {
            skip._replace(after=max(skip.after, floor)): at
            for skip, at in every.items()
            if skip.until > floor
        }
        if not skips or (is_ddl and not any(peers.agreement(agent).values())):
            return Checked(path, start)
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        with tempfile.TemporaryFile(dir=directory) as spool:
            borrowed = Borrowed(agent, domain, list(skips), spool)
            if borrowed.unknown and abs(now() - path.stat().st_mtime) < borrowed.patience:
                message = "the log skips transactions, and not all members could be asked for them"
                raise UndecidedError(message)
            if count := sum(map(len, borrowed.found.values())):
                log_line(f"archives {count} transactions that only other members have logged (sql_log_bin=0)")
                peers.require_space(directory, len(data) + spool.tell())
                closed, path, done = path.stat().st_mtime_ns, directory / path.name, 0
                with path.open("wb") as file:
                    for skip, offset in skips.items():
                        binlog.copy(data, [(done, offset)], file)
                        borrowed.write(skip, file)
                        done = offset
                    binlog.copy(data, [(done, len(data))], file)
                os.utime(path, ns=(closed, closed))
    unknown = sorted(borrowed.unknown)
    return Checked(path, start, unknown[0]._replace(until=unknown[-1].until) if unknown else None)


def is_followed_by_unlogged(agent: Agent, paths: Sequence[Path], domain: int, number: int) -> bool:
    """Return whether the next transaction is missing from these files, so that another member may have it."""
    for path in paths:
        with binlog.opened(path) as data, tempfile.TemporaryFile(dir=agent.config.backup_dir) as spool:
            skips = skips_in(data, domain, binlog.head(data, domain).before(domain) or 0)
            if following := [skip for skip in skips if skip.after == number]:
                borrowed = Borrowed(agent, domain, following, spool)
                return bool(borrowed.found or (borrowed.unknown and agent.cluster.others()))
    return False
