"""The command line: options, make's variables, exit codes, and what loads before a command runs."""

import io
import subprocess
import sys
from contextlib import nullcontext
from unittest.mock import Mock

import pytest

from galera_swarm.cli.commands import reference
from galera_swarm.cli.commands.command import Namespace
from galera_swarm.cli.commands.confirmation import agrees
from galera_swarm.cli.commands.main import LOCKING, main
from galera_swarm.cli.commands.tree import COMMANDS, parse
from galera_swarm.launcher import command_line
from galera_swarm.launcher.parsing import usage_of
from galera_swarm.sandbox.cli import parser as sandbox
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError


@pytest.fixture(autouse=True)
def no_stack_from_the_shell(monkeypatch):
    monkeypatch.delenv("STACK", raising=False)


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (["up"], {"stack": "dev", "verbose": False}),
        (["--stack", "prod", "up"], {"stack": "prod"}),
        (["up", "STACK=prod"], {"stack": "prod"}),
        (["restore", "--to", "A=b", "YES=1"], {"to": "A=b", "yes": True}),
        (["restore", "TO=2026-12-18 16:20:05", "YES=No"], {"to": "2026-12-18 16:20:05", "yes": False}),
        (["restore", "TO=--yes"], {"to": "--yes", "yes": False}),
        (["promote", "FORCE=0"], {"force": ""}),
        (["promote", "FORCE=galera-2"], {"force": "galera-2"}),
        (["sql", "shop", "-e", "SET @A=1"], {"database": "shop", "execute": "SET @A=1"}),
        (["config", "set", "--secret", "a.b", "YES=1"], {"key": "a.b", "value": "YES=1", "secret": True}),
        (["config", "set", "a.b", "--stack", "prod", "5"], {"value": "5", "stack": "prod"}),
        (["config", "set", "a.b", "-5"], {"value": "-5"}),
        (["config", "set", "a.b", "- hosts\n- b"], {"value": "- hosts\n- b"}),
        (["config", "set", "a.b", "-----BEGIN X-----\nA=="], {"value": "-----BEGIN X-----\nA=="}),
        (
            ["sql", "-e", "-- why\nSELECT 1", "-tB"],
            {"execute": "-- why\nSELECT 1", "output": ["--table", "--batch"]},
        ),
        (["sql", "--execute=SELECT 1"], {"execute": "SELECT 1", "database": "", "output": []}),
        (["ssh", "db-1", "tail", "-5", "-s", "-f"], {"stack": "dev", "words": ["tail", "-5", "-s", "-f"]}),
        (["docker", "-s", "prod", "--", "-v"], {"stack": "prod", "words": ["-v"]}),
        (["ssh", "db-1", "df", "-h"], {"server": "db-1", "words": ["df", "-h"]}),
        (["ssh", "db-1", "--stack", "prod", "reboot"], {"stack": "prod", "words": ["reboot"]}),
        (["ssh", "db-1", "reboot", "--stack", "prod"], {"stack": "prod", "words": ["reboot"]}),
        (["ssh", "db-1", "--", "x", "--stack", "y"], {"stack": "dev", "words": ["x", "--stack", "y"]}),
        (["sandbox", "logs", "api", "-n", "5"], {"words": ["logs", "api", "-n", "5"]}),
    ],
)
def test_options(words, expected):
    options = vars(parse(words)[1])
    assert {name: options[name] for name in expected} == expected


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        (["upp"], "there is no command upp"),
        (["--stack"], "a command is missing"),
        (["status", "--jsno"], "does not take --jsno (did you mean --json?)"),
        (["down", "--y"], "does not take --y (did you mean --yes?)"),
        (["down", "FORCE=perhaps"], "FORCE=perhaps is neither true nor false"),
        (["logs"], "Missing argument 'NAME'"),
    ],
)
def test_a_bad_command_line_exits_with_1_since_2_means_unhealthy(capsys, words, problem):
    assert main(words) == 1
    assert problem in capsys.readouterr().err


@pytest.mark.parametrize("command", ["restore", "recopy"])
@pytest.mark.parametrize("variable", ["TABLE", "TABLES", "DATABASE"])
def test_a_variable_that_only_make_would_read_does_not_mean_everything(monkeypatch, command, variable):
    monkeypatch.setenv(variable, "shop.orders")
    with pytest.raises(ToolError, match=f"{variable} is set, but this would {command} everything"):
        parse([command, "--yes"])
    assert parse([command, "--table", "shop.t"])[1].table == ["shop.t"]


def test_force_bootstrap_takes_the_lock():
    command, options = parse(["--stack", "prod", "force-bootstrap", "--member", "galera-2"])
    assert (command.name, options.stack, options.member) == ("force-bootstrap", "prod", "galera-2")
    assert command.name in LOCKING


@pytest.mark.parametrize(
    ("words", "status"), [("--table shop.t --into copy", 0), ("--database shop --into copy", 0), ("--yes", 1)]
)
def test_only_a_restore_that_overwrites_is_refused_by_the_lock(monkeypatch, capsys, words, status):
    monkeypatch.setattr("galera_swarm.cli.operations.deploy.engine_run.EngineStack.open", Mock())
    monkeypatch.setattr(
        "galera_swarm.cli.operations.lifecycle.exclusive.locked", Mock(side_effect=ToolError("is locked by"))
    )
    monkeypatch.setattr("galera_swarm.cli.commands.backups._readers", lambda _options: nullcontext(({}, [])))
    monkeypatch.setattr(
        "galera_swarm.cli.operations.backup.extract.extract", extract := Mock(return_value=[])
    )
    assert main(["restore", "--stack", "prod", *words.split()], enter=False) == status
    assert (extract.called, "is locked by" in capsys.readouterr().err) == (not status, bool(status))


def test_every_command_that_says_so_has_a_make_target_that_is_a_shim():
    listed = subprocess.run(["make", "help"], cwd=ROOT, capture_output=True, text=True, check=True).stdout
    assert {name for name in COMMANDS if f"  make {name} " in listed} == {
        name for name, command in COMMANDS.items() if command.is_target
    }


@pytest.mark.parametrize("name", COMMANDS)
def test_every_command_has_help(capsys, name):
    with pytest.raises(SystemExit, match="0"):
        main([name, "--help"])
    assert capsys.readouterr().out.startswith(f"usage: galera-swarm {name} ")


EVERY_COMMAND = COMMANDS | command_line.OWN | sandbox.COMMANDS


@pytest.mark.parametrize("name", EVERY_COMMAND)
def test_help_breaks_no_word_at_80_columns(monkeypatch, name):
    monkeypatch.setenv("COLUMNS", "80")
    command = EVERY_COMMAND[name]
    shown = command.get_help(None)
    assert max(map(len, shown.splitlines())) <= 80
    written = " ".join([command.details, *(option.help for option in command.options)])
    usage = " ".join(usage_of(option) for option in command.options if option.required)
    assert {*written.split(), *usage.split()} <= set(shown.split())


def test_the_last_screen_of_the_overview_has_the_everyday_commands(monkeypatch, capsys):
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.chdir(ROOT)
    assert command_line.main(["--help"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert max(map(len, lines)) <= 80
    assert {"up", "preview", "status", "sql", "logs", "down"} <= {line[:20].strip() for line in lines[-23:]}
    for command in (COMMANDS | command_line.OWN).values():
        assert f"{command.name} {command.summary}" in " ".join(" ".join(lines).split())


def test_the_bootstrap_needs_only_the_standard_library():
    modules = ("workstation.bootstrap", "workstation.setup", "launcher.pin", "launcher.packing")
    code = "; ".join(f"import galera_swarm.{module}" for module in modules)
    subprocess.run([sys.executable, "-S", "-c", code], cwd=ROOT, check=True)


@pytest.mark.parametrize(
    ("typed", "local", "destroys", "agreed"),
    [
        ("galera-1\n", True, True, True),
        ("galera-1\n", False, True, False),
        ("galera-1\nprod\n", False, True, True),
        ("galera-1\n", False, False, True),
        ("prod\nprod\n", False, True, False),
    ],
)
def test_outside_the_sandbox_destroying_data_needs_the_stacks_name(
    monkeypatch, typed, local, destroys, agreed
):
    stdin = io.StringIO(typed)
    monkeypatch.setattr(stdin, "isatty", lambda: True)
    monkeypatch.setattr("sys.stdin", stdin)
    monkeypatch.setattr("galera_swarm.workstation.environment.is_local", lambda _stack: local)
    assert agrees(Namespace(yes=False, stack="prod"), "galera-1", "go on", destroys=destroys) is agreed


def test_without_a_terminal_such_a_command_needs_yes(monkeypatch):
    monkeypatch.setattr("sys.stdin", io.StringIO("galera-1\n"))
    assert agrees(Namespace(yes=True, stack="dev"), "galera-1", "go on")
    with pytest.raises(ToolError, match="--yes"):
        agrees(Namespace(yes=False, stack="dev"), "galera-1", "go on")


def test_etcd_restore_asks_before_it_stops_anything(monkeypatch):
    stdin = io.StringIO("no\n")
    monkeypatch.setattr(stdin, "isatty", lambda: True)
    monkeypatch.setattr("sys.stdin", stdin)
    monkeypatch.setattr("galera_swarm.cli.client.stack.DeployedStack.outputs", lambda _stack: {})
    monkeypatch.setattr("galera_swarm.cli.operations.etcd.cluster.members_of", nullcontext)
    monkeypatch.setattr(
        "galera_swarm.cli.operations.etcd.restore.restore", lambda *_: pytest.fail("it was restored")
    )
    assert main(["etcd-restore", "--stack", "prod"], enter=False) == 1


def test_the_reference_is_fresh():
    assert (ROOT / "docs/reference/commands.md").read_text() == reference.markdown(), "run make docs"
