"""What a failed login says about a host that ~/.ssh/config knows, as the real OpenSSH reads that file."""

from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
import yaml  # type: ignore[import-untyped]

from components.preflight.contact import ContactError, Dialer
from galera_swarm.settings.checks.existing import _faults
from galera_swarm.settings.model.existing import ExistingServer
from galera_swarm.settings.ssh_alias import alias_advice
from tests.unit.providers.ssh.fake_sshd import FakeSshd, running

CONFIG = """
Host db1 my_db
    HostName 192.0.2.1
    Port 2222
    User deploy
    IdentityFile "~/.ssh/db key"
Host inner
    HostName 10.0.0.1
    User root
    ProxyJump gate
Host gate
    HostName gate.example.com
    User me
    Port 2200
Host piped
    HostName 10.0.0.2
    ProxyCommand corkscrew proxy 3128 %h %p
"""


@pytest.fixture(autouse=True)
def config(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh/config").write_text(CONFIG)
    return tmp_path / ".ssh/config"


def advice(**entry: Any) -> str:
    return alias_advice(ExistingServer.model_validate({"name": "db-1", **entry}), is_unreachable=True)


@pytest.mark.parametrize(
    ("entry", "wanted"),
    [
        ({"host": "db1"}, {"host": "192.0.2.1", "port": 2222, "user": "deploy", "keyFile": "~/.ssh/db key"}),
        (
            {"host": "db1", "user": "root", "keyFile": "k", "privateIp": "10.0.0.9"},
            {"host": "192.0.2.1", "port": 2222, "user": "root", "keyFile": "k", "privateIp": "10.0.0.9"},
        ),
        ({"host": "inner"}, {"host": "10.0.0.1", "user": "root", "jumpHost": "me@gate.example.com:2200"}),
        (
            {"host": "10.0.0.1", "jumpHost": "me@gate"},
            {"host": "10.0.0.1", "jumpHost": "me@gate.example.com:2200"},
        ),
    ],
)
def test_the_entry_to_write(entry: dict[str, Any], wanted: dict[str, Any]) -> None:
    assert yaml.safe_load(advice(**entry).partition("; write ")[2]) == {"name": "db-1", **wanted}


def test_an_alias_that_is_no_dns_name(tmp_path: Path) -> None:
    faults = dict(_faults(ExistingServer(name="db-1", host="my_db"), tmp_path))
    assert "write {name: db-1, host: 192.0.2.1, port: 2222" in faults["host"]


def test_a_proxy_command_has_no_entry() -> None:
    assert "its proxy cannot be used; set host to 10.0.0.2" in advice(host="piped")


def test_no_advice_for_other_hosts_or_without_a_readable_file(config: Path) -> None:
    assert advice(host="192.0.2.7") == ""
    config.write_text("NoSuchOption yes")
    assert advice(host="db1") == ""
    config.unlink()
    assert advice(host="db1") == ""


def test_the_entry_that_the_error_prints_logs_in(config: Path, tmp_path: Path) -> None:
    with running(FakeSshd(user="deploy")) as sshd, ExitStack() as sessions:
        (tmp_path / "key").write_text(sshd.client_key)
        config.write_text(f"Host localhost\nHostName 127.0.0.1\nUser deploy\nIdentityFile {tmp_path}/key")
        dialer = Dialer(name="db-1", root=tmp_path, sessions=sessions, seconds=20)
        entry = {"name": "db-1", "host": "localhost", "port": sshd.port}
        with pytest.raises(ContactError, match="has settings for localhost, but is not read") as caught:
            dialer.enter(ExistingServer.model_validate(entry), None)
        printed = yaml.safe_load(caught.value.finding.fix.partition("; write ")[2])
        assert dialer.enter(ExistingServer.model_validate(printed), None)[0].user == "deploy"
