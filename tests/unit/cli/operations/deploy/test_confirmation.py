"""`up` asks before it destroys a server or a database."""

import io
from typing import Any
from unittest.mock import Mock

import pytest

from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.deploy.changes import losses
from galera_swarm.cli.operations.repair.plan import Plan, Repair
from galera_swarm.workstation.errors import ToolError
from tests.unit.cli.operations.deploy.fake_stack import FakeStack, playing
from tests.unit.cli.operations.deploy.plan_steps import DYNAMIC, GUEST, SERVICE, guest, step

DATABASE, EXISTING = f"{DYNAMIC}galera:Database", f"{DYNAMIC}existing:ExistingServer"
SHOP = {"database": "shop", "allow_drop": True}
CANCELLING = step("delete", GUEST, "db-3", guest(3))


class FakeTerminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize(
    ("change", "listed"),
    [
        (CANCELLING, "server db-3 is cancelled"),
        (step("create-replacement", GUEST, "db-1", guest(1), guest(1)), "server db-1 is cancelled"),
        (step("replace", EXISTING, "db-2", {}, {}), "the machine of server db-2 leaves"),
        (step("delete", DATABASE, "sql-shop", SHOP), "database shop is dropped"),
        (step("replace", DATABASE, "sql-shop", SHOP, {"database": "other"}), "database shop is dropped"),
        (step("delete", DATABASE, "sql-shop", SHOP | {"allow_drop": False}), None),
        (step("update", DATABASE, "sql-shop", SHOP, SHOP), None),
        (step("delete", f"{DATABASE}User", "sql-a", {"user": "a", "host": "%"}), "user a@% is deleted"),
        (step("delete", f"{DYNAMIC}secrets:RandomPassword", "sql-a", {}), "generated password sql-a is"),
        (step("delete", f"{DYNAMIC}consul:WorkingConsul", "consul", {}), "key-value store consul is"),
        (step("update", GUEST, "db-1", guest(1), guest(1, cpus=4)), None),
        (step("replace", SERVICE, "galera-1", {}, {}), None),
    ],
)
def test_what_counts_as_destroyed(change: dict[str, Any], listed: str | None) -> None:
    found = losses({"steps": [change]})
    assert [line.startswith(listed) for line in found] == ([True] if listed else [])


@pytest.mark.parametrize(
    ("stdin", "words", "facts", "previews", "deploys"),
    [
        (FakeTerminal("prod\n"), [], {}, True, True),
        (FakeTerminal("yes\n"), [], {}, True, False),
        (FakeTerminal(""), [], {}, True, False),
        (FakeTerminal(""), [], {"steps": []}, True, True),
        (FakeTerminal(""), [], {"number": 0}, False, True),
        (FakeTerminal(""), [], {"local": True}, False, True),
        (FakeTerminal(""), ["--yes"], {}, False, True),
        (io.StringIO("prod\n"), [], {}, True, False),
        (None, [], {}, True, False),
        (io.StringIO(""), [], {"steps": []}, True, True),
        (io.StringIO(""), [], {"local": True}, False, True),
        (io.StringIO(""), ["--yes"], {}, False, True),
    ],
)
def test_a_loss_outside_the_sandbox_needs_confirmation(
    monkeypatch, tmp_path, capsys, stdin, words, facts, previews, deploys
):
    monkeypatch.setattr("sys.stdin", stdin)
    facts = {"local": False, "steps": [CANCELLING], **facts}
    with playing(monkeypatch, tmp_path, **facts) as log:
        assert main(["up", "--stack", "prod", *words]) == (0 if deploys else 1)
    assert ("plan" in log, "up" in log) == (previews, deploys)
    assert ("server db-3 is cancelled" in capsys.readouterr().err) == (previews and bool(facts["steps"]))


@pytest.mark.parametrize(("steps", "deploys"), [([], True), ([CANCELLING], False)])
def test_a_preview_that_needs_a_repair_is_repeated_after_it(monkeypatch, tmp_path, steps, deploys):
    repair = Mock(return_value=[])

    def plan(_stack: FakeStack) -> dict[str, Any]:
        if not repair.called:
            message = "Docker does not answer"
            raise ToolError(message)
        return {"steps": steps}

    monkeypatch.setattr("sys.stdin", io.StringIO(""))
    monkeypatch.setattr(FakeStack, "plan", plan)
    plans = [Plan([Repair(fault="Docker is stopped", action="it starts", carry_out=repair)])]
    with playing(monkeypatch, tmp_path, local=False, plans=plans) as log:
        assert main(["up", "--stack", "prod"]) == (0 if deploys else 1)
    assert ("up" in log) == deploys


@pytest.mark.parametrize("command", ["rotate-key", "rotate-authority"])
def test_a_rotation_without_a_terminal_deploys_no_loss(monkeypatch, tmp_path, capsys, command):
    monkeypatch.setattr("sys.stdin", io.StringIO(""))
    with playing(monkeypatch, tmp_path, local=False, steps=[CANCELLING]) as log:
        assert main([command, "--stack", "prod"]) == 1
    assert "up" not in log
    assert "add --yes" in capsys.readouterr().err
