"""Certificates and keys on a member's server."""

import shutil
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from providers.galera import TlsFilesProvider, tls_files
from providers.galera.errors import GaleraError
from providers.galera.tls_files import TlsDemandProvider
from providers.pki import x509
from providers.ssh import Completed, SshError
from tests.unit.providers.galera.fake_server import FakeNetwork, ssh

_DOCKER = """#!/bin/sh
at=${0%/*}/volumes
case "$1 $2" in
"volume create") mkdir -p "$at/$3" ;;
"volume ls") [ ! -d "$at/galera-tls" ] || echo galera-tls ;;
"volume inspect") echo "$at/$5" ;;
esac
"""


@pytest.fixture
def network(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeNetwork:
    made = FakeNetwork(tmp_path, 2)
    for server in made.servers:
        (server.root / "docker").write_text(_DOCKER)
        (server.root / "sync").symlink_to("/bin/true")  # it would wait for the disks of everybody
    monkeypatch.setattr(tls_files, "connect", made.connect)
    monkeypatch.setattr(
        x509, "held", lambda _: (datetime(2000, 1, 1, tzinfo=UTC), datetime(2100, 1, 1, tzinfo=UTC))
    )
    return made


def props(network: FakeNetwork, files: dict[str, str], server: int = 0) -> dict[str, Any]:
    there = network.servers[server]
    return {"ssh": ssh(there), "server_id": there.name, "volume": "galera-tls", "files": files}


def files_on(network: FakeNetwork, server: int = 0) -> dict[str, tuple[str, int]]:
    volume = network.servers[server].root / "volumes" / "galera-tls"
    return {path.name: (path.read_text(), path.stat().st_mode & 0o777) for path in volume.iterdir()}


def test_files_come_and_change_and_all_go_at_the_end(network: FakeNetwork) -> None:
    """A member that is not updated yet may restart, and then waits for its old files."""
    provider = TlsFilesProvider()
    first = provider.create(props(network, {"clients.pem": "one\n", "old.pem": "old\n"})).outs
    assert first is not None
    assert files_on(network) == {"clients.pem": ("one\n", 0o600), "old.pem": ("old\n", 0o600)}
    second = provider.update("id", first, props(network, {"clients.pem": "two\n"})).outs
    assert second is not None
    assert files_on(network) == {"clients.pem": ("two\n", 0o600), "old.pem": ("old\n", 0o600)}
    assert not any("two" in command for command in network.servers[0].commands), "a key is no argument"
    provider.delete("id", second)
    assert files_on(network) == {}


def test_a_partial_upload_replaces_nothing(network: FakeNetwork, monkeypatch: pytest.MonkeyPatch) -> None:
    """A broken session truncates the input, and a member that started then would have no key."""
    provider, server = TlsFilesProvider(), network.servers[0]
    first = provider.create(props(network, {"clients.pem": "one\n"})).outs
    assert first is not None
    whole = server.run

    def broken(command: str, *, stdin: str | None = None, **more: Any) -> Completed:
        return whole(command, stdin=stdin and stdin[:2], **more)

    monkeypatch.setattr(server, "run", broken)
    with pytest.raises(SshError):
        provider.update("id", first, props(network, {"clients.pem": "another\n"}))
    assert files_on(network)["clients.pem"] == ("one\n", 0o600)
    monkeypatch.undo()
    monkeypatch.setattr(tls_files, "connect", network.connect)
    provider.delete("id", first)
    assert files_on(network) == {}, "half a key is one, too"


def test_a_new_server_or_a_new_ssh_key_is_a_change(network: FakeNetwork) -> None:
    """After `rotate-key` the old SSH key no longer works, so `delete` could not remove the files."""
    provider, files = TlsFilesProvider(), {"clients.pem": "one\n"}
    olds = props(network, files)
    assert provider.diff("id", olds, olds).changes is False
    assert provider.diff("id", olds, {**olds, "ssh": {**olds["ssh"], "privateKey": "q"}}).changes is True
    assert provider.diff("id", olds, props(network, files, server=1)).changes is True


def test_a_server_that_is_down_gets_new_ones_later(
    network: FakeNetwork, capsys: pytest.CaptureFixture[str]
) -> None:
    """Adding a server changes the certificate of all members."""
    provider, olds = TlsFilesProvider(), props(network, {"clients.pem": "one\n"})
    provider.create(olds)
    network.servers[0].is_up = False
    news = props(network, {"clients.pem": "two\n"})
    recorded = provider.update("id", olds, news).outs
    assert "until the next `galera-swarm up`" in capsys.readouterr().err
    assert recorded is not None
    assert provider.diff("id", recorded, news).changes is True
    for never_had in (props(network, {"members.pem": "two\n"}), {**news, "server_id": "a new one"}):
        with pytest.raises(SshError):
            provider.update("id", olds, never_had)


@pytest.mark.parametrize(("runs", "wanted"), [("required", "optional"), ("optional", "required")])
def test_a_server_that_is_down_stops_a_change_of_what_clients_need(
    network: FakeNetwork, runs: str, wanted: str
) -> None:
    """Its member would come back and refuse the site, which has returned to plain text."""
    provider, olds = TlsFilesProvider(), props(network, {"clients": f"{runs}\n"})
    provider.create(olds)
    network.servers[0].is_up = False
    with pytest.raises(GaleraError, match="revert database\\.tls\\.clients"):
        provider.update("id", olds, props(network, {"clients": f"{wanted}\n"}))


def test_a_demand_that_could_not_be_taken_back_is_not_forgotten(network: FakeNetwork) -> None:
    """After the next `required`, its member would refuse clients that are not updated yet."""
    provider, demand = TlsDemandProvider(), props(network, {"demanded": ""})
    provider.create(demand)
    network.servers[0].is_up = False
    with pytest.raises(SshError):
        provider.delete("id", demand)
    network.servers[0].is_up = True
    provider.delete("id", demand)
    assert files_on(network) == {}


def test_a_server_that_is_down_stops_a_ca_rotation(
    network: FakeNetwork, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two steps behind, its member would trust no peer."""
    provider, olds = TlsFilesProvider(), props(network, {"clients.pem": "one\n"})
    provider.create(olds)
    network.servers[0].is_up = False
    monkeypatch.setenv("GALERA_SWARM_AUTHORITY", "trust")
    with pytest.raises(SshError):
        provider.update("id", olds, props(network, {"clients.pem": "two\n"}))


def test_a_lost_volume_is_seen_by_a_refresh(network: FakeNetwork) -> None:
    """A member that starts there would wait indefinitely."""
    provider, server = TlsFilesProvider(), network.servers[0]
    laid = provider.create(props(network, {"clients.pem": "one\n", "members.pem": "two\n"})).outs
    assert laid is not None
    assert provider.read("id", laid).id == "id"
    (server.root / "volumes" / "galera-tls" / "members.pem").unlink()
    assert provider.read("id", laid).id == ""
    shutil.rmtree(server.root / "volumes" / "galera-tls")
    assert provider.read("id", laid).id == ""
    server.is_up = False
    assert provider.read("id", laid).id == "id", "one that is down has not lost them"


def test_an_unreachable_server_does_not_block_the_deletion(
    network: FakeNetwork, capsys: pytest.CaptureFixture[str]
) -> None:
    network.servers[0].is_up = False
    TlsFilesProvider().delete("id", props(network, {"clients.pem": "secret"}))
    output = capsys.readouterr().err
    assert "galera-tls" in output
    assert "secret" not in output


@pytest.mark.parametrize("year", [1999, 2100], ids=["behind", "ahead"])
def test_certificates_that_are_invalid_by_the_servers_clock_are_refused(
    network: FakeNetwork, year: int
) -> None:
    """Running members would load them, and lose their peers."""
    provider, server = TlsFilesProvider(), network.servers[0]
    first = provider.create(props(network, {"clients.pem": "one\n"})).outs
    assert first is not None
    clock = server.root / "date"
    clock.write_text(f"#!/bin/sh\necho {int(datetime(year, 6, 1, tzinfo=UTC).timestamp())}\n")
    clock.chmod(0o755)
    with pytest.raises(
        GaleraError, match=f"10.140.0.1 is {year}-06-01, .* clients.pem is valid from 2000-01-01"
    ):
        provider.update("id", first, props(network, {"clients.pem": "two\n"}))
    assert files_on(network)["clients.pem"] == ("one\n", 0o600)
