"""When a member may evict a peer. tests/e2e/galera_service/test_eviction.py shows the effect on Galera."""

import os
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.unit.services.galera.shell import FakePeers, Shell
from tests.unit.services.galera.tables import SERVICE


def member_in_view(peers: FakePeers, members: str, status: str = "synced yes") -> Shell:
    """Return galera-a. Each letter is a member, and also its Galera UUID."""
    shell = peers.member("galera-a", "10.0.0.1")
    listed = ",".join(f"{letter}/galera-{letter}/10.0.0.9:3306" for letter in members)
    (shell.run_dir / "view_now").write_text(f"cluster {listed}\n")
    (shell.run_dir / "phase").write_text("joining\n")
    (shell.run_dir / "status").write_text(f"{status} cluster\n")
    return shell


@pytest.mark.parametrize(
    ("members", "lifelines", "evicted", "status", "allowed"),
    [
        pytest.param("abc", "c", "", "synced yes", True, id="one of three"),
        pytest.param("abc", "c", "", "donor yes", True, id="by a donor"),
        pytest.param("abcde", "cde", "", "synced yes", True, id="one of five"),
        pytest.param("abcd", "cd", "e", "synced yes", True, id="the second, after a new view"),
        pytest.param("abcde", "cde", "e", "synced yes", False, id="the second in one view"),
        pytest.param("abc", "c", "b", "synced yes", False, id="repeated"),
        pytest.param("acd", "cd", "", "synced yes", False, id="late"),
        pytest.param("ab", "", "", "synced yes", False, id="one of two"),
        pytest.param("abcde", "cd", "", "synced yes", False, id="beside a member without a lifeline"),
        pytest.param("abc", "c", "", "connected no", False, id="without quorum"),
    ],
)
def test_the_rules(
    tmp_path: Path, members: str, lifelines: str, evicted: str, status: str, allowed: bool
) -> None:
    shell = member_in_view(FakePeers(tmp_path), members, status)
    (shell.run_dir / "evicted").write_text(evicted)
    for letter in lifelines:
        (shell.run_dir / f"lifeline-{letter}").touch()
    assert shell.run("may_evict b; echo $?") == ("0" if allowed else "1")


REFUSED = "E connect(5, AF=2 10.0.0.2:4567, 16): Connection refused"
TIMEOUT = "E connecting to AF=2 10.0.0.2:4567: Connection timed out"


@pytest.mark.parametrize(
    ("errors", "is_closed"),
    [
        pytest.param([REFUSED], True, id="the process is gone"),
        pytest.param(["", "", REFUSED], True, id="the process is still exiting"),
        pytest.param([TIMEOUT, TIMEOUT], True, id="the container is gone"),
        pytest.param([], False, id="the server runs"),
        pytest.param([TIMEOUT, "", TIMEOUT], False, id="lost packets"),
        pytest.param(["E socket(2, 1, 6): Too many open files"] * 20, False, id="this member is sick"),
    ],
)
def test_when_galeras_port_counts_as_closed(tmp_path: Path, errors: list[str], is_closed: bool) -> None:
    """The fake socat prints the next error, and connects when none is left."""
    peers, queue = FakePeers(tmp_path), tmp_path / "errors"
    queue.write_text("".join(f"{error}\n" for error in errors))
    peers.program("socat", f"head -n 1 {queue} >&2; sed -i 1d {queue}", by="sh")
    script = "pause() { :; }; has_closed_galera_port 10.0.0.2; echo $?"
    assert member_in_view(peers, "abc").run(script) == ("0" if is_closed else "1")


@pytest.mark.parametrize(
    ("name", "token", "counts"),
    [("galera-b", "token", True), ("galera-c", "token", False), ("galera-b", "another", False)],
)
def test_a_closed_lifeline_counts_only_after_the_peer_has_signed_its_name(
    tmp_path: Path, name: str, token: str, counts: bool
) -> None:
    """The peer's server has already exited, so the peer answers, and closes the lifeline."""
    peers = FakePeers(tmp_path)
    shell, peer = member_in_view(peers, "abc"), peers.member(name, "10.0.0.2")
    (peer.run_dir / "exchange_token").write_text(token)
    os.mkfifo(peer.run_dir / "server_alive")
    address = f"127.89.{os.getpid() >> 8 & 255}.{os.getpid() & 255}"
    with socket.create_server((address, 4569)) as listener, ThreadPoolExecutor() as pool:
        result = pool.submit(shell.run, f"server_pid=$$; await_closed_lifeline b galera-b {address}; echo $?")
        listener.settimeout(30)
        connection, _ = listener.accept()
        with connection:
            stream = connection.fileno()
            subprocess.run(
                [SERVICE / "answer"], stdin=stream, stdout=stream, env=peer.environment(), check=True
            )
        assert result.result() == ("0" if counts else "1")


@pytest.mark.parametrize(("chosen", "period"), [("", "PT0.3S"), ("evs.join_retrans_period=PT1S;", "PT1S")])
def test_an_eviction_restores_the_members_own_period(tmp_path: Path, chosen: str, period: str) -> None:
    shell = member_in_view(FakePeers(tmp_path), "abc")
    (shell.run_dir / "lifeline-c").touch()
    script = 'pause() { :; }; set_provider_options() { echo "$1"; }; evict_peer b galera-b'
    printed = shell.run(script, GALERA_PROVIDER_OPTIONS=chosen)
    assert printed.splitlines()[-1] == f"evs.join_retrans_period={period}"
