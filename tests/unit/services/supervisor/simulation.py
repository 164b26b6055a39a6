"""Runs real supervisors of a cluster with a single writer through a seeded history of faults."""

from collections.abc import Callable
from functools import partial
from random import Random

from galera_swarm.services.supervisor import rules
from galera_swarm.services.supervisor.balancers import Balancers
from galera_swarm.services.supervisor.health import WRITER, health_answer
from galera_swarm.services.supervisor.member import Drain, Health, Member
from galera_swarm.services.supervisor.role import WriterRole
from galera_swarm.services.supervisor.rules import Policy, Question
from galera_swarm.services.supervisor.server import Server
from tests.unit.services.supervisor.fake_galera import FakeGalera, FakeNode, FakeTime, ViolationError

#: Faults begin within this time. After the end of the last, the cluster has RECOVERY_SECONDS to settle.
FAULT_SECONDS, RECOVERY_SECONDS = 4, 15
_SETTLED_SECONDS = 1


class KilledError(Exception):
    """Ends a supervisor in the middle of its turn."""


class FakeProcess:
    """A supervisor's process: the loop of `__main__.py` around the real role."""

    def __init__(self, history: History, node: FakeNode) -> None:
        self._history, self.node, self._time = history, node, history.time
        self.frozen_until = self.slow_until = self.sessions_until = 0.0
        self._turn = 0
        self.role: WriterRole | None = None
        node.wake = lambda: self._next_turn(0)
        self.start()

    def start(self) -> None:
        state, self.node.is_supervised = self.node.state, True
        state.is_writer = state.has_reserved = state.has_lost_quorum = False
        server = Server(self.node, state.running_server, lambda _: None, keeps_sync_wait=False)
        self.balancers = Balancers("token", self._time)
        self.role = WriterRole(Policy(is_enforced=True), state, server, self.balancers, self._time)
        self._next_turn(0)

    def kill(self, seconds: float) -> None:
        """The entrypoint notices that a moment later, kills the server, and starts both again."""
        if self.role:
            self.role, self.node.is_supervised = None, False
            self._time.after(0.05, partial(self.node.crash, seconds))
            self._time.after(seconds, self.start)

    def status(self, path: str) -> int:
        if not self.role:
            return rules.UNREACHABLE
        if self._time.now < self.frozen_until:
            return rules.SILENT
        if path == rules.RESERVATION:
            return rules.HAS_RESERVED if self.role.has_reserved else 202
        member = self.node.state.observe()
        return health_answer(path, member, is_writer=self.role.is_writer, is_cut=self.role.is_cut)[0]

    def _next_turn(self, seconds: float) -> None:
        """This also drops a turn that waits for answers, as news does."""
        self._later(seconds + self._history.random.random() / 100, self._ask)

    def _later(self, seconds: float, step: Callable[[WriterRole], None]) -> None:
        self._turn += 1
        self._time.after(seconds, partial(self._resume, self._turn, step))

    def _resume(self, turn: int, step: Callable[[WriterRole], None]) -> None:
        if turn == self._turn and self.role:
            if self._time.now < self.frozen_until:
                self._later(self.frozen_until - self._time.now + 1e-6, step)
            else:
                step(self.role)

    def _ask(self, role: WriterRole) -> None:
        member, history = self.node.state.observe(), self._history
        statuses = {question: history.ask(self, question) for question in role.questions(member) or ()}
        if not statuses:
            self._act(member, statuses, role)
            return
        worst, is_slow = min(statuses.values()), self._time.now < self.slow_until
        seconds = 1 if worst == rules.SILENT else history.random.random() * (2 if is_slow else 0.01)
        self._later(seconds, partial(self._act, member, statuses))

    def _act(self, member: Member, statuses: dict[Question, int], role: WriterRole) -> None:
        turn = self._turn
        try:
            pause = role.act(member, statuses)
        except KilledError:
            return
        self._next_turn(pause if turn == self._turn else 0)


class History:
    """One run. `run` raises ViolationError with the faults that led to it."""

    def __init__(self, seed: int) -> None:
        self.seed, self.random, self.time = seed, Random(seed), FakeTime()  # noqa: S311 -- repeatable
        self.galera = FakeGalera(5 if seed % 4 == 0 else 3, self.time, self.random)
        self.processes = {node.name: FakeProcess(self, node) for node in self.galera.nodes}
        self._blocked: dict[tuple[str, str], float] = {}
        self._log: list[str] = []
        self._faults_end: float = FAULT_SECONDS
        for process in self.processes.values():
            process.node.on_statement = partial(self._interrupt, process)
        for _ in range(self.random.randint(2, 7)):
            self.time.after(self.random.uniform(0, FAULT_SECONDS), self._inject)
        if seed % 3:
            self._check_health()

    def run(self) -> None:
        try:
            self._run_until_settled()
        except ViolationError as exc:
            exc.add_note("\n".join([f"History({self.seed}), at {self.time.now:.2f} s:", *self._log]))
            raise

    def _run_until_settled(self) -> None:
        time, settled, since = self.time, None, 0.0
        while not settled or time.now < since + _SETTLED_SECONDS:
            time.step()
            writer = self.galera.check()
            if time.now < self._faults_end:
                continue
            if writer is not settled or not self._is_routed_to(writer):
                settled, since = writer, time.now
            if since > self._faults_end + RECOVERY_SECONDS:
                message = "no writer after the faults"
                raise ViolationError(message)

    def _is_routed_to(self, writer: FakeNode | None) -> bool:
        claimants = [it.node for it in self.processes.values() if not it.role or it.role.is_writer]
        return claimants == [writer] and self.galera.primary == self.galera.nodes

    # ---- the network, and a load balancer ----

    def ask(self, asker: FakeProcess, question: Question) -> int:
        address, path = question
        if self._blocked.get((asker.node.name, address), 0) > self.time.now:
            return self.random.choice((rules.UNREACHABLE, rules.SILENT))
        return self.processes[address].status(path)

    def _check_health(self) -> None:
        """A former writer's sessions end after a while, or only when they are cut."""
        now = self.time.now
        for process in self.processes.values():
            state = "NOLB; scur=1/9" if now < process.sessions_until else "NOLB; scur=0/9"
            status = process.status(WRITER)
            if status > 0:
                process.balancers.record("10.0.0.5", WRITER, status, state)
            if status == 200:
                process.sessions_until = now + self.random.choice((0, 0, 0.6, 0.6, 1.1, 1.1, 2, 99))
            elif status != 404:
                process.sessions_until = 0
        self.time.after(0.5, self._check_health)

    # ---- faults ----

    def _inject(self) -> None:
        """Faults prefer the members that have the role or are about to."""
        processes = list(self.processes.values())
        reserved = [process for process in processes if process.role and process.role.has_reserved]
        target = self.random.choice(reserved if reserved and self.random.random() < 0.4 else processes)
        self._begin(self.random.choice(_FAULTS), target)

    def _interrupt(self, process: FakeProcess) -> None:
        """Sometimes injects a fault within a turn, just before or after `read_only` changes."""
        if self.time.now < FAULT_SECONDS and self.random.random() < 0.05:
            faults = (History.kill_supervisor, History.cut_off, History.freeze_server, History.crash_server)
            self._begin(self.random.choice(faults), process)
            if not process.role:
                raise KilledError

    def _begin(self, fault: Callable[[History, FakeProcess, float], None], target: FakeProcess) -> None:
        seconds = self.random.uniform(0.1, self.random.choices((1, 4, 16), (8, 11, 1))[0])
        self._faults_end = max(self._faults_end, self.time.now + seconds)
        self._log.append(f"{self.time.now:.2f} s: {fault.__name__} {target.node.name} for {seconds:.2f} s")
        fault(self, target, seconds)

    def crash_server(self, target: FakeProcess, seconds: float) -> None:
        target.node.crash(seconds)

    def kill_supervisor(self, target: FakeProcess, seconds: float) -> None:
        target.kill(seconds)

    def crash_container(self, target: FakeProcess, seconds: float) -> None:
        target.node.crash(seconds)
        target.kill(seconds)

    def crash_all_servers(self, target: FakeProcess, seconds: float) -> None:
        """The target's supervisor is dead or frozen meanwhile."""
        self.random.choice((self.kill_supervisor, self.freeze_supervisor))(target, seconds)
        for node in self.galera.nodes:
            node.crash(self.random.uniform(0.1, seconds))

    def freeze_supervisor(self, target: FakeProcess, seconds: float) -> None:
        target.frozen_until = max(target.frozen_until, self.time.now + seconds)

    def freeze_server(self, target: FakeProcess, seconds: float) -> None:
        node = target.node
        node.frozen_until = max(node.frozen_until, self.time.now + seconds)
        if seconds > 3:
            self.time.after(3, partial(self.galera.cut_off, node, seconds - 3))

    def cut_off(self, target: FakeProcess, seconds: float) -> None:
        """Galera's port only."""
        self.galera.cut_off(target.node, seconds)

    def block_health_port(self, target: FakeProcess, seconds: float) -> None:
        """Between this member and some others, in one direction or in both."""
        for other in self.processes:
            for link in ((target.node.name, other), (other, target.node.name)):
                if self.random.random() < 0.8:
                    self._blocked[link] = max(self._blocked.get(link, 0), self.time.now + seconds)

    def partition(self, target: FakeProcess, seconds: float) -> None:
        self.cut_off(target, seconds)
        self.block_health_port(target, seconds)

    def cut_off_and_freeze_supervisor(self, target: FakeProcess, seconds: float) -> None:
        self.cut_off(target, seconds / 2)
        self.freeze_supervisor(target, seconds)

    def delay_answers(self, target: FakeProcess, seconds: float) -> None:
        target.slow_until = self.time.now + seconds

    def build_backlogs(self, _: FakeProcess, seconds: float) -> None:
        for node in self.galera.nodes:
            node.lag = self.random.uniform(0, 3)
            self.time.after(seconds, partial(setattr, node, "lag", 0))

    def decline_clients(self, target: FakeProcess, seconds: float) -> None:
        name, value = self.random.choice(_DECLINES)
        target.node.write(**{name: value})
        self.time.after(seconds, partial(target.node.write, **{name: getattr(Member(), name)}))


_DECLINES = (
    ("health", Health.NO),
    ("stall_status", 404),
    ("drain", Drain.ALL),
    ("drain", Drain.READERS),
    ("is_different", True),
)
_FAULTS = (
    *(History.crash_server, History.kill_supervisor, History.crash_container, History.freeze_supervisor),
    *(History.freeze_server, History.cut_off, History.block_health_port, History.partition),
    *(History.cut_off_and_freeze_supervisor, History.delay_answers, History.build_backlogs),
    *(History.decline_clients, History.crash_all_servers),
)
