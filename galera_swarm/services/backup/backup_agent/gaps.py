"""Where the archived binary log lacks transactions, and which of a member's log files hold them.

Transactions are named by their GTID's sequence number. A timeline (`line`) is a history within which these
are unique. Foreign domains hold transactions that came by asynchronous replication.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import takewhile

from galera_swarm.services.agent_common.gtid import Gtid, without

from .binlog import Head
from .catalogue import Catalogue

_DAY = 86400


@dataclass(frozen=True)
class Gap:
    """A gap in a timeline: transactions after+1 to until are not archived, though later ones are."""

    line: str
    after: int
    until: int

    def __str__(self) -> str:
        return f"transactions {self.after + 1} to {self.until}"


@dataclass(frozen=True, kw_only=True)
class LogFile:
    """One of a member's binary log files. before: the last transaction before it; None if unknown.

    repeats: it starts with a number that an earlier file also has. Its server lost its last transactions in a
    crash and then received the same or different ones, so no earlier file leads into it.
    foreign: the position before it in foreign domains. is_first: no older file of the member has the
    transaction `before`. A log that began with an SST does not list earlier foreign domains.
    """

    name: str
    before: int | None
    repeats: bool = False
    foreign: tuple[Gtid, ...] = ()
    is_first: bool = False

    def is_after(self, number: int) -> bool:
        """Return whether anything that follows this transaction of the cluster may be in an earlier file."""
        return self.start is None or self.start > number

    @property
    def start(self) -> int | None:
        """Return the number of a transaction after which everything is in this file or a later one.

        That is `before`, or the next number if foreign transactions may have followed it in an earlier file.
        """
        return None if self.before is None else self.before + (self.is_first or bool(self.foreign))


def log_file(name: str, head: Head, domain: int, local: int) -> LogFile:
    """Describes a file by its first events."""
    listed, first = head.listed.get(domain), head.first.get(domain)
    repeats = bool(listed and first and first.number <= listed.number)
    return LogFile(
        name=name,
        before=head.before(domain),
        repeats=repeats,
        foreign=without(head.listed.values(), domain, local),
    )


def files_after(newest_first: Iterable[LogFile], number: int) -> list[LogFile]:
    """Return the files with the transactions after `number`, as far as the member has them, oldest first.

    Reads no further back than it has to, for a member may have a hundred thousand files, but at least to the
    one before the newest, which is still being written.
    """
    found: list[LogFile] = []
    for file in newest_first:
        before = file.before if file.before is not None or not found else found[-1].before
        found.append(replace(file, before=before))
        if file.repeats or (len(found) > 1 and not found[-1].is_after(number)):
            break
    return found[::-1]


def resumed_at(files: Sequence[LogFile]) -> int:
    """Return the index of the file that starts the next snapshot, once all files but the last are saved."""
    last = files[-1].before or 0
    return next((index for index in reversed(range(len(files))) if not files[index].is_after(last)), 0)


def gaps(catalogue: Catalogue, line: str, now: int) -> list[Gap]:
    """Return the gaps after the last day's backups, or else after the newest backup; the latest last."""
    backups = [backup for backup in catalogue.backups if backup.line == line]
    recent = list(takewhile(lambda backup: backup.at >= now - _DAY, reversed(backups))) or backups[-1:]
    if not recent:
        return []
    covered = sorted((log.first, log.last) for log in catalogue.logs if log.line == line)
    return [
        Gap(line, *interval) for interval in _uncovered(min(backup.gtid.number for backup in recent), covered)
    ]


def _uncovered(reached: int, covered: Sequence[tuple[int, int]]) -> Iterator[tuple[int, int]]:
    for first, last in covered:
        if first > reached:
            yield reached, first
        reached = max(reached, last)


def needs_backup(catalogue: Catalogue, gap: Gap) -> bool:
    """Return whether no backup follows the gap, so that the present cannot be restored."""
    return not any(
        backup.line == gap.line and backup.gtid.number >= gap.until for backup in catalogue.backups
    )
