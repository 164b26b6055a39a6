"""Injects a history's faults, and then awaits the recovery. `Scenario(seed).run()` repeats a history."""

from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from operator import attrgetter
from random import Random

import pytest

from galera_swarm.services.supervisor import log, network
from galera_swarm.services.supervisor.data import gcache
from galera_swarm.services.supervisor.election import standing
from galera_swarm.services.supervisor.lifecycle import notifications
from tests.unit.services.supervisor.recovery_simulation.fake_clock import FakeClock, Killed, Signal, sleep
from tests.unit.services.supervisor.recovery_simulation.fake_galera import (
    CLUSTER,
    RECOVERY,
    FakeGalera,
    PrimaryView,
    ViolationError,
)
from tests.unit.services.supervisor.recovery_simulation.fake_network import FakeNetwork
from tests.unit.services.supervisor.recovery_simulation.fake_server import fake_wait_for
from tests.unit.services.supervisor.recovery_simulation.fake_volume import FakeVolume
from tests.unit.services.supervisor.recovery_simulation.supervisor import Supervisor

SEEDS = range(1000)
#: Members that run without quorum may wait for a minute before they hold an election.
_RECOVERY_SECONDS = 150


@contextmanager
def isolated() -> Iterator[None]:
    """Replace the functions with which the supervisor would reach the real machine, and the parser."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(standing, "parse_standing", attrgetter("standing"))
        patch.setattr(log, "show", lambda output: None)
        patch.setattr(network, "own_address", lambda *_: "127.0.0.1")
        patch.setattr(gcache, "shorten_scan", lambda volume, is_joining: None)
        patch.setattr(notifications, "wait_for", fake_wait_for)
        yield


class Machine:
    """A member's server and volume, which outlast its containers. peers: the others, by address."""

    def __init__(self, scenario: Scenario, number: int) -> None:
        self._scenario, self.galera, self.changes = scenario, scenario.galera, scenario.changes
        self.name, self.address = f"m{number}", f"127.0.0.{number}"
        self.peers: dict[str, Machine] = {}
        self.volume = FakeVolume(self._change_file)
        self.supervisor: Supervisor | None = None
        self.lags_until = self.role_stalls_until = 0.0
        self.recovery_seconds = 1

    def note(self, text: str) -> None:
        self._scenario.note(f"{self.name}: {text}")

    def lag(self) -> float:
        """Return the seconds that the server takes for the next transaction or view."""
        return self.galera.random.random() * (2 if self.galera.clock.now < self.lags_until else 0.05)

    def _change_file(self, name: str) -> None:
        self.changes()
        self.reach(name)

    def reach(self, point: str) -> None:
        """A fault may be waiting for this point: a commit, or a change of the file with that name."""
        self._scenario.spring(point, self)
        if not self.supervisor:
            raise Killed

    def start(self) -> None:
        self.supervisor = Supervisor(self)
        self.changes()

    def stop(self, seconds: float, *, is_graceful: bool = False) -> None:
        if supervisor := self.supervisor:
            self.supervisor = None
            supervisor.end(is_graceful=is_graceful)
            self.changes()
            self.galera.clock.after(seconds, self.start)


type Fault = Callable[[Scenario, Machine, float], None]


class Scenario:
    """It begins as after a power cut of all members, so the first faults may meet an election."""

    def __init__(self, seed: int) -> None:
        self._seed, self.random = seed, Random(seed)  # noqa: S311 -- repeatable
        self.clock, self.changes = FakeClock(), Signal()
        self.network = FakeNetwork(self.clock, self.random)
        self.galera = FakeGalera(self.clock, self.network, self.random)
        self.machines = [Machine(self, number) for number in range(1, 6 if seed % 4 == 0 else 4)]
        self._notes: list[tuple[float, str]] = []
        self._traps: dict[str, tuple[int, Fault]] = {}
        self._faults_end = 0.0
        self.has_wiped = False
        for machine in self.machines:
            machine.peers = {each.address: each for each in self.machines if each is not machine}
            machine.volume.entries = [PrimaryView(1, ())]
            machine.volume.files["view"] = f"{CLUSTER} 1 {','.join(each.name for each in self.machines)}"
            machine.start()

    def note(self, text: str) -> None:
        self._notes.append((self.clock.now, text))

    def story(self) -> str:
        return "\n".join(f"{time:7.2f} {text}" for time, text in self._notes)

    def run(self) -> None:
        """Raises ViolationError, with what has led to it. Call this within `isolated`."""
        with closing(self.clock):
            try:
                self.clock.start(self._write())
                self.inject_faults()
                self._traps.clear()
                self.clock.advance(max(0, self._faults_end - self.clock.now))
                self._await_recovery()
            except ViolationError as exc:
                exc.add_note(f"Scenario({self._seed}), at {self.clock.now:.2f} s:\n{self.story()}")
                raise

    async def _write(self) -> None:
        while True:
            await sleep(self.random.uniform(0, 3))
            self.galera.write()

    def is_healthy(self) -> bool:
        servers = self.galera.servers
        is_complete = len(servers) == len(self.machines) and all(each.is_synced for each in servers)
        return is_complete and self.galera.can_replicate(servers[0])

    def _await_recovery(self) -> None:
        deadline = self.clock.now + _RECOVERY_SECONDS
        while not (self.is_healthy() and (writer := self.galera.write())):
            if self.clock.now > deadline:
                phases = (f"{each.name} {each.supervisor.state.phase()}" for each in self.machines)
                raise ViolationError(RECOVERY, ", ".join(phases))
            self.clock.advance(0.5)
        for server in self.galera.servers:
            self.galera.check_prefix(server, writer)

    # ---- when faults come ----

    def inject_faults(self) -> None:
        random = self.random
        self.clock.advance(random.uniform(0, 10))
        for _ in range(random.randint(2, 4)):
            if random.random() < 0.4:
                self._traps[random.choice(_POINTS)] = (random.randrange(4), random.choice(_CRASHES))
            self.begin(random.choice(_FAULTS), self._choose_target())
            self.clock.advance(random.uniform(0, random.choice((1, 6))))

    def _writers(self) -> list[Machine]:
        return [each for each in self.machines if each.supervisor and each.supervisor.role.has_reserved]

    def _choose_target(self) -> Machine:
        """Faults prefer the writer, which may hold the only copy of a transaction."""
        writers = self._writers()
        return self.random.choice(writers if writers and self.random.random() < 0.4 else self.machines)

    def spring(self, point: str, machine: Machine) -> None:
        if trap := self._traps.pop(point, None):
            skips, fault = trap
            if skips:
                self._traps[point] = (skips - 1, fault)
            else:
                machine.note(f"reaches {point}")
                self.begin(fault, machine)

    def begin(self, fault: Fault, target: Machine, seconds: float = 0) -> None:
        seconds = seconds or self.random.uniform(0.1, self.random.choice((2, 8, 16)))
        self._faults_end = max(self._faults_end, self.clock.now + seconds)
        target.note(f"{fault.__name__.upper()} for {seconds:.2f} s")
        fault(self, target, seconds)

    # ---- the faults ----

    def shut_down(self, target: Machine, seconds: float) -> None:
        target.stop(seconds, is_graceful=True)

    def shut_down_all_but(self, target: Machine, seconds: float) -> None:
        """The target then takes writes alone."""
        for machine in target.peers.values():
            self.shut_down(machine, self.random.uniform(0, seconds))

    def kill_container(self, target: Machine, seconds: float) -> None:
        target.stop(seconds)

    def kill_server(self, target: Machine, seconds: float) -> None:
        if target.supervisor and target.supervisor.server:
            target.supervisor.server.exit()

    def cut_power(self, target: Machine, seconds: float) -> None:
        target.stop(seconds)
        target.volume.lose_power(self.random)

    def cut_power_of_several(self, target: Machine, seconds: float) -> None:
        for machine in (target, *self._some_peers(target, len(self.machines) - 2)):
            self.cut_power(machine, self.random.uniform(0, seconds))

    def cut_power_of_all(self, target: Machine, seconds: float) -> None:
        """The target is the last to return."""
        for machine in self.machines:
            self.cut_power(machine, seconds if machine is target else self.random.uniform(0, min(1, seconds)))

    def wipe_volume(self, target: Machine, seconds: float) -> None:
        """Only once, and only while every member has every transaction."""
        if self.is_healthy() and not self.has_wiped:
            self.has_wiped = True
            target.stop(seconds)
            target.volume.wipe()

    def _some_peers(self, target: Machine, most: int) -> list[Machine]:
        return self.random.sample(list(target.peers.values()), self.random.randint(1, most))

    def _block(self, senders: list[Machine], receivers: list[Machine], seconds: float) -> None:
        for link in ((one.address, other.address) for one in senders for other in receivers):
            self._extend(self.network.blocked, link, seconds)
        self.galera.notice()
        self.clock.after(seconds, self.changes)
        self.galera.notice(after=seconds)

    def _extend[K](self, ends: dict[K, float], key: K, seconds: float) -> None:
        ends[key] = max(ends[key], self.clock.now + seconds)

    def partition(self, target: Machine, seconds: float) -> None:
        rest = self._some_peers(target, len(target.peers))
        side = [each for each in self.machines if each not in rest]
        self._block(side, rest, seconds)
        self._block(rest, side, seconds)

    def block_inbound(self, target: Machine, seconds: float) -> None:
        self._block(list(target.peers.values()), [target], seconds)

    def block_outbound(self, target: Machine, seconds: float) -> None:
        self._block([target], self._some_peers(target, len(target.peers)), seconds)

    def delay_messages(self, target: Machine, seconds: float) -> None:
        self._extend(self.network.slow, target.address, seconds)

    def lose_messages(self, target: Machine, seconds: float) -> None:
        self._extend(self.network.lossy, target.address, seconds)

    def delay_appliers(self, target: Machine, seconds: float) -> None:
        """The target is ahead of the others meanwhile."""
        for machine in target.peers.values():
            machine.lags_until = max(machine.lags_until, self.clock.now + seconds)

    def stall_role_and_partition(self, target: Machine, seconds: float) -> None:
        """A writer returns to the Primary component before its role has noticed that it was gone."""
        target = next(iter(self._writers()), target)
        target.role_stalls_until = max(target.role_stalls_until, self.clock.now + seconds + 4)
        self.block_inbound(target, seconds)

    def hide_first_then_cut_power(self, _: Machine, seconds: float) -> None:
        """All crash when a view without the first member has been recorded, but has not taken its seqno.

        The positions are then equal. The first member wins by its name, and the next one wins among those
        that it can reach, so only the votes decide.
        """
        self.block_inbound(self.machines[0], seconds)
        self._traps["view"] = (1, Scenario.cut_power_briefly)

    def cut_power_briefly(self, target: Machine, seconds: float) -> None:
        self.cut_power_of_all(target, min(1, seconds))


#: Where a crash may interrupt a member: in a commit, or just before or after a file changes.
_POINTS = ("commit", "view", "view", "vote", "vote", "lineage", "../galera-swarm-mark", "../grastate.dat")
_CRASHES = (
    Scenario.kill_container,
    Scenario.cut_power,
    Scenario.cut_power_of_all,
    Scenario.cut_power_briefly,
)
_FAULTS = (
    *(*_CRASHES, Scenario.cut_power_of_several, Scenario.kill_server, Scenario.shut_down),
    *(Scenario.partition, Scenario.partition, Scenario.block_inbound, Scenario.block_outbound),
    *(Scenario.delay_messages, Scenario.lose_messages, Scenario.delay_appliers),
    *(Scenario.hide_first_then_cut_power, Scenario.hide_first_then_cut_power, Scenario.wipe_volume),
    *(Scenario.stall_role_and_partition, Scenario.shut_down_all_but),
)
