"""All clients share one connection. `outer` counts connections like a firewall; `inner` is the sshd
behind."""

import os
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from galera_swarm.workstation.plugins.command import connection
from galera_swarm.workstation.plugins.command.cancellation import Cancellation
from providers.lock import servers
from providers.ssh import HostKeyChangedError, Login, Target, UnreachableError, connect, tunnel
from tests.e2e.stack import await_condition
from tests.unit.providers.ssh.fake_sshd import FakeSshd, ed25519_text, key_of, running, written


@dataclass
class Limited:
    root: Path
    outer: FakeSshd
    login: Login

    def echo(self, seconds: float = 60) -> str:
        with connect(self.login.target(self.root), deadline_seconds=seconds) as session:
            return session.must("echo ours", doing="it")

    @property
    def sockets(self) -> list[Path]:
        return [path for path in (self.root / ".pulumi-home/tunnels").iterdir() if not path.is_dir()]

    def forget_attempts(self) -> None:
        """Act as if the pause after an attempt were over."""
        for mark in (self.root / ".pulumi-home/tunnels").glob("*.*"):
            mark.rmdir()


@pytest.fixture
def limited(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Limited]:
    """Yield a server with a tunnel. `date` is frozen, so the starter's pause never ends by itself."""
    (tmp_path / "date").write_text("#!/bin/sh\necho 120\n")
    (tmp_path / "date").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    root = tmp_path / f"100% {'long ' * 25}it's"
    root.mkdir()
    with (
        running(FakeSshd()) as outer,
        running(FakeSshd(client_key=outer.client_key, host_keys=outer.host_keys)) as inner,
    ):
        (root / "key").touch(mode=0o600)
        (root / "key").write_text(outer.client_key)
        login = Login(
            address="127.0.0.1", port=outer.port, key_file="key", host_key=written(outer.host_keys[0])
        )
        yield Limited(root, outer, replace(login, tunnel=f"[127.0.0.1]:{inner.port}"))


def test_every_client_uses_the_same_connection(limited: Limited, monkeypatch: pytest.MonkeyPatch) -> None:
    root, login = limited.root, Login.from_output(limited.login.as_output())
    with ThreadPoolExecutor(12) as pool:
        assert set(pool.map(lambda _: limited.echo(), range(12))) == {"ours\n"}
    shell = ["ssh", *login.openssh_options(root), *login.destination, "echo it"]
    for command in (shell, servers.ssh_command(login.as_output(), ["echo", "it"], None, root)):
        assert subprocess.check_output(command, input=b"") == b"it\n"

    monkeypatch.chdir(root)
    docker = ["ssh", *login.openssh_options(None), *login.destination, "echo docker"]
    assert subprocess.check_output(docker, input=b"") == b"docker\n"
    with connect(Target.from_inputs(login.as_inputs()), deadline_seconds=60) as session:
        assert session.must("echo provider", doing="it") == "provider\n"
    port = tunnel.local_port(login.tunnel_command(root), "db-1")
    given = {**login.as_inputs(), "port": port, "privateKey": limited.outer.client_key}
    with connection.connect(given, Cancellation()) as client:
        assert client.exec_command("echo command")[1].read() == b"command\n"

    assert len(limited.outer.transports) == 1
    assert [(socket.parent.stat().st_mode & 0o777, socket.is_socket()) for socket in limited.sockets] == [
        (0o700, True)
    ]
    assert str(root) not in str([login.as_inputs(), docker])


def test_a_broken_connection_is_opened_again(limited: Limited) -> None:
    limited.echo()
    limited.outer.cut()
    await_condition("the end of the shared connection", lambda: not limited.sockets, 60, every=0.05)
    limited.forget_attempts()
    assert (limited.echo(), len(limited.outer.transports)) == ("ours\n", 2)


def test_no_process_tries_again_during_the_pause(limited: Limited, monkeypatch: pytest.MonkeyPatch) -> None:
    limited.outer.close()
    with pytest.raises(UnreachableError, match="Connection refused"):
        limited.echo(0.1)
    limited.outer.open()
    monkeypatch.setattr(tunnel, "_OPEN_SECONDS", 0.5)
    with pytest.raises(UnreachableError, match="timed out"):
        limited.echo(0.1)
    assert limited.outer.transports == []


def test_servers_behind_different_jump_hosts_share_nothing() -> None:
    logins = [Login(address="10.0.0.2", jump=Login(address=name)) for name in ("east", "west")]
    assert logins[0].shared_socket != logins[1].shared_socket
    for login in logins:
        command = servers.ssh_command(
            replace(login, tunnel="[10.0.0.2]:22").as_output(), ["true"], None, Path.cwd()
        )
        assert login.shared_socket in " ".join(command)


def test_another_host_key_is_reported_as_such(limited: Limited) -> None:
    limited.outer.host_keys[:] = [key_of(ed25519_text())]
    with pytest.raises(HostKeyChangedError):
        limited.echo()


def test_an_open_connection_is_found_without_a_state(
    limited: Limited, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SSH_CONNECTION", "198.51.100.7 50000 192.0.2.1 22")
    path, root = limited.login.shared_socket, limited.root
    assert tunnel.open_now(path, root) is None
    limited.echo()
    assert tunnel.open_now(path, root) == "[192.0.2.1]:22"
    assert tunnel.open_now(replace(limited.login, user="other").shared_socket, root) is None
    assert len(limited.outer.transports) == 1
