"""Tests which servers `up` restarts Docker on."""

from contextlib import nullcontext
from dataclasses import dataclass, field
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from galera_swarm.cli.operations.repair import drift, engines
from galera_swarm.cli.operations.repair import restarts as guards
from galera_swarm.cli.operations.repair.plan import Plan
from galera_swarm.settings.last_copy import ephemeral_database, memory_namespace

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
    ready: str = ""
    returns: bool = True
    members: dict = field(default_factory=lambda: {"galera": "galera"})

    @property
    def state(self):
        return "Synced" if self.serves else "no answer" if self.name == "c" else "not running"

    def target(self):
        return self

    def must(self, command, *, stdin="", **_):
        if "restart_manager" in stdin:
            self.error, self.serves, self.restarts = "", True, self.restarts + 1
            self.ready *= self.returns
        return self.ready if "health=" in stdin else self.obstacle


def guard(monkeypatch, servers, data=(), services=None) -> guards.Restarts:
    for module in (engines, guards):
        monkeypatch.setattr(module, "connect", lambda server, **_: nullcontext(server))
    for module in (drift, guards):
        monkeypatch.setattr(module, "hosts", lambda _: {server.name: server for server in servers})
    monkeypatch.setattr(guards, "query", lambda server, _: server)
    monkeypatch.setattr(guards, "volatile_data", lambda *_: data)
    return guards.Restarts(Mock(), {}, services or {})


def carry_out(plan: Plan) -> str:
    return "\n".join(line for repair in plan.repairs for line in repair.carry_out())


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
        has_leader = sum(not entry.error for entry in servers) >= 2
        return SimpleNamespace(
            error=server.error, is_manager=has_leader, is_leaderless=not server.error, managers={}
        )

    monkeypatch.setattr(engines, "local_swarm", view)
    for number, server in enumerate(servers):
        server.name = f"db-{number}"
    plan = engines.plan_revival(servers, guard(monkeypatch, servers))
    assert not any(server.restarts for server in servers)
    assert [sum(server.name in repair.fault for repair in plan.repairs) for server in servers] == restarts
    carry_out(plan)
    assert [server.restarts for server in servers] == restarts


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
    stuck = [(server, "stuck") for server in servers if server.name in leaking]
    plan = engines.plan_restarts(stuck, guard(monkeypatch, servers))
    assert not any(server.restarts for server in servers)
    assert "".join(fault[0] for fault in plan.faults) == foreign
    carry_out(plan)
    assert [server.restarts for server in servers] == restarts


def planned(monkeypatch, servers, storage, *, has_leader, memory="") -> Plan:
    """Return the planned repairs.

    With a leader each server has lost a port, and without a leader each manager has stopped.
    """
    found = Mock(
        manager=has_leader, faults=list, findings=list, surveys=dict.fromkeys(servers, Mock()), outputs={}
    )
    data = [ephemeral_database(servers)] * (storage == "ephemeral")
    data += [memory_namespace(memory, servers, 2)] * bool(memory)
    return drift._plan_servers(Mock(), found, [*servers], guard(monkeypatch, servers.values(), data))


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
    monkeypatch.setattr(engines, "local_swarm", lambda _: view)
    plan = planned(monkeypatch, {"db": server}, storage, has_leader=has_leader)
    assert len(plan.repairs) == restarts
    assert ("ephemeral database" in "".join(plan.faults)) == (not restarts)


@pytest.mark.parametrize(
    ("storage", "memory", "has_leader", "restarts"),
    [
        ("ephemeral", "", True, 1),
        ("ephemeral", "", False, 0),
        ("persistent", "", False, 1),
        ("persistent", "test", True, 0),
        ("persistent", "test", False, 0),
    ],
)
def test_no_repair_restarts_several_copies_unchecked(
    monkeypatch, storage, memory, has_leader, restarts
) -> None:
    servers = {name: FakeServer(REJOINS, name=name) for name in "abc"}
    view = SimpleNamespace(error=REJOINS, is_manager=False, is_leaderless=False, managers={})
    monkeypatch.setattr(engines, "local_swarm", lambda _: view)
    plan = planned(monkeypatch, servers, storage, has_leader=has_leader, memory=memory)
    assert len(plan.repairs) == restarts
    assert ("could delete" in "".join(plan.faults)) == (not restarts)


@pytest.mark.parametrize("has_leader", [True, False])
def test_a_member_that_has_started_since_the_plan_is_judged_again(monkeypatch, has_leader) -> None:
    server = FakeServer(REJOINS, serves=False)
    view = SimpleNamespace(error=REJOINS, is_manager=False, is_leaderless=False, managers={})
    monkeypatch.setattr(engines, "local_swarm", lambda _: view)
    plan = planned(monkeypatch, {"db": server}, "ephemeral", has_leader=has_leader)
    server.serves = True
    assert "could delete the ephemeral database" in carry_out(plan)
    assert not server.restarts


@pytest.mark.parametrize("members", [{}, {"galera": "galera"}])
@pytest.mark.parametrize(("pinned_to", "restarts"), [("a", [1, 0]), ("elsewhere", [1, 1])])
def test_the_next_server_waits_for_the_services_of_the_last(
    monkeypatch, members, pinned_to, restarts
) -> None:
    servers = [FakeServer(name=name, members=members, ready="etcd", returns=False) for name in "ab"]
    placement = {"Constraints": [f"node.labels.galera-swarm.server=={pinned_to}"]}
    services = {"etcd": {"Spec": {"TaskTemplate": {"Placement": placement}}}}
    stuck = [(server, "stuck") for server in servers]
    monkeypatch.setattr(engines, "START_SECONDS", 0)
    carry_out(engines.plan_restarts(stuck, guard(monkeypatch, servers, services=services)))
    assert [server.restarts for server in servers] == restarts


@pytest.mark.parametrize("label", [{"galera-swarm.etcd": "etcd"}, {"galera-swarm.consul": "server"}])
@pytest.mark.parametrize(
    ("voting", "serving", "override", "restarts"),
    [
        ("abd", "abd", "", 1),
        ("ab", "abd", "", 0),
        ("ab", "bd", "", 0),
        ("ab", "abd", "anyway", 1),
        ("bd", "abd", "", 1),
        ("a", "abd", "", 1),
        ("ab", "", "", 1),
    ],
    ids=[
        "all vote",
        "needed",
        "needed, without a member",
        "forced",
        "its own is down",
        "lost",
        "no database",
    ],
)
def test_a_restart_spares_a_voter_that_is_needed(
    monkeypatch, *, label, voting, serving, override, restarts
) -> None:
    servers = [FakeServer(name=n, serves=n in serving, ready=f"voter-{n}" * (n in voting)) for n in "abd"]
    services = {
        f"voter-{name}": {
            "Spec": {
                "Labels": label,
                "TaskTemplate": {"Placement": {"Constraints": [f"node.labels.galera-swarm.server=={name}"]}},
            }
        }
        for name in "abd"
    }
    monkeypatch.setenv("GALERA_SWARM_RESTART", override)
    plan = engines.plan_restarts([(servers[0], "stuck")], guard(monkeypatch, servers, services=services))
    assert ("would lose its quorum; bring back voter-d" in carry_out(plan)) == (not restarts)
    assert servers[0].restarts == restarts
