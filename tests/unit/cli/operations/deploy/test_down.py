"""The steps of `down`, with a fake Pulumi."""

import io
import json
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest
from pulumi.dynamic import ResourceProvider

from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.lifecycle.down import CHECKS
from tests.unit.cli.operations.deploy.fake_stack import playing

HOLDING: dict[str, Any] = {"resources": [{"urn": "urn:pulumi:any::galera-swarm::a:b:C::db-1"}]}


@pytest.mark.parametrize(
    ("kind", "own", "words", "status"),
    [
        ("s3", True, [], 1),
        ("s3", True, ["--kept"], 0),
        ("s3", False, [], 0),
        ("s3", None, [], 1),
        ("directory", True, [], 0),
    ],
)
def test_the_password_of_backups_that_stay_is_not_silently_lost(
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    kind: str,
    own: bool | None,
    words: list[str],
    status: int,
) -> None:
    backup = {"kind": kind, "place": "shop", **({} if own is None else {"ownPassword": own})}
    outputs = {"backup": backup, "backupPassword": "[secret]"}
    with playing(monkeypatch, tmp_path, outputs=outputs) as log:
        assert main(["down", *words]) == status
    assert ("destroy" in log) == (status == 0)
    output = capsys.readouterr().err
    assert ("backupPassword --show-secrets --stack dev" in output) == (status == 1)


def test_a_real_cloud_needs_no_sandbox(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    with playing(monkeypatch, tmp_path, local=False) as log:
        main(["up", "--stack", "prod"])
        main(["down", "--stack", "prod", "--yes"])
    assert not any(entry.startswith(("sandbox", "stack rm")) for entry in log)
    assert [entry for entry in log if entry in {"refresh", "destroy"}] == ["refresh", "destroy"]


def test_down_refreshes_destroys_and_removes_the_sandbox(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    with playing(monkeypatch, tmp_path) as log:
        assert main(["down"]) == 0
    assert log == ["recover", "sandbox up", "refresh", "destroy", "stack rm dev", "sandbox down"]


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        ({"known": False}, ["sandbox down"]),
        ({"number": 0}, ["recover", "stack rm dev", "sandbox down"]),
    ],
)
def test_down_skips_the_steps_that_an_empty_stack_does_not_need(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, facts: dict[str, Any], expected: list[str]
) -> None:
    with playing(monkeypatch, tmp_path, **facts) as log:
        assert main(["down"]) == 0
    assert log == expected


def test_a_failed_destroy_keeps_the_sandbox_and_names_the_remedy(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with playing(monkeypatch, tmp_path, failing="destroy") as log:
        assert main(["down"]) == 1
    assert "sandbox down" not in log
    assert "down --force --stack dev" in capsys.readouterr().err


GUARD = "urn::galera-swarm:stack:Record$pulumi-python:dynamic/stack:DestroyGuard::destroy-guard"
SERVERS = [f"urn::galera-swarm:server:Server{end}" for end in ("::db-2", "::db-1", "$a:b:C::db-1-images")]


@pytest.mark.parametrize(
    "servers", [{}, {"protect": True}, {"protect": False, "overrides": {"db-1": {"protect": True}}}]
)
def test_protected_servers_are_named_with_the_remedy_and_nothing_is_touched(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str], servers: dict
) -> None:
    with playing(monkeypatch, tmp_path, protected=[GUARD, *SERVERS], servers=servers) as log:
        assert main(["down"]) == 1
    assert log == ["recover"]
    output = capsys.readouterr().err
    assert "servers.protect keeps db-1, db-2 from" in output
    assert "set servers.protect to false" in output


def test_lifting_the_protection_needs_no_up(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    with playing(monkeypatch, tmp_path, protected=[GUARD, *SERVERS], servers={"protect": False}) as log:
        assert main(["down"]) == 0
    assert log[:5] == ["recover", "sandbox up", "state unprotect dev", "refresh", "destroy"]


def test_the_protection_stays_if_down_is_not_confirmed(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    with playing(monkeypatch, tmp_path, local=False, protected=SERVERS, servers={"protect": False}) as log:
        assert main(["down", "--stack", "prod"]) != 0
    assert log == ["recover"]


def test_a_resource_that_the_users_program_protects_stays_protected(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    protected = [*SERVERS, "urn::aws:s3/bucket:Bucket::photos"]
    with playing(monkeypatch, tmp_path, protected=protected, servers={"protect": False}) as log:
        assert main(["down"]) == 1
    assert log == ["recover"]
    assert "photos must not be deleted" in capsys.readouterr().err


def write_state(root: Path, stack: str, **latest: Any) -> None:
    file = root / "state" / ".pulumi" / "stacks" / "galera-swarm" / f"{stack}.json"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps({"checkpoint": {"stack": stack, "latest": latest}}))


@pytest.mark.parametrize(
    ("others", "kept_for"),
    [
        ({"dev-full": HOLDING}, "dev-full"),
        ({"dev-full": HOLDING, "another": HOLDING}, "another, dev-full"),
        ({"dev-full": {"pending_operations": [{"type": "creating"}]}}, "dev-full"),
        ({"dev-full": {"resources": []}}, None),
        ({"dev-full": {}}, None),
        ({"dev": HOLDING}, None),
        ({"prod": HOLDING}, None),
    ],
)
@pytest.mark.parametrize("words", [[], ["--force"]])
def test_the_sandbox_stays_while_another_stack_uses_it(
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    others: dict[str, dict[str, Any]],
    kept_for: str | None,
    words: list[str],
) -> None:
    for stack, latest in others.items():
        write_state(tmp_path, stack, **latest)
    with playing(monkeypatch, tmp_path) as log:
        assert main(["down", *words]) == 0
    assert "stack rm dev" in log
    assert ("sandbox down" in log) is (kept_for is None)
    output = capsys.readouterr().out
    assert (f"the sandbox stays up for {kept_for}" in output) is (kept_for is not None)


def test_the_sandbox_stays_for_a_stack_whose_file_is_elsewhere(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_state(tmp_path, "elsewhere", **HOLDING)
    with playing(monkeypatch, tmp_path) as log:
        assert main(["down"]) == 0
    assert "sandbox down" not in log
    output = capsys.readouterr().out
    assert "whether elsewhere runs there" in output
    assert "down --stack elsewhere" not in output  # it may be a production stack


def test_the_last_of_two_stacks_removes_the_sandbox(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    for stack in ("dev", "dev-full"):
        write_state(tmp_path, stack, **HOLDING)
    with playing(monkeypatch, tmp_path) as log:
        assert main(["down"]) == 0
        assert "sandbox down" not in log
        assert "galera-swarm down --stack dev-full" in capsys.readouterr().out
        write_state(tmp_path, "dev", resources=[])
        assert main(["down", "--stack", "dev-full"]) == 0
    assert log[-1] == "sandbox down"


def test_a_state_that_cannot_be_read_counts_as_one_that_holds_something(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    write_state(tmp_path, "dev-full")
    (tmp_path / "state" / ".pulumi" / "stacks" / "galera-swarm" / "dev-full.json").write_text("")
    with playing(monkeypatch, tmp_path) as log:
        assert main(["down"]) == 0
    assert "sandbox down" not in log


def test_force_abandons_the_sandbox_stack_without_destroying(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    with playing(monkeypatch, tmp_path, failing="destroy") as log:
        assert main(["down", "--force"]) == 0
    assert log == ["recover", "stack rm dev", "sandbox down"]


def test_down_on_a_fresh_checkout_says_so(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with playing(monkeypatch, tmp_path) as log:
        monkeypatch.setattr("shutil.which", lambda _name, path: None)
        assert main(["down"]) == 0
    assert log == ["sandbox down"]
    assert "was not up" in capsys.readouterr().out


def test_down_never_claims_that_nothing_is_up_if_billed_servers_may_exist(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with playing(monkeypatch, tmp_path, local=False, known=False) as log:
        assert main(["down", "--stack", "prod"]) == 1
        assert "knows no stack" in capsys.readouterr().err
        monkeypatch.setattr("shutil.which", lambda _name, path: None)
        assert main(["down", "--stack", "prod"]) == 1
        assert "knows no stack" in capsys.readouterr().err
    assert log == []


@pytest.mark.parametrize(("failing", "status"), [(None, 0), ("leftovers", 1)])
@pytest.mark.parametrize("number", [0, 3])
def test_the_account_is_asked_for_servers_that_the_state_does_not_know(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, failing: str | None, status: int, number: int
) -> None:
    with playing(monkeypatch, tmp_path, local=False, failing=failing, number=number) as log:
        assert main(["down", "--stack", "prod", "--yes"]) == status
    destroyed = ["refresh", "destroy"] if number else []
    assert log == ["recover", *destroyed, "look for leftovers"]


@pytest.mark.parametrize(
    ("local", "typed", "words", "is_destroyed"),
    [
        (False, "prod", [], True),
        (False, "yes", [], False),
        (False, "", [], False),
        (False, "", ["--yes"], True),
        (False, "", ["YES=0"], False),
        (False, None, [], False),
        (False, None, ["--yes"], True),
        (True, None, [], True),
        (True, "", [], True),
    ],
)
def test_a_terminal_is_asked_for_the_name_of_a_real_stack(
    monkeypatch, tmp_path, local, typed, words, is_destroyed
):
    stdin = io.StringIO(f"{typed}\n")
    monkeypatch.setattr(stdin, "isatty", lambda: typed is not None)
    monkeypatch.setattr("sys.stdin", stdin)
    with playing(monkeypatch, tmp_path, local=local) as log:
        assert main(["down", "--stack", "prod", *words]) == (0 if is_destroyed else 1)
    assert ("destroy" in log) is is_destroyed
    assert ("refresh" in log) is is_destroyed


@pytest.mark.parametrize(("failures", "attempts", "status"), [(1, 2, 0), (9, 3, 1)])
def test_a_container_that_is_slow_to_stop_is_no_failure(monkeypatch, tmp_path, failures, attempts, status):
    slow = "backup-1: error on wait for container: context deadline exceeded"
    with playing(monkeypatch, tmp_path, errors=[slow] * failures) as log:
        assert main(["down"]) == status
    assert [entry for entry in log if entry in ("refresh", "destroy")] == ["refresh", "destroy"] * attempts


@pytest.mark.parametrize(
    ("errors", "runs", "status"),
    [
        ([], ["destroy"], 0),
        (["service abc not found"], ["destroy", "refresh", "destroy"], 0),
        (["update canceled"], ["destroy"], 1),
    ],
)
def test_a_stack_that_had_its_services_is_not_refreshed_first(monkeypatch, tmp_path, errors, runs, status):
    monkeypatch.setattr("galera_swarm.cli.operations.lifecycle.down.remove_services_at_once", lambda *_: True)
    with playing(monkeypatch, tmp_path, errors=errors) as log:
        assert main(["down"]) == status
    assert [entry for entry in log if entry in ("refresh", "destroy")] == runs


def test_the_sandbox_stays_for_its_plain_servers(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    with playing(monkeypatch, tmp_path, plain=True) as log:
        assert main(["down"]) == 0
    assert log[-2:] == ["destroy", "stack rm dev"]


def test_a_protection_that_a_failed_up_has_lifted_stops_nothing(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    with playing(monkeypatch, tmp_path, protected=[GUARD]) as log:
        assert main(["down"]) == 0
    assert log.index("state unprotect dev") < log.index("destroy")


@pytest.mark.parametrize("kind", CHECKS)
def test_what_is_not_refreshed_deletes_nothing(kind: str) -> None:
    package, name = kind.replace("-", "_").split(":")
    resource = getattr(import_module(f"providers.{package}"), name)
    assert getattr(import_module(resource.__module__), f"{name}Provider").delete is ResourceProvider.delete
