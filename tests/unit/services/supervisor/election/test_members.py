"""The order of a view's members."""

import pytest

from galera_swarm.services.supervisor.member import members_by_age, parse_view
from tests.unit.services.supervisor.election.views import FIRST, SECOND, THIRD


@pytest.mark.parametrize("members", [f"{FIRST},{SECOND},{THIRD}", f"{THIRD},{SECOND},{FIRST}"])
def test_members_are_sorted_by_the_time_of_joining(members: str) -> None:
    assert [(peer.name, peer.address) for peer in members_by_age(members)] == [
        ("m3", "172.16.100.9"),
        ("m1", "172.16.100.4"),
        ("m2", "172.16.100.7"),
    ]


def test_malformed_members_are_left_out() -> None:
    assert [peer.name for peer in members_by_age(f"-,nonsense,{SECOND}")] == ["m1"]


@pytest.mark.parametrize(
    ("name", "older"), [("m3", ()), ("m1", ("172.16.100.9",)), ("m2", ("172.16.100.9", "172.16.100.4"))]
)
def test_the_older_members(name: str, older: tuple[str, ...]) -> None:
    assert parse_view(f"{THIRD},{SECOND},{FIRST}", name).older == older
