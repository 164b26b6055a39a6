"""The maintenance advice of `status`: one sentence for each concern, and nothing when all is well."""

from dataclasses import replace
from datetime import date
from typing import Any

import pytest

from galera_swarm.cli.status.live import MemberNow, StackNow
from galera_swarm.cli.status.upkeep import upkeep

NOW = date(2026, 12, 22)
REAL = {"cloud": {"endpoint": "https://api.softlayer.com/xmlrpc/v3.1"}}
SANDBOX = {"cloud": {"endpoint": "http://127.0.0.1:18080/xmlrpc/v3.1"}}


def called(image: str) -> str:
    """Return the name of the stack's own services with such an image."""
    names = {"haproxy": "load-balancer", "etcd": "etcd", "consul": "consul", "wordpress": "wordpress"}
    return next((name for part, name in names.items() if part in image), "galera")


def stack(*images: str, versions: tuple[str, ...] = ("11.8.9-MariaDB-ubu2404",) * 3) -> StackNow:
    services = [{"Name": f"{called(image)}-1", "Image": image} for image in images]
    members = [
        MemberNow(member=f"galera-{n}", server=f"db-{n}", version=version)
        for n, version in enumerate(versions)
    ]
    return StackNow(
        answering=frozenset(), nodes=(), services=({"Name": "mine"}, *services), members=tuple(members)
    )


def test_nothing_when_all_is_well() -> None:
    now = stack("mariadb:11.8", "haproxy:3.2", "quay.io/coreos/etcd:v3.7.4", "example/own:1")
    assert upkeep(REAL, now, NOW, {}) == ()


@pytest.mark.parametrize(
    ("versions", "encrypted", "starts"),
    [
        (("26.1.5+dfsg1", "29.8.0"), True, []),
        (("29.1.3", "29.7.1"), False, ["Docker on db-0, db-1 can lose DNS names"]),
        (("28.2.2", "28.2.2"), True, []),
        (("28.2.2", "28.5.1"), False, []),
        (("28.2.2", "28.5.1"), True, ["Docker on db-0 cannot share an encrypted network"]),
    ],
)
def test_faulty_docker_releases_are_named(
    versions: tuple[str, ...], encrypted: bool, starts: list[str]
) -> None:
    nodes = tuple({"Hostname": f"db-{n}", "EngineVersion": version} for n, version in enumerate(versions))
    texts = upkeep({**REAL, "network": {"encrypted": encrypted}}, replace(stack(), nodes=nodes), NOW, {})
    assert [text[: len(start)] for text, start in zip(texts, starts, strict=True)] == starts


@pytest.mark.parametrize(
    ("now", "words"),
    [
        (stack("mariadb:11.8", "hashicorp/consul:1.19.2"), "consul.image: Consul 1.19 reached end-of-life"),
        (
            stack("mariadb:11.8", versions=("11.8.2-MariaDB",)),
            "database.image: MariaDB 11.8.2 is vulnerable",
        ),
        (stack("ours/db:7", versions=("10.6.27-MariaDB",) * 3), "use mariadb:10.11"),
        (
            stack("percona/percona-xtradb-cluster:8.0", versions=("8.0.43-34.1",)),
            "Percona XtraDB Cluster 8.0 reached",
        ),
    ],
    ids=["line", "release of a member", "image of a user", "flavor"],
)
def test_each_thing_to_do_is_one_sentence(now: StackNow, words: str) -> None:
    chosen = {
        "database": {"image": "ours", "flavor": "mariadb"},
        "consul": {"enabled": True, "image": "ours"},
    }
    (text,) = upkeep({**REAL, **chosen}, now, NOW, {})
    assert words in text


@pytest.mark.parametrize(("database", "expected"), [({}, 1), ({"image": "mariadb:10.11"}, 0)])
def test_an_old_stack_gets_one_note_about_the_release_series_of_new_ones(
    database: dict[str, Any], expected: int
) -> None:
    now = stack("mariadb:10.11", "hashicorp/consul:2.1", versions=("10.11.19-MariaDB",) * 3)
    texts = upkeep({**SANDBOX, "database": database}, now, NOW, {})
    assert len(texts) == expected
    assert all("new stacks get mariadb:11.8; set database.image: " in text for text in texts)


def test_the_sandbox_is_warned_only_about_releases_older_than_its_newest() -> None:
    now = stack("wordpress:6.1-apache", "hashicorp/consul:2.1", versions=("10.11.6-MariaDB",) * 3)
    chosen = {
        "wordpress": {"enabled": True, "image": "ours"},
        "database": {"image": "ours", "flavor": "mariadb"},
    }
    site, members = upkeep({**SANDBOX, **chosen}, now, NOW, {})
    assert site.startswith("wordpress.image: WordPress 6.1 reached end-of-life")
    assert members.startswith("database.image: MariaDB 10.11.6 is vulnerable")


def test_what_somebody_else_runs_on_the_swarm_is_theirs() -> None:
    theirs = [
        {"Name": name, "Image": image}
        for name, image in {
            "shop-db": "mariadb:10.6",
            "edge": "haproxy:2.7",
            "galerais": "mariadb:10.6",
        }.items()
    ]
    ours = stack("mariadb:11.8", "haproxy:3.2")
    now = replace(ours, services=(*ours.services, *theirs))
    assert upkeep({**REAL, "loadBalancer": {"enabled": True}}, now, NOW, {}) == ()


def test_replication_that_is_half_way_to_tls_is_reported() -> None:
    (text,) = upkeep(SANDBOX, stack(), NOW, {"pendingTls": "required"})
    assert "do not require TLS" in text
