"""The workstation's side without the names that only Linux has. `make lint` also type-checks it for macOS."""

import platform
import socket

import pytest

from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install import docker_engine, packages
from galera_swarm.workstation.plugins.command import connection
from galera_swarm.workstation.plugins.command.cancellation import Cancellation
from providers.ssh import Target, connect
from tests.unit.providers.ssh.fake_sshd import FakeSshd, running


@pytest.fixture(autouse=True)
def macos(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(socket, "TCP_KEEPALIVE", socket.TCP_KEEPIDLE, raising=False)
    for name in ("TCP_USER_TIMEOUT", "TCP_KEEPIDLE"):
        monkeypatch.delattr(socket, name)
    monkeypatch.setattr(platform, "system", lambda: "Darwin")


def test_ssh_runs_a_command() -> None:
    with running(FakeSshd()) as sshd:
        target = Target(host="127.0.0.1", port=sshd.port, private_key=sshd.client_key)
        with connect(target, deadline_seconds=30) as session:
            assert session.must("echo hello", doing="greeting") == "hello\n"


def test_the_command_plugin_runs_a_command() -> None:
    with running(FakeSshd()) as sshd:
        given = {"host": "127.0.0.1", "port": sshd.port, "user": "root", "privateKey": sshd.client_key}
        with connection.connect(
            given | {"dialErrorLimit": 0, "perDialTimeout": 30}, Cancellation()
        ) as client:
            assert client.exec_command("echo hello")[1].read() == b"hello\n"


def test_the_sandbox_is_refused_with_the_way_to_existing_servers() -> None:
    with pytest.raises(ToolError, match=r"(?s)only on Linux.*Pulumi\.prod\.yaml\.example"):
        docker_engine.step().needs()


def test_missing_programs_come_from_homebrew() -> None:
    assert packages.install_command(["go"]) == "brew install go"
