"""Recovers the member's position, asks its peers, and then joins, bootstraps or waits.

When the server is stopped on purpose, the member begins again. When it fails, the container ends.
"""

import asyncio
import errno
import fcntl
import os
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from signal import SIGKILL

from galera_swarm.services.supervisor.data import gcache, inconsistency
from galera_swarm.services.supervisor.data.schema_sync import SchemaSync
from galera_swarm.services.supervisor.election import evidence
from galera_swarm.services.supervisor.election.rounds import Election, Round
from galera_swarm.services.supervisor.election.standing import standings_of
from galera_swarm.services.supervisor.flavors.base import series_of
from galera_swarm.services.supervisor.lifecycle.launch import Launch, Start
from galera_swarm.services.supervisor.lifecycle.obstacles import Obstacles
from galera_swarm.services.supervisor.lifecycle.position import Position
from galera_swarm.services.supervisor.lifecycle.resources import ResourceGuard
from galera_swarm.services.supervisor.lifecycle.server_process import ServerProcess
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.server_log import lines_with
from galera_swarm.services.supervisor.tasks import repeat
from galera_swarm.services.supervisor.transfers.failures import count_failure
from galera_swarm.services.supervisor.volume import LOCK

#: While a member waits, the cluster may be down, so its first rounds follow each other quickly.
_EAGER_PAUSE, _EAGER_SECONDS, _USUAL_PAUSE = 0.1, 20, 0.5
_REPORT_SECONDS, _RETRY_SECONDS = 10, 3
_SHORTAGES = (errno.EAGAIN, errno.ENOMEM, errno.EMFILE, errno.ENFILE)


@dataclass(kw_only=True)
class Lifecycle:
    """Has its own thread."""

    election: Election
    position: Position
    obstacles: Obstacles
    launch: Launch
    process: ServerProcess
    guard: ResourceGuard
    schema: SchemaSync
    await_certificates: Callable[[], None]
    clock: Callable[[], float] = time.monotonic
    sleep: Callable[[float], None] = time.sleep

    def __post_init__(self) -> None:
        self._own, self._state = self.position.own, self.election.state
        self._volume, self._reports = self._state.volume, Reports(self._state)

    def run(self) -> int:
        """Return the container's exit status."""
        self._insist(self._lock_volume)
        self._insist(self.schema.mark_if_unsynced)
        repeat("sync the schema", self.schema.turn, 0.5)
        self._await_compatible_image()
        while (status := self._insist(self._serve)) is None:
            pass
        return status

    def _insist(self, step: Callable[[], int | None]) -> int | None:
        """Each step can be repeated, as after a kill. On a full disk, Docker cannot replace a container."""
        while True:
            try:
                return step()
            except OSError as exc:
                self._state.activity = "failed"  # Peers need not wait for this member, unless it is required.
                code = "out-of-resources" if exc.errno in _SHORTAGES else "volume-unwritable"
                self._reports.set_reason_or_full(code, f"Cannot prepare the server's start: {exc}")
                self.sleep(_RETRY_SECONDS)

    def _lock_volume(self) -> None:
        """Two containers on one volume would both act as this member, and an old one may be stopping."""
        self._volume.keep.mkdir(exist_ok=True)
        lock = os.open(self._volume.keep / LOCK, os.O_WRONLY | os.O_CREAT, 0o644)
        os.set_inheritable(lock, True)
        while True:
            with suppress(BlockingIOError):
                return fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            self._reports.set_reason(
                "volume-in-use", "Another container still uses this volume; waiting for it to exit"
            )
            self.sleep(_RETRY_SECONDS)

    def _await_compatible_image(self) -> None:
        """If the data was last used by a newer release series, not even its position may be recovered."""
        flavor = self.position.recovery.flavor
        while flavor.series and not flavor.foreign_flavor():
            if (series_of(last := self._volume.read("server")) or 0) <= flavor.series:
                return
            self._state.activity = "failed"
            self._reports.set_reason(
                "image-too-old",
                f"parked: the data was last used by server version {last},"
                f" and this image has the older {self.launch.version}",
            )
            say("  The wait ends when this member gets an image of that release or a newer one")
            self.sleep(_REPORT_SECONDS)

    def _serve(self) -> int | None:
        """Run one server. Return the container's exit status, or None if the member decides again."""
        self.await_certificates()
        self.position.recover()
        held = self._choose_action()
        if not (start := self.launch.prepare(held)):
            self.sleep(1)
            return None
        status = self.process.run(start.command)
        self._record_end(status)
        if self.process.is_stopping:
            return 0
        return self._after_exit(start, status, was_join=held.verdict.action == "join")

    def _choose_action(self) -> Round:
        began, shown, shown_at = self.clock(), None, 0.0
        while True:
            self.launch.bootstrap.load_permit()
            held = asyncio.run(self.election.hold_round(self.clock() - began))
            verdict, waited = held.verdict, self.clock() - began
            if verdict.ahead:
                with suppress(OSError):
                    self._own.history.record_members_ahead(self._own.data.uuid, verdict.ahead)
            if self.position.is_needed_again(verdict):
                self.position.recover()
                continue
            is_decided = verdict.action not in ("wait", "park")
            if is_decided or verdict != shown or waited - shown_at >= _REPORT_SECONDS:
                self._show_evidence(held, int(waited))
                shown, shown_at = verdict, waited
            if is_decided:
                return held
            self.sleep(_EAGER_PAUSE if waited < _EAGER_SECONDS else _USUAL_PAUSE)

    def _show_evidence(self, held: Round, seconds: int) -> None:
        verdict = held.verdict
        self._reports.set_reason(verdict.code, evidence.describe_verdict(verdict, seconds))
        if verdict.view:
            say(f"  last Primary view {verdict.view.replace(' ', ': ', 1)}")
        if self._volume.has("refused/reason"):
            say(f"  the initial bootstrap failed: {self._volume.read('refused/reason')}")
        if absent := self._own.absent():
            say(f"  declared absent: {','.join(absent)}")
        for standing in standings_of([self._own.answer(), *held.answers]):
            say(f"  {evidence.describe_standing(standing)}")
        if verdict.until:
            say(f"  The wait ends when {verdict.until}")

    def _record_end(self, status: int) -> None:
        """Keep what the server's log shows, since that is lost with the container."""
        state = self._state
        if status and state.progress:
            state.died_at = state.progress[1]
        if state.leaves_stalled:
            self.obstacles.count_stall()
        state.end_run()
        with suppress(OSError):
            self.guard.distrust_skipped_ddl()
        inconsistency.record_lost_vote(state, self.position.recovery.kept)
        self.schema.turn()

    def _after_exit(self, start: Start, status: int, *, was_join: bool) -> int | None:
        state = self._state
        with suppress(OSError):
            gcache.avoid_if_damaged(state, start.position)
        has_reached_primary = self.process.has_reached_primary()
        if was_join and has_reached_primary and not state.was_primary and not state.is_join_cancelled:
            count_failure(self._volume, int(time.time()))
        if state.steps_down:
            return None
        # The kernel or the service galera-swarm-priority may have killed it. The container keeps the report.
        if status == 128 + SIGKILL and state.is_memory_short:
            self._reports.record_incident(
                "memory-killed", "The server was killed while memory was short, and restarted"
            )
            return None
        if was_join and not has_reached_primary and lines_with(state.log, "failed to reach primary view"):
            say("Could not reach the Primary component; trying again")
            return None
        self._reports.set_reason_or_full("server-exited", f"The server exited with status {status}")
        # Ephemeral data would be lost with the container, and on a full disk Docker cannot create another.
        if self._own.settings.is_ephemeral or self._volume.room_left():
            self.sleep(_RETRY_SECONDS)
            return None
        return status or 1
