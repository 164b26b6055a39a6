"""Finds what on this member forbids a join that the election allows. A member that waits still votes."""

import re
import time
from collections.abc import Callable, Collection
from dataclasses import dataclass
from functools import partial
from subprocess import STDOUT

from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.data.own_answer import OwnAnswer
from galera_swarm.services.supervisor.data.preparation import must_keep
from galera_swarm.services.supervisor.data.recovery import Recovery
from galera_swarm.services.supervisor.election.rounds import Round
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.election.turns import wait_for_turn
from galera_swarm.services.supervisor.lifecycle.server_process import has_ended, kill_when_idle
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.transfers.failures import must_back_off, read_failures

_AFTER_DELAY = "a delay of at most 8 minutes has passed"


@dataclass
class Obstacles:
    own: OwnAnswer
    recovery: Recovery
    clock: Callable[[], float]
    _stalls: int = 0
    _join_not_before: float = float("-inf")
    #: This member's epoch and the members of the view that it may join, and since when.
    _chance: tuple[str, Collection[str]] = ("", ())
    _chance_since: float = 0

    def count_stall(self) -> None:
        """A member that stalls after every join pauses the cluster each time.

        So from the second stall within ten minutes, it backs off for 30 s, doubling up to 8 minutes.
        """
        if self.clock() - self._join_not_before >= 600:
            self._stalls = 0
        self._join_not_before = self.clock() + (15 << min(self._stalls, 5) if self._stalls else 0)
        self._stalls += 1

    def find(self, held: Round) -> Verdict | None:
        data, volume, kept = self.own.data, self.own.state.volume, self.recovery.kept
        keeps_position = data.kind == "position" and not held.verdict.discard
        if keeps_position and (room := volume.room_left()):  # An SST would delete the old data.
            return Verdict("park", "disk-full", f"the disk is full{room}", "64 MiB are free on the data disk")
        if self.clock() < self._join_not_before:
            reason = f"this member stopped applying transactions {self._stalls} times in a row"
            return Verdict("wait", "stall-backoff", reason, _AFTER_DELAY)
        # Galera would abort a joiner whose only donor is not in the component, after the data has been moved.
        if (donor := kept.wanted_donor()) and donor not in held.verdict.primaries:
            until = "that member is back, or `galera-swarm resync` names another donor"
            return Verdict(
                "park", "donor-missing", f"its resync must copy from {donor}, which is not Primary", until
            )
        failures, failed_at = read_failures(volume)
        if must_back_off(failures, failed_at, time.time()):
            return Verdict(
                "park", "sst-backoff", f"its state transfer failed {failures} times in a row", _AFTER_DELAY
            )
        if must_keep(data, volume) and not kept.has_room_for_copy():
            return Verdict(
                "park",
                "no-room",
                "this member may hold writes that the cluster lacks,"
                f" and has no room to keep a copy{volume.room_left()}",
                "you free some space, or delete the data with `galera-swarm discard` (discard unusable)",
            )
        rollback = self._finish_rollback() if keeps_position and data.flaw != "ddl" else None
        return rollback or self._wait_for_turn(held)

    def _wait_for_turn(self, held: Round) -> Verdict | None:
        state, view = self.own.state, {name for each in held.primaries for name in each.view_members}
        if self._chance != (state.epoch, view):
            self._chance, self._chance_since = (state.epoch, view), self.clock()
        return wait_for_turn(state.name, held.standings, view, self.clock() - self._chance_since)

    def _finish_rollback(self) -> Verdict | None:
        """InnoDB rolls interrupted transactions back in the background.

        An applier that needs one of their rows waits, and flow control then stops the cluster. So a recovery
        with a slow shutdown first finishes a rollback of 100,000 rows or more. It keeps the position, and is
        tried once. It also purges undo logs, which takes time, so it precedes only a join, never a bootstrap.
        The peers' answers are old afterwards.
        """
        if not re.search("in total [0-9]{6,} row operations to undo", self.recovery.log):
            return None
        self.recovery.log, flavor = "", self.recovery.flavor
        Reports(self.own.state).set_reason(
            "recovering", "Rolling back interrupted transactions before joining"
        )
        process = programs.start(flavor.recovery_command("--innodb-fast-shutdown=0"), stderr=STDOUT)
        kill_when_idle(self.own.state, partial(has_ended, process), process.kill)
        return Verdict(
            "wait", "recovering", f"the rollback has ended with status {programs.exit_status(process)}"
        )
