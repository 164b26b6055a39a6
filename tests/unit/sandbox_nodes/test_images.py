"""Tests which images are built, and when."""

import io
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.sandbox.nodes import apt, images
from galera_swarm.sandbox.nodes.apt import AptConfig, Source
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.image_sources import (
    BOOKWORM,
    DATABASE,
    FORKY,
    NODES,
    SERVICES,
    TRIXIE,
    Release,
    content_hash,
    sources_of,
)
from galera_swarm.sandbox.nodes.images import Images
from galera_swarm.sandbox.nodes.layout import CONTENT_LABEL, Layout
from galera_swarm.sandbox.nodes.progress import Progress
from tests.unit.sandbox_nodes.fakes import FakeDocker

NODE = NODES[BOOKWORM]


@pytest.fixture
def layout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Layout:
    """Return a layout with a fixed apt setup, since the real one is irrelevant here and slow to read."""
    config = AptConfig(sources=(Source("http://mirror.example.com/debian", "trixie"),))
    monkeypatch.setattr(apt, "config_for", lambda release: config)
    layout = Layout(tmp_path)
    layout.state.mkdir()
    return layout


def store(docker: FakeDocker, layout: Layout) -> Images:
    return Images(docker, layout, Progress(io.StringIO()))


def image(label: str | None) -> dict[str, Any]:
    return {"Id": "sha256:1", "Config": {"Labels": {CONTENT_LABEL: label} if label else None}}


def test_the_hash_follows_names_contents_and_executable_bits(tmp_path: Path) -> None:
    seen = set()
    (tmp_path / "a").write_text("one")
    seen.add(content_hash(tmp_path))
    (tmp_path / "a").chmod(0o755)
    seen.add(content_hash(tmp_path))
    (tmp_path / "a").write_text("two")
    seen.add(content_hash(tmp_path))
    (tmp_path / "a").rename(tmp_path / "b")
    seen.add(content_hash(tmp_path))
    assert len(seen) == 4


def test_the_hash_does_not_follow_times(tmp_path: Path) -> None:
    (tmp_path / "a").write_text("one")
    before = content_hash(tmp_path)
    (tmp_path / "a").write_text("one")
    assert content_hash(tmp_path) == before


def test_own_images_are_tagged_by_their_content_and_services_by_their_known_name() -> None:
    assert f"galera-swarm-node:{NODE.content}" == NODE.tag
    assert DATABASE.tag == "mariadb:11.8"
    assert all(source.tag == source.upstream for source in SERVICES)


def test_a_source_with_two_names_gets_the_name_as_a_build_argument(layout: Layout) -> None:
    docker = FakeDocker(records={("image", "debian:bookworm-slim"): image(None)})
    (enterprise,) = [source for source in SERVICES if "enterprise" in source.tag]
    store(docker, layout).ensure(enterprise)
    assert f"--build-arg=IMAGE={enterprise.tag}" in docker.called("build")[-1]


@pytest.mark.parametrize(
    ("asked", "served", "expected"),
    [
        ([], [], ["mariadb:11.8"]),
        ([], ["mariadb:10.11"], []),
        (["mariadb:10.11", "haproxy:2.6"], [], ["mariadb:10.11", "haproxy:2.6"]),
        (["mariadb:11.8", "haproxy:3.0"], ["mariadb:10.11"], ["mariadb:11.8", "haproxy:3.0"]),
        (["haproxy:3.0"], ["haproxy:2.6"], ["mariadb:11.8", "haproxy:3.0"]),
    ],
)
def test_only_the_generation_that_is_asked_for_is_made(
    asked: list[str], served: list[str], expected: list[str]
) -> None:
    assert [source.tag for source in sources_of(asked, served)] == expected


def test_the_names_that_running_stacks_use_stay() -> None:
    released = {"mariadb:10.11", "haproxy:2.6", "wordpress:6.1-apache", "python:3.11-slim"}
    released |= {"quay.io/coreos/etcd:v3.6.6", "hashicorp/consul:1.19.2"}
    assert released <= {source.upstream for source in SERVICES}


def test_an_existing_image_is_only_inspected(layout: Layout) -> None:
    docker = FakeDocker(records={("image", NODE.tag): image(NODE.content)})
    assert store(docker, layout).ensure(NODE) == NODE.tag
    assert len(docker.commands) == 1


def test_an_image_of_the_same_name_that_somebody_pulled_is_used(layout: Layout) -> None:
    docker = FakeDocker(records={("image", "mariadb:11.8"): image(None)})
    store(docker, layout).ensure(DATABASE)
    assert not docker.called("build")


def test_an_image_of_older_source_is_rebuilt(layout: Layout) -> None:
    docker = FakeDocker(
        records={("image", "mariadb:11.8"): image("old"), ("image", "debian:trixie-slim"): image(None)}
    )
    store(docker, layout).ensure(DATABASE)
    _base, command = docker.called("build")
    assert "--network=host" in command
    assert "--tag=mariadb:11.8" in command
    assert any(word.startswith("--build-arg=BASE=galera-swarm-trixie:") for word in command)
    assert f"--label={CONTENT_LABEL}={DATABASE.content}" in command


@pytest.mark.parametrize(("other_names", "goes"), [([], True), (["mine:1"], False)])
def test_a_replaced_image_is_removed_unless_it_has_another_name(
    layout: Layout, other_names: list[str], goes: bool
) -> None:
    former = image("old")
    records = {("image", DATABASE.tag): former, ("image", "sha256:1"): former | {"RepoTags": other_names}}
    docker = FakeDocker(records=records | {("image", "debian:trixie-slim"): image(None)})
    store(docker, layout).ensure(DATABASE)
    assert docker.called("image", "rm") == ([["image", "rm", "sha256:1"]] if goes else [])


WITH_AND_WITHOUT_A_BUILD = pytest.mark.parametrize(
    "records", [{}, {("image", DATABASE.tag): image(DATABASE.content)}], ids=["absent", "built"]
)


@WITH_AND_WITHOUT_A_BUILD
def test_with_stock_images_only_an_image_is_pulled(
    layout: Layout, monkeypatch: pytest.MonkeyPatch, records
) -> None:
    monkeypatch.setenv(images.STOCK_ONLY, "1")
    docker = FakeDocker(program="true", records=dict(records))
    assert store(docker, layout).ensure(DATABASE) == DATABASE.tag
    assert not docker.called("build")


@WITH_AND_WITHOUT_A_BUILD
def test_with_stock_images_only_a_failed_pull_is_an_error(
    layout: Layout, monkeypatch: pytest.MonkeyPatch, records
) -> None:
    monkeypatch.setenv(images.STOCK_ONLY, "1")
    docker = FakeDocker(program="false", records=dict(records))
    with pytest.raises(HostError, match=r"mariadb:11\.8 cannot be pulled"):
        store(docker, layout).ensure(DATABASE)
    assert not docker.called("build")


def test_the_sandboxs_own_images_are_built_all_the_same(
    layout: Layout, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(images.STOCK_ONLY, "1")
    docker = FakeDocker(records={("image", NODE.tag): image(NODE.content)})
    assert store(docker, layout).ensure(NODE) == NODE.tag


def test_a_new_build_takes_older_ones_of_the_same_source_away(layout: Layout) -> None:
    docker = FakeDocker(
        records={("image", "debian:bookworm-slim"): image(None)},
        answers={"image ls": (0, f"galera-swarm-node:old\n{NODE.tag}\n", "")},
    )
    store(docker, layout).ensure(NODE)
    assert docker.called("image", "rm") == [["image", "rm", "galera-swarm-node:old"]]


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("mariadb:99", "and only mariadb:11.8, mariadb:10.11, mariadb:11.8-uutils can be built here; name"),
        ("mariadb:11.8.99", "only mariadb:11.8, mariadb:10.11, "),
        ("quay.io/coreos/etcd:v3.5.0", "only quay.io/coreos/etcd:v3.7.4, quay.io"),
        ("percona/percona-xtradb-cluster:8.0", "and it cannot be built here; name another"),
    ],
)
def test_an_image_that_nobody_has_is_refused_with_what_there_is(
    layout: Layout, name: str, words: str
) -> None:
    with pytest.raises(HostError) as caught:
        store(FakeDocker(program="false"), layout).fetch(name)
    assert f"No registry serves {name} (" in str(caught.value)
    assert words in str(caught.value)


def test_an_image_without_a_source_is_pulled_once(layout: Layout) -> None:
    docker = FakeDocker(program="true")
    assert store(docker, layout).fetch("redis:7") == "redis:7"
    assert layout.fetched.read_text() == "redis:7\n"
    docker.records["image", "redis:7"] = image(None)
    store(docker, layout).fetch("redis:7")
    assert layout.fetched.read_text() == "redis:7\n"


@pytest.mark.parametrize(
    ("asked", "there", "expected"),
    [
        (["DEBIAN_13_64", "DEBIAN_13_64"], [], [TRIXIE]),
        (["DEBIAN_12_64", "DEBIAN_13_64"], [], [BOOKWORM, TRIXIE]),
        (["UBUNTU_22_64"], [], [BOOKWORM]),
        (["UBUNTU_24_64"], [], [FORKY]),
        ([], [], [BOOKWORM]),
        ([], [TRIXIE], [TRIXIE]),
    ],
)
def test_servers_are_prepared_for_the_systems_that_are_asked_for(
    layout: Layout, asked: list[str], there: list[Release], expected: list[Release]
) -> None:
    docker = FakeDocker(records={("image", NODES[release].tag): image("x") for release in there})
    assert [source.release for source in store(docker, layout).nodes(asked)] == expected


def test_removing_takes_built_and_pulled_images_and_reports_what_stays(layout: Layout) -> None:
    layout.fetched.write_text("mariadb:11.8\n")
    docker = FakeDocker(
        answers={
            "image ls": (0, "galera-swarm-node:abc 1\n<none>:<none> 2\nhaproxy:2.6 3\nmine:1 4\n", ""),
            "image rm mariadb": (1, "", "Error response from daemon: image is in use"),
        }
    )
    assert store(docker, layout).remove() == ["galera-swarm-node:abc", "2", "haproxy:2.6"]
    assert not layout.fetched.exists()
    assert ["image", "rm", "mine:1"] not in docker.commands, "somebody built it on an image of the sandbox"
