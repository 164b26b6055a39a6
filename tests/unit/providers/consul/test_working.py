"""The readiness checks of one Consul agent and of the whole cluster."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from providers.consul import ConsulError, WorkingAgentProvider, WorkingConsulProvider, agent_provider
from providers.pki import expired
from providers.ssh import Completed
from providers.swarm.errors import NoServiceError
from tests.unit.providers.consul.fake_consul import MANAGEMENT, FakeServer, FakeSites, ssh


class FakeManager(FakeServer):
    """Counts Consul's services."""

    services = 3

    def run(self, command: str, **how: Any) -> Completed:
        if command.startswith("docker service ls"):
            return Completed(exit_status=0, stdout="id\n" * self.services, stderr="")
        return Completed(exit_status=0, stdout="last words of the agent\n", stderr="")


@pytest.fixture
def manager(sites: FakeSites, monkeypatch: pytest.MonkeyPatch) -> FakeManager:
    """Provide a manager on which every task runs its current spec."""
    made = object.__new__(FakeManager)
    made.name = "db-1"
    task = SimpleNamespace(is_current=True, phase="running")
    monkeypatch.setattr(agent_provider, "task_view", lambda *_: task)
    for server in sites.servers.values():
        server.__class__ = type("FakeScripted", (FakeManager,), {})
    monkeypatch.setattr(agent_provider, "any_manager", _opened(made))
    return made


def _opened(manager: FakeManager) -> Any:
    from contextlib import contextmanager

    @contextmanager
    def any_manager(servers: object, *, patience_seconds: float) -> Any:
        yield manager, None

    return any_manager


def _raises(trouble: Exception) -> Any:
    def view(*_: object) -> Any:
        raise trouble

    return view


def agent(name: str = "db-2", **changes: Any) -> dict[str, Any]:
    return {
        "ssh": ssh(name),
        "server_id": "7",
        "manager_ssh": [ssh("db-1")],
        "node": name,
        "role": "server",
        "address": f"10.141.0.{9 + int(name[-1])}",
        "service": "consul-2",
        "volume": "consul-data",
        "peers": [],
        "expected": 3.0,
        "http_port": 8500.0,
        "rpc_port": 8300.0,
        "token": MANAGEMENT,
        "triggers": ["t"],
        "timeout_seconds": 5.0,
        **changes,
    }


def test_a_server_works_when_all_who_vote_are_healthy(sites: FakeSites, manager: FakeManager) -> None:
    assert WorkingAgentProvider().create(agent()).outs["state"] == "follower"
    assert WorkingAgentProvider().create(agent("db-1")).outs["state"] == "leader"


@pytest.mark.parametrize(
    ("trouble", "words"),
    [
        ({"unhealthy": {"db-3"}}, "not healthy: db-3"),
        ({"no_votes": {"db-2"}}, "not a voter yet"),
        ({"peers": ["db-1", "db-3"]}, "not among the servers yet"),
        ({"leader": None}, "no leader"),
    ],
)
def test_the_check_fails_while_the_cluster_is_unhealthy(
    sites: FakeSites, manager: FakeManager, trouble: dict[str, Any], words: str
) -> None:
    vars(sites.consul).update(trouble)
    with pytest.raises(ConsulError, match=words) as refused:
        WorkingAgentProvider().create(agent())
    assert "last words of the agent" in str(refused.value)


def test_an_agent_in_a_restart_loop_is_reported(
    sites: FakeSites, manager: FakeManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    tasks = (SimpleNamespace(task=n, is_current=False, phase=f"{n}: port in use") for n in range(99))
    monkeypatch.setattr(agent_provider, "task_view", lambda *_: next(tasks))
    with pytest.raises(ConsulError, match=r"db-2 crash-loops: 6: port in use[\s\S]*last words of the agent"):
        WorkingAgentProvider().create(agent())


def test_the_first_servers_do_not_wait_for_a_leader(sites: FakeSites, manager: FakeManager) -> None:
    sites.consul.leader, sites.consul.peers, sites.consul.management = None, [], None
    manager.services = 2
    assert WorkingAgentProvider().create(agent()).outs["state"] == "waits for its peers"


def test_a_lost_leader_is_not_taken_for_a_first_start(sites: FakeSites, manager: FakeManager) -> None:
    sites.consul.leader, manager.services = None, 2
    with pytest.raises(ConsulError, match="no leader"):
        WorkingAgentProvider().create(agent())


def test_before_the_acl_bootstrap_a_leader_is_enough(sites: FakeSites, manager: FakeManager) -> None:
    sites.consul.management = None
    assert WorkingAgentProvider().create(agent()).outs["state"] == "follower"


def test_a_removed_service_is_reported_at_once(
    sites: FakeSites, manager: FakeManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(agent_provider, "task_view", _raises(NoServiceError("no such service: consul-2")))
    with pytest.raises(ConsulError, match="agent on db-2 is missing: no such service: consul-2"):
        WorkingAgentProvider().create(agent(timeout_seconds=600.0))


def test_a_client_works_when_it_knows_a_leader(sites: FakeSites, manager: FakeManager) -> None:
    assert WorkingAgentProvider().create(agent(role="client")).outs["state"] == "client"


def test_a_refresh_of_a_server_that_is_down_is_no_error(sites: FakeSites, manager: FakeManager) -> None:
    sites.servers["db-2"].is_up = False
    assert WorkingAgentProvider().read("db-2", agent(state="follower")).outs["state"] == "unreachable"


def test_a_new_server_replaces_the_check_and_changed_peers_do_not() -> None:
    provider = WorkingAgentProvider()
    old = agent(state="follower")
    assert provider.diff("x", old, agent(server_id="8")).replaces == ["server_id"]
    assert provider.diff("x", old, agent(peers=[ssh("db-9")], manager_ssh=[])).changes is False
    assert provider.diff("x", old, agent(triggers=["u"])).changes is True


def whole(**changes: Any) -> dict[str, Any]:
    return {
        "servers": [ssh("db-1"), ssh("db-2"), ssh("db-3")],
        "server_names": ["db-1", "db-2", "db-3"],
        "agents": ["db-1", "db-2", "db-3"],
        "service": "db",
        "instances": ["galera-1", "galera-2"],
        "http_port": 8500.0,
        "token": MANAGEMENT,
        "triggers": [],
        "timeout_seconds": 5.0,
        **changes,
    }


def test_consul_works_when_everything_answers(sites: FakeSites) -> None:
    sites.consul.instances = {"galera-1", "galera-2"}
    outs = WorkingConsulProvider().create(whole()).outs
    assert (outs["leader"], outs["version"]) == ("db-1", "1.19.2")


@pytest.mark.parametrize(
    ("trouble", "words"),
    [
        ({"instances": {"galera-1"}}, "db does not answer with: galera-2"),
        ({"nodes": {"db-1", "db-2"}}, "not alive: db-3"),
        ({"unhealthy": {"db-2"}}, "not healthy voters: db-2"),
        ({"management": "other"}, "management token is not known"),
    ],
)
def test_what_is_missing_is_named(sites: FakeSites, trouble: dict[str, Any], words: str) -> None:
    sites.consul.instances = {"galera-1", "galera-2"}
    vars(sites.consul).update(trouble)
    with pytest.raises(ConsulError, match=words):
        WorkingConsulProvider().create(whole())


@pytest.mark.parametrize("failing", ["/v1/health/state", "/v1/health/service"])
def test_an_election_during_the_check_is_waited_for(sites: FakeSites, monkeypatch, failing: str) -> None:
    sites.consul.instances = {"galera-1", "galera-2"}
    answer, errors = sites.consul.answer, [(500, "No cluster leader")]

    def once_without_leader(own: str, method: str, path: str, *rest: Any) -> tuple[int, Any]:
        return errors.pop() if errors and path.startswith(failing) else answer(own, method, path, *rest)

    monkeypatch.setattr(sites.consul, "answer", once_without_leader)
    assert (WorkingConsulProvider().create(whole()).outs["leader"], errors) == ("db-1", [])


def test_a_server_that_is_being_removed_may_be_unhealthy(sites: FakeSites) -> None:
    sites.consul.instances, sites.consul.unhealthy = {"galera-1", "galera-2"}, {"db-3"}
    outs = WorkingConsulProvider().create(whole(server_names=["db-1", "db-2"])).outs
    assert outs["leader"] == "db-1"


GOOD, ENDED = datetime.now(UTC) + timedelta(days=700), datetime.now(UTC) - timedelta(days=1)


def renew(
    sites: FakeSites,
    monkeypatch: pytest.MonkeyPatch,
    leader: str | None,
    unhealthy: set[str],
    shown: tuple[datetime | None, ...],
) -> str:
    """Return the state of db-1 after a renewal, while the servers' certificates expire at `shown`."""
    addresses = [sites.consul.address(name) for name in sites.consul.names]
    until = dict(zip(addresses, shown, strict=True))
    monkeypatch.setattr(expired, "served_until", lambda _, host, port: until[f"{host}:{port}"])
    sites.consul.leader, sites.consul.unhealthy = leader, unhealthy
    renewed = agent("db-1", triggers=["renewed"], timeout_seconds=60.0)
    return WorkingAgentProvider().update("db-1", agent("db-1"), renewed).outs["state"]


@pytest.mark.usefixtures("manager")
def test_servers_whose_certificates_have_expired_are_not_waited_for(sites, monkeypatch) -> None:
    assert renew(sites, monkeypatch, None, set(), (GOOD, ENDED, ENDED)) == "waits for its peers"
    assert renew(sites, monkeypatch, "db-1", {"db-3"}, (GOOD, GOOD, ENDED)) == "leader"


@pytest.mark.usefixtures("manager")
@pytest.mark.parametrize(
    ("leader", "unhealthy", "shown", "lack"),
    [
        (None, set(), (GOOD, GOOD, ENDED), "no leader"),
        (None, set(), (GOOD, ENDED, None), "no leader"),
        (None, set(), (GOOD, GOOD, GOOD), "no leader"),
        (None, set(), (ENDED, ENDED, ENDED), "no leader"),
        ("db-1", {"db-3"}, (GOOD, ENDED, GOOD), "not healthy: db-3"),
        ("db-1", {"db-2", "db-3"}, (GOOD, None, ENDED), "not healthy: db-2, db-3"),
    ],
)
def test_expired_certificates_excuse_no_other_fault(
    sites, monkeypatch, leader, unhealthy, shown, lack
) -> None:
    with pytest.raises(ConsulError, match=lack):
        renew(sites, monkeypatch, leader, unhealthy, shown)


def test_a_non_voter_is_waited_for_despite_expired_certificates(
    sites: FakeSites, manager: FakeManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    ends = {"10.141.0.12": ENDED}
    monkeypatch.setattr(expired, "served_until", lambda _, host, _port: ends.get(host, GOOD))
    sites.consul.no_votes, sites.consul.unhealthy = {"db-2"}, {"db-3"}
    with pytest.raises(ConsulError, match="not a voter yet"):
        WorkingAgentProvider().create(agent(timeout_seconds=60.0))
