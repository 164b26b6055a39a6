"""A real examiner at position 10, whose server, kernel, poller and peers are fakes."""

import threading
from dataclasses import dataclass, field
from pathlib import Path
from signal import SIGKILL
from types import SimpleNamespace
from uuid import UUID

from galera_swarm.services.supervisor.counters import Disk, Thread
from galera_swarm.services.supervisor.polling.answers import Flow, Progress
from galera_swarm.services.supervisor.provider import Provider
from galera_swarm.services.supervisor.stalls.examiner import Examiner
from galera_swarm.services.supervisor.stalls.rules import SAMPLE_SECONDS
from galera_swarm.services.supervisor.stalls.server import StalledServer
from tests.unit.services.supervisor.fakes import (
    DENIED,
    LOST,
    PID,
    FakeMember,
    FakeSession,
)

AHEAD, LEVEL = "applied=20 flow=paused", "applied=10 flow=paused"
_LOCK = "Waiting for table metadata lock"
_APPLIER_STATES = {"stalled-lock": _LOCK, "disk-full": "Waiting for someone to free space"}


def row(session, user="app", state="", statement="", command="Query"):
    """Return a row of the process list."""
    texts = (text.encode("latin-1") or None for text in (user, "10.0.0.9:1", "shop", command))
    return (session, *texts, 9, state.encode() or None, statement.encode("latin-1") or None, 0.0)


COMMIT = row(7, state="Commit", statement="COMMIT")
WAITING_DDL = row(8, state=_LOCK, statement="ALTER TABLE t")
RUNNING_DDL = row(8, state="copy to tmp table", statement="ALTER TABLE t")
DUMP = row(9, state="Sending data", statement="SELECT /*!40001 SQL_NO_CACHE */ * FROM t")


@dataclass
class FakeStall:
    """samples: for each, "work", "late", or the cause of a wait. others: the peers' answers.

    A peer with an empty answer is in the view but unreachable. `done` has what happened at each sample.
    """

    root: Path
    samples: str
    flow: str
    others: list[str]
    clients: list[tuple] = field(default_factory=list)
    local_state: int = 4
    queue: int = 0
    log: str = ""
    has_left: str = ""
    keeps_weight: bool = False
    patience: int = 2
    kilobytes: int = 1 << 20

    def __post_init__(self):
        self.member = FakeMember(self.root)
        self.state, self.done, self.step, self._shown = self.member.state, [], 0, ""
        self.state.kill = lambda *sent: self._note("kill" if sent == (PID, SIGKILL) else f"sends {sent}")
        self.state.volume.space_kib = lambda: (self.kilobytes, 1 << 21)
        self.state.log.write_text(self.log)
        self.now = 0.0
        self.view = ",".join(["m2", *(f"p{n}" for n in range(len(self.others)))])
        self.state.volume.write("view", f"{UUID(int=1)} 5 {self.view}{self.has_left}")
        self._left = ["stalled", *self.samples.split()]
        progress = Progress(position=10, flow=Flow(self.flow), backlog=3, is_suspect=True, is_stuck=True)
        self.poller = SimpleNamespace(
            progress=progress,
            idle_backlog=None,
            has_progress=threading.Event(),
            is_current=lambda: self.step < len(self._left),
        )
        self.session = FakeSession(
            {
                "SHOW PROCESSLIST": self._processes,
                "SHOW GLOBAL STATUS": self._status,
                "CONNECTION_ID": lambda: self._note("sessions") or [(1,)],
                "REGEXP_SUBSTR": [(b"16", 4)],
                r"pc.weight ?= ?0": lambda: DENIED if self.keeps_weight else self._note("weight 0") or [],
            }
        )

    def examine(self, kernel=None) -> str:
        server = StalledServer(self.state, lambda: self.session, Provider(lambda: self.session, ""))
        self.examiner = Examiner(
            state=self.state,
            poller=self.poller,
            server=server,
            kernel=kernel or self,
            ask_peers=self.ask_peers,
            sleep=self.sleep,
            patience=self.patience,
            clock=lambda: self.now,
        )
        self.poller.has_progress.set()
        self.examiner.turn()
        return ", ".join(self.done)

    def sleep(self, seconds):
        self._note("")
        self.now += seconds
        self.step += seconds == SAMPLE_SECONDS

    def _note(self, event):
        """A changed report comes first."""
        is_tolerated = self.state.lock_spares_writer is not None
        report = " ".join(map(str, self.state.stall or ())) + " tolerated" * is_tolerated
        changed = [report or "applying"] if report != self._shown else []
        self._shown = report
        self.done += [f"{self.step}: {text}" for text in (*changed, event) if text]

    def ask_peers(self):
        known = {"phase": "primary", "view_seqno": "6", "view": self.view}
        return [
            known | {"member": f"p{n}"} | dict(word.split("=") for word in fields.split())
            for n, fields in enumerate(self.others)
            if fields
        ]

    def _processes(self):
        sample = self._left[self.step]
        applier = row(2, "system user", _APPLIER_STATES.get(sample, "Write_rows"), command="Sleep")
        return LOST if sample == "late" else [row(1, "mysql"), applier, *self.clients]

    def _status(self):
        values = {"last_committed": 10, "local_state": self.local_state, "local_recv_queue": self.queue}
        return [(f"wsrep_{name}".encode(), str(value).encode()) for name, value in values.items()]

    def threads(self, pid, ids=()):
        return {102: Thread("S", 10**8 * self._left[: self.step + 1].count("work"))}

    def disk(self):
        return Disk()
