"""The steps of `up`, with a fake Pulumi."""

from pathlib import Path

import pytest

from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.lifecycle import up
from tests.unit.cli.operations.deploy.fake_stack import playing


def test_up_goes_from_setup_to_the_report(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with playing(monkeypatch, tmp_path) as log:
        assert main(["up"]) == 0
    assert log == [
        "setup",
        "sandbox up --image=mariadb:10.11 --os=DEBIAN_12_64",
        "recover",
        "ensure",
        "take back",
        "up",
        "status",
    ]
    shown = capsys.readouterr().out
    assert shown.rstrip().endswith("no changes")
    assert "Starting the sandbox" in shown


def test_up_reports_what_changed(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with playing(monkeypatch, tmp_path, changed={"update": 2, "create": 1}):
        main(["up"])
    assert capsys.readouterr().out.rstrip().endswith("changes: 1 create, 2 update")


@pytest.mark.parametrize("in_checkout", [True, False])
def test_the_sandbox_waits_for_pulumi_only_if_the_state_is_elsewhere(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, in_checkout: bool
) -> None:
    with playing(monkeypatch, tmp_path, in_checkout=in_checkout) as log:
        monkeypatch.setattr(up.BackgroundBuild, "is_busy", True)
        monkeypatch.setattr(up.BackgroundBuild, "finish", lambda _self: log.append("engine made"))
        assert main(["up"]) == 0
    sandbox_start = next(at for at, entry in enumerate(log) if entry.startswith("sandbox up"))
    assert ("engine made" in log[:sandbox_start]) is not in_checkout
    assert log.index("engine made") < log.index("recover")


@pytest.mark.parametrize(("words", "asked"), [([], "plan"), (["--raw"], "preview")])
def test_a_preview_changes_nothing(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, words: list[str], asked: str
) -> None:
    with playing(monkeypatch, tmp_path) as log:
        assert main(["preview", *words]) == 0
    assert log[-1] == asked
    assert "up" not in log


def test_a_sandbox_that_is_ready_is_not_started_again(monkeypatch, tmp_path):
    with playing(monkeypatch, tmp_path, ready=True) as log:
        assert main(["up"]) == 0
    assert log == ["setup", "recover", "ensure", "take back", "up", "status"]


@pytest.mark.parametrize(("failing", "cause"), [("up", "pulumi up failed"), ("status", "not all Synced")])
def test_a_failed_up_ends_with_its_cause(monkeypatch, tmp_path, capsys, failing, cause):
    with playing(monkeypatch, tmp_path, failing=failing):
        assert main(["up"]) == 1
    shown = capsys.readouterr()
    assert cause in shown.err
    assert "no changes" not in shown.out


def test_refresh_does_not_create_a_stack(monkeypatch, tmp_path, capsys):
    with playing(monkeypatch, tmp_path, known=False) as log:
        assert main(["refresh"]) == 1
    assert log == ["setup"]
    assert "nothing is deployed" in capsys.readouterr().err
