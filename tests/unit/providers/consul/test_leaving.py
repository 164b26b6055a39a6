"""An agent leaves gracefully or is removed by the others, and its volume is deleted last."""

import pytest

from providers.consul import AgentVolumeProvider, ConsulError
from providers.consul.agent_volume import PEERS_FILE
from providers.consul.leaving import MARK, clear_marker, leave
from tests.unit.providers.consul.fake_consul import FakeSites, ssh
from tests.unit.providers.consul.fake_consul import volume_props as props


@pytest.fixture
def made(sites: FakeSites) -> FakeSites:
    for name in sites.servers:
        AgentVolumeProvider().create(props(name))
    return sites


def test_the_volume_holds_the_peers(made: FakeSites) -> None:
    peers = made.servers["db-1"].volume_file(PEERS_FILE)
    assert peers.read_text() == "10.141.0.10\n10.141.0.11\n10.141.0.12\n"


def test_a_server_leaves_by_itself_and_stays_parked(made: FakeSites) -> None:
    leave(props())
    assert made.consul.peers == ["db-1", "db-2"]
    mark = made.servers["db-3"].volume_file(MARK)
    assert mark.read_text() == "server\n"
    clear_marker(made.servers["db-3"], "consul-data")
    assert not mark.exists()


@pytest.mark.parametrize(("is_up", "has_agent"), [(False, True), (True, False)], ids=["server", "agent"])
def test_an_agent_that_cannot_leave_is_removed_by_the_others(
    made: FakeSites, is_up: bool, has_agent: bool
) -> None:
    made.servers["db-3"].is_up, made.servers["db-3"].has_agent = is_up, has_agent
    leave(props())
    assert made.consul.peers == ["db-1", "db-2"]
    assert "PUT /v1/agent/force-leave/db-3?prune=true" in made.consul.calls


def test_leaving_only_warns_if_no_server_is_left(made: FakeSites, capsys: pytest.CaptureFixture[str]) -> None:
    for server in made.servers.values():
        server.is_up = False
    leave(props())
    assert "cannot leave Consul by itself" in capsys.readouterr().err


def test_a_server_that_becomes_a_client_leaves_first(made: FakeSites) -> None:
    AgentVolumeProvider().update("db-3", props(), props(role="client", peers=[ssh("db-1"), ssh("db-2")]))
    assert made.consul.peers == ["db-1", "db-2"]


def test_changed_peers_are_written_and_no_agent_leaves(made: FakeSites) -> None:
    AgentVolumeProvider().update("db-3", props(), props(peer_addresses=["10.141.0.10"]))
    assert made.servers["db-3"].volume_file(PEERS_FILE).read_text() == "10.141.0.10\n"
    assert "PUT /v1/agent/leave" not in made.consul.calls


def test_deleting_a_volume_is_idempotent(made: FakeSites) -> None:
    AgentVolumeProvider().delete("db-3", props())
    AgentVolumeProvider().delete("db-3", props())
    assert not made.servers["db-3"].volume_file(PEERS_FILE).exists()


def test_a_volume_in_use_is_reported_with_a_way_to_find_its_user(made: FakeSites) -> None:
    (made.servers["db-3"].root / "in-use").touch()
    with pytest.raises(ConsulError, match=r"docker ps -a --filter volume=consul-data"):
        AgentVolumeProvider().delete("db-3", props())


def test_an_unreachable_server_keeps_its_volume_with_a_warning(
    made: FakeSites, capsys: pytest.CaptureFixture[str]
) -> None:
    made.servers["db-3"].is_up = False
    AgentVolumeProvider().delete("db-3", props())
    assert "left to its server" in capsys.readouterr().err
