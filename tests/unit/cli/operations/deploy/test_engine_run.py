"""A stack uses its existing state, and never silently starts a second one."""

import errno
import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from galera_swarm.cli.operations.deploy import engine_run
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.workstation import environment, run_command
from galera_swarm.workstation.errors import ToolError
from providers.swarm import silence
from tests.unit.components.stacks import EVERYTHING, GUARD, Stacks


@pytest.fixture
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a checkout whose stack `prod` is on a real cloud, and a user who is logged in elsewhere."""
    monkeypatch.setattr(environment, "STATE", tmp_path / ".pulumi-state")
    monkeypatch.setattr(environment, "PASSPHRASE_FILE", tmp_path / ".secrets" / "passphrase")
    monkeypatch.setattr(environment, "PULUMI_HOME", tmp_path / ".pulumi-home")
    monkeypatch.setattr(environment, "stack_config", lambda stack: tmp_path / f"Pulumi.{stack}.yaml")
    monkeypatch.setenv("PULUMI_BACKEND_URL", "s3://bucket")
    monkeypatch.delenv(environment.OVERRIDE, raising=False)
    (tmp_path / "Pulumi.prod.yaml").write_text("config: {cloud: {endpoint: 'https://api.softlayer.com/x'}}")
    return tmp_path


def state(checkout: Path, types: list[str]) -> None:
    resources = [{"type": type_} for type_ in types]
    directory = checkout / ".pulumi-state" / ".pulumi" / "stacks" / "galera-swarm"
    directory.mkdir(parents=True)
    (directory / "prod.json").write_text(json.dumps({"checkpoint": {"latest": {"resources": resources}}}))


def test_a_later_login_does_not_start_a_second_state(checkout: Path) -> None:
    state(checkout, ["a server"])
    with pytest.raises(ToolError, match=r"state of stack prod is in this checkout .* s3://bucket"):
        EngineStack.open("prod")


def test_a_refused_first_run_does_not_block_the_login(checkout: Path) -> None:
    engine = Stacks(checkout).deployed(EVERYTHING)
    guard = engine[GUARD, "topology"].urn
    early = [
        resource.type
        for resource in engine.registered.values()
        if guard not in {resource.urn, *engine.before(resource)}
    ]
    state(checkout, ["pulumi:pulumi:Stack", *early])
    assert not EngineStack.open("prod").in_checkout


@pytest.mark.parametrize(("override", "in_checkout"), [("file", True), ("login", False)])
def test_an_explicit_backend_is_trusted(
    checkout: Path, monkeypatch: pytest.MonkeyPatch, override: str, in_checkout: bool
) -> None:
    state(checkout, ["a server"])
    monkeypatch.setenv(environment.OVERRIDE, override)
    assert EngineStack.open("prod").in_checkout is in_checkout


def test_files_owned_by_root_are_explained_to_other_users(
    checkout: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def closed() -> Path:
        raise PermissionError(errno.EACCES, "Permission denied", ".secrets/passphrase")

    monkeypatch.setenv(environment.OVERRIDE, "file")
    monkeypatch.setattr(environment, "passphrase_file", closed)
    with pytest.raises(ToolError, match=r"\.secrets/passphrase belongs to another user"):
        EngineStack.open("prod")
    assert run_command.main(["true", "--stack", "prod"]) == 1
    assert "run this as that user (with sudo, if it is root)" in capsys.readouterr().err


def test_an_empty_state_does_not_pin_the_backend(checkout: Path) -> None:
    assert not EngineStack.open("prod").in_checkout
    state(checkout, [])
    assert not EngineStack.open("prod").in_checkout


def test_a_clone_without_the_passphrase_is_sent_to_recover_state(
    checkout: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def ask(_stack: EngineStack, *words: str) -> str:
        if words[1] == "ls":
            return '[{"name": "known"}]'
        message = "incorrect passphrase"
        raise ToolError(message)

    monkeypatch.setattr(EngineStack, "ask", ask)
    EngineStack.open("known").ensure()
    with pytest.raises(ToolError, match=r"(?s)incorrect passphrase.*recover-state --stack prod"):
        EngineStack.open("prod").ensure()


@pytest.mark.parametrize(
    ("verb", "message"), [("destroy", silence.SILENT_ARE_GONE), ("up", None), ("refresh", None)]
)
def test_only_destroy_treats_unreachable_servers_as_gone(
    checkout: Path, monkeypatch: pytest.MonkeyPatch, verb: str, message: str | None
) -> None:
    given: dict[str, str] = {}

    def supervise(_command: list[str], environment: dict[str, str], _events: object) -> int:
        given.update(environment)
        return 0

    monkeypatch.setattr(engine_run, "run_with_progress", supervise)
    EngineStack.open("prod").change(verb)
    assert given.get(silence.SILENT_VARIABLE) == message


@pytest.mark.parametrize(
    ("known", "exported", "state"),
    [
        (("prod",), '{"deployment": {}}', '{"deployment": {}}'),
        ((), "never asked", "{}"),
    ],
    ids=["elsewhere", "none yet"],
)
def test_what_a_stack_needs_follows_from_what_it_runs(
    checkout: Path, monkeypatch: pytest.MonkeyPatch, known: tuple[str, ...], exported: str, state: str
) -> None:
    """The configuration is read with the state, and the state is where the backend has it."""

    def checked(stack: str, _root: Path, given: Any) -> Any:
        assert (stack, given.read()) == ("prod", state)
        return SimpleNamespace(images=["mariadb:10.11"], servers=[SimpleNamespace(os="DEBIAN_12_64")] * 2)

    def ask(_stack: EngineStack, *words: str) -> str:
        listed = json.dumps([{"name": name} for name in known])
        return listed if words[:2] == ("stack", "ls") else exported

    monkeypatch.setattr(EngineStack, "ask", ask)
    monkeypatch.setattr("galera_swarm.settings.validation.checked", checked)
    assert EngineStack.open("prod").needs() == ["--image=mariadb:10.11", "--os=DEBIAN_12_64"]


def test_a_state_of_the_checkout_is_read_from_its_file(
    checkout: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    state(checkout, ["a server"])
    monkeypatch.setenv(environment.OVERRIDE, "file")
    monkeypatch.setattr(EngineStack, "ask", lambda *_: pytest.fail("the engine is asked"))
    file = checkout / ".pulumi-state" / ".pulumi" / "stacks" / "galera-swarm" / "prod.json"
    assert EngineStack.open("prod").state() == file.read_text()
