"""A new state starts from the data that `down` has kept, whichever server once bootstrapped it."""

import pytest

from providers.galera import ClusterBirthProvider, GaleraError
from tests.unit.providers.galera.bootstraps import UUID, has_data, props, volume, was_bootstrapped
from tests.unit.providers.galera.fake_server import FakeClock, FakeNetwork

OTHER = "19315fbe-e563-11f1-a62e-9a7048377e9b"


def stopped(network: FakeNetwork, views: list[str]) -> None:
    """Give each server data, and a last view with the members of these numbers. Empty leaves it blank."""
    for server, numbers in zip(network.servers, views, strict=True):
        keep = volume(server) / ".galera-swarm"
        keep.mkdir(exist_ok=True)
        if numbers:
            has_data(server)
            names = ",".join(f"galera-{number}" for number in numbers)
            (keep / "view").write_text(f"{UUID} {50 - len(numbers)} {names}\n")


@pytest.mark.parametrize("has_bootstrapped", [False, True])
@pytest.mark.parametrize(
    ("views", "needs_peers"),
    [
        pytest.param(["1", "12", "123"], False, id="the first stopped last"),
        pytest.param(["123", "2", "23"], True, id="the first was the writer, and stopped first"),
        pytest.param(["12", "2", ""], True, id="a server is new"),
    ],
)
def test_kept_data_is_taken_without_a_permit(
    network: FakeNetwork, clock: FakeClock, views: list[str], *, needs_peers: bool, has_bootstrapped: bool
) -> None:
    stopped(network, views)
    if has_bootstrapped:
        was_bootstrapped(network.servers[0])
    outs = ClusterBirthProvider().create(props(network)).outs or {}
    assert (outs["cluster_uuid"], outs["needs_peers"], clock.now) == (UUID, needs_peers, 0.0)
    assert not list(network.servers[0].root.rglob("permit"))


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize(
    "views",
    [
        pytest.param(["", "2", "23"], id="the first is empty"),
        pytest.param(["123", "", ""], id="a server that was removed from a running cluster"),
        pytest.param(["2", "23", "234"], id="the members have other numbers"),
        pytest.param(["134", "3", "34"], id="a gap has closed"),
    ],
)
def test_data_that_may_lack_the_last_writes_is_refused(network: FakeNetwork, views: list[str]) -> None:
    stopped(network, views)
    with pytest.raises(GaleraError, match="a volume already holds data"):
        ClusterBirthProvider().create(props(network))


@pytest.mark.usefixtures("clock")
def test_kept_data_beside_that_of_another_cluster_is_refused(network: FakeNetwork) -> None:
    stopped(network, ["1", "12", "123"])
    has_data(network.servers[2], OTHER)
    (volume(network.servers[2]) / ".galera-swarm" / "view").write_text(f"{OTHER} 9 galera-3\n")
    with pytest.raises(GaleraError, match=f"galera-3: .*{OTHER}"):
        ClusterBirthProvider().create(props(network))
