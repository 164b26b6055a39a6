"""Commands in a user's own Pulumi program use its directory, its Python and its backend."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from galera_swarm.cli.operations.lifecycle.down import refuse_other_providers
from galera_swarm.launcher import own_program
from galera_swarm.workstation.errors import ToolError
from tests.unit.launcher.repository import put

ROOT = Path(__file__).resolve().parents[3]
PROJECT = "name: shop\nruntime:\n  name: python\n  options:\n    virtualenv: {}  # ours\n"


@pytest.fixture
def program(tmp_path: Path) -> Path:
    """Provide a program that passes its server to `load`, and has its own package `tools`."""
    jump = {"address": "2001:db8::1", "port": 22, "user": "me"}
    login = {"address": "192.0.2.1", "port": 22, "user": "root", "jumpHost": jump}
    outputs = {"name": "db-1", "record": {"login": login, "privateIp": "10.1.0.1", "order": ["db-1"]}}
    server = {
        "urn": "a::b::c::db-1",
        "type": "pulumi-python:dynamic/existing:ExistingServer",
        "outputs": outputs,
    }
    files = {
        "Pulumi.yaml": PROJECT.format(sys.prefix),
        "Pulumi.prod.yaml": "config: {}\n",
        "__main__.py": "from galera_swarm import deploy\n",
        "tools/__init__.py": "",
        "state/.pulumi/stacks/shop/prod.json": json.dumps(
            {"checkpoint": {"latest": {"resources": [server]}}}
        ),
    }
    put(tmp_path, files)
    return tmp_path


def launch(program: Path, *words: str) -> subprocess.CompletedProcess[str]:
    variables = {"PATH": os.defpath, "PYTHONPATH": str(ROOT), "PULUMI_BACKEND_URL": f"file://{program}/state"}
    command = [sys.executable, "-m", "galera_swarm", *words]
    return subprocess.run(
        command, cwd=program / "tools", env=variables, capture_output=True, text=True, check=False
    )


def test_check_takes_the_servers_from_the_state_and_installs_nothing(program: Path) -> None:
    before = set(program.iterdir())
    done = launch(program, "check", "--stack", "prod")
    assert "stack prod is valid" in done.stdout, done.stderr
    assert set(program.iterdir()) == before


def test_even_the_stack_dev_uses_the_users_backend_and_plugins(program: Path) -> None:
    done = launch(program, "run", "sh", "-c", "echo $PULUMI_BACKEND_URL $PULUMI_HOME $(pwd)")
    assert done.stdout.split() == [f"file://{program}/state", str(program)], done.stderr


def test_the_version_in_the_programs_environment_runs_the_command(program: Path) -> None:
    put(program, {"Pulumi.yaml": PROJECT.format("my env")})
    assert "pulumi install" in launch(program, "status").stderr
    put(program, {"my env/bin/galera-swarm": "", "my env/bin/python": '#!/bin/sh\necho "fake python $*"\n'})
    (program / "my env/bin/python").chmod(0o755)
    assert launch(program, "status").stdout == f"fake python -Pm galera_swarm -C {program} status\n"


@pytest.mark.parametrize("file", ["__main__.py", ".galera-swarm/record.json", "tools/checkout.py"])
def test_other_projects_are_not_taken_for_such_a_program(program: Path, file: str) -> None:
    assert own_program.find(program / "tools") == program
    put(program, {file: "{}"})
    assert own_program.find(program / "tools") is None


def test_down_does_not_promise_to_keep_data_on_servers_that_it_may_delete() -> None:
    ours = [{"type": "docker:index/service:Service", "custom": True}, {"type": "galera-swarm:swarm:Service"}]
    refuse_other_providers("prod", ours)
    with pytest.raises(ToolError, match="resources of hcloud"):
        refuse_other_providers("prod", [*ours, {"type": "hcloud:index/server:Server", "custom": True}])
