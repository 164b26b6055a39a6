"""The restart check of etcd members."""

from typing import Any

import pytest

from providers.etcd import EtcdError, EtcdRestartCheckProvider
from tests.unit.providers.certificates import shown
from tests.unit.providers.etcd.chain import Make
from tests.unit.providers.etcd.fake_etcd import FakeEtcdServer
from tests.unit.providers.galera.fake_server import FakeClock


def change(server: FakeEtcdServer, *, ended: bool = False) -> dict[str, Any]:
    props: dict[str, Any] = {"ssh": {"host": server.name, "privateKey": "p"}, "member": server.member}
    props["certificate"] = shown(ended=ended)
    old, new = {**props, "triggers": ["old"]}, {**props, "triggers": ["new"]}
    return dict(EtcdRestartCheckProvider().update(server.member, old, new).outs or {})


def test_a_member_is_not_restarted_while_another_is_down(etcd: Make, clock: FakeClock) -> None:
    cluster = etcd(3)
    cluster.grow(3)
    assert change(cluster.servers[0])["triggers"] == ["new"]
    cluster.servers[2].is_running = False
    with pytest.raises(EtcdError, match="etcd-1 is not restarted for this change: etcd-3 is already down"):
        change(cluster.servers[0])
    assert change(cluster.servers[2])["triggers"] == ["new"], "the one that is away is to be repaired"
    cluster.servers[1].is_running = False
    assert change(cluster.servers[0])["triggers"] == ["new"], "without a majority nothing is left to lose"
    cluster.servers[0].is_up = False
    assert change(cluster.servers[0])["triggers"] == ["new"]


def test_a_learner_and_a_full_database_hold_no_change_up(etcd: Make, clock: FakeClock) -> None:
    cluster = etcd(3)
    cluster.grow(3)
    cluster.add("etcd-4", "https://10.141.0.4:2380", is_learner=True)
    cluster.alarms = ["NOSPACE"]
    assert change(cluster.servers[0])["triggers"] == ["new"]


def test_a_certificate_that_is_invalid_by_the_servers_clock_is_refused(etcd: Make) -> None:
    """Its TLS connections to the others would fail. The check also runs before its first start."""
    cluster = etcd(3)
    cluster.grow(3)
    with pytest.raises(EtcdError, match=r"the certificate of etcd-1 is valid from .*: correct the clock"):
        change(cluster.servers[0], ended=True)
    props = {"ssh": {"host": cluster.servers[0].name, "privateKey": "p"}, "member": "etcd-1", "triggers": []}
    with pytest.raises(EtcdError, match="correct the clock"):
        EtcdRestartCheckProvider().create({**props, "certificate": shown(ended=True)})
    assert EtcdRestartCheckProvider().create({**props, "certificate": shown()}).id == "etcd-1"
    cluster.servers[0].is_up = False
    assert change(cluster.servers[0], ended=True)["triggers"] == ["new"], "it shows nobody a certificate"
