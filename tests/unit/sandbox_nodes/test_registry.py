"""Tests what the local registry is given."""

import gzip
import hashlib
import io
import json
import tarfile
from pathlib import Path

import pytest

from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.layout import Layout
from galera_swarm.sandbox.nodes.registry import (
    GZIP_LAYER_TYPE,
    PLAIN_LAYER_TYPE,
    blobs_of,
    is_servable,
    repository_of,
    run_command,
    short_name,
)


@pytest.mark.parametrize(
    ("image", "expected"),
    [
        ("mariadb:10.11", ("library/mariadb", "10.11")),
        ("mariadb", ("library/mariadb", "latest")),
        ("hashicorp/consul:1.19.2", ("hashicorp/consul", "1.19.2")),
    ],
)
def test_images_lie_where_a_mirror_of_docker_hub_serves_them(image: str, expected: tuple[str, str]) -> None:
    assert repository_of(image) == expected


def test_the_registry_is_reached_on_the_private_network_only() -> None:
    words = run_command(Layout(Path("/checkout")), "registry:1")
    assert "--network=galera-swarm-private" in words
    assert "--ip=10.141.0.2" in words
    assert not [word for word in words if word.startswith(("-p", "--publish"))]


def test_a_saved_image_becomes_blobs_with_their_digests() -> None:
    plain, packed, config = b"layer" * 1000, gzip.compress(b"layer"), b'{"rootfs": {}}'
    members = {
        "a/layer.tar": plain,
        "b/layer.tar": packed,
        "c.json": config,
        "manifest.json": json.dumps(
            [{"Config": "c.json", "Layers": ["a/layer.tar", "b/layer.tar"]}]
        ).encode(),
    }
    saved = io.BytesIO()
    with tarfile.open(fileobj=saved, mode="w") as tar:
        for name, content in members.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
    with tarfile.open(fileobj=io.BytesIO(saved.getvalue())) as tar:
        described, layers = blobs_of(tar)
    assert described.descriptor == {
        "mediaType": "application/vnd.oci.image.config.v1+json",
        "size": len(config),
        "digest": f"sha256:{hashlib.sha256(config).hexdigest()}",
    }
    assert [layer.media_type for layer in layers] == [PLAIN_LAYER_TYPE, GZIP_LAYER_TYPE]
    assert layers[0].digest == f"sha256:{hashlib.sha256(plain).hexdigest()}"


def test_a_repeated_layer_of_a_saved_image_may_be_a_link() -> None:
    saved = io.BytesIO()
    with tarfile.open(fileobj=saved, mode="w") as tar:
        for name, content in {
            "a/layer.tar": b"layer",
            "c.json": b"{}",
            "manifest.json": json.dumps(
                [{"Config": "c.json", "Layers": ["a/layer.tar", "b/layer.tar"]}]
            ).encode(),
        }.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
        link = tarfile.TarInfo("b/layer.tar")
        link.type, link.linkname = tarfile.SYMTYPE, "../a/layer.tar"
        tar.addfile(link)
    with tarfile.open(fileobj=io.BytesIO(saved.getvalue())) as tar:
        _, layers = blobs_of(tar)
    assert layers[0].digest == layers[1].digest


@pytest.mark.parametrize(
    ("image", "expected"),
    [
        ("mariadb:11.8", True),
        ("docker.io/library/mariadb:11.8", True),
        ("percona/percona-xtradb-cluster:8.0", True),
        ("quay.io/coreos/etcd:v3.7.4", True),
        ("registry.example.com:5000/mariadb:11.8", False),
        ("ghcr.io/x/y:1", False),
        (f"mariadb:11.8@sha256:{'0' * 64}", False),
    ],
)
def test_only_what_servers_ask_the_local_registry_for_is_brought_to_it(image: str, expected: bool) -> None:
    assert is_servable(image) is expected


def test_docker_hubs_long_names_are_the_short_ones() -> None:
    assert short_name("docker.io/library/mariadb:11.8") == "mariadb:11.8"
    assert short_name("docker.io/aerospike/aerospike-server:8") == "aerospike/aerospike-server:8"


def test_a_saved_image_without_its_layer_is_reported() -> None:
    saved, manifest = io.BytesIO(), json.dumps([{"Config": "c.json", "Layers": ["a/layer.tar"]}]).encode()
    with tarfile.open(fileobj=saved, mode="w") as tar:
        for name, content in {"manifest.json": manifest, "c.json": b"{}"}.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
    saved.seek(0)
    with tarfile.open(fileobj=saved) as tar, pytest.raises(HostError, match=r"names a/layer\.tar but"):
        blobs_of(tar)
