"""Examines a server whose position does not advance, and acts on a stall. `rules.py` decides."""

import random
import signal
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from galera_swarm.services.supervisor.data.history import History
from galera_swarm.services.supervisor.kernel import Kernel
from galera_swarm.services.supervisor.member import Answer
from galera_swarm.services.supervisor.polling.answers import Flow
from galera_swarm.services.supervisor.polling.poller import Poller
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.stalls import rules
from galera_swarm.services.supervisor.stalls.activity import LEAST_KIB, Cause
from galera_swarm.services.supervisor.stalls.disk_wait import DiskWait
from galera_swarm.services.supervisor.stalls.rules import SAMPLE_SECONDS, Action, Sample, Stall, Step
from galera_swarm.services.supervisor.stalls.sampler import Sampler
from galera_swarm.services.supervisor.stalls.server import StalledServer
from galera_swarm.services.supervisor.stalls.survey import (
    Exit,
    Survey,
    choose_exit,
    pauses_all_others,
    survey,
)
from galera_swarm.services.supervisor.state import State

#: By then the next poll is overdue. If a hung disk blocks it, it fails only two seconds later.
OVERDUE_SECONDS = 1
_EXPLANATIONS = {
    Cause.UNKNOWN: "its applier threads hang",
    Cause.DISK_FULL: "its disk is full",
    Cause.DISK: "its disk does not complete requests",
    Cause.LOCK: "a session on it holds a lock (LOCK TABLES, FLUSH TABLES)",
    Cause.PAUSED: "a backup, an SST or FLUSH TABLES WITH READ LOCK has paused it",
}


@dataclass(kw_only=True)
class Examiner:
    """Has its own thread. patience: the idle samples after which the member leaves the pool."""

    state: State
    poller: Poller
    server: StalledServer
    kernel: Kernel
    ask_peers: Callable[[], Sequence[Answer]]
    sleep: Callable[[float], None]
    patience: int
    clock: Callable[[], float] = time.monotonic

    def __post_init__(self) -> None:
        self._reports, self._disk = Reports(self.state), DiskWait(self.kernel, self.clock)
        self._recorded: tuple[int, Cause] | None = None

    def turn(self) -> None:
        """Wait for a poll. Nothing else happens while transactions are applied, or none arrive."""
        while not self.poller.has_progress.wait(OVERDUE_SECONDS):
            if self.state.has_quorum():
                self._read_disk()
        progress = self.poller.progress
        try:
            if progress.has_caught_up and self.state.is_relaxed:
                self.server.restore_flow_control()
            elif progress.is_stuck:
                self._examine(Sampler(self.state, self.server, self.kernel, progress.position))
        finally:
            self.poller.has_progress.clear()
            self.server.close()
            if progress.is_stuck or not self.state.stall:
                self._clear()
            if not self.state.steps_down:
                self.state.leaves_stalled = False

    def check_space(self) -> None:
        """Galera counts a transaction only once it is in the gcache, so a full member shows no backlog."""
        if self.state.volume.left_kib() < LEAST_KIB:
            self.poller.idle_backlog = None

    def report_low_space(self) -> None:
        """Warn of a filling disk before it causes a failure."""
        if self.state.running_server() and (room := self.state.volume.room_left()):
            self._reports.report("disk-low", room.removeprefix("; "))

    def _examine(self, sampler: Sampler) -> None:
        self._sampler, self._position = sampler, sampler.status.position
        self._stall = Stall(patience=self.patience, was_writer=self.state.is_writer)
        if not self._stands_still():
            return
        self._read_disk()
        if self.poller.progress.flow is Flow.MUTE:
            if self._leave_hung_disk():
                return
            self._clear()
            if not pauses_all_others(self._survey()):
                self.sleep(1)
                return
        if baseline := self._sample():
            self._stall = replace(rules.count(self._stall, baseline), idle=0)
        while self._stands_still_after_pause():
            self._read_disk()
            sample = None if self._disk.is_hung else self._sample()
            if not sample:
                if self._leave_hung_disk():
                    return
            elif self._stands_still():
                stall = rules.count(self._stall, sample)
                found = self._survey() if rules.needs_survey(stall, sample) else None
                self._stall, action = rules.decide(stall, sample, found)
                if not self._act(action, sample):
                    return

    def _sample(self) -> Sample | None:
        self._backlog = self.poller.progress.backlog
        sample = self._sampler.take(self.poller.progress.flow, is_behind=self._stall.is_behind)
        if sample and sample.sessions.cause is Cause.LOCK and self._stands_still():
            self.server.relax_flow_control()
        return sample

    def _stands_still(self) -> bool:
        is_unchanged = self.poller.progress.position == self._sampler.status.position == self._position
        is_serving = self.state.has_quorum() and bool(self.state.running_server())
        return is_unchanged and is_serving and self.poller.is_current()

    def _stands_still_after_pause(self) -> bool:
        self.sleep(SAMPLE_SECONDS)
        return self._stands_still()

    def _survey(self) -> Survey:
        view = History(self.state.volume).view()
        own = {"view": ",".join(view.members), "view_seqno": str(view.seqno)} if view else {}
        return survey(self.state.name, own, self.poller.progress.position, self.ask_peers())

    def _act(self, action: Action, sample: Sample) -> bool:
        """Return whether the examination goes on."""
        if action.status:
            if not action.is_tolerated:
                self.state.lock_spares_writer = None
            elif self.state.lock_spares_writer is None:
                self.state.lock_spares_writer = self._stall.was_writer
            self._record(action.status, action.cause)
        match action.step:
            case Step.CLEAR:
                self._clear()
            case Step.END_IN_STEP:
                self.poller.idle_backlog = self._backlog
            case Step.CLOSE_SESSIONS:
                reason = f"because {action.limit}" if action.limit else "to unblock the cluster"
                self._record_incident(action.cause, f"Closed this member's client sessions {reason}")
                self.server.close_sessions()
            case Step.RESTART:
                return not self._restart(action.cause, is_deadlocked=sample.is_deadlocked)
        return action.step not in (Step.END, Step.END_IN_STEP)

    def _read_disk(self) -> bool:
        return self._disk.read(self.state.server_pid)

    def _leave_hung_disk(self) -> bool:
        """Leave if the disk hangs and the other members go on, and return whether this member has left."""
        while self._disk.threads:
            if self._disk.is_hung and (found := self._survey()).is_behind and found.applying:
                self.state.lock_spares_writer = None
                self._record(503, Cause.DISK)
                # A donor may still be sending.
                if self.state.notified.status == "synced" and self._restart(Cause.DISK):
                    return True
            self.sleep(SAMPLE_SECONDS)
            if not self._read_disk():
                break
        return False

    def _restart(self, cause: Cause, *, is_deadlocked: bool = False) -> bool:
        """Kill the server if this member may leave, and return whether it has.

        A server stuck inside the commit order cannot shut down. Its commits are in the redo log, and IST
        brings the rest. Each member announces its intent before it asks its peers, so of any two, at least
        one sees the other and retries later.
        """
        state = self.state
        state.leaves_stalled = True
        found = self._survey()
        self._stall = replace(self._stall, is_behind=found.is_behind)
        way = choose_exit(found, is_deadlocked=is_deadlocked)
        if (
            way is Exit.STAY
            or not self._stands_still()
            or (way is Exit.GIVE_UP_WEIGHT and not self.server.give_up_weight())
        ):
            state.leaves_stalled = False
            self.sleep(random.uniform(0, 0.5))  # noqa: S311 -- no secret
            return False
        self._record_incident(cause, "Restarted this member's server to unblock the cluster")
        state.step_down()
        state.signal_server(signal.SIGKILL)
        return True

    def _record(self, status: int, cause: Cause) -> None:
        if self._recorded == (status, cause):
            return
        self._recorded = self.state.stall = status, cause
        position = "-" if self._position is None else self._position
        text = f"This member stopped applying transactions at seqno {position} because {_EXPLANATIONS[cause]}"
        self._reports.set_reason(cause, text + self.state.volume.room_left())

    def _record_incident(self, cause: Cause, remedy: str) -> None:
        self._reports.record_incident(
            cause,
            f"{remedy}. It had stopped applying transactions because {_EXPLANATIONS[cause]}",
            is_reason=True,
        )

    def _clear(self) -> None:
        if not self._recorded:
            return
        self._recorded = self.state.stall = self.state.lock_spares_writer = None
        if self.state.has_quorum():
            self._reports.clear_reason("applying", "This member applies transactions again")
