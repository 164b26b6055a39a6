"""Reading the configuration as the engine hands it to a program."""

import json
import subprocess
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pulumi
import pytest
from pulumi.runtime.config import set_all_config

from galera_swarm.settings import load, stack_file
from tests.unit.settings.config import MISSING, SOUND, spoil
from tests.unit.settings.old_images import STATE, member

DEPLOYED: list[dict[str, Any]] = []


@pytest.fixture(autouse=True)
def _no_config_left(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(sys.modules["galera_swarm.settings.load"], "deployed_resources", lambda: DEPLOYED)
    for variable in ("SL_USERNAME", "SL_API_KEY", "PULUMI_CONFIG"):
        monkeypatch.delenv(variable, raising=False)
    yield
    set_all_config({}, [])


def hand_over(raw: Mapping[str, Any], *, secret: tuple[str, ...] = ("cloud",)) -> None:
    """Sets the configuration the way the engine does: each section as JSON text, and the names of those that
    hold something encrypted."""
    values = {f"galera-swarm:{name}": json.dumps(value) for name, value in raw.items()}
    values["docker:host"] = "ssh://somewhere"
    set_all_config(values, [f"galera-swarm:{name}" for name in secret])


def test_the_settings_are_what_the_stack_says(tmp_path: Path) -> None:
    hand_over(SOUND)
    settings = load("dev", root=tmp_path)
    assert settings.stack == "dev"
    assert settings.cloud.api_key.get_secret_value() == SOUND["cloud"]["apiKey"]
    assert [server.name for server in settings.servers] == ["db-1", "db-2", "db-3"]
    assert settings.database.users[0].grants[0].on == "shop.*"


def test_all_problems_are_one_error_without_a_traceback(tmp_path: Path) -> None:
    hand_over(spoil({"servers.count": 0, "database.port": 1, "sevrers": {}, "cloud.apiKey": MISSING}))
    with pytest.raises(pulumi.RunError) as caught:
        load("dev", root=tmp_path)
    message = str(caught.value)
    assert message.startswith("The configuration of stack dev has 4 problems; nothing has been touched.")
    for key in ("servers.count = 0", "database.port = 1", "sevrers", "cloud.apiKey"):
        assert f"  - galera-swarm:{key}: " in message


def test_a_section_that_is_no_json_is_reported_without_its_text(tmp_path: Path) -> None:
    hand_over(SOUND)
    set_all_config({"galera-swarm:cloud": "{geheim"}, [])
    with pytest.raises(pulumi.RunError, match=r"galera-swarm:cloud: must be a mapping, not text") as caught:
        load("dev", root=tmp_path)
    assert "geheim" not in str(caught.value)


def test_no_configuration_at_all_names_what_is_required(tmp_path: Path) -> None:
    set_all_config({}, [])
    with pytest.raises(pulumi.RunError, match=r"cloud\.endpoint: is required"):
        load("dev", root=tmp_path)


def test_a_key_in_plain_text_is_refused(tmp_path: Path) -> None:
    hand_over(SOUND, secret=())
    with pytest.raises(pulumi.RunError, match="cloud\\.apiKey: is in plain text"):
        load("dev", root=tmp_path)


def test_a_previous_password_in_plain_text_is_refused(tmp_path: Path) -> None:
    user = {"name": "shop", "password": "the-new-password", "previousPassword": "the-old-password"}
    hand_over(spoil({"database.users": [user]}), secret=("cloud",))
    with pytest.raises(pulumi.RunError, match=r"previousPassword: is in plain text"):
        load("dev", root=tmp_path)


def test_a_key_in_plain_text_beside_something_encrypted_is_refused(tmp_path: Path) -> None:
    (tmp_path / "Pulumi.dev.yaml").write_text(
        "config:\n  galera-swarm:cloud:\n    username:\n      secure: v1:x\n    apiKey: in-clear\n"
    )
    hand_over(SOUND, secret=("cloud",))
    with pytest.raises(pulumi.RunError, match="cloud\\.apiKey: is in plain text"):
        load("dev", root=tmp_path)


def test_a_key_from_the_environment_is_not_in_plain_text(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SL_API_KEY", "from-the-environment")
    hand_over(spoil({"cloud.apiKey": MISSING}), secret=())
    assert load("dev", root=tmp_path).cloud.api_key.get_secret_value() == "from-the-environment"


def test_warnings_are_logged_and_stop_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    logged: list[str] = []
    monkeypatch.setattr(pulumi.log, "warn", logged.append)
    hand_over(spoil({"servers.count": 2}))
    assert len(load("dev", root=tmp_path).servers) == 2
    # More warnings appear over time, as release series reach end-of-life.
    assert len([line for line in logged if line.startswith("galera-swarm:servers.count = 2: ")]) == 1


def test_reading_the_settings_loads_no_client_of_a_cloud() -> None:
    """What `settings` imports is paid for by every preview (the budget is 0.4 s)."""
    program = "import sys, galera_swarm.settings; print(*sys.modules)"
    root = Path(__file__).resolve().parents[3]
    run = subprocess.run(
        [sys.executable, "-c", program], cwd=root, capture_output=True, text=True, check=True
    )
    loaded = {name.split(".")[0] for name in run.stdout.split()}
    assert {"pydantic", "pulumi"} <= loaded
    assert loaded.isdisjoint(
        {"SoftLayer", "paramiko", "pymysql", "pulumi_docker", "providers", "components", "rich"}
    )


@pytest.mark.parametrize(
    "written",
    [
        "config:\n  servers: {}\n  galera-swarm:servers: {}\n",
        "config: {}\n---\nconfig: {}\n",
        "config:\n  galera-swarm:database: {rootPassword: !secret pw}\n",
    ],
)
def test_a_file_of_which_the_engine_took_a_part_is_refused_as_the_check_does(
    tmp_path: Path, written: str
) -> None:
    file = tmp_path / "Pulumi.dev.yaml"
    file.write_text(written)
    with pytest.raises(stack_file.StackFileError) as checked:
        stack_file.read(file)
    hand_over(SOUND)
    with pytest.raises(pulumi.RunError) as caught:
        load("dev", root=tmp_path)
    assert str(caught.value) == str(checked.value)


def test_a_section_with_nothing_below_it_is_as_good_as_none(tmp_path: Path) -> None:
    hand_over(SOUND)
    set_all_config({**pulumi.runtime.config.CONFIG.get(), "galera-swarm:host": ""}, ["galera-swarm:cloud"])
    assert load("dev", root=tmp_path).host.firewall is True


@pytest.mark.parametrize("preview", [True, False])
def test_what_the_stack_runs_is_its_default(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, *, preview: bool
) -> None:
    """Also for a program of the user's own, which calls `load` as `__main__.py` does."""
    logged: list[str] = []
    monkeypatch.setattr(pulumi.log, "info", logged.append)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: preview)
    monkeypatch.setattr(sys.modules["galera_swarm.settings.load"], "deployed_resources", lambda: STATE)
    hand_over(SOUND)
    assert load("dev", root=tmp_path).database.effective_image == "mariadb:10.11"
    assert len(logged) == preview, "logged only in a preview"


@pytest.mark.parametrize("updated", [0, 2], ids=["no member", "an interrupted update to 0.7.0"])
def test_members_older_than_0_7_0_are_sent_through_that_release(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, updated: int
) -> None:
    state = [member(capAdds=["CAP_SYS_NICE"])] * updated + [member()]
    monkeypatch.setattr(sys.modules["galera_swarm.settings.load"], "deployed_resources", lambda: state)
    hand_over(SOUND)
    with pytest.raises(pulumi.RunError, match="commit 10775433"):
        load("dev", root=tmp_path)
    state.pop()
    assert load("dev", root=tmp_path).stack == "dev"


@pytest.mark.parametrize("own", [None, {"servers.count": 5}, {"database.port": 3307}])
def test_the_file_of_another_stack_is_refused(tmp_path: Path, own: dict[str, Any] | None) -> None:
    def write(stack: str, changes: dict[str, Any]) -> None:
        config = spoil(changes | {"cloud.apiKey": {"secure": "v1:x"}})
        (tmp_path / f"Pulumi.{stack}.yaml").write_text(json.dumps({"config": config}))

    hand_over(SOUND)
    (tmp_path / "Pulumi.broken.yaml").write_text("{")
    if own:
        write("prod", own)
    load("prod", root=tmp_path)  # from a file elsewhere, or an environment
    write("stg", {})
    with pytest.raises(pulumi.RunError, match=r"Pulumi\.stg\.yaml is not applied to stack prod"):
        load("prod", root=tmp_path)
    write("prod", {})
    load("prod", root=tmp_path)
