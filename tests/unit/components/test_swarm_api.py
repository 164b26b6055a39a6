"""Docker's API is reached the same way from every shell, and stacks from before keep their provider."""

import json
import socket
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pulumi
import pytest

from components.swarm_api import RECORD, check_environment
from tests.unit.components.fake_engine import FakeEngine, Registration
from tests.unit.components.stacks import Stacks

ONE = {"servers.count": 1}
PROVIDER = "pulumi:providers:docker"
EMPTY = {"context", "certPath", "caMaterial", "certMaterial", "keyMaterial"}


def provider(engine: FakeEngine) -> Registration:
    return engine[PROVIDER, "docker"]


def operation(engine: FakeEngine) -> str:
    return engine.operations[f"{PROVIDER} docker"]


@pytest.fixture
def from_before(tmp_path: Path) -> tuple[Stacks, FakeEngine]:
    """Return a stack whose provider was created with fewer inputs than today's."""
    stacks = Stacks(tmp_path)
    engine = stacks.first(1)
    del engine.shown[""][RECORD]
    inputs = provider(engine)
    options = json.loads(inputs.checked["sshOpts"])
    assert options[-4:] == ["-F", "/dev/null", "-o", "GlobalKnownHostsFile=/dev/null"]
    less = {key: value for key, value in inputs.checked.items() if key not in EMPTY}
    assert not options[1].startswith("/"), "the checkout cannot be moved"
    less["sshOpts"] = json.dumps(["-i", str(tmp_path / options[1]), *options[2:-4]])
    engine.registered[inputs.urn] = replace(inputs, inputs=less, checked=less, outputs=less)
    return stacks, engine


def test_a_new_stack_takes_nothing_from_shell_and_home(stacks: Stacks) -> None:
    first = stacks.first(3)
    assert {key for key, value in provider(first).plain.items() if value == ""} == EMPTY
    assert first.outputs[RECORD] == "ignored"
    again = stacks.deployed(previous=first)
    assert (operation(again), again.outputs[RECORD]) == ("same", "ignored")


def test_a_stack_from_before_keeps_its_provider(from_before: tuple[Stacks, FakeEngine]) -> None:
    stacks, before = from_before
    again = stacks.deployed(ONE, previous=before)
    assert operation(again) == "same"
    assert RECORD not in again.outputs


@pytest.mark.parametrize("name", ["DOCKER_CONTEXT", "DOCKER_CERT_MATERIAL"])
def test_a_shell_that_names_another_engine_is_overruled_once_and_for_all(
    from_before: tuple[Stacks, FakeEngine], monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    stacks, before = from_before
    monkeypatch.setenv(name, "elsewhere")
    overruled = stacks.deployed(ONE, previous=before)
    assert {what for what, how in overruled.operations.items() if how != "same"} == {f"{PROVIDER} docker"}
    assert operation(overruled) == "update"
    monkeypatch.delenv(name)
    assert operation(stacks.deployed(ONE, previous=overruled)) == "same"


@pytest.fixture
def shell(tmp_path: Path) -> Mapping[str, str]:
    """Return paths for a shell's variables: an agent that answers, one that ended, and certificates."""
    for name in ("cert.pem", "key.pem"):
        (tmp_path / name).touch()
    return {"agent": str(tmp_path / "agent"), "ended": str(tmp_path / "ended"), "here": str(tmp_path)}


def check_with_an_agent(shell: Mapping[str, str], variables: dict[str, str]) -> None:
    with socket.socket(socket.AF_UNIX) as agent:
        agent.bind(shell["agent"])
        agent.listen()
        check_environment({name: value.format(**shell) for name, value in variables.items()})


@pytest.mark.parametrize(
    "variables",
    [
        {},
        {"SSH_AUTH_SOCK": "{agent}", "DOCKER_CONTEXT": "elsewhere"},
        {"SSH_AUTH_SOCK": "", "DOCKER_HOST": "", "DOCKER_CERT_PATH": ""},
        {"DOCKER_CERT_PATH": "{here}"},
        {"DOCKER_HOST": "ssh://elsewhere", "DOCKER_TLS_VERIFY": "1"},
    ],
)
def test_harmless_variables_are_accepted(shell: Mapping[str, str], variables: dict[str, str]) -> None:
    check_with_an_agent(shell, variables)


@pytest.mark.parametrize(
    ("variables", "refused"),
    [
        ({"SSH_AUTH_SOCK": "{ended}"}, ["SSH_AUTH_SOCK"]),
        ({"SSH_AUTH_SOCK": "{here}"}, ["SSH_AUTH_SOCK"]),
        ({"SSH_AUTH_SOCK": "/" + "x" * 200}, ["SSH_AUTH_SOCK"]),
        ({"DOCKER_CERT_PATH": "{here}", "DOCKER_TLS_VERIFY": "1"}, ["DOCKER_CERT_PATH"]),
        ({"DOCKER_CERT_PATH": "/nonexistent"}, ["DOCKER_CERT_PATH"]),
        ({"DOCKER_HOST": "elsewhere", "SSH_AUTH_SOCK": "{ended}"}, ["SSH_AUTH_SOCK", "DOCKER_HOST"]),
    ],
)
def test_what_no_argument_prevents_is_refused(
    shell: Mapping[str, str], variables: dict[str, str], refused: list[str]
) -> None:
    with pytest.raises(pulumi.RunError) as caught:
        check_with_an_agent(shell, variables)
    assert f"run `unset {' '.join(refused)}`" in str(caught.value)


def test_the_refusal_comes_before_anything_is_declared(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SSH_AUTH_SOCK", str(tmp_path / "ended"))
    with pytest.raises(Exception, match="unset SSH_AUTH_SOCK"):
        Stacks(tmp_path).first(3)
    assert not list(tmp_path.iterdir()), "not even the key pair was made"
