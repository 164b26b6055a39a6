"""`up` asks before it destroys a server or a database."""

import io
from typing import Any

import pytest

from commands.main import main
from operations.deploy.changes import losses
from tests.unit.operations.deploy.fake_stack import playing
from tests.unit.operations.deploy.plan_steps import DYNAMIC, GUEST, SERVICE, guest, step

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
        (io.StringIO(""), [], {}, False, True),
    ],
)
def test_only_a_person_outside_the_sandbox_is_asked(
    monkeypatch, tmp_path, capsys, stdin, words, facts, previews, deploys
):
    monkeypatch.setattr("sys.stdin", stdin)
    facts = {"local": False, "steps": [CANCELLING], **facts}
    with playing(monkeypatch, tmp_path, **facts) as log:
        assert main(["up", "--stack", "prod", *words]) == (0 if deploys else 1)
    assert ("plan" in log, "up" in log) == (previews, deploys)
    assert ("server db-3 is cancelled" in capsys.readouterr().err) == (previews and bool(facts["steps"]))
