"""The alternatives that are suggested when an order is refused."""

from typing import Any

import pytest

from providers.softlayer.alternatives import alternatives, nearest
from providers.softlayer.errors import UnavailableError
from tests.unit.providers.softlayer.fakes import declared

FLAVORS = ("B1_2X4X25", "B1_2X8X25", "B1_2X8X100", "BL2_2X8X100", "C1_4X4X25", "not a flavor")
OPTIONS = {
    "datacenters": [{"template": {"datacenter": {"name": name}}} for name in ("tor04", "tor05")],
    "operatingSystems": [
        {"template": {"operatingSystemReferenceCode": code}}
        for code in ("DEBIAN_13_64", "UBUNTU_24_64", "ROCKYLINUX_9_64")
    ],
    "flavors": [
        {"template": {"supplementalCreateObjectOptions": {"flavorKeyName": flavor}}} for flavor in FLAVORS
    ],
}


@pytest.mark.parametrize(
    ("more", "expected"),
    [
        ({"datacenter": "tor04", "os_code": "DEBIAN_13_64"}, ["order them as flavor B1_2X4X25"]),
        (
            {"datacenter": "tor01"},
            ["no datacenter tor01, but tor04, tor05", "no operating system DEBIAN_12_64, but DEBIAN_13_64"],
        ),
        ({"os_code": "WIN_2012-STD_64"}, ["no operating system WIN_2012-STD_64, but DEBIAN_13_64, ROCKY"]),
        ({"flavor": "B1_2X6X25", "cpus": None, "memory_mb": None}, ["no flavor B1_2X6X25, but B1_2X8X25"]),
    ],
)
def test_an_unavailable_choice_is_named_with_the_alternatives(
    more: dict[str, Any], expected: list[str]
) -> None:
    hint = alternatives(lambda *_: OPTIONS, declared(**more))
    for part in expected:
        assert part in hint


def test_no_hint_if_all_is_available_or_the_options_are_unknown() -> None:
    wanted = declared(
        datacenter="tor04", os_code="UBUNTU_24_64", flavor="B1_2X8X25", cpus=None, memory_mb=None
    )
    assert alternatives(lambda *_: OPTIONS, wanted) == ""
    assert alternatives(lambda *_: None, declared()) == ""

    def unreachable(*_: Any) -> Any:
        raise UnavailableError

    assert alternatives(unreachable, declared()) == ""


@pytest.mark.parametrize(
    ("more", "found"),
    [
        ({}, "B1_2X4X25"),
        ({"memory_mb": 5120}, "B1_2X8X25"),
        ({"cpus": 3}, "C1_4X4X25"),
        ({"disks": (100, 100)}, "B1_2X8X100"),
        ({"local_disk": True}, "BL2_2X8X100"),
        ({"cpus": 64}, None),
    ],
)
def test_the_nearest_flavor_has_at_least_what_was_asked_for(more: dict[str, Any], found: str | None) -> None:
    assert nearest(FLAVORS, declared(**more)) == found
