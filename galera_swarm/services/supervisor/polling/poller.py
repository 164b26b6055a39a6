"""Polls the server while it is in a Primary component. `rules.py` decides."""

import threading
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

from galera_swarm.services.supervisor import server_log
from galera_swarm.services.supervisor.kernel import Kernel
from galera_swarm.services.supervisor.member import Result
from galera_swarm.services.supervisor.polling import rules
from galera_swarm.services.supervisor.polling.answers import (
    Failure,
    Flow,
    Poll,
    Progress,
    Status,
    next_progress,
)
from galera_swarm.services.supervisor.polling.client import Client
from galera_swarm.services.supervisor.polling.rules import History, Observation
from galera_swarm.services.supervisor.state import State

_POLL_SECONDS, _SOON = 0.8, 0.1
#: A position is current for this long.
_FRESH_SECONDS = 6


class Poller:
    """Has its own thread, which touches neither the volume nor the container's log.

    ask_health: returns the statuses of the health checks at these addresses.
    progress: the latest, after which `has_progress` is set.
    idle_backlog: the backlog at which nothing waited to be applied, as stalls/ has found.
    has_evicted: it is set after each poll that shows a member in Galera's list of evicted ones.
    """

    def __init__(
        self,
        state: State,
        client: Client,
        kernel: Kernel,
        ask_health: Callable[[Sequence[str]], Iterable[int]],
        clock: Callable[[], float],
        *,
        has_single_writer: bool,
    ) -> None:
        self._state, self._client, self._kernel, self._clock = state, client, kernel, clock
        self._ask_health, self._has_single_writer = ask_health, has_single_writer
        self.has_progress, self.has_evicted = threading.Event(), threading.Event()
        self._forget()

    def _forget(self) -> None:
        self._client.close()
        self.progress, self._history = Progress(), History()
        self.idle_backlog: int | None = None
        self._progress_at = self._polled_at = float("-inf")

    def is_current(self) -> bool:
        """Return whether `progress` is recent."""
        return self._clock() - self._progress_at < _FRESH_SECONDS

    def has_answered(self) -> bool:
        """Return whether the server has answered a recent poll."""
        return self.is_current() and self.progress.flow is not Flow.MUTE

    def turn(self) -> float:
        """Return the seconds until the next turn.

        A server that has become Synced is polled at once, since clients may be waiting for it.
        """
        if not self._state.has_quorum():
            self._forget()
            if not self._state.server_pid:
                self._client.set_crowded(is_crowded=False)
            return _SOON
        is_joining = self._state.phase() == "joining"
        if not is_joining or self._clock() - self._polled_at >= _POLL_SECONDS:
            self._poll()
            self._polled_at = self._clock()
        return _SOON if is_joining else _POLL_SECONDS

    def _poll(self) -> None:
        seen = self._observe()
        if isinstance(seen.poll, Status) and seen.poll.has_evicted:
            self.has_evicted.set()
        self._record_progress(seen.poll)
        self._client.set_crowded(is_crowded=rules.is_crowded(seen.poll, was_crowded=self._state.is_crowded))
        self._history, result = self._judge(seen)
        if result:
            self._state.last_poll = result
            if result.health is not seen.last.health:
                self._state.wake_role()

    def _observe(self) -> Observation:
        state = self._state
        was_standby = state.is_standby  # A standby may begin or end during the poll.
        poll = self._client.poll()
        seen = Observation(
            poll=poll,
            last=state.last_poll,
            progress=self.progress,
            is_writer=state.is_writer,
            is_relaxed=state.is_relaxed,
            may_be_read_only=self._has_single_writer or was_standby or state.is_standby,
            ticks=self._kernel.ticks(state.server_pid) if poll is Failure.LATE else 0,
        )
        is_cut_off = rules.may_be_outdated(seen) and server_log.transitions(state.log).is_cut_off
        if isinstance(poll, Status) and is_cut_off:
            return replace(seen, poll=replace(poll, cluster_status="non-Primary"))
        return seen

    def _judge(self, seen: Observation) -> tuple[History, Result | None]:
        """The other members are asked only if their answers matter."""
        usual, alone = (rules.judge(self._history, seen, is_last_resort=value) for value in (False, True))
        if usual == alone:
            return usual
        statuses = list(self._ask_health(self._state.observe().view.others))
        return alone if rules.is_last_resort(seen.last.health, statuses) else usual

    def _record_progress(self, poll: Poll) -> None:
        """Peers get it, and it counts after a crash (data/inconsistency.py)."""
        if not (progress := next_progress(self.progress, poll, self.idle_backlog)):
            return
        if self.progress.position not in (None, progress.position):
            self._state.stall = None
        self.progress, self._progress_at = progress, self._clock()
        self._state.progress = self._progress_at, progress.position, progress.flow
        self.has_progress.set()
