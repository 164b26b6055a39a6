"""Tells which member answered the clients' DDL between two comparisons of schemas.

That is the writer, if it was the only one all that time. An operator can also run DDL on another member
alone, as in a rolling schema upgrade. Such a member has counted more statements than the writer, since
replicated DDL counts everywhere, and nothing is attributed then.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

from pymysql import MySQLError

from .samples import Sample
from .sql import Connection, rows
from .verdict import Observation

#: With wsrep_sync_wait, a member has applied what the writer had replicated. Events are switched locally.
_DDL = """SET STATEMENT wsrep_sync_wait = 1 FOR SELECT SUM(variable_value)
    FROM information_schema.global_status
    WHERE variable_name REGEXP '^COM_((ALTER|CREATE|DROP|RENAME)_(?!TEMPORARY|EVENT)|TRUNCATE)'"""


@dataclass(frozen=True, kw_only=True)
class Count:
    """The members' DDL statements at one moment. term: changes whenever another member becomes writable.

    leads: by Galera UUID, how many more statements than the writer a member has counted, at least and at
    most. The bounds differ if the writer began statements during the count.
    """

    term: int
    writer: str
    leads: Mapping[str, tuple[int, int]]


@dataclass(frozen=True)
class Origin:
    """writer: the member that answered all DDL between two counts, or nothing if that is unknown.

    ran_more: it has also counted statements that it did not replicate, whether they failed or not.
    """

    writer: str = ""
    ran_more: bool = False

    def of_definition(self, name: str, lacking: Collection[str]) -> str:
        """Return who is right about an object, which the members in `lacking` do not have.

        An operator may have begun on the writer, and go on with the others. That does not explain an object
        that only they have, nor a table that they lack, as after CREATE TABLE ... ENGINE=MyISAM SELECT.
        """
        is_explained = not self.ran_more or self.writer in lacking or (lacking and name.startswith("table "))
        return self.writer if is_explained else ""


def origin(before: Count | None, after: Count) -> Origin:
    if before is None or before.term != after.term or not after.leads.keys() <= before.leads.keys():
        return Origin()
    if any(least > before.leads[id_][1] for id_, (least, _) in after.leads.items()):
        return Origin()
    return Origin(after.writer, any(most < before.leads[id_][0] for id_, (_, most) in after.leads.items()))


def has_lost_rows(writer: str, seen: Observation) -> bool:
    """Return whether the writer lacks rows on which all others agree. DDL has only brought that to light."""
    own, others = seen.readings.get(writer), {row for name, row in seen.readings.items() if name != writer}
    return own is not None and len(others) == 1 and (own.rows or 0) < (others.pop().rows or 0)


class Origins:
    """tables: who answered the DDL on each table that waits for its comparison; nothing if unknown."""

    def __init__(self) -> None:
        self.tables: dict[str, str] = {}
        self._term = 0
        self._writable: list[str] = []
        self._last: Count | None = None

    def watch(self, samples: Mapping[str, Sample]) -> None:
        """Follow the writer. One sample without it, as of an overloaded member, ends no term."""
        writable = [sample.id for sample in samples.values() if sample.is_writable]
        if writable and writable != self._writable:
            self._term, self._writable = self._term + 1, writable

    def count(self, samples: Mapping[str, Sample], members: Mapping[str, Connection]) -> Count:
        if not (writer := only_writer(samples)):
            return Count(term=self._term, writer="", leads={})
        first = _counted(members[writer])
        others = {samples[name].id: _counted(session) for name, session in members.items() if name != writer}
        last = _counted(members[writer])
        leads = {id_: (count - last, count - first) for id_, count in others.items()}
        return Count(term=self._term, writer=writer, leads=leads)

    def since_last(
        self, count: Count, samples: Mapping[str, Sample], members: Mapping[str, Connection]
    ) -> Origin:
        """Return the origin of what a comparison has just seen. count: from just before that comparison."""
        last, self._last = self._last, count
        try:
            return origin(last, self.count(samples, members))
        except MySQLError:
            return Origin()

    def allow_local_ddl(self, member_id: str) -> None:
        """The agent itself has run a statement on that member alone."""
        if (last := self._last) and member_id in last.leads:
            least, most = last.leads[member_id]
            self._last = replace(last, leads={**last.leads, member_id: (least + 1, most + 1)})


def only_writer(samples: Mapping[str, Sample]) -> str:
    """Return the writer; nothing for a standby, during a handover, or if all members take writes."""
    writable = [name for name, sample in samples.items() if sample.is_writable]
    return writable[0] if len(writable) == 1 else ""


def _counted(session: Connection) -> int:
    return int(rows(session, _DDL)[0][0])
