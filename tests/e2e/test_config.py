"""`galera-swarm config` and `check` with the real Pulumi. No stack is deployed."""

import codecs
import subprocess
import sys

import pytest

from galera_swarm.cli.operations.deploy.stack_config import DIRECTORY
from galera_swarm.settings import stack_file
from tests.e2e.stack import ROOT

pytestmark = pytest.mark.e2e

NAME = "test-config"


@pytest.fixture
def file():
    """Yield the dev stack's file, as a Windows editor saves it."""
    path = ROOT / f"Pulumi.{NAME}.yaml"
    path.write_text((ROOT / "Pulumi.dev.yaml").read_text(), "utf-8-sig", newline="\r\n")
    yield path
    path.unlink()
    (DIRECTORY / path.name).unlink(missing_ok=True)


def run(*words, stdin=""):
    command = [sys.executable, "-m", "galera_swarm", *words, "--stack", NAME]
    return subprocess.run(command, cwd=ROOT, input=stdin, capture_output=True, text=True, check=False)


def test_values_get_their_type_and_the_file_keeps_its_form(file):
    comment = file.read_text("utf-8-sig").splitlines()[0]
    my_cnf = "[mariadb]\nmax_connections = 77\n"
    for key, value in {
        "servers.count": "5",
        "servers.disks": "[25]",
        "database.users[0].name": "123",
        "database.myCnf": my_cnf,
        "backup.enabled": "true",
    }.items():
        assert run("config", "set", key, value).returncode == 0
    config = stack_file.read(file)
    assert (config["servers"]["count"], config["servers"]["disks"]) == (5, [25])
    assert (config["database"]["users"][0]["name"], config["database"]["myCnf"]) == ("123", my_cnf)
    assert config["backup"] == {"enabled": True}
    assert file.read_bytes().startswith(codecs.BOM_UTF8 + comment.encode() + b"\r\n")
    assert b"encryptionsalt" not in file.read_bytes()
    assert run("config", "get", "servers.count").stdout == "5\n"
    assert run("config", "get", "database.port").stdout == "3306\n"


def test_a_password_is_encrypted_even_without_the_option(file):
    assert run("config", "set", "database.rootPassword", stdin="correct horse\n").returncode == 0
    assert run("config", "set", "cloud.apiKey", "sandbox-key", "--secret").returncode == 0
    assert b"correct horse" not in file.read_bytes()
    assert run("config", "get", "database.rootPassword").stdout == "[secret]\n"
    assert run("config", "get", "database.rootPassword", "--secret").stdout == "correct horse\n"
    assert run("check").returncode == 0


@pytest.mark.parametrize(
    ("key", "value", "problem"),
    [
        ("servers.cuont", "5", "did you mean servers.count?"),
        ("servers.count", "five", "must be a whole number"),
        ("servers.count", "3000", "from 1 to 100"),
        ("servers.disks", "25", "must be a list"),
    ],
)
def test_a_bad_value_changes_nothing(file, key, value, problem):
    before = file.read_bytes()
    done = run("config", "set", key, value)
    assert (done.returncode, file.read_bytes()) == (1, before)
    assert problem in done.stderr


def test_check_names_a_problem_and_fails(file):
    assert run("config", "set", "network.subnet", "172.16.150.0/24").returncode == 0
    done = run("check")
    assert done.returncode == 1
    assert "overlaps swarm.addressPool" in done.stderr
