"""Takes a full backup of this agent's member. `line` is the GTID timeline that the backup belongs to.

It is saved as three snapshots: `full` (the data), `end` (its position, which completes it) and `rows`
(checksums for the restore test). Foreign GTIDs are those of transactions that came by asynchronous
replication. Results go into the notebook, the agents' shared table, whose lock `job` admits one backup at a
time. A marker is a small write whose GTID shows how far the cluster's numbers have advanced.
"""

import glob
import shutil
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from galera_swarm.services.agent_common.gtid import Gtid, Position, number_in, parse_gtids, position_of, without  # noqa: E501  # fmt: skip  # isort: skip
from galera_swarm.services.agent_common.waiting import wait_for

from . import binlog, peers, skips, stream, tables, timeline
from .agent import Agent
from .archive import WAKE
from .catalogue import foreign_tags, rank_tags, series
from .errors import OMITTED, BackupError
from .health import free_space
from .member_log import MemberLog, log_directory
from .notebook import TakenError
from .schedule import LastBackup, repairs
from .sql import SqlError
from .system import log_line, new_id, note, now, server_version
from .tidy import UNTIDY, tidy

_DONOR_SECONDS = 120
_CATCH_UP_SECONDS = 900


def take_when_free(agent: Agent) -> None:
    """Takes a backup for the operator, after any running one, which began before the request."""
    waits_for = ""
    while True:
        try:
            take(agent)
        except TakenError as exc:
            if waits_for != str(exc):
                log_line(f"waits for the backup of {exc} that is running")
            waits_for = str(exc)
            time.sleep(1)
        else:
            return


def take(agent: Agent) -> None:
    """Takes a backup, or raises TakenError. A failure is recorded for `status` and the next member."""
    first_timeline, began = agent.notebook.read()["line"], now()
    with agent.notebook.claim("job"):
        try:
            _back_up(agent)
        except Exception as exc:  # a bug too, or it would drain a member every minute
            with suppress(SqlError):
                if (notes := agent.notebook.read())["line"] == first_timeline:  # else a restore has ended it
                    agent.notebook.write("failure", f"{notes.failures + 1} {exc}")
                    agent.notebook.write("lasted", str(now() - began))
            raise


def _back_up(agent: Agent) -> None:
    config, own, name = agent.config, agent.cluster.own, new_id()
    follows = agent.repository.open().highest_rank
    _prune_for_space(agent)
    if not wait_for(own.is_synced, _DONOR_SECONDS, 1):
        message = f"{config.member} is not Synced"
        raise BackupError(message)
    line = timeline.checked(agent, agent.notebook.read())
    if series(theirs := own.value("SELECT @@version")) != series(server_version()):
        message = (
            f"{config.member} runs {theirs.partition('-')[0]}, and this agent still has mariadb-backup"
            f" {server_version()}: an upgrade is under way"
        )
        raise BackupError(message)
    tags = ["full", f"member={config.member}", f"line={line.name}", f"name={name}", f"keep={config.keep}"]
    directory, known = log_directory(agent), _known_foreign(agent, line)
    with _clients_drained(agent):
        log_line(f"backs up {config.member}")
        try:
            with suppress(SqlError):  # else the log may end before the data does (`_require_exact`)
                peers.write_marker(agent)
            taken = agent.repository.unblocked(
                lambda: stream.save(agent, tags, (config.backup_dir / "aside").exists, _Progress(agent))
            )
            state = _state(directory / taken.file, taken.offset, known)
        finally:
            _await_synced(agent)
        _require_exact(agent, line, position_of(state))
        _complete(agent, name, line, taken, state, follows)
        try:
            (config.backup_dir / UNTIDY).touch()
            position = tables.record(own, line.domain, path := config.spool / "rows")
            _require_exact(agent, line, position)
            foreign = foreign_tags(without(position.values(), line.domain, line.local))
            agent.repository.save_text(
                "rows", path, ["rows", f"of={name}", f"gtid={position[line.domain]}", *foreign]
            )
        except (BackupError, OSError) as exc:
            log_line(f"{OMITTED}the backup has no checksums, so its restore test cannot compare rows: {exc}")
    (config.spool / WAKE).touch()


def _require_exact(agent: Agent, line: timeline.Timeline, position: Position) -> None:
    """Raises BackupError if data that was read at this position of the log may hold later transactions."""
    number = number_in(position, line.domain)
    with suppress(SqlError):  # long DDL blocks it, and the other members' positions then decide
        if peers.write_marker(agent).gtid.number <= number + 1:
            return
    elsewhere, log = timeline.highest(agent, line.domain), MemberLog(agent, line)
    if (log.read(log.names[-1]).before or 0) > number:
        is_exact = not skips.is_followed_by_unlogged(agent, log.paths_after(number), line.domain, number)
    else:
        is_exact = elsewhere <= number and all(member.state for member in agent.cluster.standings())
    if not is_exact:
        message = f"a client may have written to {agent.config.member} with sql_log_bin=0 while it was read"
        raise BackupError(message)


def _known_foreign(agent: Agent, line: timeline.Timeline) -> tuple[Gtid, ...]:
    """Return a lower bound of this member's position in foreign domains."""
    found: list[Gtid] = []
    for member in agent.cluster.others():
        with suppress(SqlError):
            found += parse_gtids(member.value("SET SESSION wsrep_sync_wait = 1; SELECT @@gtid_binlog_pos", 3))
    rows = agent.cluster.own.query(
        "SET SESSION wsrep_sync_wait = 1; SELECT domain_id, server_id, seq_no FROM mysql.gtid_slave_pos",
        _DONOR_SECONDS,
    )
    found += [Gtid(*map(int, row)) for row in rows]
    return without(position_of(sorted(found, key=lambda gtid: gtid.number)).values(), line.domain, line.local)


def _state(file: Path, offset: int, known: Sequence[Gtid]) -> list[Gtid]:
    """Return a backup's GTIDs. `known` applies in the domains in which the member has logged nothing.

    After an SST its log does not list them. After a restore it may list another stack's, as of the backup.
    """
    with binlog.opened(file) as data:
        logged = binlog.state_at(data, offset)
    begun: list[Gtid] = []
    with suppress(BackupError, OSError):  # it may just have expired
        oldest = min(
            file.parent.glob(f"{glob.escape(file.stem)}.[0-9]*[0-9]"),
            key=lambda path: (len(path.name), path.name),
        )
        with binlog.opened(oldest) as data:
            begun = binlog.state_at(data, 0)
    then, last = position_of(begun), position_of(logged)
    unlogged = [gtid for gtid in known if then.get(gtid.domain) == last.get(gtid.domain)]
    return [*unlogged, *without(logged, *position_of(unlogged))]


def _complete(
    agent: Agent, name: str, line: timeline.Timeline, taken: stream.Taken, state: Sequence[Gtid], follows: int
) -> None:
    """Save the `end` snapshot, and record the backup in the notebook.

    Adding tags instead would need the exclusive lock, which stale locks block. state: the backup's GTIDs.
    follows: the highest sort key (rank) in the repository when the backup began.
    """
    gtid = position_of(state).get(line.domain, "")
    tags = [
        "end",
        f"of={name}",
        f"at={taken.at}",
        f"gtid={gtid}",
        f"version={taken.version}",
        f"size={taken.size}",
        *foreign_tags(without(state, line.domain, line.local)),
        *rank_tags(follows, taken.at),
    ]
    with suppress(SqlError):  # the member may have stopped since
        tags += timeline.place_tags(agent)
    agent.repository.save_text("end", "\n".join(tags), tags)
    log_line(f"the backup of {agent.config.member} at {gtid or 'an unknown position'} is in the repository")
    noted_line = timeline.shared_name(agent.config, line.name.partition(".")[0])
    last = LastBackup(str(gtid), taken.version.partition("-")[0], noted_line, taken.size)
    if (notes := agent.notebook.read()).has_gap:
        agent.notebook.write("repairs", str(repairs(notes) + 1))
    agent.notebook.write("full", str(last), instead_of="failure")


def _prune_for_space(agent: Agent) -> None:
    """Prunes after a failure or on a full disk: a failed backup's uploads belong to no snapshot."""

    def shortage() -> str:
        percent, advice = free_space(agent.notebook.read(), now())
        return advice if percent < agent.config.free_percent else ""

    notes = agent.notebook.read()
    is_short = free_space(notes, now())[0] < agent.config.free_percent
    if is_short or notes.failures:
        try:
            tidy(agent, before_backup=True)
        except BackupError as exc:
            log_line(f"old backups could not be removed: {exc}")
    if is_short and not wait_for(lambda: not shortage(), 30, 5):
        raise BackupError(shortage())


@contextmanager
def _clients_drained(agent: Agent) -> Iterator[None]:
    """Keeps clients drained by refreshing the file `wish`. The supervisor confirms with `aside`."""
    request, over = agent.config.backup_dir / "wish", threading.Event()

    def repeat() -> None:
        while not over.wait(10):
            with suppress(OSError):
                note(request, str(now()))

    request.parent.mkdir(exist_ok=True)
    shutil.chown(request.parent, agent.config.keep_dir.stat().st_uid)  # The supervisor does not run as root.
    (request.parent / "aside").unlink(missing_ok=True)
    note(request, str(now()))
    repeater = threading.Thread(target=repeat, daemon=True)
    repeater.start()
    try:
        yield
    finally:
        over.set()
        repeater.join()
        request.unlink(missing_ok=True)


class _Progress:
    """Reports progress, and aborts a stuck backup.

    restic would retry each upload for a quarter of an hour, while the member serves no clients.
    """

    def __init__(self, agent: Agent) -> None:
        self._agent, self._size = agent, -1
        self._moved = self._reported_at = time.monotonic()

    def __call__(self, size: int) -> None:
        config, moment = self._agent.config, time.monotonic()
        if size > self._size:
            self._size, self._moved = size, moment
        if moment - self._moved > config.stream_seconds:
            message = (
                f"the backup repository has taken nothing for {config.stream_seconds} s; is its disk full?"
            )
            raise BackupError(message)
        if moment - self._reported_at >= 10:
            self._reported_at = moment
            log_line(f"{size >> 20} MiB so far")
            with suppress(SqlError):
                percent, advice = free_space(self._agent.notebook.read(), now())
                if percent < config.free_percent:
                    raise BackupError(advice)


def _await_synced(agent: Agent) -> None:
    """Waits until the member has caught up, before its clients return. Gives up on a dead member."""
    unanswered = 0

    def is_over() -> bool:
        nonlocal unanswered
        try:
            state, unanswered = agent.cluster.own.status("wsrep_local_state_comment"), 0
        except SqlError:
            state, unanswered = "", unanswered + 1
        return state == "Synced" or unanswered >= 5

    wait_for(is_over, _CATCH_UP_SECONDS, 1)
