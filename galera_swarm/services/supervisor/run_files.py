"""The files that the supervisor shares with the member's scripts (docs/internals/member-files.md)."""

import os
import re
import threading
import time
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.supervisor.member import (
    NO_ANSWER,
    Answer,
    Drain,
    Health,
    Member,
    Peer,
    Result,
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
#: This holds a `Drain`.
DRAINING = "draining"
#: While the server applies nothing, this holds the best status that health checks may answer, and the cause.
STALLED = "stalled"
#: This exists while a client's lock is tolerated. It is not empty if the writer may keep its role.
LOCKED = "locked"
#: This exists while flow control is relaxed for such a lock.
RELAXED = "relaxed"
#: With a peer's UUID, this exists while that peer is Primary on its lifeline.
LIFELINE = "lifeline-"
#: This holds the UUID that this member has evicted last.
EVICTED = "evicted"
#: This holds the address of the joiner whose donor this member is.
GIVES = "gives"
#: While the server is nearly full, this holds the scripts' login for the extra port.
CROWDED = "crowded.cnf"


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
        self.log = run_dir / "mariadbd.log"

    def read(self, name: str) -> str:
        return first_line(f"{self.run_dir}/{name}")

    def lines(self, name: str) -> list[str]:
        with suppress(FileNotFoundError):
            return [line for line in (self.run_dir / name).read_text("latin-1").split("\n") if line]
        return []

    def has(self, name: str) -> bool:
        return os.access(f"{self.run_dir}/{name}", os.F_OK)

    def flag(self, name: str, *, is_set: bool) -> None:
        """Create or remove an empty file, which needs no free space."""
        if not is_set:
            (self.run_dir / name).unlink(missing_ok=True)
        elif not self.has(name):  # It may belong to root.
            (self.run_dir / name).touch()

    def set_drain(self, drain: Drain) -> None:
        if drain is Drain.NONE:
            self.flag(DRAINING, is_set=False)
        else:
            self.write(DRAINING, drain)

    def request_resync(self, donor: str) -> None:
        """Ask the scripts for a restart with an SST (supervision/consistency)."""
        self.write("resync-request", donor)

    def set_worked(self, unix_time: int) -> None:
        self.try_write("worked", str(unix_time))

    def write(self, name: str, text: str) -> None:
        """Replace a file, which others read at any time. It may hold a password."""
        draft = self.run_dir / f"{name}.{threading.get_ident()}"
        draft.touch(0o600)
        draft.write_text(text and f"{text}\n", "utf-8")
        draft.replace(self.run_dir / name)

    def try_write(self, name: str, text: str) -> bool:
        """Write what must not stop a remedy, and return whether that succeeded.

        The directory is in memory, and may be full. A file that exists can still be overwritten in place.
        """
        with suppress(OSError):
            self.write(name, text)
            return True
        with suppress(OSError), open(self.run_dir / name, "r+b", buffering=0) as file:
            file.truncate(file.write(f"{text}\n".encode() if text else b""))
            return True
        return False

    def wake_role(self) -> None:
        with (
            suppress(OSError),
            open(os.open(self.run_dir / "news", os.O_WRONLY | os.O_NONBLOCK), "wb", 0) as fifo,
        ):
            fifo.write(b"\n")

    def mark_step_down(self, text: str = "") -> None:
        """Tell the entrypoint that the server is stopped on purpose, so that the member decides again."""
        self.flag("step_down", is_set=True)
        if text:
            self.try_write("step_down", text)

    def step_down(self) -> None:
        """Also turn clients away at once."""
        self.mark_step_down()
        self.try_write("phase", "stopping")
        self.wake_role()

    def provider_option(self, name: str) -> str:
        """Return the value with which the server has started. The later option wins."""
        options = (self.run_dir / "my.cnf").read_text("utf-8")
        return str(re.findall(rf'[";]{re.escape(name)}=([^;"]*)', options)[-1])

    def sees(self, member: str) -> bool:
        """Return whether a member of that name is in the view."""
        return f"/{member}/" in self.read("view_now")

    def view(self) -> tuple[Peer, ...]:
        """Return the members of the last Primary view, oldest first."""
        return members_by_age(self.read("view_now").partition(" ")[2])

    def recorded_view(self) -> Answer:
        """Return the last Primary view with the keys of an answer. This reads the volume."""
        words = []
        with suppress(OSError):  # A failing disk is a reason to ask the peers.
            words = first_line(self.keep_dir / "view").split()
        return dict(zip(("view_uuid", "view_seqno", "view"), words, strict=False))

    def member_names(self) -> list[str]:
        return [peer.name for peer in self.view()]

    def phase(self) -> str:
        was_primary = self.has("was_primary")
        return refine_phase(self.read("phase") or "recovering", self.read("status"), was_primary=was_primary)

    def has_quorum(self, phase: str = "") -> bool:
        """Return whether the server is in a Primary component, where it may still be catching up."""
        phase = phase or self.phase()
        return phase == "primary" or (phase == "joining" and self.has("was_primary"))

    def observe(self) -> Member:
        phase, poll = self.phase(), self.last_poll()
        stall_status, _, stall_cause = self.read(STALLED).partition(" ")
        return Member(
            phase=phase,
            has_quorum=self.has_quorum(phase),
            has_lost_quorum=self.has(LOST_QUORUM),
            view=parse_view(self.read("view_now").partition(" ")[2], self.name),
            health=poll.health,
            reason=poll.reason,
            stall_status=int(stall_status or 200),
            stall_cause=stall_cause,
            is_locked=bool(self.read(LOCKED)),
            drain=Drain(self.read(DRAINING)),
            is_different=self.has(DIFFERS),
        )

    def last_poll(self) -> Result:
        """Return the last result however old it is, since overload delays the polls too."""
        _, health, reason = (self.read("serves") or f"0 no {NO_ANSWER} yet").split(" ", 2)
        return Result(Health(health), reason)

    def set_last_poll(self, result: Result) -> None:
        """The scripts and the server's priority service also read its time, in microseconds."""
        self.try_write("serves", f"{time.time_ns() // 1000} {result.health} {result.reason}")

    def running_server(self) -> str:
        """Return a name for this run of the server, or nothing if none is running."""
        pid = self.read("server_pid")
        return f"{self.read('epoch')}/{pid}" if pid and os.access(f"/proc/{pid}", os.F_OK) else ""

    def mark(self) -> Mark | None:
        return Mark(self.read(READ_ONLY)) if self.has(READ_ONLY) else None

    def set_mark(self, mark: Mark) -> None:
        self.write(READ_ONLY, mark)

    def read_only_table(self) -> int | None:
        """Return when the table of a standby was created, if it exists. This reads the volume."""
        try:
            return (self.data_dir / "mysql/galera_swarm_read_only.frm").stat().st_mtime_ns
        except FileNotFoundError:
            return None
