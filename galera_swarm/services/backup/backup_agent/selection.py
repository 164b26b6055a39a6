"""Selects the transactions of the archived binary log that a restore replays.

Foreign transactions came by asynchronous replication, and keep their source's GTIDs. All members log them and
the cluster's own in one order. So a foreign transaction is placed by the cluster's transaction before it. Its
own number only matters between two of those, where files overlap.

A transaction carries its session's time, which `SET timestamp` or another server's clock can make anything.
One whose time cannot be true is placed by its neighbours, and by when its file was last written.

That time is the start of a statement, and not its commit. A transaction that committed in a later second
follows a tick (ticks.py), but no tick can pass DDL.
"""

from collections.abc import Iterator, Sequence

from galera_swarm.services.agent_common.gtid import Gtid, number_in, position_of

from . import binlog
from .errors import BackupError, ReplayError
from .plan import APPLY_LAG, NEWEST, Target, utc_text

#: Seconds by which the members' clocks may differ.
_SKEW = 5


class Selection:
    """Selects transactions file by file, from a backup up to one target after another."""

    def __init__(self, gtid: Gtid, foreign: Sequence[Gtid] = ()) -> None:
        """Start from the backup's position, which is `gtid` and `foreign`."""
        self.position = position_of([*foreign, gtid])
        self.last = gtid
        """The last selected transaction of any domain."""
        self.time = 0
        """When `last` was committed, at the latest; 0 while it is the backup's."""
        self._latest = self._closed = 0
        """The latest credible time of a selected transaction, and the end of the files that were read."""
        self._domain, self._target, self._is_stopped = gtid.domain, NEWEST, False
        self._recent = {(other.domain, other.server): other.number for other in foreign}
        """The highest numbers among the data's foreign transactions that follow `reached`."""

    @property
    def reached(self) -> Gtid:
        """Return the cluster's last selected transaction."""
        return self.position[self._domain]

    @property
    def is_done(self) -> bool:
        """Return whether the target is reached."""
        gtid = self._target.gtid
        if self._is_stopped or gtid is None:
            return self._is_stopped
        if gtid.domain == self._domain:
            return self._target.is_within(self.position)
        return self.position.get(gtid.domain) == gtid

    def aim(self, target: Target) -> None:
        """Sets the next target, which must not precede what is already selected."""
        self._target, self._is_stopped = target, False

    def select(self, data: binlog.Bytes, local: int | None, closed: int = 1 << 32) -> list[binlog.Span]:
        """Return the byte ranges of the next file to replay. Raises BackupError after a gap.

        local: the domain of the logging member's unreplicated writes. Where that is unknown, only the
        cluster's domain is replayed. closed: when the file was last written.
        """
        if self.is_done:
            return []
        moment, spans, unplaced = self._target.moment, list[binlog.Span](), list[binlog.Transaction]()
        for transaction in self._new(data, local):
            if moment is not None and closed > moment and not self._is_credible(transaction, closed):
                unplaced.append(transaction)
                continue
            if (moment is None or self._is_credible(transaction, closed)) and self._is_beyond(transaction):
                self._is_stopped = True
                break
            while unplaced:
                self._take(unplaced.pop(0), spans, closed)
            self._refuse_unfinished(transaction)
            self._take(transaction, spans, closed)
            if self.is_done:
                break
        if unplaced and moment is not None:
            self._stop_before(unplaced, moment)
        self._closed = max(self._closed, closed)
        return spans

    def _new(self, data: binlog.Bytes, local: int | None) -> Iterator[binlog.Transaction]:
        """Yield the file's transactions that are not in the data yet."""
        seen, reached = binlog.head(data, self._domain).before(self._domain) or 0, self.reached.number
        if seen > reached:
            message = f"transactions {reached + 1} to {seen} are missing from the archived binary log"
            raise ReplayError(message)
        has_begun = False
        for transaction in binlog.transactions(data):
            domain, server, number = transaction.gtid
            if domain == self._domain:
                seen = number
                is_new = number > self.reached.number
            elif local is None or domain == local:
                is_new = False
            else:
                is_new = has_begun or (seen >= reached and number > self._recent.get((domain, server), 0))
            if is_new:
                has_begun = True
                yield transaction

    def _is_credible(self, transaction: binlog.Transaction, closed: int) -> bool:
        """Return whether its time is plausible.

        A replicated transaction keeps its source's time, however old.
        """
        return transaction.time <= closed + _SKEW and (
            transaction.time >= self._latest - APPLY_LAG or transaction.gtid.domain != self._domain
        )

    def _stop_before(self, unplaced: Sequence[binlog.Transaction], moment: int) -> None:
        """Stops before transactions of unknown time. Raises BackupError unless their file began later."""
        if self._closed <= moment:
            message = (
                f"{utc_text(moment)} is ambiguous: {unplaced[0].gtid} was committed about then, but its"
                f" session's time was {utc_text(unplaced[0].time)}. Use --to {self.last} to stop before it,"
                f" or --to {unplaced[-1].gtid} to include it"
            )
            raise BackupError(message)
        self._is_stopped = True

    def _refuse_unfinished(self, transaction: binlog.Transaction) -> None:
        """Raises BackupError for DDL that was running at the target time.

        The writer may have completed it earlier than the member that logged it, so either choice could be
        wrong. The duration of replicated DDL includes the replication's lag, and says nothing.
        """
        moment, ended = self._target.moment, transaction.time + transaction.duration
        is_own = transaction.gtid.domain == self._domain
        if moment is not None and is_own and transaction.time <= moment < ended:
            message = (
                f"{utc_text(moment)} is ambiguous: the schema change {transaction.gtid} ran from"
                f" {utc_text(transaction.time)} to {utc_text(ended)}. Use --to {self.last} to stop before it,"
                f" or --to {transaction.gtid} to include it"
            )
            raise BackupError(message)

    def _take(self, transaction: binlog.Transaction, spans: list[binlog.Span], closed: int) -> None:
        gtid = self.position[transaction.gtid.domain] = self.last = transaction.gtid
        if self._is_credible(transaction, closed):
            self.time = self._latest = max(self._latest, transaction.time)
        else:
            self.time = closed
        if gtid.domain == self._domain:
            self._recent.clear()
        else:
            self._recent[gtid.domain, gtid.server] = gtid.number
        _extend(spans, transaction.spans)

    def _is_beyond(self, transaction: binlog.Transaction) -> bool:
        """Return whether the transaction is past the target. Raises BackupError if the log lacks that."""
        target, (domain, server, number) = self._target, transaction.gtid
        if target.gtid is None:
            return target.moment is not None and transaction.time > target.moment
        if target.gtid.domain == self._domain == domain:
            return number > target.gtid.number
        if target.gtid.domain == self._domain:
            is_past = self.reached.number >= target.gtid.number
            return is_past and number > number_in(position_of(target.foreign), domain)
        if (domain, server) == (target.gtid.domain, target.gtid.server) and number > target.gtid.number:
            message = (
                f"the transaction {target.gtid} was not replicated to this cluster: the next one is"
                f" {transaction.gtid}, and --to {self.last} stops just before that"
            )
            raise BackupError(message)
        return False


def _extend(spans: list[binlog.Span], more: list[binlog.Span]) -> None:
    for start, end in more:
        if spans and spans[-1][1] == start:
            spans[-1] = (spans[-1][0], end)
        else:
            spans.append((start, end))
