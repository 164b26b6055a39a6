"""The lock, with the real script and `flock`. Each fake server is a directory, and its `ssh` is bash."""

import os
import signal
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from providers.lock import server_lock
from providers.lock.server_lock import LockedError, ServerLock
from tests.e2e.stack import await_condition
from tests.unit.cli.operations.deploy.fake_lock_servers import FakeServers


@pytest.fixture
def servers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeServers:
    fake = FakeServers(tmp_path)
    monkeypatch.setattr(server_lock, "ssh_command", fake)
    monkeypatch.setenv("LOGNAME", "alice")
    return fake


def break_sessions(lock: ServerLock) -> None:
    for session in lock.sessions:
        session._process.kill()
        session._process.wait()


def test_a_refusal_names_holder_purpose_and_time(servers: FakeServers) -> None:
    expected = rf"locked by alice@\S+ \(process {os.getpid()}\) for `galera-swarm patch` since 20\d\d-.* UTC"
    with servers.lock("patch"), pytest.raises(LockedError, match=expected), servers.lock():
        pytest.fail("two holders")
    with servers.lock() as lock:
        assert len(lock.held) == 3


def test_lost_servers_block_nothing_and_one_common_server_excludes(servers: FakeServers) -> None:
    servers.failing = dict.fromkeys("ab", "ssh: connect to host: No route to host")
    with servers.lock() as first:
        assert [session.name for session in first.held] == ["db-3"]
        servers.failing = {}
        with pytest.raises(LockedError, match="is locked"), servers.lock():
            pytest.fail("two holders")


def test_a_machine_that_is_listed_twice_is_not_another_holder(servers: FakeServers) -> None:
    with servers.lock(addresses="aab") as lock:
        assert len(lock.held) == 2


def test_a_refused_key_differs_from_a_lost_server(servers: FakeServers) -> None:
    servers.failing = {
        "a": "root@a: Permission denied (publickey).",
        "b": "connect to host b: Permission denied",
    }
    with servers.lock() as lock:
        assert [session.is_denied for session in lock.sessions] == [True, False, False]


def test_a_killed_holder_frees_the_lock_and_its_run_counts_as_abandoned(servers: FakeServers) -> None:
    program = (
        "import os, sys, pathlib; from providers.lock import server_lock\n"
        "from tests.unit.cli.operations.deploy.fake_lock_servers import FakeServers\n"
        "servers = server_lock.ssh_command = FakeServers(pathlib.Path(sys.argv[1]))\n"
        "with servers.lock() as lock: lock.send('running'); os.kill(os.getpid(), 9)"
    )
    assert subprocess.run([sys.executable, "-c", program, servers.root], check=False).returncode == -9
    for expected, line in (("abandoned", "alive"), ("abandoned", "ended"), ("locked", "alive")):
        with servers.lock() as lock:
            assert {session.answer for session in lock.sessions} == {expected}
            lock.send(line)


def test_the_lock_of_a_silent_holder_expires(servers: FakeServers, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(server_lock, "_HEARTBEAT_SECONDS", 600)
    monkeypatch.setattr(server_lock, "EXPIRY_SECONDS", 2)
    with servers.lock(addresses="a") as silent:
        await_condition("the expiry", lambda: not silent.held, 60, every=0.05)
        with servers.lock(addresses="a") as lock:
            assert lock.held


def test_a_rebooted_server_is_locked_again(servers: FakeServers, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(server_lock, "_HEARTBEAT_SECONDS", 0.05)
    with servers.lock() as lock:
        break_sessions(lock)
        await_condition("the lock", lambda: len(lock.held) == 3, 60, every=0.05)
        assert not lock.is_lost


@pytest.mark.parametrize(("addresses", "meanwhile"), [("ab", ["db-2"]), ("a", ["db-1"])])
def test_a_server_is_spared_only_while_another_holds_the_lock(servers, addresses, meanwhile):
    with servers.lock("patch", addresses) as lock:
        with lock.sparing("db-1"):
            assert [session.name for session in lock.held] == meanwhile
        assert len(lock.held) == len(addresses)


def test_a_holder_stops_if_somebody_came_in_between(
    servers: FakeServers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server_lock, "_HEARTBEAT_SECONDS", 0.05)
    stopped = threading.Event()
    before = signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    try:
        with servers.lock(addresses="a") as lock:
            (servers.root / "outage").symlink_to(servers.root / "a")
            servers.failing = {"a": "Connection timed out"}
            break_sessions(lock)
            ServerLock.__exit__(servers.lock("patch", ["outage"]).__enter__())
            servers.failing = {}
            await_condition("the signal", stopped.is_set, 60, every=0.05)
            assert lock.is_lost
    finally:
        signal.signal(signal.SIGTERM, before)


@pytest.mark.parametrize("has_intruder", [False, True])
def test_after_a_sleep_a_lingering_session_hides_no_intruder(servers, monkeypatch, has_intruder):
    monkeypatch.setattr(server_lock, "_HEARTBEAT_SECONDS", 600)
    signals = []
    before = signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))
    try:
        with servers.lock(addresses="ab") as lock:
            for session in lock.sessions:
                session.release()
            lock.sessions[1]._process = subprocess.Popen(["cat"], stdin=subprocess.PIPE, bufsize=0)
            lock._last_beat -= server_lock.EXPIRY_SECONDS + 1
            if has_intruder:
                with servers.lock("down", "ab"):
                    pass
            lock._retake()
            assert (len(lock.held), lock.is_lost, bool(signals)) == (2, has_intruder, has_intruder)
    finally:
        signal.signal(signal.SIGTERM, before)
