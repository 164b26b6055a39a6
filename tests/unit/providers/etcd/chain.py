"""The program's steps for one etcd member: add it, start it, check its readiness."""

from collections.abc import Callable
from typing import Any

from providers.etcd import AddedMemberProvider, EtcdMemberProvider
from tests.unit.providers.etcd.fake_etcd import FakeEtcd, FakeEtcdServer

Make = Callable[[int], FakeEtcd]
SETTINGS = '{"data-dir": "/var/lib/etcd/data", "quota-backend-bytes": 1}'


def props(server: FakeEtcdServer, count: int, **changes: Any) -> dict[str, Any]:
    return {
        "server_id": "7001",
        "ssh": {"host": server.name, "privateKey": "p"},
        "name": server.member,
        "peer_url": server.url,
        "peers": server.cluster.peers(count),
        **changes,
    }


def adding(server: FakeEtcdServer, count: int, **changes: Any) -> dict[str, Any]:
    own = {"volume": "etcd-data", "token": "t", "settings": SETTINGS}
    return props(server, count, **{**own, **changes})


def add(server: FakeEtcdServer, count: int) -> dict[str, Any]:
    return dict(AddedMemberProvider().create(adding(server, count)).outs or {})


def check_ready(server: FakeEtcdServer, count: int) -> dict[str, Any]:
    made = EtcdMemberProvider().create(props(server, count, triggers=["s"], timeout_seconds=60.0))
    return dict(made.outs or {})


def up(cluster: FakeEtcd, count: int, start: int = 0) -> None:
    for server in cluster.servers[start:count]:
        add(server, count)
        server.start()
        assert check_ready(server, count)["state"] == "Voter"
