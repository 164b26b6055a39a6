"""Segments of datacenters, and the warning about a datacenter whose loss costs a quorum."""

from collections.abc import Sequence
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.settings import catalogue
from galera_swarm.settings.datacenters import segments
from galera_swarm.settings.model import StackConfig
from tests.unit.settings.config import MISSING, NO_BALANCER, NUMBERS, THREE, sound, spoil


def ordered(places: Sequence[str], count: int = 3, **more: Any) -> dict[str, Any]:
    changes = {"servers.datacenter": MISSING, "servers.datacenters": list(places), "servers.count": count}
    return spoil(changes | more)


def existing(*places: str | None) -> dict[str, Any]:
    listed = [
        {"name": f"db-{n}", "host": f"10.0.0.{n}", "datacenter": place} for n, place in enumerate(places, 1)
    ]
    return {"servers": {"existing": listed}}


def test_the_numbers_never_change() -> None:
    """Another number would restart the members of running stacks."""
    assert segments(sound(ordered(THREE)).config) == NUMBERS


@given(st.lists(st.sampled_from(sorted(catalogue.DATACENTERS)), min_size=2, unique=True))
def test_a_softlayer_datacenter_has_its_number_whatever_the_others_are(places: list[str]) -> None:
    def numbers(names: Sequence[str]) -> dict[str, int]:
        return segments(StackConfig.model_validate({"servers": {"datacenters": tuple(names), "count": 100}}))

    assert numbers(places).items() <= numbers(sorted(catalogue.DATACENTERS)).items()


def test_names_that_collide_get_different_segments_and_the_earlier_keeps_its_own() -> None:
    names = [f"room {n}" for n in range(100)]
    found = segments(sound(spoil(NO_BALANCER, existing(*names))).config)
    assert len(set(found.values())) == 100
    assert set(found.values()) <= set(range(1, 255))
    assert segments(sound(existing(*names[:50])).config).items() <= found.items()


def test_existing_servers_without_a_datacenter_share_one() -> None:
    assert set(segments(sound(existing("Zürich", None, None)).config)) == {"Zürich", ""}


@pytest.mark.parametrize(
    "raw",
    [
        spoil({}),
        ordered(["tor01"]),
        ordered(THREE, 1),
        ordered(THREE, **{"database.datacenterAware": False}),
        spoil({"database.datacenterAware": True}),
        spoil(
            {
                "servers.count": 4,
                "database.members": 3,
                "servers.overrides": {"db-4": {"datacenter": "mon01"}},
            }
        ),
        existing(None, None, None),
    ],
    ids=[
        "one",
        "a list of one",
        "one server",
        "turned off",
        "turned on in one",
        "no member there",
        "unnamed",
    ],
)
def test_no_segments(raw: dict[str, Any]) -> None:
    assert segments(sound(raw).config) == {}


@pytest.mark.parametrize(
    ("raw", "key", "words"),
    [
        (
            ordered(THREE[:2]),
            "servers.datacenters",
            "tor01 holds 2 of 3 members of the database and 2 of 3 managers of the swarm. Losing it leaves no"
            " majority. Add a third datacenter, or run the cluster in one datacenter with a standby",
        ),
        (
            ordered(THREE[:2], 4),
            "servers.datacenters",
            "; mon01 holds 2 of 4 members of the database. Losing one",
        ),
        (ordered(THREE, 4), "servers.datacenters", "tor01 holds 2 of 4 members of the database. Losing it"),
        (
            ordered(THREE, **{"swarm.managers": 1}),
            "servers.datacenters",
            "tor01 holds 1 of 1 managers of the swarm. Losing it leaves no majority. Give each datacenter",
        ),
        (
            ordered(["tor01", *THREE], 7, etcd={"enabled": True}),
            "servers.datacenters",
            "and 2 of 3 members of etcd",
        ),
        (
            spoil({"servers.overrides": {"db-1": {"datacenter": "mon01"}}}),
            "servers.overrides",
            "tor01 holds 2",
        ),
        (existing("a", "b", "b"), "servers.existing", "b holds 2 of 3 members"),
        (existing("a", None, None), "servers.existing", "the unnamed datacenter holds 2 of 3"),
    ],
)
def test_a_datacenter_with_half_of_a_quorum_is_warned_of(raw: dict[str, Any], key: str, words: str) -> None:
    (warning,) = [warning for warning in sound(raw).warnings if "no majority" in warning.text]
    assert warning.key == key
    assert words in warning.text


@pytest.mark.parametrize(
    "raw",
    [
        spoil({}),
        existing("a", "b", "c"),
        existing(None, None, None),
        *(ordered(THREE, n) for n in (3, 5, 7, 9)),
    ],
)
def test_one_datacenter_or_an_even_spread_is_not_warned_of(raw: dict[str, Any]) -> None:
    assert [warning for warning in sound(raw).warnings if "datacenter" in warning.text] == []
