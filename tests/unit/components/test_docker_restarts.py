"""A restart of Docker for new settings waits for etcd, Consul and Aerospike."""

from typing import Any
from unittest.mock import Mock

import pulumi
import pytest

from components.docker_restarts import DockerRestart
from providers import patience
from providers.aerospike.restart_check import NodeCopiesProvider
from providers.consul.errors import ConsulError
from providers.consul.restart_check import ServerRestartCheckProvider
from providers.etcd.restart_check import EtcdRestartCheckProvider
from providers.restart_check import Voters
from tests.unit.components.changed_stack import HOMOGENEOUS, RECORDS, changed
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.stacks import COMMAND, SERVICE, Stacks
from tests.unit.providers.galera.fake_server import FakeClock

SERVICES = {"etcd.enabled": True, "consul.enabled": True, **RECORDS}
FIVE = {**SERVICES, "servers.count": 5, "etcd.members": 5, "aerospike.replicas": 4}
NEW = {"host.logMaxFiles": 3}
LAYOUTS = {"a batch of two": FIVE, "servers without a member": FIVE | {"database.members": 3}}
LAYOUTS["homogeneous"] = FIVE | HOMOGENEOUS


def test_each_server_is_asked_about_the_services_that_run_there(stacks: Stacks) -> None:
    before = stacks.deployed(SERVICES)
    moved = {"aerospike.port": 3010, "consul.ports.http": 8510}
    engine, _ = changed(stacks, before, SERVICES | NEW | moved)
    token = before["pulumi-python:dynamic/consul:WorkingConsul", "consul-working"].plain["token"]
    assert engine.awaited["db-2"][0].checks == {
        "etcd": {"member": "etcd-2"},
        "Consul": {"member": "db-2", "servers": ["db-1", "db-2", "db-3"], "http_port": 8500, "token": token},
        "Aerospike": {"service": "aerospike-2", "port": 3000, "size": 2},
    }
    assert [*engine.awaited["db-3"][0].checks] == ["etcd", "Consul"]


@pytest.mark.parametrize("layout", LAYOUTS)
def test_each_check_comes_between_the_previous_restart_and_its_own(stacks: Stacks, layout: str) -> None:
    keys = LAYOUTS[layout]
    engine, _ = changed(stacks, stacks.deployed(keys), keys | NEW)
    restarts = [f"db-{number}-settings" for number in range(1, 6)]
    for index in range(5):
        _, done = engine.awaited[f"db-{index + 1}"]
        assert done & {*restarts} == {*restarts[:index]}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_no_service_restarts_its_own_containers_meanwhile(stacks: Stacks, layout: str) -> None:
    keys = LAYOUTS[layout]
    engine, _ = changed(stacks, stacks.deployed(keys), keys | {"host.searchDomains": ["example.test"]})
    assert "etcd-5-member" in engine.awaited["db-1"][1]
    for service in ("consul-1", "aerospike-1"):
        assert engine[COMMAND, "db-5-settings"].urn in engine.before(engine[SERVICE, service])


def test_a_refusal_stops_the_restarts(stacks: Stacks, monkeypatch: pytest.MonkeyPatch) -> None:
    engines: list[FakeEngine] = []

    def refuse_the_second(engine: FakeEngine, restart: DockerRestart) -> None:
        engines.append(engine)
        if restart.server == "db-2":
            raise pulumi.RunError(restart.server)

    monkeypatch.setattr(FakeEngine, "await_others", refuse_the_second)
    with pytest.raises(pulumi.RunError, match="db-2"):
        changed(stacks, stacks.deployed(SERVICES), SERVICES | NEW)
    commands = engines[0].of_type(COMMAND)
    assert [command.name for command in commands if command.name.endswith("-settings")] == ["db-1-settings"]


@pytest.mark.parametrize(
    ("before", "after", "how"),
    [
        pytest.param(SERVICES, SERVICES | {"database.slowLog": True}, {}, id="Docker does not restart"),
        pytest.param({}, NEW, {}, id="no such service"),
        pytest.param(SERVICES, NEW, {}, id="they are switched off"),
        pytest.param(SERVICES, SERVICES | NEW, {"preview": True}, id="a preview"),
    ],
)
def test_nothing_else_waits(stacks: Stacks, before: Any, after: Any, how: Any) -> None:
    assert changed(stacks, stacks.deployed(before), after, **how)[0].awaited == {}


def test_the_operator_can_accept_the_risk(stacks: Stacks, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GALERA_SWARM_RESTART", "anyway")
    assert changed(stacks, stacks.deployed(SERVICES), SERVICES | NEW)[0].awaited == {}


WHOLE, LACKING = (Voters(health={"a": True, "b": True, "c": is_up}) for is_up in (True, False))
RESTART = DockerRestart(
    server="db-1",
    checks={"etcd": {"member": "a"}, "Consul": {"member": "a"}, "Aerospike": {"service": "aerospike-1"}},
    seconds=300,
)
QUESTIONS = {
    "etcd": (EtcdRestartCheckProvider, "voters", WHOLE),
    "Consul": (ServerRestartCheckProvider, "voters", WHOLE),
    "Aerospike": (NodeCopiesProvider, "danger", ""),
}


@pytest.mark.parametrize("returns_after", [120.0, 400.0])
@pytest.mark.parametrize(
    ("service", "answer", "words"),
    [
        ("etcd", LACKING, "etcd would lose its quorum without c"),
        ("Consul", LACKING, "Consul would lose its quorum without c"),
        ("Consul", ConsulError("no list of servers"), "no list of servers"),
        ("Aerospike", "its cluster has 1 of 2 nodes", "aerospike-1 may hold the last copy .* 1 of 2 nodes"),
    ],
)
def test_the_others_are_awaited_for_a_while(
    monkeypatch: pytest.MonkeyPatch, service: str, answer: Any, words: str, returns_after: float
) -> None:
    clock = FakeClock()
    monkeypatch.setattr(patience, "time", clock.module())
    for provider, question, fine in QUESTIONS.values():
        monkeypatch.setattr(provider, question, Mock(return_value=fine))
    provider, question, fine = QUESTIONS[service]

    def ask(_self: object, props: dict[str, Any]) -> Any:
        assert props["ssh"] == {"host": "db-1"}
        if clock.now < returns_after and isinstance(answer, Exception):
            raise answer
        return answer if clock.now < returns_after else fine

    monkeypatch.setattr(provider, question, ask)
    if returns_after < RESTART.seconds:
        RESTART.await_others({"host": "db-1"})
        assert clock.now >= returns_after
    else:
        with pytest.raises(pulumi.RunError, match=f"db-1 is not restarted.*{words}.*RESTART=anyway"):
            RESTART.await_others({"host": "db-1"})
