"""Tests how servers get their images: accounts at registries, and servers without internet access."""

from typing import Any

import pytest

from tests.unit.settings.config import Refused, each_refused, problems_of, sound, spoil

KEY = "host.registryAuth"


def accounts(*changes: dict[str, str]) -> dict[str, Any]:
    return {KEY: [{"username": "ci", "password": "geheim", **change} for change in changes]}


REFUSED: Refused = [
    ("a URL", accounts({"registry": "https://ci:geheim@ghcr.io"}), f"{KEY}[0].registry", "such as ghcr.io"),
    ("a repository", accounts({"registry": "ghcr.io/shop"}), f"{KEY}[0].registry", "such as ghcr.io"),
    ("a user at Docker Hub", accounts({"registry": "shop"}), f"{KEY}[0].registry", "docker.io"),
    ("twice", accounts({}, {"registry": "docker.io"}), f"{KEY}[1].registry", "listed twice"),
    ("a colon", accounts({"username": "a:b"}), f"{KEY}[0].username", "colon"),
    ("no password", {KEY: [{"username": "ci"}]}, f"{KEY}[0].password", "is required"),
]

test_a_mistake_is_refused_under_its_key_with_what_is_allowed = each_refused(REFUSED)


@pytest.mark.parametrize("registry", ["docker.io", "ghcr.io", "10.0.0.5:5000", "registry:5000", "localhost"])
def test_a_registry_is_named_as_in_an_image(registry: str) -> None:
    assert sound(spoil(accounts({"registry": registry}))).warnings == ()


def test_a_password_must_be_encrypted() -> None:
    found = problems_of(spoil(accounts({})), secret_keys={"cloud.apiKey"})
    assert [(problem.key, "plain text" in problem.text) for problem in found] == [
        (f"{KEY}[0].password", True)
    ]


def test_servers_without_internet_access_get_a_warning_before_they_are_ordered() -> None:
    private = spoil({"servers.privateOnly": True, "cloud.sshOver": "private"})
    assert [warning.key for warning in sound(private, images={}).warnings] == ["servers.privateOnly"]
    assert sound(private, images={"database.image": "mariadb:11.8"}).warnings == ()
