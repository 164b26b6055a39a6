"""Takes the writer role and gives it up, as `rules.py` decides."""

import threading
from collections.abc import Callable, Mapping
from dataclasses import replace

from galera_swarm.services.supervisor import rules
from galera_swarm.services.supervisor.balancers import Balancers
from galera_swarm.services.supervisor.health import WRITER
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.member import Drain, Mark, Member, View
from galera_swarm.services.supervisor.rules import (
    Answer,
    Handover,
    HandoverStep,
    Policy,
    Question,
    Stage,
    Step,
)
from galera_swarm.services.supervisor.server import Server
from galera_swarm.services.supervisor.state import State

#: The seconds until the next turn: when it has other questions, while clients may be waiting for a writer,
#: when nothing changes, and when another member is next in line.
AT_ONCE, SOON, USUAL, RARELY = 0.0, 0.1, 0.4, 1.0
#: How often a member that is not the writer makes sure that it is read-only.
_READ_ONLY_SECONDS = 2


class WriterRole:
    """One member's part in choosing the writer. Each turn is `questions`, then `act` with their answers.

    No step waits for clients, so a member that recovers during its handover is the writer again at once.
    The thread of `standby.py` switches read_only through it too, between the turns.
    """

    def __init__(
        self,
        policy: Policy,
        state: State,
        server: Server,
        balancers: Balancers,
        clock: Callable[[], float],
    ) -> None:
        self._policy, self._state, self._server = policy, state, server
        self._balancers, self._clock = balancers, clock
        self._answers: dict[Question, Answer] = {}
        self._view = View()
        self._last_turn = self._read_only_due = clock()
        self._handover: Handover | None = None
        self._opened = clock()
        self._turn = threading.Lock()
        self.stage = Stage.FOLLOWER

    @property
    def is_writer(self) -> bool:
        return self.stage is Stage.WRITER

    @property
    def has_reserved(self) -> bool:
        return self.stage in (Stage.RESERVED, Stage.WRITER)

    @property
    def is_taking_over(self) -> bool:
        """Return whether it has just begun to accept writes, and its readers still have time to leave."""
        is_recent = self._clock() - self._opened <= rules.CUT_AFTER
        return self.has_reserved and self._handover is None and is_recent

    @property
    def cuts_readers(self) -> bool:
        """A session of the reader port could write here, unless the cluster is a standby."""
        return self.is_writer and not self.is_taking_over and not self._state.is_standby

    @property
    def is_cut(self) -> bool:
        handover = self._handover
        return handover is not None and handover.is_cut

    def _is_sought(self) -> bool:
        """Where every member accepts writes, only load balancers need a writer."""
        return self._policy.is_enforced or self._balancers.seek_writer()

    def questions(self, member: Member) -> list[Question] | None:
        """Return what to ask the other members, or None if nobody needs a writer."""
        return rules.questions(self.stage, member) if self._is_sought() else None

    def act(self, member: Member, statuses: Mapping[Question, int] | None) -> float:
        """Take one step, and return the seconds until the next turn."""
        with self._turn:
            self._remember(member.view, statuses or {})
            if member.has_lost_quorum:
                self._fence()
            step = (
                Step.YIELD
                if statuses is None
                else rules.choose_step(self.stage, member, self._answers, self._policy)
            )
            pause = self._take(step, member)
            if member.phase == "primary":
                self._stay_read_only()
            return pause

    def enter_standby(self) -> bool:
        """Return True once the server is read-only, and has closed its clients' sessions."""
        with self._turn:
            return self._server.close_to_clients()

    def open_if_all_write(self) -> bool:
        """Such a member need not wait for the rest of a standby's end. Return False if that fails."""
        with self._turn:
            return self._policy.is_enforced or self._server.accept_writes()

    def leave_standby(self) -> bool:
        """Open the member if it may take writes. A later writer opens itself, since the mark is gone."""
        with self._turn:
            member = self._state.observe()
            if member.phase != "primary" or member.has_lost_quorum:  # The stage may be outdated.
                return False
            if (self.is_writer or not self._policy.is_enforced) and not self._open():
                return False
            self._state.mark = None
            return True

    def _remember(self, view: View, statuses: Mapping[Question, int]) -> None:
        now, previous = self._clock(), self._answers if view == self._view else {}
        self._answers = {
            question: rules.next_answer(previous.get(question), status, now - self._last_turn)
            for question, status in statuses.items()
        }
        self._view, self._last_turn = view, now

    def _take(self, step: Step, member: Member) -> float:
        match step:
            case Step.YIELD if self._hand_over(member, Stage.FOLLOWER):
                return RARELY if len(self._answers) > 1 else USUAL
            case Step.STAND:
                was_follower = self.stage is Stage.FOLLOWER
                self._hand_over(member, Stage.CANDIDATE)
                return AT_ONCE if was_follower else SOON
            case Step.RESERVE:
                self._enter(Stage.RESERVED)
                return AT_ONCE
            case Step.CLAIM:
                self._claim(member)
            case Step.REMAIN:
                return USUAL
        return SOON

    def _enter(self, stage: Stage) -> None:
        """The state comes first, since notifications must know of a reservation before a peer does."""
        if stage is not self.stage:
            self._state.has_reserved = stage in (Stage.RESERVED, Stage.WRITER)
            self._state.is_writer = stage is Stage.WRITER
            self.stage = stage

    def _claim(self, member: Member) -> None:
        """The former writer's last commits may still be in this member's queue.

        So may a view with a member that was not asked, hence the second observation.
        """
        if not self._server.catch_up(or_refused=not self._policy.is_enforced):
            return
        current = self._state.observe()
        if current.view != member.view or current.phase != "primary" or current.has_lost_quorum:
            return
        is_standby = self._state.is_standby
        if not is_standby and self._state.volume.read_only_table() is not None:
            is_standby = True
            self._state.mark = Mark.NEW  # The table may end before standby.py sees it.
        self._server.allow_local_reads()
        if self._policy.is_enforced and not is_standby and not self._open():
            return
        self._handover = None
        self._enter(Stage.WRITER)
        say("This member is now the writer")

    def _open(self) -> bool:
        is_open = self._server.accept_writes()
        if is_open:
            self._opened = self._clock()
            self._server.close_read_only_sessions(self._balancers.host_patterns())
        return is_open

    def _stay_read_only(self) -> None:
        """An operator's `read_only` on the writer stays, as on a single server."""
        if self._policy.is_enforced and not self.has_reserved and self._clock() >= self._read_only_due:
            self._server.stay_read_only()
            self._read_only_due = self._clock() + _READ_ONLY_SECONDS

    def _fence(self) -> None:
        """The others may have another writer by now. The server's notification waits for this."""
        if self._refuses_writes():
            self._begin_handover()
            self._state.has_lost_quorum = False

    def _refuses_writes(self) -> bool:
        return not self._policy.is_enforced or self._server.refuse_writes()

    def _begin_handover(self) -> None:
        if self.is_writer:
            self._handover = Handover(started=self._clock())
            self._enter(Stage.RESERVED)
            say("This member hands the writer role over")

    def _hand_over(self, member: Member, then: Stage) -> bool:
        """Take one step of a handover, and return True once this member has no reservation."""
        self._begin_handover()
        handover, now = self._handover, self._clock()
        # Without quorum, sessions get no time to end, because the other members do not wait for this one.
        is_gentle = handover is not None and member.has_quorum and now - handover.started <= rules.CUT_AFTER
        has_readers = self._server.has_local_readers()
        if has_readers and not is_gentle:
            self._server.kill_local_readers()
        # An event that starts on a read-only member fails (events.py).
        is_busy = is_gentle and (has_readers or (self._policy.is_enforced and self._state.runs_events))
        if handover and not self._have_sessions_ended(handover, member, is_busy=is_busy):
            return False
        if not self._refuses_writes():
            return False
        self._handover = None
        self._enter(then)
        return True

    def _have_sessions_ended(self, handover: Handover, member: Member, *, is_busy: bool) -> bool:
        balancers, now = self._balancers, self._clock()
        has_sessions, is_paused = is_busy or balancers.use_writer_port(), balancers.are_paused(WRITER)
        match rules.choose_handover_step(handover, now, has_sessions=has_sessions, is_paused=is_paused):
            case HandoverStep.RELEASE:
                if handover.is_cut or not handover.is_closing:
                    self._server.kill_cut_sessions(balancers.host_patterns())
                return True
            case HandoverStep.CLOSE:
                self._handover = replace(handover, started=now, is_closing=True)
                if member.drain is not Drain.ALL:  # The drain closes all sessions.
                    self._server.close_writer_sessions(balancers.host_patterns())
                self._server.kill_replicas(balancers.host_patterns())
            case HandoverStep.CUT:
                say("The load balancers cut the writer port's remaining sessions")
                self._handover = replace(handover, is_cut=True)
        return False
