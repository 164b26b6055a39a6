"""A member's vote, which prevents two simultaneous bootstraps, whichever peers each candidate reached.

A candidate needs the vote of every member that answered or is required, and each member, the candidate too,
votes for one candidate at a time.

A vote is stored in the volume as MEMBER/EPOCH/ATTEMPT and never expires. It ends when the candidate releases
it, answers with another epoch or is no longer a candidate, when a member is Primary, or when the operator
declares the candidate absent. An attempt is a random id for one round of collecting votes.
"""

import threading
from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from typing import Literal

from galera_swarm.services.supervisor.election.standing import Standing
from galera_swarm.services.supervisor.state import State

Outcome = Literal["granted", "promised", "not-now", "unwritable"]
_FILE = "vote"


def is_obsolete(vote: str, standings: Iterable[Standing], absent: Collection[str]) -> bool:
    """The vote must have been read before these answers were requested."""
    name, _, rest = vote.partition("/")
    epoch = rest.partition("/")[0]
    for candidate in (each for each in standings if each.member == name):
        has_given_up = candidate.phase == "parked" and not candidate.vote.startswith(f"{name}/{epoch}/")
        return candidate.epoch != epoch or candidate.phase == "primary" or has_given_up
    return name in absent


class Ballot:
    """Peers' requests are served by other threads. widen_view: adds members that the last view lacks."""

    def __init__(self, state: State, widen_view: Callable[[Sequence[str]], None]) -> None:
        self._widen_view = widen_view
        self._state, self._volume, self._lock = state, state.volume, threading.Lock()

    def current(self) -> str:
        return self._volume.read(_FILE)

    def grant(self, vote: str, seen_epoch: str) -> Outcome:
        """A voter grants only in the epoch whose position the candidate saw.

        The candidate may commit writes and crash before any voter has joined it, which ends the vote. So one
        from outside the voter's last view is added to that, and later elections wait for it too.
        """
        candidate = vote.partition("/")[0]
        with self._lock:
            if self._state.phase() not in ("parked", "failed") or seen_epoch != self._state.epoch:
                return "not-now"
            if self.current().partition("/")[0] not in ("", candidate):
                return "promised"
            try:
                if candidate != self._state.name:
                    self._widen_view([candidate])
                self._volume.write_durably(_FILE, vote)
            except OSError:
                return "unwritable"
            return "granted"

    def release(self, vote: str) -> None:
        """Release this exact vote, and no other. On a volume that cannot be written, it stays."""
        with self._lock, suppress(OSError):
            if self.current() == vote:
                self._volume.remove(_FILE)

    def begin_joining(self, prior_vote: str) -> bool:
        """Enter the phase in which no vote is granted, unless one was granted after `prior_vote` was read.

        Its candidate may be bootstrapping by now.
        """
        with self._lock:
            if may_join := self.current() in ("", prior_vote):
                self._state.activity = "joining"
            return may_join

    def forget(self) -> None:
        """Call this when the member follows a Primary component."""
        self._volume.remove(_FILE)

    def forget_own(self) -> None:
        """A member's vote for itself belongs to its previous epoch."""
        if (vote := self.current()).startswith(f"{self._state.name}/"):
            self.release(vote)
