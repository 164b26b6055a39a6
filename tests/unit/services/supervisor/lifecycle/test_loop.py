"""When a member decides again after its server's end, and when its container ends. The server is a fake."""

import fcntl
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.services.supervisor.bootstrap.initial import InitialBootstrap
from galera_swarm.services.supervisor.data.grastate import write_grastate
from galera_swarm.services.supervisor.lifecycle import loop
from galera_swarm.services.supervisor.lifecycle.server_process import ServerProcess
from galera_swarm.services.supervisor.member import Answer
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.transfers.failures import read_failures
from galera_swarm.services.supervisor.wiring import life
from tests.unit.services.supervisor.lifecycle.members import UUID_A, VIEW, FakeClock, parts_in, set_free_space

PRIMARY = {
    **{"member": "galera-2", "epoch": "22222222", "phase": "primary", "data": "unknown", "uuid": UUID_A},
    **{"view_uuid": UUID_A, "view_seqno": "60", "view": "galera-2,galera-3", "address": "127.0.1.2"},
}
IN_PRIMARY = "Shifting OPEN -> PRIMARY"


@pytest.fixture(autouse=True)
def _without_thread(programs: object, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(loop, "repeat", lambda *_: None)


@dataclass(frozen=True)
class End:
    """How a run of the server ends: its status or the error of its start, its log, and the member's state."""

    status: int | OSError
    log: str = ""
    state: dict[str, object] = field(default_factory=dict)


class FakeProcess(ServerProcess):
    """After the last of the ends, the container is stopped during the next run."""

    def __init__(self, state: State, ends: Sequence[End]) -> None:
        super().__init__(state, None, list)
        self.ends, self.commands, self.epochs = list(ends), [], []

    def run(self, command: Sequence[str]) -> int:
        self.commands.append(command)
        self.epochs.append(self._state.epoch)
        self.is_stopping = not self.ends
        end = self.ends.pop(0) if self.ends else End(143)
        if isinstance(end.status, OSError):
            raise end.status
        self._state.log.write_text(end.log)
        for name, value in end.state.items():
            setattr(self._state, name, value)
        return end.status


@dataclass
class FakePeers:
    answers: list[Answer]

    async def ask_each(self, waited: float, *, is_patient: bool = False) -> list[Answer]:
        return self.answers


class Living:
    """A member with data at seqno 50, whose peer is Primary."""

    def __init__(self, root: Path, *ends: End, view: str = VIEW, **settings: Any) -> None:
        parts = parts_in(root, **settings)
        self.state, self.volume, self.clock = parts.state, parts.state.volume, FakeClock()
        (self.volume.data / "ibdata1").touch()
        write_grastate(self.volume, UUID_A, 50)
        self.volume.write("view", f"{UUID_A} 10 {view}")
        self.process, self.peers = FakeProcess(self.state, ends), FakePeers([PRIMARY])
        wired = life._lifecycle(parts, self.process, InitialBootstrap(self.state, parts.flavor))
        wired.obstacles.clock = self.clock
        election = replace(wired.election, network=self.peers)
        self.run = replace(wired, election=election, clock=self.clock, sleep=self.clock.sleep).run

    def reasons_while_waiting(self, then: Callable[[], object], seconds: float) -> set[str]:
        """Run it, and end its wait after that long. Return the codes that it showed meanwhile."""
        codes = set()

        def on_sleep() -> None:
            assert self.process.commands == []
            codes.add(self.state.reason.rpartition("[v1 ")[2].removesuffix("]"))
            if self.clock.now >= seconds:
                then()

        self.clock.on_sleep = on_sleep
        assert self.run() == 0
        assert len(self.process.commands) == 1
        return codes


@pytest.mark.parametrize(
    ("view", "answers", "option"),
    [(VIEW, [PRIMARY], "--wsrep-cluster-address=gcomm://127.0.1.2"), ("galera-1", [], "--wsrep-new-cluster")],
    ids=["joins", "bootstraps"],
)
def test_a_member_runs_its_server_until_it_is_stopped(
    tmp_path: Path, view: str, answers: list[Answer], option: str
) -> None:
    member = Living(tmp_path, view=view)
    member.peers.answers = answers
    assert member.run() == 0
    (command,) = member.process.commands
    assert {option, f"--wsrep-start-position={UUID_A}:50"} <= set(command)


@pytest.mark.parametrize(("status", "of_container"), [(7, 7), (137, 137), (0, 1)])
def test_the_container_ends_with_a_server_that_fails(tmp_path: Path, status: int, of_container: int) -> None:
    member = Living(tmp_path, End(status))
    assert member.run() == of_container
    assert member.state.reason == f"The server exited with status {status} [v1 server-exited]"


@pytest.mark.parametrize(
    ("end", "settings"),
    [
        (End(143, state={"steps_down": True}), {}),
        (End(1, "failed to reach primary view"), {}),
        (End(1), {"is_ephemeral": True}),
        (End(OSError(11, "Resource temporarily unavailable")), {}),
    ],
    ids=["stepped down", "reached no Primary", "ephemeral data", "could not start"],
)
def test_a_member_decides_again_in_a_new_epoch(tmp_path: Path, end: End, settings: dict[str, bool]) -> None:
    member = Living(tmp_path, end, **settings)
    assert member.run() == 0
    assert len(set(member.process.epochs)) == 2


def test_a_container_on_a_full_disk_stays(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    """Docker could not create another."""
    member = Living(tmp_path, End(1))
    (member.volume.data / "ibdata1").unlink()
    set_free_space(member.state, 100)
    assert (member.run(), len(member.process.commands)) == (0, 2)
    assert (
        "exited with status 1; the data volume has only 100 KiB left [v1 disk-full]" in capfd.readouterr().out
    )


@pytest.mark.parametrize(
    ("status", "state", "is_reported", "runs"),
    [
        (137, {"is_memory_short": True}, True, 2),
        (137, {}, False, 1),
        (0, {"is_memory_short": True}, False, 1),
        (137, {"is_memory_short": True, "steps_down": True}, False, 2),
    ],
)
def test_a_kill_during_a_shortage_is_reported(
    tmp_path: Path, status: int, state: dict[str, object], runs: int, *, is_reported: bool
) -> None:
    member = Living(tmp_path, End(status, state=state))
    member.run()
    assert ("[v1 memory-killed]" in member.state.incident, len(member.process.commands)) == (
        is_reported,
        runs,
    )


@pytest.mark.parametrize(
    ("end", "failures"),
    [
        (End(1, IN_PRIMARY), 1),
        (End(1), 0),
        (End(1, IN_PRIMARY, {"was_primary": True}), 0),
        (End(1, IN_PRIMARY, {"is_join_cancelled": True}), 0),
    ],
)
def test_only_a_transfer_that_began_and_failed_is_counted(tmp_path: Path, end: End, failures: int) -> None:
    member = Living(tmp_path, end)
    assert member.run() == 1
    assert read_failures(member.volume)[0] == failures


def test_a_second_stall_delays_the_next_start(tmp_path: Path) -> None:
    stalled = End(137, state={"steps_down": True, "leaves_stalled": True, "stall": (503, "stalled")})
    member = Living(tmp_path, stalled, stalled)
    assert member.run() == 0
    assert (round(member.clock.now), member.state.stall, member.state.leaves_stalled) == (30, None, False)


def test_a_member_waits_for_its_peers_and_says_so_every_ten_seconds(
    tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    member = Living(tmp_path)
    member.peers.answers = []
    member.reasons_while_waiting(then=lambda: member.peers.answers.append(PRIMARY), seconds=25)
    assert capfd.readouterr().out.count("The wait ends when") == 3


def test_a_member_waits_while_another_container_has_its_volume(tmp_path: Path) -> None:
    member = Living(tmp_path)
    with (member.volume.keep / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert member.reasons_while_waiting(then=lock.close, seconds=10) == {"volume-in-use"}


def test_a_member_that_cannot_open_its_lock_holds_up_no_election(tmp_path: Path) -> None:
    member, phases = Living(tmp_path), []
    (lock := member.volume.keep / "lock").mkdir()

    def repair() -> None:
        phases.append(member.state.phase())
        lock.rmdir()

    assert member.reasons_while_waiting(repair, 0) == {"volume-unwritable"}
    assert phases == ["failed"]
