"""`down` and `refresh` without a swarm leader, with a breaking connection, and on existing servers."""

import json
import os
from pathlib import Path
from typing import Any
from unittest.mock import Mock, patch

import pytest

from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.deploy import swarm_runs
from galera_swarm.cli.operations.lifecycle import exclusive, kept_data
from providers.existing import server_provider
from providers.ssh import UnreachableError
from tests.unit.cli.operations.deploy.fake_stack import FakeStack, playing

PROVIDER = {"urn": "urn::docker", "type": "pulumi:providers:docker", "inputs": {"host": "ssh://root@db-1"}}
CONFIG = {"urn": "urn::galera-scripts", "id": "c1", "type": "docker:index/serviceConfig:ServiceConfig"}
SERVER = {"urn": "urn::db-1", "type": "pulumi-python:dynamic/existing:ExistingServer"}
MOUNTS = [{"type": "volume", "source": "galera-data"}, {"type": "bind", "source": "/etc/x"}]
SERVICE = {
    "urn": "urn::galera-1",
    "type": "docker:index/service:Service",
    "inputs": {"taskSpec": {"containerSpec": {"mounts": MOUNTS}}},
}


@pytest.mark.parametrize(("words", "deleted"), [([], []), (["--delete-data"], ["delete galera-data"])])
def test_existing_servers_keep_the_data_by_default_and_no_cloud_is_queried(
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    words: list[str],
    deleted: list[str],
) -> None:
    monkeypatch.setenv("GALERA_SWARM_DELETE_VOLUMES", "inherited")
    with playing(monkeypatch, tmp_path, local=False, existing=True, further=[SERVER, SERVICE]) as log:
        assert main(["down", "--stack", "prod", "--yes", *words]) == 0
    assert log == ["recover", "refresh", "destroy", *deleted]
    assert ("stays on the servers, in the Docker volumes galera-data" in capsys.readouterr().out) != bool(
        words
    )


@pytest.mark.parametrize(("order", "warns"), [(["db-1", "db-2"], False), (["db-1", "", "db-3"], True)])
def test_down_warns_only_if_a_gap_in_the_numbers_renames_the_members_of_kept_data(
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    order: list[str],
    warns: bool,
) -> None:
    bootstrap = {
        "urn": "urn::galera-birth",
        "type": "pulumi-python:dynamic/galera:ClusterBirth",
        "outputs": {"ssh_of_members": [{"ssh": {"hostKey": "of a replaced server"}}]},
    }
    server = SERVER | {"outputs": {"ssh": {"hostKey": "another"}, "record": {"order": order}}}
    monkeypatch.setattr(exclusive, "servers_of", lambda _: [])  # the lock would log in to a recorded server
    with playing(monkeypatch, tmp_path, local=False, existing=True, further=[server, SERVICE, bootstrap]):
        assert main(["down", "--stack", "prod", "--yes"]) == 0
    assert ("unable to start from the kept data" in capsys.readouterr().out) is warns


@pytest.mark.parametrize(
    ("words", "stored"),
    [
        ([], {"database.rootPassword": "r", "database.monitorPassword": "m", "backup.password": "b"}),
        (["--delete-data"], {}),
    ],
)
def test_generated_passwords_outlive_the_stack_where_its_data_does(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, words: list[str], stored: dict[str, str]
) -> None:
    found: dict[str, str] = {}
    monkeypatch.setattr(
        kept_data, "set_value", lambda _stack, key, password, secret: found.update({key: password})
    )

    def generated(parent: str, name: str, text: str) -> dict[str, Any]:
        type_ = "pulumi-python:dynamic/secrets:RandomPassword"
        urn = f"urn:pulumi:prod::p::galera-swarm:galera:{parent}${type_}::{name}-password"
        return {"urn": urn, "type": type_, "outputs": {"result": {"plaintext": json.dumps(text)}}}

    outputs = {"backupPassword": {"plaintext": '"b"'}, "backup": {"ownPassword": True}}
    members = [generated("Cluster", f"galera-{role}", role[0]) for role in ("root", "monitor", "exchange")]
    further = [SERVER, SERVICE, *members, generated("SqlObjects", "sql-monitor", "a user's")]
    with playing(monkeypatch, tmp_path, local=False, existing=True, further=further, outputs=outputs):
        assert main(["down", "--stack", "prod", "--yes", *words]) == 0
    assert found == stored


@pytest.mark.parametrize(
    ("leaderless", "failing", "status", "runs"),
    [
        ([True, True, False], None, 0, ["refresh", "destroy"]),
        ([False, True, False, False], "destroy", 1, ["refresh", "destroy", "refresh", "destroy"]),
        ([False, False], "destroy", 1, ["refresh", "destroy"]),
    ],
    ids=["waits first", "tries again after an election", "another failure"],
)
def test_down_waits_for_a_leader(
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    leaderless: list[bool],
    failing: str | None,
    status: int,
    runs: list[str],
) -> None:
    answers = iter(leaderless)
    monkeypatch.setattr(swarm_runs, "has_no_leader", lambda _inputs: next(answers))
    monkeypatch.setattr(swarm_runs.time, "sleep", lambda _seconds: None)
    with playing(monkeypatch, tmp_path, further=[PROVIDER], failing=failing) as log:
        assert main(["down"]) == status
    assert [entry for entry in log if entry in ("refresh", "destroy")] == runs
    assert list(answers) == []


@pytest.mark.parametrize("is_gone", [True, False])
def test_a_refresh_that_forgets_an_object_which_may_exist_is_undone(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str], is_gone: bool
) -> None:
    imported: list[Any] = []

    def forget(stack: FakeStack, _verb: str, **_: object) -> dict[str, int]:
        stack.further = []
        return {"delete": 1}

    monkeypatch.setattr(FakeStack, "change", forget)
    monkeypatch.setattr(swarm_runs, "is_gone", lambda *_: is_gone)
    monkeypatch.setattr(
        swarm_runs, "pulumi", lambda *_, stdin: imported.extend(json.loads(stdin)["deployment"]["resources"])
    )
    with playing(monkeypatch, tmp_path, further=[CONFIG]):
        assert main(["refresh"]) == (0 if is_gone else 1)
    assert (CONFIG in imported) != is_gone
    assert ("took galera-scripts for deleted" in capsys.readouterr().err) != is_gone


@pytest.mark.parametrize(
    ("further", "words", "missing"),
    [
        ([SERVER], ["--delete-data"], "no volume was deleted"),
        ([SERVER, SERVICE], [], "db-1 was not cleaned up (no route)"),
        ([SERVER, SERVICE], ["--delete-data"], "its Docker volumes were not deleted: galera-data"),
    ],
)
def test_down_names_what_it_has_left_on_the_servers(monkeypatch, tmp_path, capsys, further, words, missing):
    def fake_pulumi(stack: FakeStack, verb: str, *_: str, **__: object) -> dict[str, int]:
        if verb == "destroy" and SERVICE in further:
            with patch.dict(os.environ, stack.environment):
                props = {"name": "db-1", "ssh": {"host": "db-1", "privateKey": ""}}
                server_provider.ExistingServerProvider().delete("id-1", props)
        return {}

    monkeypatch.setattr(server_provider, "connect", Mock(side_effect=UnreachableError("no route")))
    monkeypatch.setattr(FakeStack, "change", fake_pulumi)
    with playing(monkeypatch, tmp_path, local=False, existing=True, further=further):
        assert main(["down", "--stack", "prod", "--yes", *words]) == 5
    assert missing in capsys.readouterr().err.partition("only partly done")[2]
