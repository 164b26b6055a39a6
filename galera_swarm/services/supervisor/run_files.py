"""The files that the supervisor shares with the member's scripts (docs/internals/member-files.md)."""

import os
import threading
from pathlib import Path

from galera_swarm.services.supervisor.member import (
    Drain,
    Health,
    Member,
    members_by_age,
    parse_view,
    refine_phase,
)
from galera_swarm.services.supervisor.standby_rules import Mark

#: These exist while the member is the writer, and from its reservation until its handover has ended.
WRITER, RESERVED = "writer", "reserved"
#: `notify` creates this when a member with a reservation loses quorum, and waits for its removal.
LOST_QUORUM = "lost-quorum"
#: `drain` creates this before the server stops, and waits for its removal.
STOP_REQUEST = "drain-request"
#: This exists from when the cluster is a standby until the member has been opened again, and holds a `Mark`.
READ_ONLY = "read-only"
#: This exists while the member waits for its repair.
DIFFERS = "differs"
#: These exist while this member's event scheduler is on, while the supervisor switches it, and once the
#: server is about to stop.
RUNS_EVENTS, SWITCHES_EVENTS, LEAVES_EVENTS = "runs-events", "switches-events", "leaves-events"
_DRAINING = "draining"


def first_line(path: Path | str) -> str:
    """Return the first line of a small file, or nothing if there is no such file."""
    try:
        with open(path, "rb", buffering=0) as file:
            return file.read().partition(b"\n")[0].decode(errors="replace")
    except FileNotFoundError:
        return ""


class RunFiles:
    """The member's directory in memory, and its volume.

    Only the methods that say so read the volume, whose disk may hang.
    """

    def __init__(self, name: str, run_dir: Path, data_dir: Path) -> None:
        self.name, self.run_dir, self.data_dir = name, run_dir, data_dir
        self.keep_dir = data_dir / ".galera-swarm"
        self._poll = ""

    def read(self, name: str) -> str:
        return first_line(f"{self.run_dir}/{name}")

    def has(self, name: str) -> bool:
        return os.access(f"{self.run_dir}/{name}", os.F_OK)

    def flag(self, name: str, *, is_set: bool) -> None:
        """Create or remove an empty file, which needs no free space."""
        if is_set:
            (self.run_dir / name).touch()
        else:
            (self.run_dir / name).unlink(missing_ok=True)

    def set_drain(self, drain: Drain) -> None:
        if drain is Drain.NONE:
            self.flag(_DRAINING, is_set=False)
        else:
            self._write(_DRAINING, drain)

    def request_resync(self, donor: str) -> None:
        """Ask the scripts for a restart with an SST (supervision/consistency)."""
        self._write("resync-request", donor)

    def set_worked(self, unix_time: int) -> None:
        self._write("worked", str(unix_time))

    def _write(self, name: str, line: str) -> None:
        draft = self.run_dir / f"{name}.{threading.get_ident()}"
        draft.write_text(f"{line}\n")
        draft.replace(self.run_dir / name)

    def sees(self, member: str) -> bool:
        """Return whether a member of that name is in the view."""
        return f"/{member}/" in self.read("view_now")

    def member_names(self) -> list[str]:
        """Return the members of the view, oldest first."""
        return [name for name, _ in members_by_age(self.read("view_now").partition(" ")[2])]

    def phase(self) -> str:
        was_primary = self.has("was_primary")
        return refine_phase(self.read("phase") or "recovering", self.read("status"), was_primary=was_primary)

    def observe(self) -> Member:
        phase = self.phase()
        health, reason = self._last_poll()
        stall_status, _, stall_cause = self.read("stalled").partition(" ")
        return Member(
            phase=phase,
            has_quorum=phase == "primary" or (phase == "joining" and self.has("was_primary")),
            has_lost_quorum=self.has(LOST_QUORUM),
            view=parse_view(self.read("view_now").partition(" ")[2], self.name),
            health=health,
            reason=reason,
            stall_status=int(stall_status or 200),
            stall_cause=stall_cause,
            is_locked=bool(self.read("locked")),
            drain=Drain(self.read(_DRAINING)),
            is_different=self.has(DIFFERS),
        )

    def _last_poll(self) -> tuple[Health, str]:
        """Return the last result however old it is, since overload delays the polls too.

        The file is empty for a moment whenever it is rewritten, which must not count as a refusal.
        """
        self._poll = self.read("serves") or (self._poll if self.has("serves") else "")
        _, health, reason = (self._poll or "0 no no answer over SQL yet").split(" ", 2)
        return Health(health), reason

    def running_server(self) -> str:
        """Return a name for this run of the server, or nothing if none is running."""
        pid = self.read("server_pid")
        return f"{self.read('epoch')}/{pid}" if pid and os.access(f"/proc/{pid}", os.F_OK) else ""

    def mark(self) -> Mark | None:
        return Mark(self.read(READ_ONLY)) if self.has(READ_ONLY) else None

    def set_mark(self, mark: Mark) -> None:
        self._write(READ_ONLY, mark)

    def read_only_table(self) -> int | None:
        """Return when the table of a standby was created, if it exists. This reads the volume."""
        try:
            return (self.data_dir / "mysql/galera_swarm_read_only.frm").stat().st_mtime_ns
        except FileNotFoundError:
            return None
