"""Recovers this member's position under a new epoch. Peers rely on it, so it stays until the epoch ends."""

import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import count

from galera_swarm.services.supervisor.bootstrap.initial import InitialBootstrap
from galera_swarm.services.supervisor.data.grastate import read_grastate
from galera_swarm.services.supervisor.data.own_answer import OwnAnswer
from galera_swarm.services.supervisor.data.recovery import Recovery, UnknownDataError
from galera_swarm.services.supervisor.election.evidence import describe_data
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.member import NULL_UUID, Answer, Notified
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.volume import DISCARD


def recovery_delay(failures: int) -> int:
    """The first delays are short: a killed recovery does not mean bad data, and all peers are waiting."""
    return min(1 << min(failures - 1, 5), 30)


@dataclass(frozen=True, kw_only=True)
class Position:
    own: OwnAnswer
    recovery: Recovery
    bootstrap: InitialBootstrap
    ask_peers: Callable[[], Sequence[Answer]]
    sleep: Callable[[float], None]

    def recover(self) -> None:
        """The member is parked afterwards."""
        state, volume = self.own.state, self.own.state.volume
        state.activity = "recovering"
        Reports(state).set_reason_or_full("recovering", "Recovering this member's position from its data")
        state.epoch, state.notified, state.was_primary = os.urandom(16).hex(), Notified(), False
        self.recovery.log = ""
        with suppress(OSError):
            volume.remove_drafts()
        self.own.ballot.forget_own()
        volume.reserve_space()
        self._place_initial_data()
        self.bootstrap.load_permit()
        data = self._find_data()
        if data.kind == "position" and self._is_given_up():  # That permission lapses with the recovery.
            volume.remove_durably(DISCARD)
        self.own.recovered, state.activity = (state.epoch, data), "parked"
        say(f"This member holds {describe_data(data)}")

    def _place_initial_data(self) -> None:
        while True:
            with suppress(OSError):
                return self.bootstrap.place_data()
            Reports(self.own.state).set_reason(
                "volume-unwritable", "Cannot move the new data directory into place"
            )
            self.sleep(5)

    def _find_data(self) -> Data:
        state = self.own.state
        for failures in count():
            try:
                return self.recovery.find_data()
            except (UnknownDataError, OSError) as exc:
                why = f"Cannot recover this member's position: {exc}"
            if self._is_beyond_recovery(failures):
                break
            state.activity, delay = "failed", recovery_delay(failures + 1)
            Reports(state).set_reason_or_full("recovery-failed", why, f"; retrying in {delay} s")
            for line in self.recovery.log.splitlines()[-15:]:
                say(f"  | {line}")
            self.sleep(delay)
        return Data(kind="lost")

    def _is_given_up(self) -> bool:
        return self.own.state.volume.read(DISCARD) == "unusable"

    def _is_beyond_recovery(self, failures: int) -> bool:
        """Return whether an SST may replace data that fails to recover.

        That is so if the operator has discarded it, or if it looks like an SST that lost power just before
        its sync: three retries have failed, the UUID is zero, neither a full disk nor another flavor explains
        the failures, and a Primary member can send the data again. The old data must fit beside it. If the
        recovery fails again after that SST, the cause lies outside the data, and more copies would fill the
        disk.
        """
        volume, kept = self.own.state.volume, self.recovery.kept
        if self._is_given_up():
            return True
        is_explained = volume.room_left() or self.recovery.flavor.foreign_flavor()
        if failures < 3 or read_grastate(volume).uuid != NULL_UUID or is_explained:
            return False
        may_keep = kept.has_room_for_copy() and not kept.has_replaced_unrecovered_data()
        return may_keep and any(answer["phase"] == "primary" for answer in self.ask_peers())

    def is_needed_again(self, verdict: Verdict) -> bool:
        """Return whether the recovery was given up for an SST, but no member is Primary any longer."""
        data = self.own.data
        return (data.kind, data.uuid, verdict.code) == (
            "lost",
            "",
            "position-lost",
        ) and not self._is_given_up()
