"""Determines what this member's volume holds, and the data's position.

Galera writes a zero UUID into grastate.dat during DDL, during a state transfer and after an inconsistency, so
that UUID alone proves nothing. The file MARK says more:

discarded                   the data is being moved aside or replaced
inconsistent                Galera found that the data differs from the cluster's
unsynced                    a power cut may have undone a schema change (schema_sync.py)
bootstrap UUID SEQNO FLAW   a bootstrap from this position has not finished
"""

import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from galera_swarm.services.supervisor.data import inconsistency
from galera_swarm.services.supervisor.data.grastate import Saved, read_grastate, write_grastate
from galera_swarm.services.supervisor.data.history import History
from galera_swarm.services.supervisor.data.kept import KeptData
from galera_swarm.services.supervisor.election.standing import Data, Flaw
from galera_swarm.services.supervisor.flavors.base import Flavor
from galera_swarm.services.supervisor.member import NULL_UUID, UUID
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import CREATING_PERMIT, MARK

#: A GTID may follow, after a comma.
_RECOVERED = re.compile(rf"WSREP[]:]* Recovered position:\s*({UUID}):(-?[0-9]+)")
#: Our state files, and what a server without data leaves behind.
_NO_DATA = re.compile(
    r"\.galera-swarm|lost\+found|galera\.cache|gvwstate\.dat|grastate\.dat(\..*)?|sst_in_progress|\.sst"
    r"|sst-xb-tmpdir|auto\.cnf|ib_buffer_pool|(aria_log|ib_logfile|ibtmp).*|.*\.(err|log|pid|pem|sock)"
)


class UnknownDataError(Exception):
    """The kind of data, or its position, cannot be determined now."""


@dataclass(frozen=True)
class _Mark:
    """The last three are those of a bootstrap."""

    word: str = ""
    uuid: str = ""
    seqno: int | None = None
    flaw: str = ""


@dataclass
class Recovery:
    """log: of the server's last crash recovery in this epoch, if there was one."""

    state: State
    history: History
    kept: KeptData
    flavor: Flavor
    log: str = ""

    def find_data(self) -> Data:
        """Raises UnknownDataError and OSError."""
        volume = self.state.volume
        saved = read_grastate(volume)
        mark = self._read_mark(saved)
        if (volume.data / self.flavor.transfer_dir).is_dir():  # An SST creates it before it deletes anything.
            return Data(kind="null", safe=saved.safe)
        try:
            data = replace(self._classify(saved, mark), safe=saved.safe)
        except UnknownDataError:
            if mark.word != "inconsistent":
                raise
            data = Data(safe=saved.safe)
        return replace(data, kind="null", flaw="inconsistent") if mark.word == "inconsistent" else data

    def _read_mark(self, saved: Saved) -> _Mark:
        word, *details = self.state.volume.read(MARK).split() or [""]
        if word == "bootstrap":
            uuid, seqno, flaw, *_ = *details, "", "", ""
            return _Mark(word, uuid, int(seqno) if seqno.isdecimal() else None, flaw)
        if word != "discarded" and inconsistency.is_logged(self.state):  # The disk had no room for the mark.
            return _Mark("inconsistent")
        # Releases up to 0.4.0 wrote no mark. An unfinished record of kept data has the same information.
        for entry, meaning in (("data", "discarded"), ("event", "inconsistent")):
            if not word and saved.uuid == NULL_UUID and self.kept.is_pending(entry):
                return _Mark(meaning)
        return _Mark(word)

    def _classify(self, saved: Saved, mark: _Mark) -> Data:
        volume = self.state.volume
        if mark.word == "discarded":
            return Data(kind="null")
        if owner := self.flavor.foreign_flavor():
            message = f"the data belongs to {owner}, which this image does not run: revert database.flavor"
            raise UnknownDataError(message)
        if not (volume.data / "ibdata1").exists() and not (volume.data / "mysql").is_dir():
            if saved.uuid == NULL_UUID:  # An empty joiner leaves this behind.
                return Data(kind="null")
            is_empty = all(_NO_DATA.fullmatch(path.name) for path in volume.data.iterdir())
            return Data(kind="none" if is_empty else "foreign")
        if mark.seqno == 0 and not volume.has("view"):  # It was restored; InnoDB has the backup's position.
            return Data(kind="position", uuid=mark.uuid, seqno=0)
        if saved.has_uuid and saved.seqno >= 0:
            if not mark.word and not (volume.data / "ibtmp1").exists():  # InnoDB deletes it at a shutdown.
                return Data(kind="position", uuid=saved.uuid, seqno=saved.seqno)
            try:  # A read lock also saves the seqno, which InnoDB may not have flushed.
                write_grastate(volume, saved.uuid)
            except OSError as exc:
                message = "grastate.dat cannot be written"
                raise UnknownDataError(message) from exc
        return self._recover(saved, mark)

    def run_server(self) -> None:
        """Run the server's crash recovery."""
        self.log = self.flavor.recover()

    def _recover(self, saved: Saved, mark: _Mark) -> Data:
        """Take the position from InnoDB."""
        definitions = self._definitions() if saved.uuid == NULL_UUID and not mark.word else {}
        self.run_server()
        if not (positions := _RECOVERED.findall(self.log)):
            message = "the server's --wsrep-recover did not report a position"
            raise UnknownDataError(message)
        uuid, seqno = positions[-1][0], int(positions[-1][1])
        if uuid == NULL_UUID or seqno < 0:
            return self._classify_without_position(saved, mark)
        if saved.has_uuid and saved.uuid != uuid:
            message = f"grastate.dat has the cluster UUID {saved.uuid}, but the data has {uuid}"
            raise UnknownDataError(message)
        died_in_ddl = not saved.has_uuid and not self._has_undone_alter(definitions, uuid)
        return Data(
            kind="position", uuid=uuid, seqno=seqno, flaw="ddl" if died_in_ddl else self._flaw(mark, seqno)
        )

    def _flaw(self, mark: _Mark, seqno: int) -> Flaw:
        """Return why the data may not match its position, although no DDL was running."""
        began_flawed = mark.word == "bootstrap" and mark.seqno == seqno and mark.flaw != "no"
        if began_flawed or mark.word == "unsynced":
            return "ddl"
        # An applier saves a write set that it cannot apply as GRA_THREAD_SEQNO_v2.log (wsrep_binlog.cc), and
        # stores that seqno as its position. The container may have ended before the vote on that failure. An
        # ignored error leaves the same file, so it proves no inconsistency. A table that was filled later
        # shows that the vote was over, and may have the only copy of its rows.
        failed = list(self.state.volume.data.glob(f"GRA_*_{seqno}[._]*"))
        flaw = "no" if mark.word else self._copied_table_flaw(failed)
        return "ddl" if failed and flaw != "filled" else flaw

    def _definitions(self) -> dict[Path, int]:
        """Return the inode of each table definition. One that is replaced gets another."""
        found = (path for suffix in ("frm", "par") for path in self.state.volume.data.glob(f"*/*.{suffix}"))
        return {path: path.lstat().st_ino for path in found}

    def _has_undone_alter(self, before: dict[Path, int], uuid: str) -> bool:
        """InnoDB records the position after a DDL statement has committed, so an IST might run it again.

        An ALTER TABLE is known to be rolled back if crash recovery deleted its new definition and replaced no
        other. Altering a partitioned table is not atomic.
        """
        kept = {path: inode for path, inode in before.items() if not path.match("#sql-alter-*.frm")}
        if len(before) - len(kept) != 1 or kept != self._definitions():
            return False
        try:
            write_grastate(self.state.volume, uuid)
        except OSError:
            return False
        return True

    def _copied_table_flaw(self, older_files: Sequence[Path]) -> Flaw:
        """CREATE TABLE ... SELECT writes no undo log on the client's member, so it records no position there.

        The other members commit the table before its rows. Galera does not treat it as DDL, so its definition
        is newer than grastate.dat. A temporary server looks for a row in the newest such table.
        """
        data = self.state.volume.data
        since = max(path.stat().st_mtime_ns for path in (data / "grastate.dat", *older_files))
        definitions = (path for path in data.glob("*/[!#]*.frm") if path.parent.name not in ("mysql", "sys"))
        changed, newest = max(((path.stat().st_mtime_ns, path) for path in definitions), default=(0, data))
        if changed <= since or not re.fullmatch("[A-Za-z0-9_@]+", newest.parent.name + newest.stem):
            return "no"
        # The name is quoted in MariaDB's encoding of file names, where @0060 is a backtick and @002e a dot.
        parts = (part.replace("@0060", "@0060" * 2) for part in (newest.parent.name, newest.stem))
        name, answer = (
            "@002e".join(f"@0060{part}@0060" for part in parts),
            self.flavor.paths.run / "copied_table",
        )
        answer.unlink(missing_ok=True)
        script = f"""SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED;
            SET NAMES utf8, sql_mode = '', sql_big_selects = ON, max_statement_time = 0;
            SET @name = CONVERT(CONVERT(BINARY '{name}' USING filename) USING utf8);
            EXECUTE IMMEDIATE CONCAT("SELECT EXISTS(SELECT 1 FROM ", @name, ") INTO OUTFILE '{answer}'");\n"""
        sys.stderr.write(
            self.flavor.setup.bootstrap(data, script, "--disable-log-error", "--secure-file-priv=")[1]
        )
        flaws: dict[str, Flaw] = {"1\n": "filled", "0\n": "unfilled"}
        return flaws.get(answer.read_text() if answer.exists() else "", "no")

    def _classify_without_position(self, saved: Saved, mark: _Mark) -> Data:
        """Every bootstrap erases InnoDB's position until the first view is stored."""
        volume, view = self.state.volume, self.history.view()
        if mark.word == "bootstrap":
            return Data(kind="position", uuid=mark.uuid, seqno=mark.seqno, flaw="ddl")
        if volume.read(CREATING_PERMIT) and not volume.has("born"):  # Nothing has been committed yet.
            return Data(kind="position", uuid=saved.uuid, seqno=0) if saved.has_uuid else Data(kind="none")
        if saved.uuid and view:  # The last bootstrap and the last view are lower bounds.
            last_bootstrap = volume.read("lineage").rpartition(",")[2].partition("/")[0]
            seqno = max(int(last_bootstrap) if last_bootstrap.isdecimal() else 0, view.seqno)
            return Data(kind="lost", uuid=view.uuid, seqno=seqno)
        return Data(kind="lost", uuid=saved.uuid, seqno=0) if saved.has_uuid else Data(kind="foreign")
