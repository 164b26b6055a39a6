"""The tables of etcd and of Consul: who answers, who leads."""

from typing import Any

import pytest

from galera_swarm.cli.status import consul, etcd_members
from galera_swarm.cli.status.consul import AgentNow
from providers.etcd.control import MemberStatus
from providers.ssh import Completed, Session
from tests.printed import piped


@pytest.mark.parametrize(
    ("seen", "healthy", "state"),
    [
        (None, True, "does not answer -"),
        ({"is_learner": True}, True, "learner healthy"),
        ({"leader": "a"}, True, "leader healthy"),
        ({"leader": "b"}, True, "follower healthy"),
        ({"leader": ""}, False, "no leader unhealthy"),
    ],
)
def test_each_member_of_etcd_has_a_line(
    seen: dict[str, Any] | None, healthy: bool, state: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    member = {"member_id": "a", "cluster_id": "c", "version": "3.6.6", "db_bytes": 1 << 20, "errors": ()}
    status = None if seen is None else MemberStatus(**({**member, "leader": "a", "is_learner": False} | seen))
    monkeypatch.setattr(etcd_members, "member_status", lambda *_: status)
    health = Completed(exit_status=0 if healthy else 1, stdout="", stderr="")
    monkeypatch.setattr(etcd_members, "etcdctl", lambda *_: health)
    now = etcd_members.ask_etcd(object.__new__(Session), "db-1", "etcd-1")
    given = {
        "etcd": {"members": [{"name": "etcd-1", "server": "db-1"}], "endpoints": ["https://10.0.0.1:2379"]}
    }
    (_, line) = piped(etcd_members.etcd_table(given, [now]))
    assert " ".join(line.split()).startswith(f"etcd-1 db-1 {state}")
    assert line.rstrip().endswith("https://10.0.0.1:2379")


def test_each_agent_of_consul_has_a_line() -> None:
    given = {
        "servers": ["db-1"],
        "endpoints": [
            {"server": host, "host": f"10.0.0.{n}", "port": 8501.0}
            for n, host in enumerate(("db-1", "db-2", "db-3"), 1)
        ],
    }
    agents = [
        AgentNow(server="db-1", answers=True, leader="10.0.0.1:8300", voters=1),
        AgentNow(server="db-2", answers=True),
    ]
    assert piped(consul.consul_table(given, agents))[1:] == [
        "db-1 server ok db-1 1 https://10.0.0.1:8501",
        "db-2 client ok none 0 https://10.0.0.2:8501",
        "db-3 client unreachable - - https://10.0.0.3:8501",
    ]
