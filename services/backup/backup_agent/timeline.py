"""The GTID timeline, within which a GTID is unique. Its name is ID.DOMAIN[.MEMBER@START].SWITCH.

A restored cluster starts a new timeline. So does a cluster that was bootstrapped from before something in the
repository, as when all members crash and lose the newest data: a replay would otherwise mix the lost
transactions with later ones. To detect that, each snapshot is tagged with Galera's seqno and the last point
of the lineage (services/galera/lineage.sh).

After such a crash, members may also give one transaction different GTIDs. They are then aligned in a new
timeline, which costs a backup. Until then, each member's snapshots have their own timeline.

SWITCH changes whenever backups are enabled, since nothing was logged while they were off.
"""

import hashlib
from contextlib import suppress
from dataclasses import dataclass

from services.agent_common.quoting import literal

from .agent import Agent
from .catalogue import Catalogue
from .config import Config
from .errors import BackupError
from .notebook import TABLE, replacing
from .plan import shared, when
from .schedule import Note, Notes
from .sql import Client, SqlError
from .system import new_id, note, now, say, server_version, text_of

#: The minimum age of a timeline before members are aligned again, in seconds; doubles each time.
_PACE = 3600
#: Seconds after which earlier alignments are forgotten.
_MEMORY = 30 * 86400
_BY_OWN_LOG = (
    "a backup is rolled forward only by its own member's binary log, and only until that member restarts"
)


@dataclass(frozen=True, kw_only=True)
class Timeline:
    """A timeline. domain: of the cluster's transactions. local: of a member's unreplicated writes."""

    name: str
    domain: int
    local: int


def _switch(config: Config) -> str:
    return hashlib.sha256(text_of(config.secret("line")).encode()).hexdigest()[:6]


def noted_as(config: Config, identity: str) -> str:
    """A timeline's name in the form that all agents share: without the domain and the member."""
    return f"{identity}.{_switch(config)}"


def has_left(catalogue: Catalogue, line: str, lineage: str) -> bool:
    """Whether the cluster was bootstrapped again from before something that is stored in a timeline."""
    points = [one.split("/") for one in lineage.split(",") if "/" in one]
    places = {point: index + 1 for index, (_, point) in enumerate(points)}
    return any(
        int(began) < entry.seqno
        for entry in [*catalogue.backups, *catalogue.logs]
        if shared(entry.line) == line and entry.seqno is not None
        for began, _ in points[places.get(entry.point, 0) :]
    )


def place_tags(agent: Agent) -> list[str]:
    """Tags for the cluster's current seqno and lineage point."""
    seqno, lineage = agent.cluster.own.status("wsrep_last_committed"), _lineage(agent.config)
    return [f"seqno={int(seqno)}", f"point={lineage.rpartition('/')[2]}"]


def _lineage(config: Config) -> str:
    return text_of(config.keep_dir / "lineage").partition("\n")[0] or "-"


def present(agent: Agent, notes: Notes) -> Timeline:
    """The timeline of this agent's member, as the notebook has it."""
    domain, local = map(
        int, agent.cluster.own.query("SELECT @@wsrep_gtid_domain_id, @@global.gtid_domain_id")[0]
    )
    own = [_own_numbers(agent)] if "apart" in notes else []
    name = ".".join([notes["line"].text, str(domain), *own, _switch(agent.config)])
    return Timeline(name=name, domain=domain, local=local)


def checked(agent: Agent, notes: Notes) -> Timeline:
    """The current timeline, after starting a new one if necessary."""
    timeline = present(agent, notes)
    seen, lineage = agent.config.spool / "history", _lineage(agent.config)
    numbering = Numbering(agent, notes, timeline.domain)
    if text_of(seen) != f"{shared(timeline.name)} {lineage}":
        if has_left(agent.repository.open(), shared(timeline.name), lineage):
            numbering.begin_timeline("the cluster went on from before transactions that are archived")
            return present(agent, agent.notebook.read())
        note(seen, f"{shared(timeline.name)} {lineage}")
    return present(agent, agent.notebook.read()) if numbering.reconcile() else timeline


def _own_numbers(agent: Agent) -> str:
    """MEMBER@START. A member that restarts may have received another's data, and with it its GTIDs."""
    path, started = agent.config.backup_dir / "since", now() - int(agent.cluster.own.status("Uptime"))
    if abs(started - int(text_of(path) or 0)) > 3:
        path.parent.mkdir(exist_ok=True)
        note(path, str(started))
    return f"{agent.config.member}@{text_of(path)}"


class Numbering:
    """Compares the members' GTID numbers, and starts new timelines."""

    def __init__(self, agent: Agent, notes: Notes, domain: int) -> None:
        self._agent, self._notes, self._domain = agent, notes, domain
        count, useless = [*notes["tried"].text.split(), "0", "-"][:2] if "tried" in notes else ("0", "-")
        self._tries = int(count) if notes["tried"].at > now() - _MEMORY else 0
        self._useless = useless
        """The MariaDB version that does not pass a session's number on to the others (MDEV-32633)."""

    def reconcile(self) -> bool:
        """Aligns members whose GTIDs differ. Returns whether the notebook has changed."""
        apart, began = self._notes["apart"], self._notes["line"].at
        if max(began, apart.at) >= now() - _PACE:
            return False
        differs = self._differs(10 if apart.at else 0)
        if not differs and not apart.at:
            return False
        allowed = began + (_PACE << min(self._tries, 8))
        if differs and self._useless == server_version():
            why = self._apart_text()
        elif differs is None:
            why = apart.text
        elif allowed < now():
            self._tries += 1
            self._write(self._tried())
            self.begin_timeline("members gave one transaction different GTIDs", are_alike=not differs)
            return True
        else:
            why = (
                "members give one transaction different GTIDs. Aligning them costs a backup, so"
                " that is not done"
                f" again before {when(allowed)}. Until then {_BY_OWN_LOG}"
            )
        if why != apart.text:
            say(why)
        self._write(self._row("apart", why))
        return True

    def begin_timeline(self, reason: str, *, are_alike: bool = False) -> None:
        """Moves all members to an unused number and starts a timeline. Of concurrent agents, one succeeds."""
        if not are_alike and self._useless != server_version():
            highest = max((self._number(one) or 0 for one in self._agent.cluster.everybody()), default=0)
            self._write(
                f"SET SESSION wsrep_gtid_seq_no = {highest + 1_000_000}; {self._row('count', new_id())}"
            )
        differs, apart = self._differs(3), ""
        if differs and not are_alike:
            self._useless = server_version()
            apart = self._row("apart", self._apart_text())
            say(self._apart_text())
        elif differs is False:
            apart = f"DELETE FROM {TABLE} WHERE what = 'apart' AND @begun = 1;"
        reason += ", as after a power cut"
        gap = self._row("gap", f"{reason}: later moments can be restored once the next backup is there")
        self._write(
            f"""START TRANSACTION; UPDATE {TABLE} SET member = {literal(self._agent.config.member)},
            at = {now()}, note = '{new_id()}'
            WHERE what = 'line' AND note = {literal(self._notes["line"].text)};
            SET @begun = ROW_COUNT(); {apart} {self._tried()} {gap} COMMIT"""
        )
        say(f"{reason}: a backup follows")

    def _apart_text(self) -> str:
        return (
            f"members give one transaction different GTIDs, and MariaDB {self._useless} cannot align them:"
            f" {_BY_OWN_LOG}. Another version may help (database.image): the agents try again then"
        )

    def _row(self, what: str, text: str) -> str:
        return replacing(what, Note(self._agent.config.member, now(), text))

    def _tried(self) -> str:
        return self._row("tried", f"{self._tries} {self._useless}")

    def _write(self, statements: str) -> None:
        self._agent.cluster.anywhere(statements, only=lambda member: member.is_synced())

    def _differs(self, writes: int) -> bool | None:
        """Whether members' GTIDs differ; None if not all can be compared.

        writes: the number of comparisons that write first; with 0, these run only if a plain read differs. A
        commit precedes its binary log entry, so on a slow disk a log lags, except right after a local write.
        """
        found: bool | None = False
        for other in self._agent.cluster.others():
            try:
                if not writes and not self._is_apart(other, step=0):
                    continue
                if any(
                    self._is_apart(other, step=1) for _ in range(writes or 10)
                ):  # concurrent writes can hide a difference
                    return True
            except BackupError:
                found = None
        return found

    def _is_apart(self, other: Client, *, step: int) -> bool:
        """Whether the other member's number falls outside two of ours, read before and after it."""
        own = self._agent.cluster.own
        before, theirs, after = (self._number(one, write=bool(step)) for one in (own, other, own))
        if before is None or theirs is None or after is None:
            message = f"{other.name} cannot be compared"
            raise BackupError(message)
        return not before + step <= theirs <= after - step

    def _number(self, member: Client, *, write: bool = False) -> int | None:
        with suppress(SqlError):
            if not write or member.is_synced():
                gtid = member.last_gtid(self._domain, self._row("count", new_id()) if write else "")
                return gtid.number if gtid else None
        return None
