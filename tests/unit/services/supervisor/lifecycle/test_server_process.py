"""How the server is started and stopped. A script is the fake server."""

import subprocess
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from pathlib import Path
from signal import SIGKILL, SIGTERM

import pytest

from galera_swarm.services.agent_common.waiting import wait_for
from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.lifecycle import server_process
from galera_swarm.services.supervisor.lifecycle.server_process import LogCopy, ServerProcess
from galera_swarm.services.supervisor.member import Drain, Notified
from tests.unit.services.supervisor.lifecycle.members import parts_in

ENDS_ON_TERM, IGNORES_TERM = "", "trap '' TERM;"
ENDED, KILLED = 128 + SIGTERM, 128 + SIGKILL


class Supervised:
    """drained_in: the member's phase at each drain."""

    def __init__(self, root: Path, pool: ThreadPoolExecutor) -> None:
        self.state, self.pool, self.drained_in = parts_in(root).state, pool, []
        self.state.activity = "joining"
        self.process = ServerProcess(
            self.state, LogCopy(self.state.log), lambda: self.drained_in.append(self.state.phase())
        )

    def command(self, script: str) -> list[str]:
        return ["bash", "-c", f"exec >>{self.state.log}; {script}"]

    def start(self, setup: str = ENDS_ON_TERM, *, is_primary: bool = False) -> Future[int]:
        """Return the exit status of a server that is running by now."""
        status = self.pool.submit(self.process.run, self.command(f"{setup} echo ready; exec sleep 60"))
        assert wait_for(lambda: self.state.server_pid and "ready" in self.state.log.read_text(), 20, 0.005)
        if is_primary:
            self.state.was_primary, self.state.notified = True, Notified(status="synced", is_primary=True)
        return status


@pytest.fixture
def member(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Supervised]:
    # Outside a container, the search for leftover SST scripts would find those of other programs.
    monkeypatch.setattr(programs, "parents", dict)
    monkeypatch.setattr(server_process, "_JOINER_SECONDS", 0.05)
    monkeypatch.setattr(server_process, "BROKEN_SERVER_SECONDS", 0.05)
    with ThreadPoolExecutor(2) as pool:
        yield (made := Supervised(tmp_path, pool))
        made.state.signal_server(SIGKILL)


@pytest.mark.parametrize(("end", "status"), [("exit 0", 0), ("exit 7", 7), ("kill -KILL $$", KILLED)])
def test_the_servers_status_and_last_lines_are_passed_on(
    member: Supervised, capfd: pytest.CaptureFixture[str], end: str, status: int
) -> None:
    state = member.state
    state.log.write_text("of the last run\n")
    assert member.process.run(member.command(f"echo last words; {end}")) == status
    assert (state.server_pid, state.has_exited.is_set(), state.phase()) == (0, True, "stopping")
    assert state.log.read_text() == "last words\n"
    assert capfd.readouterr().out == "of the last run\nlast words\n"


def test_a_failed_start_leaves_nothing_to_stop(member: Supervised, tmp_path: Path) -> None:
    with pytest.raises(FileNotFoundError):
        member.process.run([str(tmp_path / "missing")])
    assert member.state.has_exited.is_set()
    assert not member.process.stop_for_good()


def test_no_server_starts_after_a_stop(member: Supervised) -> None:
    assert not member.process.stop_for_good()
    assert member.process.run(member.command("echo started; exit 7")) == 0
    assert member.state.log.read_text() == ""


def test_a_stop_during_the_start_ends_that_server(
    member: Supervised, monkeypatch: pytest.MonkeyPatch
) -> None:
    start, stops = programs.start, []

    def start_while_stopped(*arguments: object, **options: object) -> subprocess.Popen[bytes]:
        stops.append(member.pool.submit(member.process.stop_for_good))
        assert not wait(stops, 0.05).done
        return start(*arguments, **options)

    monkeypatch.setattr(programs, "start", start_while_stopped)
    assert member.process.run(["sleep", "60"]) in (ENDED, KILLED)
    assert stops[0].result(20)


@pytest.mark.parametrize(("drain", "drained_in"), [(Drain.NONE, ["primary"]), (Drain.READERS, [])])
def test_a_stop_drains_a_primary_member_first_unless_it_is_drained(
    member: Supervised, drain: Drain, drained_in: list[str]
) -> None:
    status = member.start(is_primary=True)
    member.state.drain = drain
    assert member.process.stop_for_good()
    assert (status.result(20), member.drained_in) == (ENDED, drained_in)
    assert member.state.reason.endswith("[v1 stopping]")


def test_a_stuck_donor_whose_shutdown_hangs_is_killed_soon(member: Supervised) -> None:
    status = member.start(IGNORES_TERM, is_primary=True)
    member.pool.submit(member.process.restart_donor)
    assert (status.result(20), member.drained_in, member.state.steps_down) == (KILLED, ["primary"], True)


def test_a_drain_that_outlasts_its_server_leaves_the_next_one_alone(member: Supervised) -> None:
    def slow_drain() -> None:
        member.state.signal_server(SIGKILL)
        first.result(20)
        member.state.begin_run()
        member.start(is_primary=True)
        member.state.drain = Drain.ALL

    member.process = ServerProcess(member.state, member.process.log, slow_drain)
    first = member.start(is_primary=True)
    member.process.restart_donor()
    assert (member.state.drain, member.state.steps_down) == (Drain.NONE, False)


def test_a_stop_kills_a_joiner_that_ignores_it(member: Supervised) -> None:
    status = member.start(IGNORES_TERM)
    assert member.process.stop_for_good()
    assert (status.result(20), member.drained_in) == (KILLED, [])


def test_a_server_that_was_primary_gets_longer_than_a_joiner(member: Supervised) -> None:
    status = member.start(IGNORES_TERM, is_primary=True)
    stop = member.pool.submit(member.process.stop_for_good)
    assert not wait([status, stop], 0.2, "FIRST_COMPLETED").done
    member.state.signal_server(SIGKILL)
    assert stop.result(20)


@pytest.mark.parametrize(
    ("setup", "seconds", "expected"),
    [
        (IGNORES_TERM, None, KILLED),
        ("echo 'Shifting OPEN -> PRIMARY';", None, ENDED),
        (f"{IGNORES_TERM} echo 'Shifting OPEN -> PRIMARY';", 0.05, KILLED),
    ],
    ids=["waits for a Primary component", "is in one", "is broken"],
)
def test_a_stop_for_an_election(member: Supervised, setup: str, seconds: float | None, expected: int) -> None:
    status = member.start(setup)
    member.process.stop_for_election(member.state.has_exited, seconds)
    assert (status.result(20), member.state.steps_down, member.process.is_stopping) == (expected, True, False)


def test_a_late_stop_spares_the_next_server(member: Supervised) -> None:
    member.process.run(["true"])
    of_first_run, status, signals = member.state.has_exited, member.start(), []
    kill, member.state.kill = member.state.kill, lambda _pid, signal: signals.append(signal)
    member.process.stop_for_election(of_first_run)
    member.process.shut_down(of_first_run)
    member.state.kill = kill
    assert (signals, member.state.steps_down, status.done()) == ([], False, False)


def test_sst_scripts_end_with_their_server(member: Supervised, monkeypatch: pytest.MonkeyPatch) -> None:
    def waiting(name: str) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(
            ["bash", "-c", "echo; read", name], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        process.stdout.readline()
        return process

    with waiting("wsrep_sst_fake") as script, waiting("child") as child, waiting("other") as other:
        monkeypatch.setattr(programs, "parents", lambda: {script.pid: 0, child.pid: script.pid, other.pid: 0})
        member.process.run(["true"])
        assert (script.wait(20), child.wait(20), other.poll()) == (-SIGKILL, -SIGKILL, None)


@pytest.mark.parametrize(("is_copied", "first"), [(True, "first"), (False, "st")], ids=["copied", "blocked"])
def test_a_large_log_is_truncated_and_loses_lines_only_while_the_copy_is_blocked(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capfd: pytest.CaptureFixture[str],
    first: str,
    *,
    is_copied: bool,
) -> None:
    monkeypatch.setattr(server_process, "_LOG_BYTES", 10)
    copy = LogCopy(tmp_path / "log")
    with (tmp_path / "log").open("ab", buffering=0) as log:
        for line in (b"first\n", b"second\n", b"third\n"):
            log.write(line)
            copy.trim()
            if is_copied:
                copy.copy()
    copy.copy()
    notice = "galera-swarm: Truncated the server's log at 13 bytes"
    assert capfd.readouterr().out.splitlines() == [first, "second", notice, "third"]
    assert (tmp_path / "log").read_text() == "third\n"
