"""A rolling restart renews the members' certificates after they have expired."""

from typing import Any

import pytest

from providers.etcd import EtcdError, EtcdMemberProvider
from tests.unit.providers.etcd.chain import Make, check_ready, props
from tests.unit.providers.etcd.fake_etcd import FakeEtcd, FakeEtcdServer
from tests.unit.providers.galera.fake_server import FakeClock


def check_again(server: FakeEtcdServer, count: int) -> dict[str, Any]:
    """Repeat the readiness check of a restarted member that passed it before."""
    recorded = {"state": "Voter", "cluster_id": "c1", "member_id": "m", "version": "3.6.6"}
    news = props(server, count, triggers=["renewed"], timeout_seconds=60.0)
    olds = {**props(server, count, triggers=["s"]), **recorded}
    return dict(EtcdMemberProvider().update(server.member, olds, news).outs or {})


def all_expired(cluster: FakeEtcd, count: int) -> None:
    cluster.grow(count)
    cluster.expired = set(cluster.servers[:count])


@pytest.mark.parametrize("count", [3, 5])
def test_the_rolling_restart_finishes_and_the_last_member_sees_a_healthy_cluster(
    etcd: Make, clock: FakeClock, count: int, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = etcd(count)
    all_expired(cluster, count)
    for number, server in enumerate(cluster.servers, 1):
        cluster.expired.discard(server)
        made = check_again(server, count)
        assert (made["state"], made["cluster_id"], made["triggers"]) == ("Voter", "c1", ["renewed"])
        assert ("have expired" in capsys.readouterr().err) == (number < count)
    assert clock.now < 20 * count


def test_the_last_member_requires_a_healthy_cluster(etcd: Make, clock: FakeClock) -> None:
    cluster = etcd(3)
    cluster.grow(3)
    cluster.servers[1].is_running = False
    with pytest.raises(EtcdError, match="not every member is healthy"):
        check_again(cluster.servers[2], 3)


def test_a_member_that_is_down_for_another_reason_stops_the_restart(etcd: Make, clock: FakeClock) -> None:
    cluster = etcd(3)
    all_expired(cluster, 3)
    cluster.expired.discard(cluster.servers[0])
    cluster.servers[2].is_running = False
    with pytest.raises(EtcdError, match=r"expired certificates: etcd-2"):
        check_again(cluster.servers[0], 3)


def test_with_a_valid_majority_only_expired_members_may_be_missing(etcd: Make, clock: FakeClock) -> None:
    cluster = etcd(5)
    cluster.grow(5)
    cluster.expired = {cluster.servers[4]}
    assert check_again(cluster.servers[0], 5)["member_id"] != "m", "it answers, and is asked"
    cluster.servers[3].is_running = False
    with pytest.raises(EtcdError, match=r"10\.141\.0\.4:2379"):
        check_again(cluster.servers[0], 5)


def test_a_member_whose_own_certificate_is_expired_fails_the_check(etcd: Make, clock: FakeClock) -> None:
    cluster = etcd(3)
    all_expired(cluster, 3)
    with pytest.raises(EtcdError, match="it does not answer"):
        check_again(cluster.servers[0], 3)


def test_a_new_member_must_always_pass_the_full_check(etcd: Make, clock: FakeClock) -> None:
    cluster = etcd(3)
    all_expired(cluster, 3)
    cluster.expired.discard(cluster.servers[0])
    with pytest.raises(EtcdError, match="it does not answer"):
        check_ready(cluster.servers[0], 3)
