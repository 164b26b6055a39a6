"""Checks this member's binary log against the other members', which it reads over their SQL port.

Each member counts GTIDs by itself, and no log records Galera's seqno. What all logs do share is the content
of a transaction. So an agent writes a marker, a row with a random token, and looks up its GTID in each log.
"""

import shutil
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from galera_swarm.services.agent_common.gtid import number_in, parse_gtid, parse_position
from galera_swarm.services.agent_common.quoting import literal
from galera_swarm.services.agent_common.waiting import wait_for

from . import binlog
from .agent import Agent
from .catalogue import Marker
from .errors import BackupError, NoSpaceError
from .notebook import replacing
from .schedule import Note
from .space import SPARE_BYTES
from .sql import Client, Rows, SqlError
from .system import log_line, new_id, now

#: The prefix of temporary directories in the volume, which an agent removes when it starts.
SCRATCH = "logs-"
_APPLY_SECONDS = 10
#: Finds an earlier write of a marker that is still blocked. Markers are written to the row `count`.
_WAITING = """SELECT 1 FROM information_schema.processlist
    WHERE time >= 9 AND info LIKE '%.galera_swarm_backup VALUES (_count%'"""


def rotate(member: Client) -> Rows:
    """Begins a new log file, and returns the names and sizes of all files. Raises SqlError.

    That waits until InnoDB flushes its redo log. Without writes it does so once a second by the server's
    clock, and so not at all after the clock was set back (srv_sync_log_buffer_in_background).
    """
    over = threading.Event()

    def flush_redo_log() -> None:
        with suppress(SqlError):
            while not over.wait(3):
                member.query("FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS")

    threading.Thread(target=flush_redo_log, daemon=True).start()
    try:
        return member.query("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS; SHOW BINARY LOGS", 60)
    finally:
        over.set()


def write_marker(agent: Agent) -> Marker:
    """Writes a marker through this agent's member. Raises SqlError."""
    if agent.cluster.own.query(_WAITING):  # during long DDL, each attempt would leave a session
        message = f"writes are blocked on {agent.config.member}"
        raise SqlError(message)
    token = new_id() + new_id()
    write = replacing("count", Note(agent.config.member, now(), token))
    if gtid := parse_gtid(agent.cluster.own.value(f"{write} SELECT @@last_gtid")):
        return Marker(gtid, token)
    message = f"{agent.config.member} does not write a binary log"
    raise SqlError(message)


def agreement(agent: Agent) -> dict[str, bool]:
    """Return, for each other member that is comparable now, whether it gives a transaction the same GTID."""
    starts, found = [], {}
    for other in agent.cluster.others():
        with suppress(SqlError):
            if other.serves():
                starts += [(other, row[0], int(row[1])) for row in other.query("SHOW MASTER STATUS")]
    if not starts:
        return {}
    with suppress(SqlError):
        marker = write_marker(agent)
        for other, name, offset in starts:
            try:
                found[other.name] = _agrees(agent, other, name, offset, marker)
            except (BackupError, OSError) as exc:
                log_line(f"GTIDs cannot be compared now: {exc}")
    return found


def _agrees(agent: Agent, other: Client, name: str, offset: int, marker: Marker) -> bool:
    """Return whether the other member logs the marker under the same GTID, after this file and offset."""
    answers = []

    def is_logged() -> bool:
        with _scratch(agent) as directory:
            for path in other.download_log(name, directory, offset):
                with binlog.opened(path) as data:
                    if data.find(marker.token.encode()) >= 0:
                        answers.append(bool(binlog.holds(data, *marker)))
        return bool(answers)

    if not wait_for(is_logged, _APPLY_SECONDS, 1):
        message = f"{other.name} is more than {_APPLY_SECONDS} s behind"
        raise BackupError(message)
    return answers[0]


def files_between(agent: Agent, other: Client, domain: int, after: int, until: int) -> Iterator[binlog.Bytes]:
    """Yield another member's log files around these transactions, newest first, as far back as it has them.

    Its log is rotated first, so that the next call does not have to fetch the same transactions again.
    """
    if number_in(parse_position(other.value("SELECT @@gtid_binlog_pos")), domain) <= until:
        return
    for name, size, *_ in reversed(rotate(other)[:-1]):
        start = parse_position(other.value(f"SELECT BINLOG_GTID_POS({literal(name)}, 4)")).get(domain)
        if not start or start.number < until:
            require_space(agent.config.data_dir, 2 * int(size))
            with _scratch(agent) as directory:
                other.download_log(name, directory)
                with binlog.opened(directory / name) as data:
                    yield data
        if not start or start.number <= after:
            return


@contextmanager
def _scratch(agent: Agent) -> Iterator[Path]:
    agent.config.backup_dir.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=SCRATCH, dir=agent.config.backup_dir) as directory:
        yield Path(directory)


def require_space(volume: Path, size: int) -> None:
    """Raises NoSpaceError unless the member's volume has that many bytes to spare."""
    if shutil.disk_usage(volume).free < size + SPARE_BYTES:
        message = f"the member's volume lacks {size >> 20} MiB for a copy of a binary log file"
        raise NoSpaceError(message)
