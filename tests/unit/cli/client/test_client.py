"""The client of a deployed stack, on a fake `pulumi` program."""

import json
import subprocess
import sys

import pytest

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.members import Answer, is_writer, writer_of
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.workstation.checkout import PROJECT, ROOT
from galera_swarm.workstation.errors import ToolError
from tests.unit.cli.operations.fake_galera import answer_of

SYNCED = "wsrep_local_state_comment=Synced\nwsrep_cluster_status=Primary\n"
#: galera-2 joined first: the third and second fields of a UUID are the high bits of its time.
VIEW = (
    "view_now=7 00000009-0002-11f0-0000-000000000000/galera-1/a,"
    "ffffffff-0001-11f0-0000-000000000000/galera-2/b,"
    "00000001-0003-11f0-0000-000000000000/galera-3/c\n"
)


@pytest.fixture
def stack(tmp_path):
    def answering(stdout="", stderr=""):
        (tmp_path / "stdout").write_text(json.dumps(stdout))
        program = tmp_path / "pulumi"
        program.write_text(f"#!/bin/sh\n/bin/cat {tmp_path}/stdout; echo '{stderr}' >&2; [ -z '{stderr}' ]\n")
        program.chmod(0o755)
        return DeployedStack("dev", {"PATH": str(tmp_path)})

    return answering


def test_the_config_has_only_our_sections(stack):
    entries = {
        "galera-swarm:cloud": {"value": '{"endpoint": "x"}', "secret": True},
        "galera-swarm:host": {"value": ""},
        "docker:host": {"value": "ssh://somewhere"},
    }
    assert stack(entries).config() == {"cloud": {"endpoint": "x"}}


@pytest.mark.parametrize(
    ("stdout", "stderr", "problem"),
    [
        ({}, "", "nothing is deployed"),
        ({}, "error: no stack named dev found", "nothing is deployed"),
        ({}, "error: incorrect passphrase", "incorrect passphrase"),
    ],
)
def test_why_there_are_no_outputs(stack, stdout, stderr, problem):
    with pytest.raises(ToolError, match=problem):
        stack(stdout, stderr).outputs()


def test_a_missing_pulumi_names_the_setup(tmp_path):
    with pytest.raises(ToolError, match="galera-swarm setup"):
        DeployedStack("dev", {"PATH": str(tmp_path)}).config()


def test_outputs_of_the_first_release_name_one_member_for_each_server():
    first = {"hostname": "db-1", "address": "10.0.0.1", "hostKey": "t b", "member": "galera-1"}
    host = hosts({"access": {"keyFile": "gone", "hosts": [first]}})["db-1"]
    assert (host.login.address, host.login.host_key, host.members) == (
        "10.0.0.1",
        "t b",
        {"galera-1": "galera-1"},
    )
    with pytest.raises(ToolError, match=r"SSH key .*gone cannot be read"):
        host.target()


@pytest.mark.parametrize(
    ("answers", "writer"),
    [
        ([SYNCED, SYNCED, SYNCED], "galera-2"),
        ([SYNCED, SYNCED, SYNCED + "writer=yes"], "galera-3"),
        ([SYNCED, SYNCED.replace("Synced", "Donor/Desynced"), SYNCED], "galera-2"),
        ([SYNCED, SYNCED.replace("Primary", "non-Primary") + "writer=yes", SYNCED], "galera-1"),
        ([None, None, SYNCED], "galera-3"),
        (["phase=parked", None, "phase=joining"], None),
    ],
)
def test_the_writer(answers, writer):
    parsed = [Answer(failure="silent") if text is None else answer_of(VIEW + text) for text in answers]
    assert writer_of({f"galera-{n}": status for n, status in enumerate(parsed, 1)}) == writer


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        (SYNCED, False),
        (SYNCED + "writer=yes", True),
        (SYNCED.replace("Primary", "non-Primary") + "writer=yes", False),
    ],
)
def test_one_answer_can_identify_the_writer(answer, expected):
    assert is_writer(answer_of(VIEW + answer)) == expected


def test_outputs_are_read_from_a_state_file_as_pulumi_prints_them(stack, tmp_path):
    secret = {"4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270", "ciphertext": "v1:x"}
    root = {"type": "pulumi:pulumi:Stack", "outputs": {"password": secret, "users": [{"a": secret, "b": 2}]}}
    file = tmp_path / ".pulumi" / "stacks" / PROJECT / "dev.json"
    file.parent.mkdir(parents=True)
    file.write_text(json.dumps({"checkpoint": {"latest": {"resources": [root]}}}))
    environment = {**stack({"from": "pulumi"}).environment, "PULUMI_BACKEND_URL": f"file://{tmp_path}"}
    deployed = DeployedStack("dev", environment)
    assert deployed.all_outputs() == {"password": "[secret]", "users": [{"a": "[secret]", "b": 2}]}
    assert deployed.all_outputs(show_secrets=True) == {"from": "pulumi"}
    assert DeployedStack("other", environment).all_outputs() == {"from": "pulumi"}
    moved = environment | {"PULUMI_BACKEND_URL": f"file://{tmp_path}?prefix=team/"}
    assert DeployedStack("dev", moved).all_outputs() == {"from": "pulumi"}
    file.write_text("{")
    assert deployed.all_outputs() == {"from": "pulumi"}


@pytest.mark.parametrize("commands", ["shell import logs, sql, ssh", "lifecycle.up import preview"])
def test_the_quick_commands_load_neither_pulumi_nor_the_settings(commands):
    code = f"import sys; from galera_swarm.cli.operations.{commands}; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], cwd=ROOT, text=True).split()
    assert {"pulumi", "galera_swarm.settings", "paramiko"} & set(loaded) == set()
