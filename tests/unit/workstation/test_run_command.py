"""Command lines given to tools/run."""

from pathlib import Path

import pytest

from galera_swarm.workstation import run_command
from galera_swarm.workstation.run_command import engine_verb, main, option, takes_all_away


@pytest.mark.parametrize(
    ("command", "stack"),
    [
        (["pulumi", "up", "--stack", "prod"], "prod"),
        (["pulumi", "up", "-s", "prod"], "prod"),
        (["pulumi", "--stack=prod", "up"], "prod"),
        (["pulumi", "up", "-sprod"], "prod"),
        (["pulumi", "up", "-s=prod"], "prod"),
        (["pulumi", "up", "-s", "dev", "-ys", "prod"], "prod"),
        (["python", "-m", "pytest", "-sv"], None),
        (["pulumi", "up"], None),
        (["pulumi", "up", "--stack"], None),
        (["echo", "--", "--stack", "prod"], None),
    ],
)
def test_the_stack_is_taken_from_the_command_line(command: list[str], stack: str | None) -> None:
    assert option(command, "--stack", "-s") == stack


@pytest.mark.parametrize(
    ("command", "verb"),
    [
        (["pulumi", "up", "--yes"], "up"),
        (["/x/pulumi", "-C", "dir", "--color", "never", "destroy"], "destroy"),
        (["pulumi", "--yes", "refresh"], "refresh"),
        (["pulumi", "stack", "output"], "stack"),
        (["pulumi"], ""),
        (["slcli", "up"], ""),
    ],
)
def test_the_verb_of_a_pulumi_command(command: list[str], verb: str) -> None:
    assert engine_verb(command) == verb


@pytest.mark.parametrize(
    ("command", "is_all"),
    [
        (["pulumi", "destroy", "--yes"], True),
        (["pulumi", "--yes", "down", "--stack", "prod"], True),
        (["pulumi", "destroy", "--target", "urn"], False),
        (["pulumi", "destroy", "--target=urn"], False),
        (["pulumi", "destroy", "-t", "urn"], False),
        (["pulumi", "destroy", "--exclude-protected"], False),
        (["pulumi", "up"], False),
        (["slcli", "destroy"], False),
    ],
)
def test_a_destroy_is_whole_or_targeted(command: list[str], is_all: bool) -> None:
    assert takes_all_away(command) is is_all


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("pulumi", "there is no command pulumi\n  to fix it:  galera-swarm setup\n"),
        ("no-such-command", "there is no command no-such-command\n"),
    ],
)
def test_a_command_that_cannot_start_is_reported_with_a_remedy(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    command: str,
    expected: str,
) -> None:
    monkeypatch.setattr(run_command, "stack_environment", lambda *_: {"PATH": str(tmp_path)})
    assert main([command, "-m", "status"]) != 0
    assert capsys.readouterr().err.endswith(expected)


@pytest.mark.parametrize(
    ("words", "variables", "selected", "stack"),
    [
        (["-sprod"], {"STACK": "stg"}, "dev", "prod"),
        ([], {"STACK": "stg", "PULUMI_STACK": "prod"}, "dev", "stg"),
        ([], {"PULUMI_STACK": "stg"}, "prod", "stg"),
        ([], {}, "prod", "prod"),
        ([], {}, "", "dev"),
        (["--config-file=Pulumi.stg.yaml"], {}, "prod", None),
    ],
)
def test_pulumi_gets_the_file_of_the_stack_that_it_acts_on(monkeypatch, words, variables, selected, stack):
    started = []
    for name, value in {"STACK": "", "PULUMI_STACK": "", "GALERA_SWARM_BACKEND": "file", **variables}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(run_command, "stack_environment", lambda *_: dict(variables))
    monkeypatch.setattr(run_command, "pulumi", lambda *_: selected)
    monkeypatch.setattr(run_command, "effective_config", lambda name: f"Pulumi.{name}.yaml")
    monkeypatch.setattr("os.execvpe", lambda _, line, env: started.append((env["PULUMI_STACK"], line[-1])))
    main(["pulumi", "preview", *words])
    assert started == ([(stack, f"Pulumi.{stack}.yaml")] if stack else [])
