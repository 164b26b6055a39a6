"""Registries are asked for images that are new to the stack, and for no others."""

from pathlib import Path
from typing import Any

import pytest

from components import image_tags
from components.image_tags import IMAGE_TAGS
from galera_swarm.settings import Problem, Settings, parse
from tests.unit.settings.config import NO_BACKUPS, TODAY, spoil


@pytest.fixture
def asked(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return what a registry was asked for that has nothing."""
    log: list[str] = []

    def missing(images: dict[str, None]) -> list[str]:
        log.extend(images)
        return [*images]

    monkeypatch.setattr(image_tags, "missing", missing)
    return log


def found(changes: dict[str, Any], images: dict[str, str]) -> list[Problem]:
    images = {"backup.agentImage": "python:3.13-slim", "loadBalancer.image": "haproxy:3.2", **images}
    outcome = parse(
        spoil({**changes, **NO_BACKUPS}),
        "dev",
        Path("/nowhere"),
        extra_checks=(IMAGE_TAGS,),
        images=images,
        today=TODAY,
    )
    return [] if isinstance(outcome, Settings) else outcome


def test_a_tag_that_does_not_exist_is_named_with_its_key(asked: list[str]) -> None:
    (problem,) = found({"database.image": "mariadb:11.99"}, {"database.image": "mariadb:10.11"})
    assert (problem.key, problem.is_warning, problem.value) == ("database.image", False, '"mariadb:11.99"')
    assert "registry-1.docker.io has no tag 11.99 of library/mariadb" in problem.text


@pytest.mark.parametrize(
    ("changes", "images"),
    [
        ({}, {"database.image": "mariadb:10.11"}),
        ({"database.image": "mariadb:10.11"}, {"database.image": "mariadb:10.11"}),
        ({"database.image": f"mariadb:11.8@sha256:{'0' * 64}"}, {}),
        ({"host.registryMirrors": ["https://mirror.example.com"]}, {}),
        ({"cloud.endpoint": "http://127.0.0.1:18080/xmlrpc/v3.1"}, {}),
    ],
    ids=["kept", "running", "by digest", "a mirror is asked first", "sandbox"],
)
def test_nobody_is_asked_without_need(
    asked: list[str], changes: dict[str, Any], images: dict[str, str]
) -> None:
    assert found(changes, images) == []
    assert asked == []
