"""Tag lookups against a fake registry on loopback, with clear and unclear answers."""

import threading
from collections.abc import Iterator

import pytest

from providers.swarm import image_tags
from providers.swarm.image_tags import HUB, is_missing, missing, split
from tests.unit.providers.swarm.fake_registry import Registry, running_registry


@pytest.fixture
def registry() -> Iterator[Registry]:
    with running_registry() as made:
        yield made


@pytest.mark.parametrize("wants_token", [False, True])
def test_a_tag_that_does_not_exist_is_known(registry: Registry, *, wants_token: bool) -> None:
    registry.realm = f"{registry.address}/token" if wants_token else ""
    assert not is_missing(registry.address, "library/mariadb", "11.8")
    assert is_missing(registry.address, "library/mariadb", "11.99")
    if wants_token:
        assert "/token?scope=repository%3Alibrary%2Fmariadb%3Apull&service=here" in registry.asked


@pytest.mark.parametrize("status", [200, 301, 403, 429, 500])
def test_any_other_status_does_not_count_as_missing(registry: Registry, status: int) -> None:
    registry.status = status
    assert not is_missing(registry.address, "library/mariadb", "11.99")
    assert registry.asked == ["/v2/library/mariadb/manifests/11.99"], "nobody follows it elsewhere"


@pytest.mark.parametrize(
    "realm", ["http://127.0.0.2:1/token", "https://127.0.0.1/token", "file:///etc/passwd", "x"]
)
def test_no_token_is_requested_from_another_host(registry: Registry, realm: str) -> None:
    registry.realm = realm
    assert not is_missing(registry.address, "library/mariadb", "11.99")
    assert len(registry.asked) == 1


def test_an_unresponsive_registry_does_not_block(monkeypatch: pytest.MonkeyPatch) -> None:
    ended = threading.Event()
    monkeypatch.setattr(image_tags, "is_missing", lambda *_: ended.wait(30))
    assert missing(["mariadb:11.99", "haproxy:0"], patience_seconds=0.05) == []
    ended.set()


def test_missing_images_are_listed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        image_tags,
        "is_missing",
        lambda address, name, tag, _: (address, name, tag) == ("https://quay.io", "coreos/etcd", "v9"),
    )
    assert missing(["mariadb:11.8", "quay.io/coreos/etcd:v9"]) == ["quay.io/coreos/etcd:v9"]


@pytest.mark.parametrize(
    ("image", "parts"),
    [
        ("mariadb:11.8", (HUB, "library/mariadb", "11.8")),
        ("mariadb", (HUB, "library/mariadb", "latest")),
        ("hashicorp/consul:1.19.2", (HUB, "hashicorp/consul", "1.19.2")),
        ("docker.io/library/mariadb:11", (HUB, "library/mariadb", "11")),
        ("quay.io/coreos/etcd:v3.7.4", ("quay.io", "coreos/etcd", "v3.7.4")),
        ("localhost/x:1", ("localhost", "x", "1")),
        ("reg.example.com:5000/a/b:1@sha256:0", ("reg.example.com:5000", "a/b", "1")),
    ],
)
def test_a_reference_is_split_into_registry_repository_and_tag(
    image: str, parts: tuple[str, str, str]
) -> None:
    assert split(image) == parts


@pytest.mark.parametrize(
    ("realm", "address", "expected"),
    [
        ("https://auth.docker.io/token", f"https://{HUB}", True),
        ("https://quay.io/v2/auth", "https://quay.io", True),
        ("https://docker.io.example.com/token", f"https://{HUB}", False),
        ("http://auth.docker.io/token", f"https://{HUB}", False),
        ("http://10.0.0.1/token", "http://10.9.0.1:5000", False),
        ("", "https://quay.io", False),
    ],
)
def test_only_the_registrys_own_domain_gives_tokens(realm: str, address: str, *, expected: bool) -> None:
    assert image_tags._same_domain(realm, address) is expected
