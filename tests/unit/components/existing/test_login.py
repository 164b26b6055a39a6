"""Logging in with the keys that people have, against SSH servers in this process and a real ssh-agent."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest import mock

import paramiko
import pytest

from components.preflight.contact import ContactError, Dialer, examine
from components.preflight.openssh import tried_with_openssh
from components.preflight.rules import host_keys
from galera_swarm.cli.operations.deploy import ssh_agent
from galera_swarm.settings.model.existing import ExistingServer
from galera_swarm.workstation.plugins.command import connection
from galera_swarm.workstation.plugins.command.cancellation import Cancellation
from providers.ssh import Login, Session, Target, connect
from providers.ssh.key_server import serve_keys
from tests.e2e.stack import await_condition
from tests.unit.providers.ssh.fake_sshd import FakeSshd, ed25519_text, key_of, running, written

OTHER_KEY = written(key_of(ed25519_text()))


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / ".ssh").mkdir()
    return tmp_path


@pytest.fixture
def sshd() -> Iterator[FakeSshd]:
    with running(FakeSshd(user="deploy")) as server:
        yield server


@pytest.fixture
def agent(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    socket = tmp_path / "agent"
    with subprocess.Popen(["ssh-agent", "-D", "-a", str(socket)], stdout=subprocess.DEVNULL) as process:
        await_condition("the agent's socket", socket.exists, 30, every=0.02)
        monkeypatch.setenv("SSH_AUTH_SOCK", str(socket))
        yield
        process.terminate()


def add_to_agent(key: str) -> None:
    subprocess.run(["ssh-add", "-q", "-"], input=key, text=True, check=True)


def write_key(file: Path, key: str, passphrase: str = "") -> None:
    file.touch(mode=0o600)
    file.write_text(key)
    if passphrase:
        lock = ["ssh-keygen", "-q", "-p", "-a", "1", "-P", "", "-N", passphrase, "-f", str(file)]
        subprocess.run(lock, capture_output=True, check=True)


def enter(sshd: FakeSshd, root: Path, recorded: Login | None = None, **keys: Any) -> Login:
    entry = ExistingServer.model_validate({"host": "127.0.0.1", "port": sshd.port, "user": "deploy", **keys})
    with ExitStack() as sessions:
        return Dialer(name="db-1", root=root, sessions=sessions, seconds=20).enter(entry, recorded)[0]


def test_without_key_file_the_agent_and_then_the_usual_files(sshd: FakeSshd, home: Path, agent: None) -> None:
    add_to_agent(ed25519_text())
    write_key(home / ".ssh/id_rsa", sshd.client_key)
    from_file = enter(sshd, home)
    assert (from_file.key_file, from_file.host_key) == (None, written(sshd.host_keys[0]))
    (home / ".ssh/id_rsa").unlink()
    add_to_agent(sshd.client_key)
    assert enter(sshd, home) == from_file


def test_a_default_key_with_a_passphrase_is_named(sshd: FakeSshd, home: Path) -> None:
    write_key(home / ".ssh/id_ed25519", sshd.client_key, "open sesame")
    with pytest.raises(ContactError, match=r"ssh-add ~/.ssh/id_ed25519"):
        enter(sshd, home)


@pytest.mark.parametrize("kind", ["ed25519", "ecdsa", "rsa"])
@pytest.mark.parametrize("in_agent", [False, True])
def test_the_programs_agent_signs_with_the_users_key(
    home: Path, agent: None, kind: str, in_agent: bool
) -> None:
    key = home / "key"
    bits = "2048" if kind == "rsa" else "256"  # the default for RSA takes seconds
    subprocess.run(["ssh-keygen", "-q", "-t", kind, "-b", bits, "-N", "", "-f", key], check=True)
    if in_agent:
        add_to_agent(key.read_text())
    serve_keys(Login(address="db", key_file=None if in_agent else "key").target(home), home / "agents/a")
    key.unlink()
    through = {**os.environ, "SSH_AUTH_SOCK": str(home / "agents/a")}
    sign = ["ssh-keygen", "-Y", "sign", "-n", "test", "-f", f"{key}.pub"]
    (home / "signature").write_bytes(subprocess.check_output(sign, input=b"text", env=through))
    verify = ["ssh-keygen", "-Y", "check-novalidate", "-n", "test", "-s", home / "signature"]
    assert subprocess.run(verify, input=b"text", capture_output=True, check=False).returncode == 0


@pytest.mark.parametrize("key_file", [None, "~/.ssh/id_ed25519", "100% my key"])
def test_all_three_clients_log_in_with_what_the_state_holds(
    home: Path, monkeypatch: pytest.MonkeyPatch, key_file: str | None
) -> None:
    monkeypatch.chdir(home)
    with running(FakeSshd()) as sshd:
        write_key(Path(key_file or "~/.ssh/id_ed25519").expanduser(), sshd.client_key)
        login = Login(
            address="127.0.0.1", port=sshd.port, key_file=key_file, host_key=written(sshd.host_keys[0])
        )
        with connect(Target.from_inputs(login.as_inputs()), deadline_seconds=20) as session:
            assert session.must("echo ours", doing="it") == "ours\n"
        ssh = ["ssh", *login.openssh_options(None), *login.destination, "echo docker"]
        assert subprocess.run(ssh, capture_output=True, input=b"", check=False).stdout == b"docker\n"
        serve_keys(login.target(home), home / "agents/a")
        given = {
            **login.as_inputs(),
            "agentSocketPath": "agents/a",
            "dialErrorLimit": 0,
            "perDialTimeout": 20,
        }
        with connection.connect(given, Cancellation()) as client:
            assert client.exec_command("echo command")[1].read() == b"command\n"


def test_a_key_with_a_passphrase_is_used_through_the_agent(sshd: FakeSshd, home: Path, agent: None) -> None:
    write_key(home / "key", sshd.client_key, "open sesame")
    add_to_agent(ed25519_text())
    with pytest.raises(
        ContactError, match=r"has a passphrase and is in no SSH agent. Fix: run `ssh-add key`"
    ):
        enter(sshd, home, keyFile="key")
    add_to_agent(sshd.client_key)
    target = enter(sshd, home, keyFile="key").target(home)
    assert (target.private_key, target.agent_key) == ("", written(key_of(sshd.client_key)))


def test_without_an_agent_the_command_asks_for_the_passphrase(
    sshd: FakeSshd, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_key(home / "my key", sshd.client_key, "open sesame")
    config = home / "Pulumi.prod.yaml"
    config.write_text(
        'config:\n  galera-swarm:servers:\n    existing:\n      - {name: a, keyFile: "~/my key"}\n'
    )
    (home / "ask").write_text("#!/bin/sh\necho open sesame\n")
    (home / "ask").chmod(0o755)
    monkeypatch.setenv("SSH_ASKPASS", str(home / "ask"))
    monkeypatch.setattr(ssh_agent, "stack_config", lambda _stack: config)
    with ssh_agent.unlocked_keys("prod"):
        socket = Path(os.environ["SSH_AUTH_SOCK"])
        assert enter(sshd, home, keyFile="~/my key").key_file == "~/my key"
    assert ("SSH_AUTH_SOCK" in os.environ, socket.exists()) == (False, False)


@pytest.mark.parametrize(
    ("keys", "words"),
    [
        ({}, "there is no SSH key for deploy@127.0.0.1"),
        ({"keyFile": "wrong"}, "does not accept wrong. Fix: correct user or keyFile"),
        ({"keyFile": "key", "user": "root"}, "root@127.0.0.1:.* does not accept key"),
        ({"keyFile": "key", "hostKey": OTHER_KEY}, "another host key than its hostKey"),
        ({"keyFile": "key", "hostKey": "ssh-rsa AAAAB3Nz"}, "another host key than its hostKey"),
    ],
)
def test_a_login_that_fails_says_why(sshd: FakeSshd, home: Path, keys: dict[str, Any], words: str) -> None:
    write_key(home / "key", sshd.client_key)
    write_key(home / "wrong", ed25519_text())
    with pytest.raises(ContactError, match=words) as failure:
        enter(sshd, home, **keys)
    assert not failure.value.is_unreachable


def test_a_changed_host_key_is_accepted_only_once_it_is_written_down(sshd: FakeSshd, home: Path) -> None:
    write_key(home / "key", sshd.client_key)
    recorded, now = Login(address="127.0.0.1", port=sshd.port, host_key=OTHER_KEY), written(sshd.host_keys[0])
    with pytest.raises(ContactError, match="than the one recorded at first contact") as failure:
        enter(sshd, home, recorded, keyFile="key")
    assert f"hostKey: {now};" in str(failure.value)
    assert enter(sshd, home, recorded, keyFile="key", hostKey=f"[127.0.0.1]:22 {now} root@db").host_key == now


def test_an_rsa_host_key_is_avoided_and_otherwise_reported(sshd: FakeSshd, home: Path) -> None:
    def reported(login: Login, *, is_new: bool = True) -> list[bool]:
        return [finding.is_warning for finding in host_keys(mock.Mock(login=login), is_new=is_new)]

    write_key(home / "key", sshd.client_key)
    sshd.host_keys.insert(0, paramiko.RSAKey.generate(2048))
    scanned = [f"db-1 {written(key)}" for key in sshd.host_keys]
    good = enter(sshd, home, keyFile="key", hostKey="\n".join(scanned))
    assert reported(good) == reported(enter(sshd, home, keyFile="key")) == []
    rsa = enter(sshd, home, keyFile="key", hostKey=scanned[0])
    assert reported(rsa) == reported(replace(good, jump=rsa)) == [False]
    assert reported(rsa, is_new=False) == [True]


def test_a_jump_host_with_a_key_of_its_own_is_pinned_too(sshd: FakeSshd, home: Path) -> None:
    with running(FakeSshd(user="ops")) as jump:
        write_key(home / "key", sshd.client_key)
        write_key(home / ".ssh/id_ed25519", jump.client_key)
        keys = {"keyFile": "key", "jumpHost": f"ops@127.0.0.1:{jump.port}"}
        login = enter(sshd, home, **keys)
        assert login.jump
        assert (login.jump.key_file, login.jump.host_key) == (None, written(jump.host_keys[0]))
        assert Login.from_output(login.as_output()) == login
        jump.host_keys[:] = [key_of(ed25519_text())]
        with pytest.raises(ContactError, match=r"the jump host .* presents another host key"):
            enter(sshd, home, login, **keys)
        (home / ".ssh/known_hosts").write_text(f"[127.0.0.1]:{jump.port} {written(jump.host_keys[0])}\n")
        assert enter(sshd, home, login, **keys).host_key == login.host_key


@pytest.fixture
def as_deploy(sshd: FakeSshd, home: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[Login, Session]]:
    """Log in as the user `deploy`, whose `sudo` is the file of that name in `home`."""
    (home / "sudo").touch(0o755)
    monkeypatch.setenv("PATH", f"{home}:{os.environ['PATH']}")
    write_key(home / "key", sshd.client_key)
    entry = ExistingServer.model_validate(
        {"host": "127.0.0.1", "port": sshd.port, "user": "deploy", "keyFile": "key"}
    )
    with ExitStack() as sessions:
        yield Dialer(name="db-1", root=home, sessions=sessions, seconds=20).enter(entry, None)


def test_commands_of_another_user_go_through_sudo(as_deploy: tuple[Login, Session], home: Path) -> None:
    (home / "sudo").write_text('#!/bin/sh\nshift 2; THROUGH=sudo exec "$@"\n')
    _, session = as_deploy
    assert session.must("""echo "$THROUGH 'a  b'"; cat""", doing="it", stdin="in") == "sudo 'a  b'\nin"


def test_a_sudo_that_asks_for_a_password_is_refused(as_deploy: tuple[Login, Session], home: Path) -> None:
    (home / "sudo").write_text("#!/bin/sh\necho sudo: a password is required >&2; exit 1\n")
    with pytest.raises(
        ContactError, match=r"cannot use sudo without a password.*deploy ALL=\(ALL\) NOPASSWD"
    ):
        examine("db-1", *as_deploy, "echo end=yes")


@pytest.mark.parametrize(("mode", "fixes"), [(0o600, []), (0o644, ["run `chmod 600` on that key"])])
def test_a_key_that_only_paramiko_takes_is_a_problem(home: Path, mode: int, fixes: list[str]) -> None:
    with running(FakeSshd()) as sshd, ExitStack() as sessions:
        write_key(home / "db.pem", sshd.client_key)
        (home / "db.pem").chmod(mode)
        entry = ExistingServer.model_validate({"host": "127.0.0.1", "port": sshd.port, "keyFile": "db.pem"})
        login, session = Dialer(name="db-1", root=home, sessions=sessions, seconds=20).enter(entry, None)
        server = tried_with_openssh(examine("db-1", login, session, "echo end=yes"), home, is_new=True)
    assert [
        finding.fix for finding in server.findings if not finding.is_warning and "db.pem" in finding.text
    ] == fixes


def test_an_image_that_forbids_root_names_its_user(home: Path) -> None:
    forced = home / "forced"
    forced.write_text("""#!/bin/sh\necho 'Please login as the user "ubuntu" rather than "root".'; exit 142""")
    forced.chmod(0o755)
    with running(FakeSshd(shell=str(forced))) as sshd:
        target = Target(host="127.0.0.1", port=sshd.port, private_key=sshd.client_key)
        with (
            connect(target, deadline_seconds=20) as session,
            pytest.raises(ContactError, match=r"root@db is not allowed to log in\. Fix: set user: ubuntu\.$"),
        ):
            examine("db-1", Login(address="db"), session, "")
