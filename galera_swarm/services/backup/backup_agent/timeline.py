"""The GTID timeline, within which a GTID is unique. Its name is ID.DOMAIN[.MEMBER@START].SWITCH.

A restored cluster starts a new timeline. So does a cluster that was bootstrapped from before something in the
repository, as when all members crash and lose the newest data: a replay would otherwise mix the lost
transactions with later ones. To detect that, each snapshot is tagged with Galera's seqno and the last point
of the lineage (services/supervisor/election/lineage.py).

After a crash, members may also give one transaction different GTIDs (peers.py). They are then aligned in a
new timeline, which costs a backup. Where that fails, each member's snapshots have their own timeline.

SWITCH changes whenever backups are enabled, since nothing was logged while they were off.

In the notebook, the agents' shared table, the row `line` holds ID. The row `apart` exists while each member
has its own timeline, and `tried` names the server version with which aligning has failed.
"""

from contextlib import suppress
from dataclasses import dataclass

from galera_swarm.services.agent_common.gtid import number_in, parse_position
from galera_swarm.services.agent_common.quoting import literal

from . import peers
from .agent import Agent
from .catalogue import Catalogue
from .config import Config
from .notebook import TABLE, replacing
from .options import cluster_domain
from .plan import shared
from .schedule import Note, Notes
from .server import members_options
from .sql import SqlError
from .system import locked, log_line, new_id, note, now, server_version, text_of

#: Whether the member is or was set up as a replica (settings/binary_log.py), and whether a replica reads it.
HAS_RELAY = "@@relay_log <=> 'galera-swarm-relay'"
IS_FOLLOWED = "EXISTS (SELECT 1 FROM information_schema.processlist WHERE command = 'Binlog Dump')"
#: The replication agents then manage the member's domain (upkeep.py there).
_IS_REPLICATED = f"SELECT {HAS_RELAY} OR {IS_FOLLOWED}"


@dataclass(frozen=True, kw_only=True)
class Timeline:
    """A timeline. domain: of the cluster's transactions. local: of a member's unreplicated writes."""

    name: str
    domain: int
    local: int


def shared_name(config: Config, identity: str) -> str:
    """Return a timeline's name in the form that all agents share: without the domain and the member."""
    return f"{identity}.{config.switch}"


def has_diverged(catalogue: Catalogue, line: str, lineage: str) -> bool:
    """Return whether the cluster was bootstrapped again from before a snapshot of this timeline.

    lineage: the cluster's bootstraps, oldest first, each as SEQNO/POINT, joined by commas.
    """
    points = [point.split("/") for point in lineage.split(",") if "/" in point]
    places = {point: index + 1 for index, (_, point) in enumerate(points)}
    return any(
        int(began) < entry.seqno
        for entry in [*catalogue.backups, *catalogue.logs]
        if shared(entry.line) == line and entry.seqno is not None
        for began, _ in points[places.get(entry.point, 0) :]
    )


def place_tags(agent: Agent) -> list[str]:
    """Return the tags for the cluster's current seqno and lineage point."""
    return [f"seqno={int(agent.cluster.own.status('wsrep_last_committed'))}", f"point={last_point(agent)}"]


def last_point(agent: Agent) -> str:
    """Return the last bootstrap's lineage point, or `-`.

    After a bootstrap, the data may hold a part of a DDL statement that is in no binary log.
    """
    return _lineage(agent.config).rpartition("/")[2]


def _lineage(config: Config) -> str:
    return text_of(config.keep_dir / "lineage").partition("\n")[0] or "-"


def present(agent: Agent, notes: Notes) -> Timeline:
    """Return the timeline of this agent's member, as the notebook has it."""
    domain, local = map(
        int, agent.cluster.own.query("SELECT @@wsrep_gtid_domain_id, @@global.gtid_domain_id")[0]
    )
    own = [_own_numbers(agent)] if "apart" in notes else []
    name = ".".join([notes["line"].text, str(domain), *own, agent.config.switch])
    return Timeline(name=name, domain=domain, local=local)


def checked(agent: Agent, notes: Notes, *, compares: bool = True) -> Timeline:
    """Return the current timeline, after starting a new one if necessary.

    With `compares`, this also checks that all members give a transaction the same GTID.
    """
    with locked(agent.config.spool / "timeline.lock"):  # a backup and the archiver often check at once
        return _checked(agent, agent.notebook.read() if compares else notes, compares=compares)


def _checked(agent: Agent, notes: Notes, *, compares: bool) -> Timeline:
    timeline, reason = present(agent, notes), ""
    seen, lineage = agent.config.spool / "history", _lineage(agent.config)
    if text_of(seen) != f"{shared(timeline.name)} {lineage}":
        if has_diverged(agent.repository.open(), shared(timeline.name), lineage):
            reason = "the cluster went on from before transactions that are archived, as after a power cut"
        else:
            note(seen, f"{shared(timeline.name)} {lineage}")
    if compares and _adopt_domain(agent, timeline.domain):
        timeline = present(agent, notes)
        agent.notebook.write("due", "the cluster has moved to its configured GTID domain")
    if compares and not reason:
        differs = _differs(agent)
        if (differs is False or (differs and _can_align(notes))) if "apart" in notes else differs:
            reason = "members gave one transaction different GTIDs"
    return begin(agent, notes, reason) if reason else timeline


def _own_numbers(agent: Agent) -> str:
    """Return MEMBER@START. A member that restarts may have received another's data, and with it its GTIDs."""
    path, started = agent.config.backup_dir / "since", now() - int(agent.cluster.own.status("Uptime"))
    if abs(started - int(text_of(path) or 0)) > 3:
        path.parent.mkdir(exist_ok=True)
        note(path, str(started))
    return f"{agent.config.member}@{text_of(path)}"


def _adopt_domain(agent: Agent, former: int) -> bool:
    """Moves all members to the configured domain, and returns whether they had another.

    A joiner takes its donor's domain, so a cluster that began without a binary log stays in domain 0. It
    would leave that at its next bootstrap, and with it the timeline.
    """
    if former:
        return False
    domain, members = cluster_domain(members_options(agent.config)), agent.cluster.everybody()
    if not domain or not all(
        member.is_synced() and member.value(_IS_REPLICATED) == "0" for member in members
    ):
        return False
    for member in members:
        member.query(f"SET GLOBAL wsrep_gtid_domain_id = {domain}")
    last = highest(agent, former) + 1000
    for member in members:  # a later replica needs all logs to end that domain with the same GTID
        member.query(
            f"SET SESSION wsrep_on = OFF, gtid_domain_id = {former}, gtid_seq_no = {last};"
            " DROP TABLE IF EXISTS mysql.galera_swarm_nothing"
        )
    return True


def highest(agent: Agent, domain: int) -> int:
    """Return the last number that any member that answers has logged."""
    numbers = [0]
    for member in agent.cluster.everybody():
        with suppress(SqlError):
            numbers.append(number_in(parse_position(member.value("SELECT @@gtid_binlog_pos", 3)), domain))
    return max(numbers)


def _differs(agent: Agent) -> bool | None:
    """Return whether members' GTIDs differ; None if not all can be compared."""
    answers = peers.agreement(agent).values()
    return not all(answers) or (False if len(answers) == len(agent.cluster.others()) else None)


def _can_align(notes: Notes) -> bool:
    """Return False if this MariaDB version has failed to pass a session's number on (MDEV-32633)."""
    return server_version() not in notes["tried"].text.split()


def begin(agent: Agent, notes: Notes, reason: str) -> Timeline:
    """Moves all members to an unused number and starts a timeline. Of concurrent agents, one succeeds."""

    def row(what: str, text: str) -> str:
        return replacing(what, Note(agent.config.member, now(), text))

    def write(statements: str) -> None:
        has_synced = bool(agent.member_to_back_up())
        agent.cluster.anywhere(
            statements, only=lambda member: member.is_synced() if has_synced else member.serves()
        )

    if _can_align(notes):
        unused = highest(agent, peers.write_marker(agent).gtid.domain) + 1_000_000
        write(f"SET SESSION wsrep_gtid_seq_no = {unused}; {row('count', new_id())}")
    rows = ""
    if differs := _differs(agent):
        why = (
            f"members give one transaction different GTIDs, and MariaDB {server_version()} cannot align them:"
            " a backup is rolled forward only by its own member's binary log, and only until that member"
            " restarts. Another version may help (database.image): the agents try again then"
        )
        rows = row("apart", why) + row("tried", f"0 {server_version()}")
    elif differs is False:
        rows = f"DELETE FROM {TABLE} WHERE what IN ('apart', 'tried') AND @begun = 1;"
    if "full" in notes:
        rows += row("gap", f"{reason}: later moments can be restored once the next backup is there")
    write(
        f"""START TRANSACTION; UPDATE {TABLE} SET member = {literal(agent.config.member)},
        at = {now()}, note = '{new_id()}' WHERE what = 'line' AND note = {literal(notes["line"].text)};
        SET @begun = ROW_COUNT(); {rows} COMMIT"""
    )
    log_line(f"{reason}: a backup follows")
    return present(agent, agent.notebook.read())
