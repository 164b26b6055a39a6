"""The notebook: the agents' shared state, in a replicated table. Of two conflicting writes, one commits.

what      at                     note
born      backups began          (nothing was due before)
line      the timeline began     its ID (timeline.py)
count     the last marker (peers.py)
tick      a write was under way as a second began (ticks.py)
apart     members give transactions different GTIDs: REASON
tried     aligning them did not help: 0 VERSION
repairs   backups in a row that were taken because of a gap: COUNT
place     the repository was found: SERVER PLACE
unmade    its directory cannot be initialised: REASON
full      the last backup succeeded: GTID VERSION TIMELINE BYTES
failure   backups have failed since: COUNT REASON
lasted    how long the last failed backup ran: SECONDS
missing   the archive has a gap that any member may fill: TIMELINE AFTER UNTIL
gap       nothing leads to the present, so a backup is due: REASON
room      the repository's disk is nearly full: PERCENT REASON
nologs    this member cannot archive: REASON
proof     the last restore test passed: BACKUP and details
unproven  it failed: REASON
untested  it lacked space, or the repository did not answer: REASON
partial   the last one that passed compared only some tables: REASON
due       a backup is due at once: REASON
unlogged  a checksum of what the binary log does not record (plugins.py)
copied    `backup-copy` has copied everything until: TIME
uploads   WordPress's uploads were backed up: TIME SUBJECT; or their first backup became due: 0
nouploads   their last backup failed: REASON
lostuploads   their volume lacks the files of these backups: IDS
free-ID   free space in a member's volume: BYTES
checked   the part of the repository that was read last
job, store, tidy, reading   claims: a backup, `restic init`, restic's exclusive lock, a restore or its test
reading-ID   the claim of each further reader

A claim is a lock that expires unless its holder renews it. Its column `member` is MEMBER/RANDOM_ID.
"""

import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress

from galera_swarm.services.agent_common.masking import without_secrets
from galera_swarm.services.agent_common.quoting import literal

from .catalogue import RESTORED
from .errors import BackupError
from .schedule import LIFETIMES, Note, Notes
from .sql import Cluster, SqlError
from .system import new_id, now

TABLE = "mysql.galera_swarm_backup"
_RENEWAL = 10
_READERS = "what LIKE 'reading-%'"
_OF_UPLOADS = ("uploads", "nouploads", "lostuploads")
#: Rows that describe the stack and its repository, and not the data: a restore leaves them as they are.
_OF_THE_STACK = ("born", "place", "proof", "unproven", "partial", "checked", "copied", *_OF_UPLOADS)


class TakenError(BackupError):
    """Another agent, or another job of this one, holds a claim."""


def replacing(what: str, note: Note) -> str:
    """Return the statement that writes a row."""
    text = without_secrets(note.text)[:400]
    return f"REPLACE INTO {TABLE} VALUES ('{what}', {literal(note.member)}, {note.at}, {literal(text)});\n"


def deleting(*keys: str) -> str:
    """Return the statement that removes rows."""
    return f"DELETE FROM {TABLE} WHERE what IN ({', '.join(map(repr, keys))});\n"


def _creating(member: str) -> str:
    at = now()
    return f"""CREATE TABLE IF NOT EXISTS {TABLE} (what VARCHAR(16) CHARACTER SET ascii PRIMARY KEY,
        member VARCHAR(80) NOT NULL, at BIGINT NOT NULL, note VARCHAR(400) NOT NULL) ENGINE = InnoDB
        CHARACTER SET utf8mb4 COMMENT = 'galera-swarm: backups';
        INSERT IGNORE INTO {TABLE} VALUES ('born', {literal(member)}, {at}, ''),
            ('line', {literal(member)}, {at}, '{new_id()}');\n"""


def after_restore(member: str, present: Mapping[str, Note]) -> str:
    """Return the statements that start a new timeline in restored data.

    present: the running cluster's rows.
    """
    void = [
        *LIFETIMES,
        "failure",
        "gap",
        "missing",
        "nologs",
        "apart",
        "unlogged",
        *(_OF_THE_STACK if present else ()),
    ]
    return "".join(
        [
            *(
                _creating(member),
                deleting(*void),
                replacing("line", Note(member, now(), RESTORED + new_id())),
            ),
            f"DELETE FROM {TABLE} WHERE {_READERS};\n",
            *(replacing(what, note) for what, note in present.items() if what in _OF_THE_STACK),
        ]
    )


def is_claimed(notes: Notes, what: str) -> bool:
    """Return whether any agent holds an unexpired claim of this kind."""
    return what in notes.claims(now())


class Notebook:
    """Access to the table. All methods raise SqlError while no member accepts SQL."""

    def __init__(self, cluster: Cluster, member: str) -> None:
        self._cluster, self._member = cluster, member

    def read(self) -> Notes:
        """Reads all rows, creating the table on first use."""
        select = f"SELECT what, member, at, note FROM {TABLE}"
        try:
            rows = self._cluster.anywhere(select)
        except SqlError as exc:
            if "ERROR 1146" not in str(exc):
                raise
            rows = []
        if not {"born", "line"} <= {row[0] for row in rows}:
            rows = self._cluster.anywhere(_creating(self._member) + select)
        return Notes({what: Note(member, int(at), text) for what, member, at, text in rows})

    def cluster_uuid(self) -> str:
        """Return the cluster's UUID, which a restore keeps. The join fails on a member that is not ready."""
        return self._cluster.anywhere(
            f"SELECT variable_value FROM information_schema.global_status, {TABLE}"
            " WHERE variable_name = 'WSREP_CLUSTER_STATE_UUID' LIMIT 1"
        )[0][0]

    def write(self, what: str, text: str = "", *, instead_of: str = "") -> None:
        """Writes a row with this member's name and the current time."""
        removal = deleting(instead_of) if instead_of else ""
        self._cluster.anywhere(replacing(what, Note(self._member, now(), text)) + removal)

    def delete(self, *keys: str) -> None:
        """Deletes the rows, if they exist."""
        self._cluster.anywhere(deleting(*keys))

    def redate(self, *keys: str) -> None:
        """Moves these rows from the future to the present."""
        listed = ", ".join(repr(key) for key in keys)
        self._cluster.anywhere(f"UPDATE {TABLE} SET at = LEAST(at, {now()}) WHERE what IN ({listed})")

    def release_all(self) -> None:
        """Releases this agent's claims, when its container starts or stops."""
        keys, ours = ", ".join(map(repr, LIFETIMES)), literal(f"{self._member}/%")
        claims = f"(what IN ({keys}) OR {_READERS})"
        self._cluster.anywhere(f"DELETE FROM {TABLE} WHERE {claims} AND member LIKE {ours}", 3)

    def _renew(self, what: str, holder: str) -> str:
        """Takes or renews a claim if possible, and returns its holder."""
        lifetime, at = LIFETIMES[what.partition("-")[0]], now()  # the member that answers has another clock
        return self._cluster.anywhere(
            f"""INSERT INTO {TABLE} VALUES ('{what}', {literal(holder)}, {at}, '')
            ON DUPLICATE KEY UPDATE
                member = IF(at < {at} - {lifetime}, VALUES(member), member),
                at = IF(member = VALUES(member), {at}, at);
            SELECT member FROM {TABLE} WHERE what = '{what}'"""
        )[0][0]

    @contextmanager
    def claim(self, what: str, *, needed: bool = True) -> Iterator[Callable[[], bool]]:
        """Holds a claim for the block; yields a function that returns whether it is certainly still ours.

        Raises TakenError, unless it is not `needed`: then it is shared, and taken as soon as possible.
        """
        holder, over, renewed = f"{self._member}/{new_id()}", threading.Event(), time.monotonic()

        lifetime = LIFETIMES[what]

        def keep() -> None:
            nonlocal renewed
            while not over.wait(_RENEWAL):
                requested_at = time.monotonic()
                with suppress(SqlError):
                    if self._renew(what, holder) == holder:
                        renewed = requested_at

        with suppress(*(() if needed else (SqlError,))):
            if (other := self._renew(what, holder)) != holder and needed:
                raise TakenError(other.partition("/")[0])
            if other != holder:
                what = f"{what}-{new_id()}"
                self._renew(what, holder)
        keeper = threading.Thread(target=keep, daemon=True)
        keeper.start()
        try:
            yield lambda: time.monotonic() - renewed < lifetime * 2 / 3
        finally:
            over.set()
            keeper.join()
            with suppress(SqlError):
                self._cluster.anywhere(
                    f"DELETE FROM {TABLE} WHERE what = '{what}' AND member = {literal(holder)}"
                )
