"""Tests what the real make passes to a command, and what it refuses before the first command runs."""

import os
import subprocess
import sys

import pytest

from galera_swarm.cli.commands.tree import COMMANDS, parse
from galera_swarm.workstation.checkout import ROOT

#: Stands in for Python below make, and prints how the command tree reads the words that it was given.
FAKE_PYTHON = f"""#!/bin/sh
case $2 in check-make) exec {sys.executable} "$@" ;; esac
shift
exec {sys.executable} -c 'import sys; from galera_swarm.cli.commands.tree import parse
print(parse(sys.argv[1:])[1])' "$@"
"""
USERS_MAKEFILE = f"""include {ROOT}/Makefile
STACK = $(or $(STAGE),dev)
load: up
\t@echo loading $(FILE)
teardown: down
nested:
\t@$(MAKE) -s down
report-%:
\t@echo $*
"""
TARGETS = [name for name, command in COMMANDS.items() if command.is_target]


@pytest.fixture
def make(tmp_path):
    python = tmp_path / "python"
    python.write_text(FAKE_PYTHON)
    python.chmod(0o755)
    (tmp_path / "Makefile").write_text(USERS_MAKEFILE)

    def run(*words, **shell):
        environment = {"PATH": os.environ["PATH"], "PYTHONPATH": str(ROOT), **shell}
        command = ["make", *words, f"PYTHON={python}"]
        return subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
        )

    return run


@pytest.mark.parametrize(
    ("words", "shell", "expected"),
    [
        (["restore", "YES=1"], {}, "yes=True"),
        (["restore", "YES=0"], {}, "yes=False"),
        (["restore"], {"YES": "1"}, "yes=False"),
        (["restore"], {"TO": "a $b 'c'"}, "to=\"a $b 'c'\""),
        (["restore"], {"TABLE": "shop.t"}, "table=['shop.t']"),
        (["restore"], {"DATABASE": "shop"}, "database=['shop']"),
        (["restore"], {"INTO": "copy"}, "into='copy'"),
        (["restore"], {}, "table=None"),
        (["recopy"], {"TABLE": "shop.t"}, "table=['shop.t']"),
        (["recopy"], {"DIFFERING": "1"}, "differing=True"),
        (["patch"], {"SERVER": "node-2"}, "'node-2'"),
        (["restore", "TO=; false `x`"], {}, "to='; false `x`'"),
        (["down", "FORCE=0", "KEPT=no"], {}, "force=False, kept=False"),
        (["down", "FORCE=1", "KEPT=yes"], {}, "force=True, kept=True"),
        (["down"], {"FORCE": "1", "KEPT": "1", "YES": "1"}, "yes=False, force=False, kept=False"),
        (["discard"], {"FORCE": "galera-1"}, "force=''"),
        (["force-bootstrap", "FORCE=galera-2"], {}, "force='galera-2'"),
        (
            ["force-bootstrap", "MEMBER=galera-2", "YES=1"],
            {"FORCE": "a"},
            "member='galera-2', force='', yes=True",
        ),
        (
            ["etcd-restore", "FILE=my file", "STACK=prod"],
            {},
            "file=PosixPath('my file'), yes=False, stack='prod'",
        ),
    ],
)
def test_make_variables(make, words, shell, expected):
    assert expected in make(*words, **shell).stdout


@pytest.mark.parametrize("name", [name for name in TARGETS if name != "setup"])
def test_every_variable_reaches_its_command(make, name):
    words = [name, *(f"{variable}=1" for variable in COMMANDS[name].variables)]
    assert make(*words).stdout.strip() == str(parse(words)[1])


@pytest.mark.parametrize("name", TARGETS)
def test_every_target_refuses_an_unknown_variable(make, name):
    done = make(name, "STAK=prod")
    assert (done.returncode, done.stdout) == (2, "")
    assert "did you mean STACK?" in done.stderr


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("down DRY_RUN=1", "down does not take DRY_RUN"),
        ("down dry-run=1", "down does not take dry-run"),
        ("down stack=prod", "did you mean STACK?"),
        ("down name=prod", "down does not take name"),
        ("down check=1", "down does not take check"),
        ("down FILE=x", "down does not take FILE"),
        ("down STACK= YES=1", "set but empty"),
        ("down STACK=", "set but empty"),
        ("down prod", "there is no target prod"),
        ("down -s prod", "there is no target prod"),
        ("-k -j2 prod down", "there is no target prod"),
        ("down help", "cannot be combined"),
        ("patch dry-run", "did you mean DRY_RUN=?"),
        ("patch down DRY_RUN=1", "down does not take DRY_RUN"),
        ("up restore TO=", "up does not take TO"),
        ("backup restore TO=", "TO is set but empty"),
        ("teardown DRY_RUN=1", "down does not take DRY_RUN"),
        ("nested DRYRUN=1", "down does not take DRYRUN"),
    ],
)
def test_no_command_runs_if_a_word_would_be_ignored(make, line, problem):
    done = make(*line.split())
    assert (done.returncode, done.stdout) == (2, "")
    assert problem in done.stderr


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("up status YES=1 JSON=1", "json=True"),
        ("backup backup-copy TO=/srv/copy", "to='/srv/copy'"),
        ("up GALERA_SWARM_SILENT=gone https_proxy=x", "stack='dev'"),
        ("up STAGE=prod", "stack='prod'"),
        ("load FILE=dump.sql", "loading dump.sql"),
        ("up report-weekly", "weekly"),
        ("teardown TAG=7", "stack='dev'"),
        ("nested TAG=7 STACK=prod", "stack='prod'"),
    ],
)
def test_several_targets_and_the_users_own_rules_work(make, line, expected):
    done = make(*line.split())
    assert done.returncode == 0, done.stderr
    assert expected in done.stdout


def test_makes_default_stack_does_not_hide_pulumis_variable(make, tmp_path):
    (tmp_path / "Makefile").write_text(f"include {ROOT}/Makefile\nshow:\n\t@echo $(STACK)\n")
    done = make("down", PULUMI_STACK="prod")
    assert (done.returncode, done.stdout) == (2, "")
    assert "PULUMI_STACK" in done.stderr
    assert "stack='dev'" in make("down", "STACK=dev", PULUMI_STACK="prod").stdout
    assert "stack='dev'" in make("down").stdout
    assert make("show").stdout == "dev\n"
