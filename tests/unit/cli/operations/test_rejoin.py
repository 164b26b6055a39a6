"""`rejoin` runs nothing on a server that the stack cannot do without. The servers are fakes."""

from collections.abc import Callable
from dataclasses import replace
from unittest.mock import Mock

import pytest

from components.host.component import _shell
from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.members import Answer
from galera_swarm.cli.client.server_survey import Survey
from galera_swarm.cli.operations.repair import rejoin
from galera_swarm.settings.last_copy import memory_namespace
from galera_swarm.workstation.errors import ToolError
from providers.ssh import SshError
from providers.swarm.docker_view import LocalSwarm
from tests.unit.cli.client.fake_surveys import OUTPUTS, STOPPED, surveys

FOREIGN = replace(surveys()["a"], local=LocalSwarm(state="active", swarm_id="theirs"), services={"shop": {}})
SERVING = {"wsrep_cluster_status": "Primary", "wsrep_local_state_comment": "Synced"}


def released_shell(purpose: str) -> str:
    """Return the command line that releases up to 0.6.0 have recorded."""
    return f': galera-swarm {purpose}; [ "$(id -u)" -eq 0 ] || exec sudo -n bash -s --; exec bash -s --'


def recorded(server: str, purpose: str, shell: Callable[[str], str]) -> dict:
    stdin = {"plaintext": f'"{purpose} of {server}"'}
    inputs = {"triggers": [server], "create": shell(purpose), "stdin": stdin}
    return {"urn": f"urn::{server}-{purpose}", "inputs": inputs}


def reset(monkeypatch, ran: list[str], case: dict) -> None:
    seen, outputs = surveys() | case, OUTPUTS | case.get("outputs", {})
    answer = Answer(facts=SERVING | {"wsrep_cluster_size": case.get("size", "3")})
    steps = ("images", "kept-directory", "preparation")
    state = [recorded(name, step, case.get("shell", _shell)) for name in "ab" for step in steps]
    monkeypatch.setattr(rejoin, "RECOVERY_SECONDS", 0)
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
        ({"shell": lambda _: "an unknown command line"}, "records no preparation"),
    ],
)
def test_it_refuses(monkeypatch, case, reason) -> None:
    with pytest.raises(ToolError, match=reason):
        reset(monkeypatch, ran := [], case)
    assert not ran


@pytest.mark.parametrize("shell", [_shell, released_shell])
def test_it_repeats_only_that_servers_preparation_and_pulls(monkeypatch, shell) -> None:
    reset(monkeypatch, ran := [], {"a": STOPPED, "shell": shell})
    assert "reset_stores=no\nmay_erase=no" in ran[0]
    assert ran[1:-1] == ["preparation of a", "images of a"]
