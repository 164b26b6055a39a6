"""Registry mirrors in a daemon.json that is somebody else's."""

import json

import pytest

from providers.existing.mirrors import with_mirrors

OURS = "https://mirror.example.com"


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("", {"registry-mirrors": [OURS]}),
        (
            '{"data-root": "/srv/d", "mtu": 1400}',
            {"data-root": "/srv/d", "mtu": 1400, "registry-mirrors": [OURS]},
        ),
        ('\ufeff{"registry-mirrors": ["https://own"]}\r\n', {"registry-mirrors": ["https://own", OURS]}),
    ],
)
def test_they_are_added_behind_what_is_there(settings: str, expected: dict[str, object]) -> None:
    assert json.loads(with_mirrors(settings, [OURS])) == expected


def test_a_file_that_has_them_keeps_every_byte() -> None:
    settings = f'{{\n\t"registry-mirrors":["{OURS}/"] }}'
    assert with_mirrors(settings, [OURS]) == settings


@pytest.mark.parametrize("settings", ["[]", '{"a": 1,}'])
def test_a_file_that_cannot_be_read_is_not_replaced(settings: str) -> None:
    with pytest.raises(ValueError, match=r"JSON object|Expecting|trailing comma"):
        with_mirrors(settings, [OURS])
