"""End-of-life and vulnerability warnings: when they appear, and which upgrade they advise."""

from datetime import date
from typing import Any, get_args

import pytest
from pydantic.alias_generators import to_snake

from galera_swarm.settings import release_series
from galera_swarm.settings.model import StackConfig
from galera_swarm.settings.model.database import Database
from providers.galera.upgrade_path import LONG_TERM
from tests.unit.settings.config import problems_of, spoil

NOW = date(2026, 12, 22)
EVERYTHING: dict[str, Any] = {
    **{f"{name}.enabled": True for name in ("etcd", "consul", "loadBalancer", "monitoring", "wordpress")},
    "wordpress.adminEmail": "admin@example.com",
    "wordpress.uploads": {"kind": "volume"},
    "servers.memoryMb": 8192,
}


def warnings(changes: dict[str, Any], today: date = NOW, **options: Any) -> dict[str, str]:
    found = problems_of(spoil(changes), today=today, **options)
    assert all(problem.is_warning for problem in found), list(map(str, found))
    texts: dict[str, list[str]] = {}
    for problem in found:
        texts.setdefault(problem.key, []).append(problem.text)
    return {key: "\n".join(lines) for key, lines in texts.items() if key.endswith("mage")}


@pytest.mark.parametrize(
    ("image", "today", "words"),
    [
        ("mariadb:11.8", NOW, []),
        ("mariadb:10.11", NOW, []),
        ("mariadb:10.6", date(2026, 1, 1), []),
        ("mariadb:10.6", date(2026, 5, 1), ["MariaDB 10.6 reaches end-of-life on 2026-07-06", "10.11"]),
        ("mariadb:10.6", NOW, ["reached end-of-life on 2026-07-06", "use mariadb:10.11", "mariadb.org"]),
        ("mariadb:10.6.20", NOW, ["use mariadb:10.11", "use mariadb:10.6.27 or newer"]),
        ("reg.example.com:5000/mariadb:11.7.2-noble", NOW, ["MariaDB 11.7 reached", "use mariadb:11.8"]),
        ("mariadb:10.11.17", NOW, ["MDEV-39721", "use mariadb:10.11.18 or newer"]),
        ("mariadb:11.4.12", NOW, []),
        ("mariadb:lts", NOW, []),
        ("mariadb:11", NOW, []),
        ("mariadb:99.1", NOW, []),
        (f"mariadb:10.6@sha256:{'0' * 64}", NOW, ["reached end-of-life"]),
        ("example/ours:10.6", NOW, []),
    ],
)
def test_a_series_gets_a_warning_when_its_end_is_near(image: str, today: date, words: list[str]) -> None:
    text = warnings({"database.image": image}, today).get("database.image", "")
    assert bool(text) == bool(words), text
    for word in words:
        assert word in text


def test_a_running_stack_upgrades_in_steps_and_a_new_one_directly() -> None:
    consul = {**EVERYTHING, "consul.image": "hashicorp/consul:1.19.2"}
    way = "use hashicorp/consul:1.21, then hashicorp/consul:1.22, then hashicorp/consul:2.1"
    assert warnings(consul, images={"consul.image": "hashicorp/consul:1.19.2"})["consul.image"].endswith(way)
    assert warnings(consul, images={})["consul.image"].endswith("use hashicorp/consul:2.1")


def test_default_images_get_no_warning_in_the_sandbox() -> None:
    sandbox = {**EVERYTHING, "cloud.endpoint": "http://127.0.0.1:18080/xmlrpc/v3.1"}
    assert warnings(sandbox) == {}
    assert set(warnings({**sandbox, "database.image": "mariadb:10.6"})) == {"database.image"}


def test_the_default_images_are_maintained() -> None:
    assert warnings(EVERYTHING, images={}) == {}


def test_every_upgrade_path_ends_at_a_maintained_series() -> None:
    for product in release_series.PRODUCTS.values():
        for name in product.lines:
            found = [*release_series.concerns(product, name, NOW)]
            last = found[0].rsplit(" ", 1)[-1] if found else product.image.format(name)
            found = release_series.runs(last)
            assert found is not None
            assert list(release_series.concerns(*found, NOW)) == [], last


def test_every_product_is_known_under_the_key_of_its_image() -> None:
    config = StackConfig()
    everything = {
        name: service.model_copy(update={"enabled": True}) for name, service in config.services.items()
    }
    images = config.model_copy(
        update={to_snake(name): service for name, service in everything.items()}
    ).images
    found = {key: known[0].key for key, image in images.items() if (known := release_series.runs(image))}
    assert found == {key: key for key in found}
    assert {product.key for product in release_series.PRODUCTS.values()} == set(found)


def test_mariadbs_upgrade_paths_match_those_that_the_provider_enforces() -> None:
    """The providers know the long-term releases by themselves: they import nothing of the settings."""
    known = {f"{major}.{minor}" for major, minor in LONG_TERM if (major, minor) > (10, 6)}
    assert {line.then for line in release_series.PRODUCTS["mariadb"].lines.values() if line.then} == known
    choices = get_args(Database.model_fields["upgrade_past"].annotation)[0]
    assert {*get_args(choices)} == known
