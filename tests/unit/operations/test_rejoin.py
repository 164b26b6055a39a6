"""`rejoin` runs nothing on a server that the stack cannot do without. The servers are fakes."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from client.hosts import hosts
from client.members import Answer
from client.server_survey import Survey
from operations.repair import rejoin
from providers.ssh import SshError
from providers.swarm.docker_view import LocalSwarm
from settings.last_copy import memory_namespace
from tests.unit.client.fake_surveys import OUTPUTS, STOPPED, surveys
from tools.errors import ToolError

FOREIGN = replace(surveys()["a"], local=LocalSwarm(state="active", swarm_id="theirs"), services={"shop": {}})
SERVING = {"wsrep_cluster_status": "Primary", "wsrep_local_state_comment": "Synced"}


def recorded(server: str, purpose: str) -> dict:
    stdin = {"plaintext": f'"{purpose} of {server}"'}
    inputs = {"triggers": [server], "create": f": galera-swarm {purpose}; bash", "stdin": stdin}
    return {"urn": f"urn::{server}-{purpose}", "inputs": inputs}


def reset(monkeypatch, ran: list[str], case: dict) -> None:
    seen, outputs = surveys() | case, OUTPUTS | case.get("outputs", {})
    answer = Answer(facts=SERVING | {"wsrep_cluster_size": case.get("size", "3")})
    state = [recorded(name, step) for name in "ab" for step in ("images", "kept-directory", "preparation")]
    monkeypatch.setattr(rejoin, "BLIP_SECONDS", 0)
    monkeypatch.setattr(rejoin, "_survey", lambda host: Mock(side_effect=[seen[host.name]])())
    monkeypatch.setattr(rejoin, "query", lambda *_: answer)
    monkeypatch.setattr(rejoin, "volatile_data", lambda *_: case.get("memory", []))
    monkeypatch.setattr(rejoin.Rejoin, "_run", lambda _self, _doing, _command, stdin, _: ran.append(stdin))
    stack, health = Mock(resources=lambda **_: case.get("state", state)), lambda: case.get("health", [])
    rejoin.Rejoin(stack=stack, outputs=outputs, host=hosts(outputs)["a"], health=health).reset()


@pytest.mark.parametrize(
    ("case", "reason"),
    [
        ({"b": STOPPED}, "b: Docker does not answer"),
        ({"c": SshError("c timed out")}, "c timed out"),
        ({name: replace(surveys()[name], nodes=()) for name in "bc"}, "no swarm leader"),
        ({"health": ["galera-2 is parked"]}, "galera-2 is parked"),
        ({"outputs": {"swarm": {"managers": ["a"]}}}, "the swarm cannot do without a"),
        ({"size": "1"}, "may have writes that they lack"),
        ({"memory": [memory_namespace("test", "ab", 1)]}, "could delete .* namespace test"),
        ({"a": FOREIGN}, "another swarm, which has the services shop"),
        ({"a": Survey()}, "not prepared"),
        ({"state": []}, "records no preparation"),
    ],
)
def test_it_refuses(monkeypatch, case, reason) -> None:
    with pytest.raises(ToolError, match=reason):
        reset(monkeypatch, ran := [], case)
    assert not ran


def test_it_repeats_only_that_servers_preparation_and_pulls(monkeypatch) -> None:
    reset(monkeypatch, ran := [], {"a": STOPPED})
    assert "reset_stores=no\nmay_erase=no" in ran[0]
    assert ran[1:-1] == ["preparation of a", "images of a"]
