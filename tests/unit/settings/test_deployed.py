"""Reading the deployed resources from the engine."""

from typing import Any

import grpc  # type: ignore[import-untyped]
import pulumi
import pytest
from pulumi.runtime.proto import provider_pb2

from galera_swarm.settings import deployed, running
from tests.unit.components.fake_wire import Secret, encoded
from tests.unit.settings.old_images import OLD, STATE, service

HERE = "organization/galera-swarm/dev"


class Engine:
    """Answers with a state, or with a fault."""

    def __init__(self, state: dict[str, Any] | None) -> None:
        self.state = state

    def Invoke(self, request: Any) -> Any:  # noqa: N802 -- the engine's protocol
        assert (request.tok, request.args["stackName"]) == ("pulumi:pulumi:readStackResourceOutputs", HERE)
        if self.state is None:
            raise Refused
        answer = provider_pb2.InvokeResponse()
        getattr(answer, "return").CopyFrom(encoded({"name": HERE, "outputs": self.state}))
        return answer


class Refused(grpc.RpcError):  # type: ignore[misc]
    """A fault as the engine's client raises it."""

    def details(self) -> str:
        return "passphrase must be set"


@pytest.fixture
def ask(monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setattr(pulumi, "get_organization", lambda: "organization")
    monkeypatch.setattr(pulumi, "get_project", lambda: "galera-swarm")
    monkeypatch.setattr(pulumi, "get_stack", lambda: "dev")

    def run(state: dict[str, Any] | None) -> dict[str, str]:
        monkeypatch.setattr(deployed, "get_monitor", lambda: Engine(state))
        return running.images(deployed.deployed_resources())

    return run


def test_the_images_of_an_old_stack(ask: Any) -> None:
    """Among whatever else is there, and where the servers' keys are secrets."""
    state = {
        resource["urn"]: {"type": resource["type"], "outputs": resource["outputs"]} for resource in STATE
    }
    state["urn:pulumi:dev::galera-swarm::x:y:Z::database-image"] = {
        "type": "x:y:Z",
        "outputs": {"image": "no"},
    }
    member = service("galera-1", "mariadb:10.11")
    state[member["urn"]] = {"type": member["type"], "outputs": member["outputs"]}
    first = STATE[0]
    state[first["urn"]] = {
        "type": first["type"],
        "outputs": {**first["outputs"], "servers": Secret([{"host": "10.0.0.1", "private_key": "geheim"}])},
    }
    assert ask(state) == OLD


def test_a_new_stack_runs_nothing(ask: Any) -> None:
    assert ask({}) == {}


def test_a_state_that_cannot_be_read_is_reported_with_the_stack(ask: Any) -> None:
    with pytest.raises(
        pulumi.RunError, match=f"which images stack {HERE} runs.*passphrase must be set.*stack export"
    ):
        ask(None)
