"""Follows the component that the running server is in, and stops the server when an election is needed."""

import asyncio
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from galera_swarm.services.supervisor.bootstrap.initial import InitialBootstrap
from galera_swarm.services.supervisor.data import inconsistency
from galera_swarm.services.supervisor.data.kept import DONOR, KeptData
from galera_swarm.services.supervisor.data.own_answer import OwnAnswer
from galera_swarm.services.supervisor.election.ballot import is_obsolete
from galera_swarm.services.supervisor.election.rounds import table_for
from galera_swarm.services.supervisor.election.running import Split, find_split, should_step_down
from galera_swarm.services.supervisor.election.standing import Standing, standings_of
from galera_swarm.services.supervisor.exchange.peers import Peers
from galera_swarm.services.supervisor.lifecycle.server_process import BROKEN_SERVER_SECONDS, ServerProcess
from galera_swarm.services.supervisor.member import Answer, Phase
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.server_log import last_lines
from galera_swarm.services.supervisor.transfers.failures import SST_FAILURES
from galera_swarm.services.supervisor.volume import MARK

_NO_QUORUM_SECONDS = 2
#: A dead peer must not hold up the search for a split brain, so its answer gets only 2 s more than usual.
_SPLIT_WAITED = 10


@dataclass
class _Run:
    """What is known in one run of the server. The turns are about a second apart.

    view, queries_left: the view in which the peers are asked for their lineage, and how many more times.
    confirmed: the seqno of the last view in which all of them answered.
    """

    has_exited: threading.Event
    turns: int = 0
    phase: Phase | None = None
    phase_since: float = 0
    view: str = ""
    queries_left: int = 0
    confirmed: int = -1
    split: Split | None = None
    split_reported_at: float | None = None


@dataclass(kw_only=True)
class ComponentWatch:
    """Has its own thread."""

    own: OwnAnswer
    peers: Peers
    process: ServerProcess
    bootstrap: InitialBootstrap
    clock: Callable[[], float]
    _run: _Run = field(default_factory=lambda: _Run(threading.Event()))

    def __post_init__(self) -> None:
        self._state, self._history, self._reports = self.own.state, self.own.history, Reports(self.own.state)

    def turn(self) -> None:
        if self._run.has_exited is not self._state.has_exited:
            self._run = _Run(self._state.has_exited)
        run, phase = self._run, self._state.phase()
        if run.has_exited.is_set():
            if phase == "failed":
                self._release_obsolete_vote()
            return
        run.turns += 1
        if phase != run.phase:
            run.phase, run.phase_since = phase, self.clock()
            self._enter(phase)
        if phase == "primary":
            self._sync_lineage()
        elif phase != "stopping":
            self._check_left_cluster()
        if phase == "nonprimary" and self.clock() - run.phase_since >= _NO_QUORUM_SECONDS:
            self._check_lost_quorum(int(self.clock() - run.phase_since))
        if run.turns % 3 == 0:
            self._check_split_brain(phase)

    def _ask(self, waited: float = 0) -> list[Answer]:
        return asyncio.run(self.peers.ask_each(waited))

    def _release_obsolete_vote(self) -> None:
        """A failed member votes too, but holds no round that would free its vote for the next winner."""
        ballot = self.own.ballot
        if (vote := ballot.current()) and is_obsolete(vote, standings_of(self._ask()), self.own.absent()):
            ballot.release(vote)

    def _stop(self, text: str, seconds: float | None = None) -> None:
        if not self._run.has_exited.is_set():
            self._reports.say(text)
            self.process.stop_for_election(self._run.has_exited, seconds)

    def _enter(self, phase: Phase) -> None:
        state, volume = self._state, self._state.volume
        if phase == "nonprimary":
            self._reports.set_reason("no-quorum", "This member has lost quorum; waiting for its peers")
        if phase != "primary":
            return
        self._reports.clear_reason("primary", f"This member is Primary: {state.notified}")
        with state.recording:
            if self._run.has_exited.is_set():
                return
            with suppress(OSError):  # The next start continues.
                self.bootstrap.finish()
            self.own.ballot.forget()
            volume.remove(SST_FAILURES, *[MARK] * volume.read(MARK).startswith("bootstrap"))
            if volume.has(DONOR):
                volume.remove_durably(DONOR)
        if state.activity == "joining":
            # One that is Primary in a view without this member is in another component.
            self._update_lineage(
                [each for each in standings_of(self._ask()) if state.name in each.view_members]
            )

    def _update_lineage(self, peers: Sequence[Standing]) -> bool:
        """Return False if this member has diverged, which it can only have done by losing quorum."""
        state, run = self._state, self._run
        confirmed = run.confirmed if state.lost_after_view >= run.confirmed else -1
        theirs = [
            each.lineage for each in peers if (each.phase, each.data.uuid) == ("primary", state.notified.uuid)
        ]
        with state.recording:
            return run.has_exited.is_set() or self._history.update_lineage(theirs, confirmed)

    def _sync_lineage(self) -> None:
        """The operator may have promoted this component through another member, which recorded the point.

        So the members of each new Primary view are asked a few times, and then every 30 turns, until all have
        answered from this exact view.

        A member that a promotion left behind, and that then lost quorum, may be merged into the promoted
        component and caught up from its position. It then holds transactions of two branches, so it stops and
        keeps its old lineage.
        """
        run = self._run
        if self._state.view_now != run.view:
            run.view, run.queries_left = self._state.view_now, 5
        if run.queries_left == 0 or (run.queries_left == 1 and run.turns % 30):
            return
        if not (view := self._history.view()) or len(view.members) == 1:
            run.queries_left = 0
            return
        peers = [each for each in standings_of(self._ask()) if each.phase == "primary" and each.view == view]
        run.queries_left = max(1, run.queries_left - 1)
        if not self._update_lineage(peers):
            self._stop(
                "This member was Primary apart from its present peers and may have diverged;"
                " stopping the server to compare positions"
            )
        elif len(peers) >= len(view.members) - 1:
            run.queries_left, run.confirmed = 0, view.seqno

    def _check_left_cluster(self) -> None:
        """A server that has left the group by itself (failed IST, inconsistency) never rejoins."""
        log = last_lines(self._state.log)
        if "Shifting OPEN -> CLOSED" in log and not self._state.is_in_group():
            with self._state.recording:
                if not self._run.has_exited.is_set():
                    inconsistency.record_lost_vote(self._state, KeptData(self._state.volume))
            # After a SHUTDOWN statement, it needs time to flush pages. The second line is Percona's.
            is_shutdown = "Normal shutdown" in log or "Received SHUTDOWN from user" in log
            seconds = None if is_shutdown else BROKEN_SERVER_SECONDS
            self._stop("The server has left the cluster by itself; restarting it", seconds)

    def _check_lost_quorum(self, seconds: int) -> None:
        table = table_for(self._state.name, self.own, self._ask(seconds))
        if self._state.phase() != "nonprimary":  # The query takes time.
            return
        must_stop, reason = should_step_down(table, seconds)
        if must_stop:
            self._stop(f"Stopping the server for a bootstrap election: {reason}")
        elif seconds % 10 == 0:
            self._reports.set_reason("no-quorum", f"No quorum for {seconds} s: {reason}")

    def _check_split_brain(self, phase: Phase) -> None:
        """It acts only on two equal results in a row, since a view may be changing.

        A member that was left behind then joins, unless it holds a transaction that the promoted side lacks.
        """
        run, state = self._run, self._state
        before, run.split = run.split, None
        if phase == "primary" and self.peers.has_one_outside_view():
            run.split = find_split(table_for(state.name, self.own, self._ask(_SPLIT_WAITED)))
        if not (split := run.split) or split != before:
            run.split_reported_at = None
            return
        if run.split_reported_at is None or self.clock() - run.split_reported_at >= 60:
            run.split_reported_at = self.clock()
            self._reports.report("split-brain", f"split brain: {split.reason}")
        if split.side == "behind":
            with state.recording, suppress(OSError):
                if not run.has_exited.is_set():
                    self._history.record_members_ahead(state.notified.uuid, split.others)
            self._stop("Stopping the server to compare positions")
