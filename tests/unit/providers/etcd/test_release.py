"""Tests which etcd image may follow the running members, or their data."""

import re
from collections.abc import Sequence
from typing import Any

import pytest

from galera_swarm.settings import release_series
from providers.etcd import EtcdError, EtcdReleaseProvider
from providers.etcd.release_provider import THROUGH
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


def running(etcd: Make, versions: Sequence[str], storage: str = "") -> FakeEtcd:
    cluster = etcd(3)
    cluster.grow(3)
    for server, version in zip(cluster.servers, versions, strict=True):
        server.version, server.storage = version, storage
    return cluster


@pytest.mark.parametrize(
    ("run", "old"),
    [
        (["3.6.17", "3.6.6", "3.6.6"], "etcd-2 (3.6.6), etcd-3 (3.6.6)"),
        (["3.7.4", "3.6.10", "3.7.4"], "etcd-2 (3.6.10)"),
    ],
)
def test_an_interrupted_upgrade_step_must_finish_before_the_next(
    etcd: Make, run: Sequence[str], old: str
) -> None:
    refusal = f"there is {re.escape(old)}; no member was touched: set etcd.image to .*{THROUGH}"
    with pytest.raises(EtcdError, match=refusal):
        given(running(etcd, run), "3.7.4", before="3.6.17")


@pytest.mark.parametrize(
    ("run", "storage", "before", "wanted"),
    [
        (["3.6.17", "3.6.6", "3.6.6"], "", "3.6.17", "3.6.17"),
        (["3.6.17", "3.6.11", "3.6.12"], "", "3.6.17", "3.7.4"),
        (["3.7.4", "3.6.17", "3.6.17"], "", "3.6.17", "3.7.4"),
        (["3.7.4"] * 3, "", "3.7.4", "3.7.1"),
        (["3.7.4"] * 3, "3.6.0", "3.7.4", "3.6.17"),  # its downgrade is enabled
        (["3.6.17", "3.7.4", "3.7.4"], "3.6.0", "3.7.4", "3.6.17"),  # and under way
    ],
)
def test_an_image_that_may_follow_every_member_is_accepted(
    etcd: Make, run: Sequence[str], storage: str, before: str, wanted: str
) -> None:
    assert given(running(etcd, run, storage), wanted, before=before)["image"] == IMAGE.format(wanted)


@pytest.mark.parametrize(("data", "wanted"), [("3.6.0", "3.6.17"), ("3.7.0", "3.7.4"), ("", "3.7.4")])
def test_enabling_etcd_again_accepts_data_of_the_same_series(etcd: Make, data: str, wanted: str) -> None:
    cluster = etcd(3)
    cluster.servers[0].leave_data_of(data)
    assert given(cluster, wanted)


def test_enabling_etcd_again_refuses_data_of_an_older_series(etcd: Make) -> None:
    cluster = etcd(3)
    cluster.servers[0].leave_data_of("3.6.0")
    with pytest.raises(EtcdError, match=r"etcd-1 \(stopped, with data of 3\.6\); no member"):
        given(cluster, "3.7.4")


@pytest.mark.parametrize(("version", "storage"), [("3.7.4", ""), ("3.8.0", "3.7.0")])
def test_no_member_gets_an_image_that_cannot_read_its_data(etcd: Make, version: str, storage: str) -> None:
    later = f"etcd-1 ({version}), etcd-2 ({version}), etcd-3 ({version})"
    with pytest.raises(EtcdError, match=rf"read the data of {re.escape(later)}; .*downgrade enable 3\.6`"):
        given(running(etcd, [version] * 3, storage), "3.6.17", before=version)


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
