"""`rotate-authority`: which step comes next, and that an unfinished step is completed first."""

import os
from typing import Any

import pytest

from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.lifecycle.up import NotSyncedError
from galera_swarm.cli.operations.rotation import authority as rotate_authority
from galera_swarm.cli.operations.rotation.authority import STEP_VARIABLE, steps_left
from galera_swarm.cli.operations.shell.compose_secrets import secrets_of


class FakeStack:
    """CAs, each given by its last step. With `unfinished`, every run still changes something.

    lonely_in: the step of the run after which a member is down.
    """

    def __init__(self, *steps: str, unfinished: bool = False, lonely_in: str | None = None) -> None:
        self.name, self.steps, self.unfinished = "dev", list(steps), unfinished
        self.lonely_in = lonely_in
        self.asked: list[str] = []

    def all_outputs(self) -> dict[str, Any]:
        return {"access": {}}

    def resources(self) -> list[dict[str, Any]]:
        authorities: list[dict[str, Any]] = [
            {"type": "pulumi-python:dynamic/pki:Authority", "outputs": {"step": step} if step else {}}
            for step in self.steps
        ]
        return [*authorities, {"type": "other", "outputs": {}}]

    def bring_up(self, name: str) -> dict[str, int]:
        self.asked.append(os.environ.get(STEP_VARIABLE, "-"))
        changes = {"update": 1} if self.unfinished else {}
        if self.asked[-1] == self.lonely_in:
            raise NotSyncedError(name, changes)
        return changes


@pytest.mark.parametrize(
    ("stack", "options", "asked", "status", "expected"),
    [
        (FakeStack("", ""), [], ["-", "trust"], 0, "step 1 of 3"),
        (FakeStack("trust", "trust"), [], ["-", "use"], 0, "step 2 of 3"),
        (FakeStack("use"), [], ["-", "forget"], 0, "step 3 of 3"),
        (FakeStack("forget"), [], ["-", "trust"], 0, "step 1 of 3"),
        (FakeStack(""), ["--all"], ["-", "trust", "use", "forget"], 0, "step 3 of 3"),
        (FakeStack("trust"), ["--all"], ["-", "use", "forget"], 0, "step 3 of 3"),
        (FakeStack("", unfinished=True), [], ["-", "trust"], 0, "step 1 of 3"),
        (FakeStack("trust", unfinished=True), [], ["-"], 5, "step 1 of 3"),
        (FakeStack("use", unfinished=True), [], ["-"], 5, "step 2 of 3"),
        (FakeStack("forget", unfinished=True), ["--all"], ["-"], 5, "step 3 of 3"),
        (FakeStack("trust", unfinished=True), ["--all"], ["-", "use", "forget"], 0, "step 3 of 3"),
    ],
)
def test_each_call_takes_one_step(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    stack: FakeStack,
    options: list[str],
    asked: list[str],
    status: int,
    expected: str,
) -> None:
    monkeypatch.setattr("galera_swarm.cli.client.stack.DeployedStack", lambda _name: stack)
    monkeypatch.setattr(rotate_authority, "bring_up", stack.bring_up)
    stack.asked.clear()
    assert main(["rotate-authority", *options], enter=False) == status
    assert stack.asked == asked
    assert capsys.readouterr().out.strip().splitlines()[-1].startswith(expected)
    assert STEP_VARIABLE not in os.environ


@pytest.mark.parametrize(
    ("stack", "expected"),
    [
        (FakeStack("", lonely_in="trust"), "step 1 of 3 is done"),
        (FakeStack("trust", lonely_in="use"), "step 2 of 3 is done"),
        (FakeStack("trust", unfinished=True, lonely_in="-"), "step 1 of 3 is done"),
        (FakeStack("trust", lonely_in="-"), ""),
    ],
)
def test_a_finished_step_is_reported_even_if_a_member_is_down_afterwards(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], stack: FakeStack, expected: str
) -> None:
    """The next call takes the next step."""
    monkeypatch.setattr("galera_swarm.cli.client.stack.DeployedStack", lambda _name: stack)
    monkeypatch.setattr(rotate_authority, "bring_up", stack.bring_up)
    assert main(["rotate-authority"], enter=False) == 1
    output = capsys.readouterr()
    assert "not all Synced" in output.err
    assert expected in output.out
    assert ("is done" in output.out) is bool(expected)


@pytest.mark.parametrize(
    ("taken", "first"),
    [
        ({"", "trust"}, "trust"),
        ({"forget", "trust"}, "trust"),
        ({"trust", "use"}, "use"),
        ({"use", "forget"}, "forget"),
        ({"use", ""}, "forget"),
        ({"", "forget"}, "trust"),
    ],
)
def test_cas_left_at_different_steps_by_a_killed_run_converge(taken: set[str], first: str) -> None:
    assert steps_left(taken)[0] == first


def test_a_stack_without_a_ca_is_refused(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    stack = FakeStack()
    monkeypatch.setattr("galera_swarm.cli.client.stack.DeployedStack", lambda _name: stack)
    assert main(["rotate-authority"], enter=False) == 1
    assert "stack dev has no CA of its own" in capsys.readouterr().err


def mounting(authority: str) -> dict[str, Any]:
    secrets = [{"SecretName": secret.name} for secret in secrets_of({"database": {"authority": authority}})]
    return {"Name": "shop_web", "TaskTemplate": {"ContainerSpec": {"Secrets": secrets}}}


REDEPLOYED = {"Spec": mounting("old and new"), "PreviousSpec": mounting("old")}


@pytest.mark.parametrize(
    ("services", "obstacle"),
    [
        ([{"Spec": mounting("")}], ""),
        ([{"Spec": mounting("old")}], "all containers of shop_web"),
        ([{**REDEPLOYED, "UpdateStatus": {"State": "paused"}}], "all containers of shop_web"),
        ([{**REDEPLOYED, "UpdateStatus": {"State": "completed"}}], ""),
        (None, "could not be listed"),
    ],
)
def test_the_new_ca_is_not_used_until_compose_services_trust_it(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], services: Any, obstacle: str
) -> None:
    stack = FakeStack("")
    monkeypatch.setattr(stack, "all_outputs", lambda: {"database": {"authority": "old and new"}})
    monkeypatch.setattr("galera_swarm.cli.client.stack.DeployedStack", lambda _name: stack)
    monkeypatch.setattr(rotate_authority, "bring_up", stack.bring_up)
    monkeypatch.setattr(rotate_authority, "swarm_provider", lambda _: {"host": "ssh://db-1"})
    monkeypatch.setattr(rotate_authority, "services_of", lambda _: services)
    assert main(["rotate-authority", "--all"], enter=False) == (5 if obstacle else 0)
    assert stack.asked[-1] == ("trust" if obstacle else "forget")
    assert obstacle in capsys.readouterr().err
