"""Which servers `up` restarts Docker on."""

from contextlib import nullcontext
from dataclasses import dataclass, field
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from operations import last_copy
from operations.repair import drift, engines
from operations.repair.plan import Plan

REJOINS = "manager stopped: can't initialize raft node: failed to rejoin cluster"
LOCKED = "manager stopped: can't initialize raft node: failed to open WAL: fileutil: file already locked"
_LISTENS = "manager stopped: failed to listen on remote API address: listen tcp 10.0.0.1:2377: bind:"
PORT_HELD = f"{_LISTENS} address already in use"
ADDRESS_GONE = f"{_LISTENS} cannot assign requested address"
DAMAGED = "manager stopped: can't initialize raft node: irreparable WAL error: unexpected EOF"


@dataclass
class FakeServer:
    error: str = ""
    serves: bool = True
    obstacle: str = ""
    restarts: int = 0
    name: str = "db"
    members: dict = field(default_factory=lambda: {"galera": "galera"})

    @property
    def state(self):
        return "Synced" if self.serves else "no answer" if self.name == "c" else "not running"

    def target(self):
        return self

    def must(self, command, *, stdin="", **_):
        if "restart_manager" in stdin:
            self.error, self.serves, self.restarts = "", True, self.restarts + 1
        return self.obstacle


@pytest.mark.parametrize(
    ("servers", "restarts"),
    [
        ([FakeServer(), FakeServer(REJOINS), FakeServer(LOCKED)], [0, 1, 0]),
        ([FakeServer(), FakeServer(REJOINS), FakeServer(LOCKED, serves=False)], [0, 0, 1]),
        ([FakeServer(), FakeServer(REJOINS, obstacle="free some space"), FakeServer(LOCKED)], [0, 0, 1]),
        ([FakeServer(REJOINS), FakeServer(REJOINS), FakeServer(REJOINS)], [1, 1, 0]),
        ([FakeServer(REJOINS), *[FakeServer(REJOINS, obstacle="free some space")] * 2], [0, 0, 0]),
        ([FakeServer(PORT_HELD), FakeServer(PORT_HELD), FakeServer(LOCKED)], [1, 1, 0]),
        ([FakeServer(), FakeServer(DAMAGED), FakeServer(DAMAGED)], [0, 0, 0]),
        ([FakeServer(), FakeServer(ADDRESS_GONE), FakeServer(ADDRESS_GONE)], [0, 0, 0]),
    ],
)
def test_only_as_many_restart_as_a_leader_needs(monkeypatch, servers, restarts) -> None:
    def view(server):
        has_leader = sum(not one.error for one in servers) >= 2
        return SimpleNamespace(
            error=server.error, is_manager=has_leader, is_leaderless=not server.error, managers={}
        )

    monkeypatch.setattr(engines, "connect", lambda server, **_: nullcontext(server))
    monkeypatch.setattr(engines, "query", lambda server, _: server)
    monkeypatch.setattr(engines, "local_swarm", view)
    for number, one in enumerate(servers):
        one.name = f"db-{number}"
    plan = engines.plan_revival(servers, lambda _: "")
    assert not any(one.restarts for one in servers)
    assert [sum(one.name in repair.fault for repair in plan.repairs) for one in servers] == restarts
    for repair in plan.repairs:
        list(repair.carry_out())
    assert [one.restarts for one in servers] == restarts


REFUSED = "endpoint join on GW Network failed: Bind for 0.0.0.0:3306 failed: port is already allocated\n"


@pytest.mark.parametrize(
    ("output", "ok", "is_leaked"),
    [
        (REFUSED * 2 + "0.0.0.0:13306->3306/tcp\n", True, True),
        (REFUSED * 2, False, False),
        (REFUSED, True, False),
        (REFUSED * 2 + "127.0.0.1:3306->80/tcp\n", True, False),
        (REFUSED * 2 + "0.0.0.0:3305-3307->3305-3307/tcp\n", True, False),
        ("listen tcp4 0.0.0.0:3306: bind: address already in use\n" * 2, True, False),
    ],
)
def test_a_port_is_leaked_only_if_no_container_has_it(output, ok, is_leaked) -> None:
    fake_session = SimpleNamespace(run=lambda *_, **__: SimpleNamespace(stdout=output, ok=ok))
    assert engines.has_leaked_port(fake_session) == is_leaked


@pytest.mark.parametrize(
    ("serving", "leaking", "foreign", "restarts"),
    [
        ("bc", "a", "", [1, 0, 0]),
        ("", "ab", "", [1, 1, 0]),
        ("ac", "ab", "", [1, 1, 0]),
        ("ab", "c", "", [0, 0, 0]),
        ("ac", "a", "", [0, 0, 0]),
        ("ac", "ab", "b", [0, 0, 0]),
    ],
)
def test_a_restart_spares_a_member_that_is_needed(monkeypatch, serving, leaking, foreign, restarts) -> None:
    servers = [FakeServer(name=n, serves=n in serving, obstacle="stop them" * (n in foreign)) for n in "abc"]
    monkeypatch.setattr(engines, "connect", lambda server, **_: nullcontext(server))
    monkeypatch.setattr(engines, "query", lambda server, _: server)
    plan = engines.plan_restarts([one for one in servers if one.name in leaking], servers, lambda _: "")
    assert not any(one.restarts for one in servers)
    assert "".join(fault[0] for fault in plan.faults) == foreign
    for repair in plan.repairs:
        list(repair.carry_out())
    assert [one.restarts for one in servers] == restarts


@pytest.mark.parametrize(
    ("state", "nodes"),
    [
        ("Accepted about a minute ago", ["b"]),
        ("Accepted 3 days ago", ["b"]),
        ("Accepted 59 seconds ago", []),
        ("Accepted less than a second ago", []),
        ("Preparing 9 minutes ago", []),
        ("Starting 2 hours ago", []),
    ],
)
def test_a_task_is_lost_if_it_stays_accepted(state, nodes) -> None:
    output = f"a Running 2 days ago\nb {state}\nc Running 2 seconds ago\n"
    fake_session = SimpleNamespace(run=lambda *_, **__: SimpleNamespace(stdout=output))
    assert engines.nodes_with_lost_tasks(fake_session) == nodes


def planned(monkeypatch, servers, storage, *, has_leader) -> Plan:
    """With a leader each server has lost a port, and without a leader each manager has stopped."""
    found = Mock(manager=has_leader, faults=list, surveys=dict.fromkeys(servers, Mock()), outputs={})
    monkeypatch.setattr(last_copy, "member_environments", lambda _: [{"GALERA_STORAGE": storage}])
    monkeypatch.setattr(drift, "hosts", lambda _: servers)
    return drift._plan_servers(Mock(), found, [*servers.values()])


@pytest.mark.parametrize("has_leader", [True, False])
@pytest.mark.parametrize(
    ("storage", "serves", "override", "restarts"),
    [
        ("ephemeral", True, "", 0),
        ("ephemeral", True, "anyway", 1),
        ("ephemeral", False, "", 1),
        ("persistent", True, "", 1),
    ],
)
def test_no_repair_restarts_the_only_ephemeral_member(
    monkeypatch, *, has_leader, storage, serves, override, restarts
) -> None:
    server = FakeServer(REJOINS, serves=serves)
    view = SimpleNamespace(error=REJOINS, is_manager=False, is_leaderless=False, managers={})
    monkeypatch.setenv("GALERA_SWARM_RESTART", override)
    monkeypatch.setattr(engines, "connect", lambda server, **_: nullcontext(server))
    monkeypatch.setattr(engines, "query", lambda server, _: server)
    monkeypatch.setattr(engines, "local_swarm", lambda _: view)
    plan = planned(monkeypatch, {"db": server}, storage, has_leader=has_leader)
    assert len(plan.repairs) == restarts
    assert ("ephemeral data" in "".join(plan.faults)) == (not restarts)


@pytest.mark.parametrize(
    ("storage", "memory", "has_leader", "restarts"),
    [
        ("ephemeral", "", True, 1),
        ("ephemeral", "", False, 0),
        ("persistent", "", False, 1),
        ("persistent", "namespace test", True, 0),
        ("persistent", "namespace test", False, 0),
    ],
)
def test_no_repair_restarts_several_copies_unchecked(
    monkeypatch, storage, memory, has_leader, restarts
) -> None:
    servers = {name: FakeServer(REJOINS, name=name) for name in "abc"}
    view = SimpleNamespace(error=REJOINS, is_manager=False, is_leaderless=False, managers={})
    monkeypatch.setattr(engines, "connect", lambda server, **_: nullcontext(server))
    monkeypatch.setattr(engines, "query", lambda server, _: server)
    monkeypatch.setattr(engines, "local_swarm", lambda _: view)
    monkeypatch.setattr(drift, "in_memory", lambda *_: dict.fromkeys(servers, memory))
    plan = planned(monkeypatch, servers, storage, has_leader=has_leader)
    assert len(plan.repairs) == restarts
    assert ("could delete" in "".join(plan.faults)) == (not restarts)
