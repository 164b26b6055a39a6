"""The real parts of a supervisor, with a task in place of each thread that drives them.

The tasks follow lifecycle/loop.py, exchange/ and __main__.py. To save time, a task that has seen no change
anywhere waits for the next one, for at most _IDLE_SECONDS. That is a schedule of a busy machine.
"""

import threading
from collections.abc import Callable, Iterable
from functools import partial
from math import inf
from types import SimpleNamespace
from typing import TYPE_CHECKING

from galera_swarm.services.supervisor import rules
from galera_swarm.services.supervisor.balancers import Balancers
from galera_swarm.services.supervisor.data.history import History
from galera_swarm.services.supervisor.election.ballot import Ballot
from galera_swarm.services.supervisor.election.rounds import Election, Round
from galera_swarm.services.supervisor.health import health_answer
from galera_swarm.services.supervisor.lifecycle.component_watch import ComponentWatch
from galera_swarm.services.supervisor.lifecycle.launch import Launch
from galera_swarm.services.supervisor.lifecycle.notifications import Notifications
from galera_swarm.services.supervisor.lifecycle.position import Position
from galera_swarm.services.supervisor.member import Answer
from galera_swarm.services.supervisor.role import USUAL, WriterRole
from galera_swarm.services.supervisor.state import State
from tests.unit.services.supervisor.recovery_simulation import fake_parts
from tests.unit.services.supervisor.recovery_simulation.fake_clock import Signal, sleep
from tests.unit.services.supervisor.recovery_simulation.fake_server import FakeLog, FakeServer
from tests.unit.services.supervisor.recovery_simulation.kept_answer import KeptAnswer

if TYPE_CHECKING:
    from tests.unit.services.supervisor.recovery_simulation.scenario import Machine

_IDLE_SECONDS, _ANSWER_SECONDS, _PATIENT_SECONDS = 8, 2, 8


class _Watch(ComponentWatch):
    """Its turn cannot be suspended, so the answers that it gets take no time."""

    def _ask(self, waited: float = 0) -> list[Answer]:
        return self.peers.ask_at_once()


class Supervisor:
    """One run of a member's container. It is also its election's `Network`."""

    def __init__(self, machine: Machine) -> None:
        self.machine, self._clock, self._random = machine, machine.galera.clock, machine.galera.random
        self._network, self._changes, self._news = machine.galera.network, machine.changes, Signal()
        self.server: FakeServer | None = None
        self.log = FakeLog()
        self.state = state = State(machine.name, machine.volume, self.log, self._publish, self._news)
        state.kill = lambda pid, signal: self.server.exit()
        self._history = History(machine.volume)
        self._ballot = Ballot(state, self._history.widen_view)
        self._own = KeptAnswer(fake_parts.FAKE_SETTINGS, state, self._history, self._ballot, series=1104)
        self.notifications = Notifications(
            state=state,
            history=self._history,
            has_single_writer=True,
            are_tables_current=lambda: True,
            sync_volume=lambda: None,
        )
        sql, balancers = fake_parts.FakeSql(self), Balancers("token", self._clock)
        self.role = WriterRole(rules.Policy(is_enforced=True), state, sql, balancers, self._clock)
        self._tasks = [self._clock.start(task()) for task in (self._live, self._watch, self._keep_role)]

    def end(self, *, is_graceful: bool) -> None:
        for task in self._tasks:
            task.cancel()
        if self.server:
            self.server.exit(is_graceful=is_graceful)

    def _publish(self, name: str, text: str | None) -> None:
        if name == "health":
            self._changes()

    async def _pause(self, seconds: float, changes_seen: int) -> None:
        await sleep(seconds)
        if self._changes.count == changes_seen:
            await sleep(_IDLE_SECONDS, self._changes)
            await sleep(self._random.uniform(0, seconds))

    # ---- the lifecycle ----

    async def _live(self) -> None:
        state, own, bootstrap = self.state, self._own, fake_parts.FAKE_BOOTSTRAP
        kept = fake_parts.FakeKeptData(state.volume)
        recovery = fake_parts.FakeRecovery(state, self._history, kept, fake_parts.FAKE_FLAVOR)
        position = Position(
            own=own, recovery=recovery, bootstrap=bootstrap, ask_peers=list, sleep=lambda _: None
        )
        launch = Launch(
            own=own, recovery=recovery, bootstrap=bootstrap, version="11.4.8", resolve=list, tls_options=list
        )
        while True:
            await sleep(self._random.uniform(0.1, 1) * self.machine.recovery_seconds)
            position.recover()
            if start := launch.prepare(await self._choose_action()):
                await self._run_server(start.command)

    async def _choose_action(self) -> Round:
        election = Election(
            state=self.state,
            own=self._own,
            ballot=self._ballot,
            network=self,
            claims=fake_parts.FAKE_CLAIMS,
            obstacle=lambda held: None,
            sleep=lambda seconds: sleep(self._random.uniform(0.1, 0.9)),  # Its own draw is not seeded.
        )
        began, reason = self._clock.now, ""
        while True:
            seen = self._changes.count
            held = await election.hold_round(self._clock.now - began)
            if held.verdict.ahead:
                self._history.record_members_ahead(self._own.data.uuid, held.verdict.ahead)
            if held.verdict.reason != reason:
                reason = held.verdict.reason
                self.machine.note(f"{held.verdict.action}: {held.verdict.reason}")
            if held.verdict.action not in ("wait", "park"):
                return held
            await self._pause(1 if held.verdict.action == "park" else self._random.uniform(0.1, 1), seen)

    async def _run_server(self, command: list[str]) -> None:
        state, self.server, self.log.text = self.state, FakeServer(self, command), ""
        state.has_exited, state.server_pid = threading.Event(), self.server.pid
        await sleep(inf, self.server.exited)
        self.server, state.server_pid, state.activity = None, 0, "stopping"
        state.has_exited.set()
        state.end_run()

    async def _watch(self) -> None:
        process = SimpleNamespace(stop_for_election=lambda *_: self.server.exit(is_graceful=True))
        watch = _Watch(
            own=self._own, peers=self, process=process, bootstrap=fake_parts.FAKE_BOOTSTRAP, clock=self._clock
        )
        while True:
            seen = self._changes.count
            watch.turn()
            await (self._pause(1, seen) if self.server else sleep(inf, self._news))

    # ---- the exchange ----

    def serve(self, verb: str, vote: str = "", seen_epoch: str = "") -> Answer:
        if verb == "release":
            self._ballot.release(vote)
        voted = self._ballot.grant(vote, seen_epoch) if verb == "vote" else ""
        return self._own.answer(voted).sent_from(self.machine.address)

    def _request[T](
        self, address: str, method: Callable[..., T], *words: str
    ) -> tuple[str, Callable[[], T | None]]:
        """It goes to whichever supervisor runs there when it arrives."""
        peer = self.machine.peers[address]
        return address, lambda: peer.supervisor and method(peer.supervisor, *words)

    async def _send(self, addresses: Iterable[str], seconds: float, *words: str) -> list[Answer]:
        requests = [self._request(address, Supervisor.serve, *words) for address in addresses]
        return list(filter(None, await self._network.ask(self.machine.address, requests, seconds)))

    def _vote(self, attempt: str) -> str:
        return f"{self.state.name}/{self.state.epoch}/{attempt}"

    async def ask_each(self, waited: float, *, is_patient: bool = False) -> list[Answer]:
        seconds = _PATIENT_SECONDS if is_patient else _ANSWER_SECONDS
        return await self._send(self.machine.peers, seconds, "ask")

    async def request_vote(self, address: str, seen_epoch: str, attempt: str, waited: float) -> Answer:
        replies = await self._send([address], _PATIENT_SECONDS, "vote", self._vote(attempt), seen_epoch)
        return replies[0] if replies else {}

    async def release_vote(self, address: str, attempt: str, waited: float) -> None:
        await self._send([address], _ANSWER_SECONDS, "release", self._vote(attempt))

    def ask_at_once(self) -> list[Answer]:
        delay = partial(self._network.delay, self.machine.address)
        reached = (peer for address, peer in self.machine.peers.items() if delay(address) < _ANSWER_SECONDS)
        return [peer.supervisor.serve("ask") for peer in reached if peer.supervisor]

    def has_one_outside_view(self) -> bool:
        """Only a second Primary component would matter, and that ends the history at once."""
        return False

    # ---- the writer role ----

    def status(self, path: str) -> int:
        role = self.role
        if path == rules.RESERVATION:
            return rules.HAS_RESERVED if role.has_reserved else 202
        return health_answer(path, self.state.observe(), is_writer=role.is_writer, is_cut=role.is_cut)[0]

    async def _keep_role(self) -> None:
        while True:
            news, seen, member = self._news.count, self._changes.count, self.state.observe()
            statuses = await self._ask_statuses(self.role.questions(member))
            if (stalled := self.machine.role_stalls_until - self._clock.now) > 0:
                await sleep(stalled)
            if self._news.count != news:
                continue
            pause = self.role.act(member, statuses)
            if pause < USUAL:
                await sleep(pause, self._news)
            elif member.phase != "primary":
                await sleep(inf, self._news)
            elif self._changes.count == seen:
                await sleep(_IDLE_SECONDS, self._changes)
                await sleep(self._random.uniform(0, pause) * (self._news.count == news), self._news)
            else:
                await sleep(pause, self._news)

    async def _ask_statuses(self, questions: list[rules.Question]) -> dict[rules.Question, int]:
        if not questions:
            return {}
        requests = [self._request(address, Supervisor.status, path) for address, path in questions]
        replies = await self._network.ask(self.machine.address, requests, 1)
        failure = self._random.choice((rules.UNREACHABLE, rules.SILENT))
        return {question: reply or failure for question, reply in zip(questions, replies, strict=True)}
