"""Checks of section `etcd`, and what follows from it."""

from typing import Any

import pytest

from tests.unit.settings.config import NO_BACKUPS, NO_BALANCER, problems_of, sound, spoil

ON = {"servers.count": 5, "etcd.enabled": True}


@pytest.mark.parametrize(
    ("changes", "key", "words"),
    [
        ({"etcd.members": 4}, "etcd.members", "3 or 5"),
        ({"etcd.members": 7}, "etcd.members", "3 to 5"),
        ({"servers.count": 3, "etcd.members": 5}, "etcd.members", "3 or less, the number of servers"),
        ({"servers.count": 1}, "etcd.members", "1 or less"),
        ({"etcd.clientPort": 2377}, "etcd.clientPort", "the swarm's managers"),
        ({"etcd.peerPort": 3306}, "etcd.peerPort", "database.port"),
        ({"etcd.peerPort": 2379}, "etcd.peerPort", "etcd.clientPort"),
        ({"etcd.image": "quay.io/coreos/etcd:v3.5.24"}, "etcd.image", "3.6 or newer"),
        ({"etcd.image": " "}, "etcd.image", "image reference"),
        ({"etcd.quotaMb": 1}, "etcd.quotaMb", "64 to 8192"),
        ({"etcd.initialClusterState": "new"}, "etcd.initialClusterState", "no such key"),
    ],
)
def test_a_mistake_is_refused_under_its_key(changes: dict[str, Any], key: str, words: str) -> None:
    found = [problem for problem in problems_of(spoil({**ON, **changes})) if not problem.is_warning]
    assert [problem.key for problem in found] == [key]
    assert words in str(found[0])


@pytest.mark.parametrize("changes", [{}, {"etcd.members": 5}, {"etcd.image": "registry:5000/etcd:v3.7.1"}])
def test_what_works_is_accepted(changes: dict[str, Any]) -> None:
    assert problems_of(spoil({**ON, **changes})) == []


@pytest.mark.parametrize(
    ("runs", "wanted", "first"),
    [
        ("v3.6.6", "v3.7.4", "v3.6.17"),
        ("v3.6.17", "v3.7.4", ""),
        ("v3.6.6", "v3.6.17", ""),
        ("v3.7.4", "v3.7.4", ""),
        ("latest", "v3.7.4", ""),
    ],
)
def test_an_upgrade_may_not_skip_a_required_release(runs: str, wanted: str, first: str) -> None:
    name = "quay.io/coreos/etcd:"
    changes = spoil({**ON, "etcd.image": name + wanted})
    found = [
        problem
        for problem in problems_of(changes, images={"etcd.image": name + runs})
        if not problem.is_warning
    ]
    assert [problem.key for problem in found] == (["etcd.image"] if first else [])
    assert all(f"set {name}{first} first" in problem.text for problem in found)


def test_ports_servers_and_steps_matter_only_while_it_is_on() -> None:
    assert problems_of(spoil({"servers.count": 1, "etcd.peerPort": 2379})) == []
    off = spoil({"etcd.enabled": False, "etcd.image": "quay.io/coreos/etcd:v3.7.4"})
    assert problems_of(off, images={"etcd.image": "quay.io/coreos/etcd:v3.6.6"}) == []


def test_its_image_is_needed_only_while_it_is_on() -> None:
    assert sound(spoil(NO_BACKUPS | NO_BALANCER)).images == ("mariadb:11.8", "python:3.13-slim")
    assert sound(spoil({**ON, **NO_BACKUPS, **NO_BALANCER})).images == (
        "mariadb:11.8",
        "quay.io/coreos/etcd:v3.7.4",
        "python:3.13-slim",
    )
