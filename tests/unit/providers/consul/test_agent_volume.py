"""A refresh inspects the agent's volume, so that the next `up` recreates what was lost."""

import shutil
from typing import Any

import pytest

from providers.consul import AgentVolumeProvider
from providers.consul.agent_volume import PEERS_FILE
from providers.consul.leaving import MARK
from tests.unit.providers.consul.fake_consul import FakeServer, FakeSites, ssh, volume_props


@pytest.fixture
def made(sites: FakeSites) -> FakeSites:
    for name in sites.servers:
        AgentVolumeProvider().create(volume_props(name))
    return sites


def refreshed(**changes: Any) -> dict[str, Any] | None:
    """Return what a refresh of db-3's volume leaves in the state; None if it removes the resource."""
    found = AgentVolumeProvider().read("db-3-1a2b", volume_props(**changes))
    return found.outs if found.id else None


def lose_volume(server: FakeServer) -> None:
    shutil.rmtree(server.root / "volumes" / "consul-data")


def lose_peers(server: FakeServer) -> None:
    server.volume_file(PEERS_FILE).unlink()


def empty_peers(server: FakeServer) -> None:
    server.volume_file(PEERS_FILE).write_text("")


def remake_volume(server: FakeServer) -> None:
    """Recreate the volume, as Docker does when the container starts without it."""
    lose_volume(server)
    (server.root / "volumes" / "consul-data").mkdir()


def neighbour(server: FakeServer) -> None:
    """Provide another volume, whose name is longer."""
    lose_volume(server)
    (server.root / "volumes" / "consul-data-2").mkdir()


@pytest.mark.parametrize("loss", [lose_volume, lose_peers, empty_peers, remake_volume, neighbour])
def test_a_volume_without_its_peers_file_is_gone_and_recreated(made: FakeSites, loss: Any) -> None:
    loss(made.servers["db-3"])
    assert refreshed() is None
    AgentVolumeProvider().create(volume_props())
    assert refreshed() == volume_props()


def test_a_recreated_volume_has_a_new_id(made: FakeSites) -> None:
    ids = {AgentVolumeProvider().create(volume_props()).id for _ in "12"}
    assert len(ids) == 2
    assert all(id_.startswith("db-3-") for id_ in ids)


def test_an_intact_volume_stays_and_plans_nothing(made: FakeSites) -> None:
    found = refreshed()
    assert found is not None
    assert AgentVolumeProvider().diff("db-3-1a2b", found, volume_props()).changes is False


@pytest.mark.parametrize(
    ("role", "mark", "is_taken_back"),
    [
        ("server", "server", True),
        ("client", "client", True),
        ("client", "server", False),
        ("server", "client", False),
        ("server", None, False),
    ],
)
def test_an_agent_that_left_in_its_declared_role_returns_after_a_refresh(
    made: FakeSites, role: str, mark: str | None, is_taken_back: bool
) -> None:
    """The run that made it leave was killed before recording anything, and its change was reverted."""
    left = made.servers["db-3"].volume_file(MARK)
    if mark:
        left.write_text(f"{mark}\n")
    found = refreshed(role=role)
    assert found is not None
    assert found["role"] == role
    assert AgentVolumeProvider().diff("db-3-1a2b", found, volume_props(role=role)).changes is is_taken_back
    AgentVolumeProvider().update("db-3-1a2b", found, volume_props(role=role))
    assert left.exists() is (mark is not None and not is_taken_back)
    assert refreshed(role=role) == volume_props(role=role)


def test_a_voter_returns_if_its_demotion_is_reverted(made: FakeSites) -> None:
    """Scaled from 5 to 3 voters, killed before the service changed, and reverted to 5."""
    left = made.servers["db-3"].volume_file(MARK)
    AgentVolumeProvider().update("db-3", volume_props(), volume_props(role="client"))
    assert left.read_text() == "server\n"
    AgentVolumeProvider().update("db-3", volume_props(role="client"), volume_props())
    assert not left.exists()


def test_a_demoted_voter_stays_parked_until_its_service_is_a_client(made: FakeSites) -> None:
    """Scaled from 5 to 3 voters, killed, and resumed while a peer's address has changed."""
    AgentVolumeProvider().update("db-3", volume_props(), volume_props(role="client"))
    AgentVolumeProvider().update(
        "db-3", volume_props(role="client"), volume_props(role="client", peer_addresses=["10.141.0.10"])
    )
    assert made.servers["db-3"].volume_file(MARK).read_text() == "server\n"


def test_a_refresh_during_a_demotion_does_not_cancel_it(made: FakeSites) -> None:
    """Killed after writing the marker and before leaving."""
    made.servers["db-3"].volume_file(MARK).write_text("server\n")
    found = refreshed()
    assert found is not None
    AgentVolumeProvider().update("db-3-1a2b", found, volume_props(role="client"))
    assert made.consul.peers == ["db-1", "db-2"]


def assert_state_is_kept(capsys: pytest.CaptureFixture[str]) -> None:
    assert refreshed(ssh=ssh("db-3")) == volume_props()
    assert "db-3-1a2b could not be read, so its recorded state is kept" in capsys.readouterr().err


def test_without_ssh_a_volume_keeps_its_recorded_state(
    made: FakeSites, capsys: pytest.CaptureFixture[str]
) -> None:
    made.servers["db-3"].is_up = False
    assert_state_is_kept(capsys)


def test_without_docker_a_volume_keeps_its_recorded_state(
    made: FakeSites, capsys: pytest.CaptureFixture[str]
) -> None:
    (made.servers["db-3"].root / "no-docker").touch()
    assert_state_is_kept(capsys)
