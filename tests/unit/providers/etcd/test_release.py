"""Tests which etcd image may follow the running members, or their data."""

import re
from collections.abc import Sequence
from typing import Any

import pytest

from providers.etcd import EtcdError, EtcdReleaseProvider
from providers.etcd.release_provider import THROUGH
from settings import release_series
from tests.unit.providers.etcd.chain import Make
from tests.unit.providers.etcd.fake_etcd import FakeEtcd

IMAGE = "quay.io/coreos/etcd:v{}"


def given(cluster: FakeEtcd, version: str, before: str = "") -> dict[str, Any]:
    """Return what the program records once the members may have the image."""
    provider = EtcdReleaseProvider()
    news = {"image": IMAGE.format(version), "peers": cluster.peers(3), "volume": "etcd-data"}
    if before:
        return dict(provider.update("x", {**news, "image": IMAGE.format(before)}, news).outs or {})
    return dict(provider.create(news).outs or {})


@pytest.mark.parametrize(
    ("run", "wanted", "old"),
    [
        (["3.6.17", "3.6.6", "3.6.6"], "3.7.4", "etcd-2 (3.6.6), etcd-3 (3.6.6)"),
        (["3.6.17", "3.6.6", "3.6.6"], "3.6.17", ""),
        (["3.6.17", "3.6.11", "3.6.12"], "3.7.4", ""),
        (["3.7.4", "3.6.17", "3.6.17"], "3.7.4", ""),
        (["3.7.4", "3.6.10", "3.7.4"], "3.7.4", "etcd-2 (3.6.10)"),
    ],
)
def test_an_interrupted_upgrade_step_must_finish_before_the_next(
    etcd: Make, run: Sequence[str], wanted: str, old: str
) -> None:
    cluster = etcd(3)
    cluster.grow(3)
    for server, version in zip(cluster.servers, run, strict=True):
        server.version = version
    if old:
        with pytest.raises(
            EtcdError,
            match=f"there is {re.escape(old)}; no member was touched: set etcd.image to .*{THROUGH}",
        ):
            given(cluster, wanted, before="3.6.17")
    else:
        assert given(cluster, wanted, before="3.6.17")["image"] == IMAGE.format(wanted)


@pytest.mark.parametrize(
    ("data", "wanted", "is_taken"),
    [("3.6.0", "3.7.4", False), ("3.6.0", "3.6.17", True), ("3.7.0", "3.7.4", True), ("", "3.7.4", True)],
)
def test_enabling_etcd_again_checks_the_version_of_its_data(
    etcd: Make, data: str, wanted: str, is_taken: bool
) -> None:
    cluster = etcd(3)
    cluster.servers[0].leave_data_of(data)
    if is_taken:
        assert given(cluster, wanted)
    else:
        with pytest.raises(EtcdError, match=r"etcd-1 \(stopped, with data of 3\.6\); no member"):
            given(cluster, wanted)


@pytest.mark.parametrize(
    ("run", "storage", "wanted", "later"),
    [
        (["3.7.4"] * 3, "", "3.6.17", "etcd-1 (3.7.4), etcd-2 (3.7.4), etcd-3 (3.7.4)"),
        (["3.7.4"] * 3, "", "3.7.1", ""),
        (["3.7.4"] * 3, "3.6.0", "3.6.17", ""),  # its downgrade is enabled
        (["3.6.17", "3.7.4", "3.7.4"], "3.6.0", "3.6.17", ""),  # and under way
        (["3.8.0"] * 3, "3.7.0", "3.6.17", "etcd-1 (3.8.0), etcd-2 (3.8.0), etcd-3 (3.8.0)"),
    ],
)
def test_no_member_gets_an_image_that_cannot_read_its_data(
    etcd: Make, run: Sequence[str], storage: str, wanted: str, later: str
) -> None:
    cluster = etcd(3)
    cluster.grow(3)
    for server, version in zip(cluster.servers, run, strict=True):
        server.version, server.storage = version, storage
    if later:
        with pytest.raises(
            EtcdError, match=rf"read the data of {re.escape(later)}; .*downgrade enable 3\.6`"
        ):
            given(cluster, wanted, before=run[-1])
    else:
        assert given(cluster, wanted, before=run[-1])["image"] == IMAGE.format(wanted)


def test_a_stopped_member_gets_no_such_image_either(etcd: Make) -> None:
    cluster = etcd(3)
    cluster.servers[0].leave_data_of("3.7.0")
    with pytest.raises(EtcdError, match=r"etcd-1 \(stopped, with data of 3\.7\); no member was touched"):
        given(cluster, "3.6.17")


def test_a_stopped_member_blocks_only_the_start_of_an_upgrade(etcd: Make) -> None:
    cluster = etcd(3)
    cluster.grow(3)
    for server in cluster.servers:
        server.version = "3.6.17"
    cluster.servers[1].leave_data_of("3.6.0")
    with pytest.raises(EtcdError, match=r"there is etcd-2 \(stopped"):
        given(cluster, "3.7.4", before="3.6.17")
    cluster.servers[0].version = "3.7.4"
    assert given(cluster, "3.7.4", before="3.6.17")


def test_unknown_versions_are_warned_about_except_on_new_servers(
    etcd: Make, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = etcd(3)
    cluster.servers[1].leave_data_of("")
    cluster.servers[2].is_up = False
    assert given(cluster, "3.7.4")
    stderr = capsys.readouterr().err
    assert [f"cannot determine which etcd version etcd-{n} has run" in stderr for n in (1, 2, 3)] == [
        False,
        True,
        True,
    ]


def test_the_intermediate_release_matches_the_settings() -> None:
    assert release_series.way(IMAGE.format("3.6.6"), IMAGE.format("3.7.4"))[0] == IMAGE.format(THROUGH)
