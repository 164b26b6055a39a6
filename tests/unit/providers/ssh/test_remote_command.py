"""Commands through paramiko and OpenSSH, on a server in this process whose login has habits."""

import os
import shlex
import shutil
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from galera_swarm.settings.stored import script_answer
from galera_swarm.workstation.environment import engine_environment
from providers.ssh import Completed, Login, LoginError, Session, Target
from providers.ssh.docker_transport import greeting_problem
from providers.ssh.remote_command import SSH_FAILED, command_line, through_openssh
from providers.swarm.init_provider import SwarmInitProvider
from tests.e2e.stack import await_condition
from tests.unit.providers.ssh.fake_sshd import FakeSshd, written

GREETING = "echo Good morning; echo mail >&2; printf 2027; umask 077"
AWKWARD = "it's \"a\" \\\\ \\' \\n \\x27 $HOME `id` !! %s größer *\n\tnext"
Run = Callable[[str, str], Completed]


@pytest.fixture
def start_up(sshd: FakeSshd, tmp_path: Path) -> Callable[[str], None]:
    """Sets what the login runs before each command."""

    def write(script: str) -> None:
        sshd.shell = str(tmp_path / "login")
        Path(sshd.shell).write_text(f'#!/bin/sh\n{script}\neval "$2"; echo Goodbye')
        Path(sshd.shell).chmod(0o755)

    return write


@pytest.fixture
def login(sshd: FakeSshd, tmp_path: Path) -> Login:
    (tmp_path / "key").touch(mode=0o600)
    (tmp_path / "key").write_text(sshd.client_key)
    host_key = written(sshd.host_keys[0])
    return Login(address="127.0.0.1", port=sshd.port, key_file=str(tmp_path / "key"), host_key=host_key)


def ssh(login: Login) -> list[str]:
    return ["ssh", *login.openssh_options(None), "-T", *login.destination]


@pytest.fixture(params=["paramiko", "OpenSSH"])
def run(request: pytest.FixtureRequest, login: Login) -> Run:
    def with_openssh(command: str, stdin: str) -> Completed:
        words = through_openssh(ssh(login), command)
        done = subprocess.run(words, input=stdin, capture_output=True, text=True, check=False)
        if done.returncode == SSH_FAILED:
            raise LoginError(done.stderr)
        return Completed(exit_status=done.returncode, stdout=done.stdout, stderr=done.stderr)

    if request.param == "OpenSSH":
        return with_openssh
    session: Session = request.getfixturevalue("session")
    return lambda command, stdin: session.run(command, stdin=stdin, timeout_seconds=60)


@pytest.mark.parametrize("shell", ["sh", "bash", "zsh", "fish", "tcsh"])
def test_every_shell_passes_the_command_to_bash_unchanged(shell: str, tmp_path: Path) -> None:
    if not shutil.which(shell):
        pytest.skip(f"needs {shell}")
    line = command_line(
        f"status=${{BASH_VERSION:+bash}}; printf %s $status {shlex.quote(AWKWARD)}", marks=False
    )
    environment = os.environ | {"HOME": str(tmp_path)}
    assert subprocess.check_output([shell, "-c", line], env=environment, text=True) == f"bash{AWKWARD}"


def test_the_login_adds_nothing_to_the_streams(run: Run, start_up: Callable[[str], None]) -> None:
    start_up(GREETING)
    data = "0123456789abcdef" * 100_000
    done = run("umask; cat; echo ours >&2; exit 3", data)
    assert done == Completed(exit_status=3, stdout=f"0022\n{data}", stderr="ours\n")


def test_a_start_up_file_cannot_take_the_input(run: Run, start_up: Callable[[str], None]) -> None:
    start_up("bash -c 'read -r -t 1 answer'")
    assert run("cat", "secret\n").stdout == "secret\n"


@pytest.mark.parametrize("status", [0, 1, 255])
def test_a_login_that_runs_no_command_is_the_named_cause(
    run: Run, start_up: Callable[[str], None], status: int
) -> None:
    start_up(f"echo This account is not available; exit {status}")
    with pytest.raises(LoginError, match=f"exit status {status}: This account is not available.*bashrc"):
        run("true", "")


def test_a_failure_of_ssh_keeps_its_message(login: Login, sshd: FakeSshd) -> None:
    sshd.user = "another"
    done = subprocess.run(through_openssh(ssh(login), "true"), input=b"", capture_output=True, check=False)
    assert (done.returncode, b"Permission denied" in done.stderr) == (SSH_FAILED, True)
    assert b"bashrc" not in done.stderr


def test_ssh_ends_when_its_relay_is_killed(login: Login, sshd: FakeSshd) -> None:
    words = through_openssh(ssh(login), "echo started; sleep 600")
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as relay:
        assert relay.stdout
        assert relay.stdout.readline() == b"started\n"
        relay.send_signal(signal.SIGKILL)
        await_condition("the end of the session", lambda: not sshd.transports[0].is_active(), 60)


@pytest.mark.parametrize(("command", "greets"), [("docker system dial-stdio", False), ("docker ps", True)])
def test_the_ssh_on_pulumis_path_changes_only_the_docker_providers_connections(
    login: Login, start_up: Callable[[str], None], tmp_path: Path, command: str, greets: bool
) -> None:
    (tmp_path / "docker").symlink_to(shutil.which("echo") or "")
    start_up(f"{GREETING}; PATH={tmp_path}:$PATH")
    output = subprocess.check_output([*ssh(login), command], env=engine_environment(), input="", text=True)
    ours = f"{command.removeprefix('docker ')}\n"
    assert output == (f"Good morning\n2027{ours}Goodbye\n" if greets else ours)


@pytest.mark.parametrize(
    ("script", "our_path", "refused"), [(GREETING, False, True), (GREETING, True, False), (":", False, False)]
)
def test_a_greeting_is_named_if_the_docker_provider_would_get_it(
    target: Target,
    start_up: Callable[[str], None],
    monkeypatch: pytest.MonkeyPatch,
    script: str,
    our_path: bool,
    refused: bool,
) -> None:
    start_up(script)
    monkeypatch.setattr("providers.swarm.init_provider.greeting_problem", greeting_problem)  # see fake_plan
    monkeypatch.setenv("PATH", engine_environment()["PATH"] if our_path else os.defpath)
    inputs = {"host": target.host, "port": target.port, "privateKey": target.private_key}
    failures = SwarmInitProvider().check({}, {"ssh": inputs | {"hostKey": target.host_key}}).failures
    assert ["prints 'Good morning" in failure.reason for failure in failures] == [True] * refused


@pytest.mark.parametrize("greeting", ["", "Good morning\n", "cafe2027"])
@pytest.mark.parametrize("answer", ["0123456789abcdef", "01234567-89ab-cdef-0123-456789abcdef"])
def test_a_greeting_does_not_change_what_restarts_members(greeting: str, answer: str) -> None:
    assert script_answer(f"{greeting}{answer}\n") == answer
