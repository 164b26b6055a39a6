"""The listener on port 9200: load balancers poll constantly, and a shell starts only after a change."""

import os
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.tables import SERVICE

#: A fake lb-health, which reports how often it was started.
_COUNTS = """#!/bin/bash
read -r _ path _ || exit
while read -r rest && [[ -n ${rest%$'\r'} ]]; do :; done
echo "$path $SOCAT_PEERADDR" >>"$run_dir/started"
text="$path $(wc -l <"$run_dir/started")"
printf 'HTTP/1.1 %s\\r\\nContent-Length: %d\\r\\n\\r\\n%s\\n' '200 OK' "$((${#text} + 1))" "$text"
"""


@dataclass(frozen=True)
class Listener:
    """The health port of a healthy member."""

    port: int

    def get(self, path: str) -> str:
        """Return the last line of the first response that is up to date."""
        while "Repeated: yes" in (lines := self.response(path)):
            time.sleep(0.02)
        return lines[-1]

    def response(self, path: str) -> list[str]:
        with socket.create_connection(("127.0.0.1", self.port), timeout=20) as client:
            client.sendall(f"GET {path} HTTP/1.1\r\nhost: x\r\n\r\n".encode())
            with client.makefile() as output:
                return output.read().splitlines()


@pytest.fixture
def listener(shell: Shell, tmp_path: Path) -> Iterator[Listener]:
    with opened(shell, tmp_path / "health", again_seconds=600) as made:
        yield made


@contextmanager
def opened(shell: Shell, health: Path, *, again_seconds: int) -> Iterator[Listener]:
    """Starts the listener. again_seconds: how long an answer is cached."""
    health.write_text(_COUNTS)
    health.chmod(0o755)
    (shell.run_dir / "asked").mkdir()
    notes(shell, phase="joining", status="synced yes u", was_primary="yes")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    program = ["perl", str(SERVICE / "lb-door"), str(port), str(shell.run_dir), str(health)]
    program.append(str(again_seconds))
    with subprocess.Popen(program, env=os.environ | shell.environment()) as running:
        try:
            while not _listens(port):
                assert running.poll() is None
                time.sleep(0.02)
            yield Listener(port)
        finally:
            running.kill()


def _listens(port: int) -> bool:
    try:
        socket.create_connection(("127.0.0.1", port), timeout=20).close()
    except ConnectionRefusedError:
        return False
    return True


def stamp(seconds: int = 60) -> int:
    """Return a timestamp for a state file; in the future, so that it stays fresh on a slow machine."""
    return (time.time_ns() + seconds * 10**9) // 1000


def notes(shell: Shell, **texts: str) -> None:
    """Writes state files, and refreshes the cached health result with each change."""
    for name, text in ({"serves": f"{stamp()} yes Synced"} | texts).items():
        (shell.run_dir / name).write_text(f"{text}\n")


def test_a_repeated_request_starts_nothing_until_the_state_changes(shell: Shell, listener: Listener) -> None:
    notes(shell)
    assert [listener.get("/writer") for _ in range(3)] == ["/writer 1"] * 3
    assert [listener.get("/") for _ in range(2)] == ["/ 2"] * 2
    for change in (
        {"writer": ""},
        {"draining": "handing-over"},
        {"draining": "leaving"},
        {"status": "synced no u"},
        {"phase": "parked"},
        {"serves": f"{stamp()} no read only"},
    ):
        before = listener.get("/writer")
        notes(shell, **change)
        assert listener.get("/writer") != before, change
    assert listener.get("/writer") == listener.get("/writer")


def test_a_wrong_answer_expires(shell: Shell, tmp_path: Path) -> None:
    with opened(shell, tmp_path / "health", again_seconds=1) as listener:
        notes(shell)
        assert listener.get("/") == "/ 1"
        deadline = time.monotonic() + 20
        while listener.get("/") == "/ 1":
            assert time.monotonic() < deadline, "the first answer is given for ever"
            time.sleep(0.1)


def test_a_confirmed_answer_is_cached_longer(shell: Shell, tmp_path: Path) -> None:
    health, started = tmp_path / "health", shell.run_dir / "started"
    with opened(shell, health, again_seconds=1) as listener:
        health.write_text(_COUNTS.replace('$(wc -l <"$run_dir/started")', "same"))
        notes(shell)
        begun = time.monotonic()
        while listener.get("/") == "/ same" and len(started.read_text().splitlines()) < 3:
            assert time.monotonic() < begun + 20, "it is given for ever"
            time.sleep(0.05)
        assert time.monotonic() - begun > 2, "one second, which may be nearly over, and then two"


def test_every_poll_is_recorded(shell: Shell, listener: Listener) -> None:
    notes(shell)
    listener.get("/writer")
    (shell.run_dir / "asked/127.0.0.1-writer").unlink()
    listener.get("/writer")
    when, status = (shell.run_dir / "asked/127.0.0.1-writer").read_text().split()
    assert abs(int(when) - time.time()) < 20
    assert status == "200"
    assert (shell.run_dir / "started").read_text() == "/writer 127.0.0.1\n"


def test_the_record_of_a_poll_is_never_empty(shell: Shell, listener: Listener) -> None:
    """The file is overwritten, not truncated, so any text after the record stays."""
    notes(shell)
    listener.get("/writer")
    listener.get("/writer")
    with (shell.run_dir / "asked/127.0.0.1-writer").open("a+") as known:
        print("behind", file=known, flush=True)
        listener.get("/writer")
        known.seek(0)
        assert known.read().endswith(" 200\nbehind\n")


def test_stale_state_and_other_paths_are_not_cached(shell: Shell, listener: Listener) -> None:
    notes(shell)
    assert [listener.get("/leaving"), listener.get("/leaving")] == ["/leaving 1", "/leaving 2"]
    notes(shell, serves=f"{stamp(-15)} yes Synced")
    assert [listener.get("/"), listener.get("/")] == ["/ 3", "/ 4"]
    notes(shell, serves=f"{stamp(-3)} no read only")
    assert [listener.get("/"), listener.get("/")] == ["/ 5", "/ 6"]
    (shell.run_dir / "serves").unlink()
    assert listener.get("/") == "/ 7"


@pytest.mark.parametrize("age", [0, 20], ids=["a new state", "the poll is late too"])
def test_the_previous_answer_is_repeated_while_the_next_is_late(
    shell: Shell, listener: Listener, tmp_path: Path, age: int
) -> None:
    assert listener.get("/") == "/ 1"
    starved = "until [[ -e $run_dir/go ]]; do sleep 0.05; done\ntext="
    (tmp_path / "slow").write_text(_COUNTS.replace("text=", starved))
    (tmp_path / "slow").chmod(0o755)
    (tmp_path / "slow").replace(tmp_path / "health")
    notes(shell, serves=f"{stamp(-age or 60)} yes no answer over SQL")
    assert [listener.response("/")[-1] for _ in range(3)] == ["/ 1"] * 3
    (shell.run_dir / "go").touch()
    assert listener.get("/") == "/ 2"


@pytest.mark.parametrize("cut", [0, 8, 16])
def test_a_late_or_fragmented_request_blocks_no_other(listener: Listener, cut: int) -> None:
    request = b"GET / HTTP/1.1\r\n\r\n"
    with (
        socket.create_connection(("127.0.0.1", listener.port), timeout=20) as slow,
        slow.makefile() as response,
    ):
        slow.sendall(request[:cut])
        assert listener.get("/") == "/ 1"
        slow.sendall(request[cut:])
        assert response.read().splitlines()[-1] == ("/ 2" if cut else "/ 1"), "a whole request is cached"


@pytest.mark.parametrize("missing", ["", "Socket", "POSIX"])
def test_an_image_that_lacks_a_perl_module_uses_socat(shell: Shell, tmp_path: Path, missing: str) -> None:
    if missing:
        (tmp_path / f"{missing}.pm").write_text("0;\n")
    output = shell.run('as_mysql() { echo "$1"; exit; }; serve_health_checks', PERL5LIB=str(tmp_path))
    assert output == ("socat" if missing else "perl")


def test_a_killed_listener_returns_before_two_checks_fail(shell: Shell) -> None:
    waits = shell.run('as_mysql() { :; }; pause() { echo "$1"; exit; }; serve_health_checks')
    assert float(waits) < 0.25, "fastinter of the writer's port (components/load_balancer/config.py)"


def test_other_members_are_polled_by_one_process(listener: Listener) -> None:
    """The peers: one answers, one accepts the connection and hangs, and one does not exist."""
    with socket.create_server(("127.0.0.1", 0)) as silent, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        for port, status in (
            (listener.port, "200"),
            (silent.getsockname()[1], ""),
            (closed.getsockname()[1], "000"),
        ):
            asking = ["perl", str(SERVICE / "lb-ask"), str(port)]
            settings = os.environ | ({"GALERA_EXTRA_ANSWER_SECONDS": "20"} if status == "200" else {})
            output = subprocess.check_output(
                asking, input="127.0.0.1\n" * 2, text=True, env=settings, timeout=30
            )
            assert output == f"{status}\n" * 2


def test_across_datacenters_a_slow_member_is_waited_for() -> None:
    with socket.create_server(("127.0.0.1", 0)) as slow:
        asking = ["perl", str(SERVICE / "lb-ask"), str(slow.getsockname()[1])]
        patient = {**os.environ, "GALERA_EXTRA_ANSWER_SECONDS": "20"}
        with subprocess.Popen(asking, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=patient) as asker:
            assert asker.stdin
            os.write(asker.stdin.fileno(), b"127.0.0.1\n")
            with slow.accept()[0] as member:
                time.sleep(1.2)
                member.sendall(b"HTTP/1.1 200 OK\r\n")
                assert asker.communicate(timeout=30)[0] == b"200\n"


def test_a_member_that_accepts_no_connection_is_not_waited_for() -> None:
    """Simulates a machine that is off: the kernel drops packets for a port whose queue is full."""
    with (
        socket.create_server(("127.0.0.1", 0), backlog=0) as full,
        socket.create_connection(full.getsockname()),
    ):
        asking = ["perl", str(SERVICE / "lb-ask"), str(full.getsockname()[1])]
        output = subprocess.run(asking, input=b"127.0.0.1\n", capture_output=True, check=True, timeout=30)
    assert output.stdout == b"000\n"


def test_a_handover_starts_no_process_on_the_next_writer(shell: Shell, listener: Listener) -> None:
    assert (listener.get("/"), listener.response("/reserved")[0]) == ("/ 1", "HTTP/1.1 202 Accepted")
    notes(shell, reserved="yes", writer="")
    assert (listener.get("/writer"), listener.response("/reserved")[0]) == ("/ 1", "HTTP/1.1 409 Conflict")
