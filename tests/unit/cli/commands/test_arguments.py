"""No command ignores a word. The cases come from the command tree, so they include future commands."""

import os
import re
import shlex
from unittest import mock

import pytest

from galera_swarm.cli.commands import variables
from galera_swarm.cli.commands.arguments import NOT_NARROWING, can_destroy
from galera_swarm.cli.commands.command import YES
from galera_swarm.cli.commands.main import LOCKING, main
from galera_swarm.cli.commands.tree import COMMANDS, parse
from galera_swarm.launcher import command_line
from galera_swarm.sandbox.cli import parser as sandbox
from galera_swarm.workstation import run_command
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError

TARGETS = [name for name, command in COMMANDS.items() if command.is_target]
CHANGING = [name for name, command in COMMANDS.items() if command.changes_anything]
DESTRUCTIVE = [name for name, command in COMMANDS.items() if can_destroy(command)]
ALL_VARIABLES = {variable for command in COMMANDS.values() for variable in command.variables}


@pytest.fixture(autouse=True)
def empty_environment():
    with mock.patch.dict(os.environ, clear=True):
        yield


def flags_of(name):
    return set(COMMANDS[name].flags.values())


def refusal(name, *words):
    """Return the error for the command with these words and its required arguments."""
    required = [option for option in COMMANDS[name].options if option not in flags_of(name)]
    rest = [getattr(option.type, "choices", "x")[0] for option in required if option.required]
    with pytest.raises(ToolError, match="nothing was changed") as refused:
        parse([name, *words, *rest])
    return str(refused.value)


def test_whatever_locks_the_stack_or_asks_counts_as_destructive():
    asking = {name for name, command in COMMANDS.items() if YES in command.options}
    assert {*LOCKING, *asking, "patch", "refresh"} <= set(DESTRUCTIVE)


@pytest.mark.parametrize("name", TARGETS)
def test_the_variables_of_other_commands_and_stray_words_are_refused(name):
    for variable in ALL_VARIABLES - COMMANDS[name].variables.keys():
        assert f"does not take {variable} " in refusal(name, f"{variable}=1")
    assert "does not take prod" in refusal(name, "prod")
    assert "an empty argument" in refusal(name, "")


@pytest.mark.parametrize("name", COMMANDS)
def test_a_misspelt_option_gets_the_nearest_one(name):
    for flag in flags_of(name):
        assert f"did you mean {flag.opts[-1]}?" in refusal(name, f"{flag.opts[-1]}x")
        if flag.variable and name in TARGETS:
            for typed in (f"{flag.variable}X", flag.variable.lower()):
                assert f"did you mean {flag.variable}?" in refusal(name, f"{typed}=1")


@pytest.mark.parametrize("name", CHANGING)
@pytest.mark.parametrize("empty", ["", " "])
def test_an_empty_value_is_refused(name, empty):
    for flag in flags_of(name):
        forms = [[f"{flag.variable}={empty}"]] if flag.variable and name in TARGETS else []
        if flag.takes_value:
            forms += [[f"{flag.opts[-1]}={empty}"], *([flag, empty] for flag in flag.opts)]
        for words in forms:
            assert "set but empty" in refusal(name, *words)
    os.environ["STACK"] = empty
    assert "STACK is set but empty" in refusal(name)


@pytest.mark.parametrize("name", CHANGING)
def test_a_second_value_does_not_replace_the_first(name):
    for flag in flags_of(name):
        if flag.takes_value and not flag.repeatable:
            assert "given twice" in refusal(name, flag.opts[0], "1", f"{flag.opts[-1]}=2")


@pytest.mark.parametrize("name", DESTRUCTIVE)
def test_a_narrowing_variable_in_the_environment_is_not_ignored(name):
    own = COMMANDS[name].variables.keys() - NOT_NARROWING - {"STACK"}
    for variable in {*own, "DRY_RUN"}:
        with mock.patch.dict(os.environ, {variable: "1"}):
            assert f"{variable} is set, but" in refusal(name)
            assert variable not in own or parse([name, f"{variable}=1"])[0].name == name
    os.environ.update(DRY_RUN="0", VERBOSE="1", YES="1")
    assert not vars(parse([name])[1]).get("yes")


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("restore DB=demo", "did you mean DATABASE?"),
        ("up DRY_RUN=1", "galera-swarm preview"),
        ("down PULUMI_STACK=prod", "did you mean STACK?"),
        ("down PULUMI_DRY_RUN=1", "does not take PULUMI_DRY_RUN"),
        ("down GALERA_SWARM_BAKEND=file", "did you mean GALERA_SWARM_BACKEND?"),
        ("up PULUMI_CONFIG_PASPHRASE=s3cret", "did you mean PULUMI_CONFIG_PASSPHRASE?"),
        ("config set database.rootPassword my s3cret", "a further argument"),
        ("sandbox down --stack prod", "galera-swarm down --stack prod"),
        ("sql -Ne ''", "set but empty"),
        ("dwon", "did you mean down?"),
    ],
)
def test_the_error_gives_the_fix_and_no_secret(capsys, monkeypatch, line, advice):
    monkeypatch.setattr(
        "galera_swarm.cli.commands.main._enter", lambda *_: pytest.fail("the command started")
    )
    assert main(shlex.split(line)) == 1
    error = capsys.readouterr().err
    assert advice in error
    assert "s3cret" not in error


def test_the_variables_that_are_read_reach_the_environment():
    pages = ((ROOT / "docs" / part / "environment.md").read_text() for part in ("reference", "internals"))
    page = "".join(pages).partition("## For tests")[0]
    documented = set(re.findall(r"`((?:GALERA_SWARM|SL)_\w+)`", page))
    assert documented == {name for name in variables.NAMES if name.startswith(("GALERA_SWARM_", "SL_"))}
    for name in (*documented, "PULUMI_HOME", "AWS_PROFILE", "RESTIC_PASSWORD_FILE", "https_proxy"):
        parse(["up", f"{name}=a=b"])
        assert os.environ[name] == "a=b"


def test_a_command_that_only_reads_accepts_empty_values():
    assert parse(["backups", "--find", "", "JSON="])[1].find == ""


@pytest.mark.parametrize(
    ("program", "line", "problem"),
    [
        (sandbox.parse, "down --ohters", "did you mean --others?"),
        (sandbox.parse, "fault add --hostname ''", "set but empty"),
    ],
)
def test_the_commands_outside_the_tree(capsys, program, line, problem):
    with pytest.raises(SystemExit, match="2"):
        program(shlex.split(line))
    assert problem in capsys.readouterr().err


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("update DRY_RUN=1", "did you mean --dry-run?"),
        ("update --dry", "did you mean --dry-run?"),
        ("new ''", "set but empty"),
        ("new db --name=", "set but empty"),
        ("new db --name a --name b", "given twice"),
    ],
)
def test_the_installed_commands_own_are_as_strict(capsys, monkeypatch, tmp_path, line, problem):
    monkeypatch.chdir(tmp_path)
    assert command_line.main(shlex.split(line)) == 2
    assert problem in capsys.readouterr().err


@pytest.mark.parametrize("name", CHANGING)
def test_an_option_is_not_taken_for_a_missing_value(name):
    for flag in flags_of(name):
        if flag.takes_value:
            assert "needs a value" in refusal(name, flag.opts[-1], "--yes")


@pytest.mark.parametrize("words", [["--stack", ""], ["--stack=", "--yes"], ["-s", ""]])
def test_pulumi_does_not_get_the_default_stack_for_an_empty_name(words):
    with pytest.raises(ToolError, match="set but empty"):
        run_command._named_stack(["pulumi", "destroy", *words], "destroy")


@pytest.mark.parametrize("name", DESTRUCTIVE)
def test_the_default_stack_is_not_changed_while_pulumis_variable_names_another(name):
    os.environ["PULUMI_STACK"] = "prod"
    assert "--stack prod" in refusal(name)
    assert parse([name, "--stack", "dev"])[1].stack == "dev"
    with mock.patch.dict(os.environ, STACK="test"):
        assert parse([name])[1].stack == "test"
    os.environ["PULUMI_STACK"] = "dev"
    assert parse([name])[1].stack == "dev"


@pytest.mark.parametrize("name", [name for name in CHANGING if name in TARGETS])
def test_a_switch_cannot_be_both_on_and_off(name):
    for variable, option in COMMANDS[name].variables.items():
        if not option.takes_value:
            assert "given twice" in refusal(name, f"{variable}=1", f"{variable}=0")
            assert "given twice" in refusal(name, f"{variable}=no", option.opts[-1])
            assert parse([name, f"{variable}=1", option.opts[-1]]) == parse([name, option.opts[-1]])


@pytest.mark.parametrize("command", ["up", "down"])
@pytest.mark.parametrize("name", ["PULUMI_TARGET", "PULUMI_OPTION_TARGET", "PULUMI_OPTION_EXCLUDE_PROTECTED"])
def test_no_variable_of_pulumi_narrows_a_run(command, name):
    assert f"does not take {name}" in refusal(command, f"{name}=urn")
    with mock.patch.dict(os.environ, {name: "urn"}):
        assert f"unset {name}" in refusal(command)
