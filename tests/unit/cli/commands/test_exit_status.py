"""Exit status 0 means that a command did all of its work.

Two tests also cover commands that are added later: none succeeds while no server answers, and none prints a
warning that has not been judged here. Neither can find a part that is skipped in silence.
"""

import ast
import json
import re
from contextlib import nullcontext
from unittest.mock import Mock

import pytest

from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.commands.command import Command
from galera_swarm.cli.commands.main import main
from galera_swarm.cli.commands.tree import COMMANDS
from galera_swarm.cli.operations.backup import archiving
from galera_swarm.cli.operations.backup.agents import Agent
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.monitoring import top_queries
from galera_swarm.workstation.checkout import SOURCE
from galera_swarm.workstation.errors import PartlyDoneError, ToolError
from providers import patience
from providers.ssh import Login, Target, UnreachableError, connect
from tests.unit.cli.operations.fake_agents import PLANNED, answer_with
from tests.unit.providers.galera.fake_server import FakeClock

NUMBERS = (1, 2, 3)
AGENTS = [{"member": f"galera-{n}", "server": f"db-{n}", "service": f"agent-{n}"} for n in NUMBERS]
LOGIN = {"address": "127.0.0.1", "hostKey": "ssh-ed25519 AAAA"}
OUTPUTS = {
    "access": {"hosts": [{"hostname": f"db-{n}", "member": f"galera-{n}", **LOGIN} for n in NUMBERS]},
    "servers": [
        {"hostname": f"db-{n}", "id": n, "publicIp": "", "privateIp": "", "datacenter": ""} for n in NUMBERS
    ],
    "swarm": {"managers": ["db-1", "db-2", "db-3"], "workers": []},
    "database": {
        "clusterName": "galera",
        "clusterUuid": "",
        "endpoints": [{"member": f"galera-{n}", "host": "127.0.0.1", "port": 3306} for n in NUMBERS],
    },
    "databaseRootPassword": "a password",
    "backup": {"agents": AGENTS, "kind": "directory", "place": "db-3:/backups"},
    "replication": {"agents": AGENTS, "source": ["old"], "port": 3306},
    "monitoring": {"server": "db-1", "alerts": ""},
    "etcd": {"members": [{"name": f"etcd-{n}", "server": f"db-{n}"} for n in NUMBERS]},
}
#: What a command needs in order to get as far as the servers.
ARGUMENTS = {
    "sql": ["-e", "SELECT 1"],
    "ssh": ["db-1", "true"],
    "logs": ["galera-1"],
    "resync": ["--member", "galera-1"],
    "rejoin": ["--server", "db-1"],
    "backup-copy": ["--to", "/copy"],
}
#: These run Pulumi or start from the stack file, and have tests with other fakes. `watch` never ends.
NOT_ON_OUTPUTS = {"up", "preview", "refresh", "down", "rotate-key", "rotate-authority"}
NOT_ON_OUTPUTS |= {"recover-state", "doctor", "watch"}
#: Each function that prints a warning, and why the warning alone is no reason for another exit status.
WARNINGS = {
    "backups._list": "the list of backups is complete, and is needed while the cluster is down",
    "listing.unreplicated": "a caution that accompanies the list or the confirmation",
    "target.read_plan": "a caution before the confirmation; the restore reaches its target or fails",
    "events.RunEvents": "Pulumi's own warnings",
    "run._create": "about the leftovers of an earlier drill",
    "down._destroy": "a caution before the confirmation",
    "other_services.name_other_services": "a caution before the confirmation",
    "exclusive._finish": "an error follows",
    "exclusive._refuse_without_access": "the lock is a safeguard, and lost servers must block nothing",
    "up._repair": "the end of the run reports what is still not repaired",
    "up.refresh": "a caution about the next `up`; the user has been read",
    "events.": "a pattern that finds unread resources, for which `refresh` raises PartlyDoneError",
    "during_up.main": "a missing silence only lets alerts through",
    "planned_work.planned_work": "a missing silence only lets alerts through",
    "recover._apply": "PartlyDoneError follows, or the user's own stack file is newer than the copy",
    "sql._warn_of_variables": "the statements have run as written",
    "compose_warnings.check_compose_files": "a caution before Docker deploys the file unchanged",
    "store._warn": "at least one server has the state's copy, and the next `up` stores it again",
}


@pytest.fixture
def fake_ssh(monkeypatch, tmp_path):
    """Fake a deployed stack whose servers all refuse SSH.

    Return the fake `ssh`; its attempts leave `tried`.
    """

    def refuse(*_):
        (tmp_path / "tried").touch()
        message = "no route"
        raise UnreachableError(message)

    programs = {"ssh": "touch tried; exit 255", "restic": "exit 1", "pulumi": "exit 0", "docker": "exit 0"}
    for name, script in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\ncd {tmp_path}; {script}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    monkeypatch.setenv("RESTIC_PASSWORD", "of the copy")
    monkeypatch.setattr(f"{connect.__module__}._log_in", refuse)
    monkeypatch.setattr(Login, "target", lambda *_: Target(host="127.0.0.1", private_key="key"))
    monkeypatch.setattr(Host, "openssh", lambda host, words, **_: nullcontext(["ssh", host.name, words]))
    monkeypatch.setattr(DeployedStack, "all_outputs", lambda *_, **__: OUTPUTS)
    monkeypatch.setattr(DeployedStack, "_json", lambda *_: {})
    monkeypatch.setattr(EngineStack, "open", Mock())
    monkeypatch.setattr(
        "galera_swarm.cli.operations.lifecycle.exclusive.locked", lambda *_: nullcontext(Mock())
    )
    monkeypatch.setattr("galera_swarm.cli.operations.bug_report.archive._status", lambda _: "")
    monkeypatch.setattr(patience, "time", FakeClock().module())
    monkeypatch.setattr("galera_swarm.cli.operations.patch.swarm.LEADER_SECONDS", 0)
    monkeypatch.setattr(archiving, "_PAUSE_SECONDS", 0)
    return tmp_path / "ssh"


def test_an_unexpected_error_is_named_and_its_traceback_is_in_a_private_file(monkeypatch, capsys, tmp_path):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    broken = Command(name="backup", summary="", run=lambda _: int("Good morning"), uses_ssh=False)
    monkeypatch.setitem(COMMANDS, "backup", broken)
    assert main(["backup"], enter=False) == 1
    (log,) = tmp_path.glob("*.log")
    assert capsys.readouterr().err == (
        "galera-swarm backup: unexpected ValueError: invalid literal for int() with base 10: 'Good morning'\n"
        f"  details for a bug report: {log}\n"
    )
    assert log.read_text().startswith("Traceback")
    assert log.stat().st_mode & 0o077 == 0


@pytest.mark.parametrize(
    ("error", "status", "text"),
    [
        (OperationError("no answer"), 1, "no answer\n"),
        (
            PartlyDoneError("a is stored", ["b is not", "c is not"], "try again"),
            5,
            "only partly done: a is stored, but:\n  - b is not\n  - c is not\n  to fix it:  try again\n",
        ),
    ],
)
def test_partly_done_has_its_own_status_and_names_the_missing_parts(monkeypatch, capsys, error, status, text):
    def run(_options):
        raise error

    monkeypatch.setitem(COMMANDS, "backup", Command(name="backup", summary="", run=run, uses_ssh=False))
    assert main(["backup"], enter=False) == status
    assert capsys.readouterr() == ("", f"galera-swarm backup: {text}")


@pytest.mark.parametrize(
    "name", [n for n, command in COMMANDS.items() if command.uses_ssh and n not in NOT_ON_OUTPUTS]
)
def test_no_command_succeeds_while_no_server_answers(fake_ssh, name):
    yes = [option.opts[0] for option in COMMANDS[name].options if "--yes" in option.opts]
    assert main([name, *yes, *ARGUMENTS.get(name, [])], enter=False) != 0
    assert fake_ssh.with_name("tried").exists(), "it failed too early: extend OUTPUTS or ARGUMENTS"


def test_every_warning_has_a_reason_not_to_change_the_exit_status():
    found = {
        f"{path.stem}.{getattr(definition, 'name', '')}"
        for package in ("commands", "operations")
        for path in (SOURCE / "galera_swarm" / "cli" / package).rglob("*.py")
        if "warning:" in path.read_text().lower()
        for definition in ast.parse(path.read_text()).body
        for node in ast.walk(definition)
        if isinstance(node, ast.Constant) and re.match(r"(?i)\W*warning:", str(node.value))
    }
    assert found
    assert found <= WARNINGS.keys(), "if a part of the work is missing, raise PartlyDoneError instead"


@pytest.mark.parametrize(
    ("line", "output", "delay", "missing"),
    [
        ("backup", "stored", 0, ""),
        ("backup", "LEFT OUT: the checksums", 0, "the checksums"),
        ("verify-backup", "passed", 0, ""),
        ("verify-backup", "LEFT OUT: a window", 0, "a window"),
        ("restore --database a --into b", "complete", 0, ""),
        ("restore --database a --into b", "LEFT OUT: view v", 0, "left out: view v"),
        ("restore --database a --into b", "complete", 1, "any writes after"),
        ("backups --find DROP", "searched", 0, ""),
        ("backups --find DROP", "searched", 1, "any writes after"),
    ],
)
@pytest.mark.usefixtures("fake_ssh")
def test_what_a_job_or_the_archive_lacks_is_named(monkeypatch, capsys, line, output, delay, missing):
    end = 1798000600
    windows = f"bbbb2222\t1\tgalera-3\t9\t1-1-72\t11.8.9\t{end}\t{end}\t0\t-\t0"
    answers = {"turn": "galera-3", "plan": PLANNED, "windows": windows}

    def fake_agent(_agent, verb, name, *_):
        return answer_with(f"0\ngalera-swarm: {output}\n" if verb == "look" else answers.get(name, ""))

    monkeypatch.setattr(Agent, "_do", fake_agent)
    monkeypatch.setattr(archiving, "_now", lambda _: end + delay)
    assert main(line.split(), enter=False) == (5 if missing else 0)
    assert (f"\n  - {missing}" in capsys.readouterr().err) == bool(missing)


@pytest.mark.usefixtures("fake_ssh")
def test_top_queries_lists_the_other_members_queries(monkeypatch, capsys):
    counts = {("shop", "digest", "SELECT ?"): (1, 1, 1)}
    monkeypatch.setattr(
        top_queries, "_read", lambda query, *_: "down" if query.name == "galera-2" else counts
    )
    assert main(["top-queries", "--json"], enter=False) == 5
    output, errors = capsys.readouterr()
    assert json.loads(output)["queries"][0]["calls"] == 2
    assert "- galera-2 is left out: down" in errors


def test_a_report_is_written_without_the_servers(fake_ssh, capsys):
    assert main(["report", "--file", "report.tar.gz"], enter=False) == 5
    assert fake_ssh.with_name("report.tar.gz").exists()
    assert "- db-2 is unreachable" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("name", "down", "failing", "status"),
    [("web", "-", "-", 0), ("web", "db-2", "-", 5), ("galera-1", "-", "ps", 1), ("galera-1", "-", "logs", 1)],
)
def test_logs_that_cannot_be_read_are_no_success(fake_ssh, monkeypatch, name, down, failing, status):
    monkeypatch.setattr(
        "galera_swarm.cli.operations.shell.logs._WITH_SESSION", ""
    )  # it would kill the test's process group
    docker = f'docker() {{ [ "$1" != {failing} ] && echo web; }}'
    fake_ssh.write_text(f'#!/bin/sh\n[ "$1" != {down} ] || exit 255\n{docker}\neval "$2"\n')
    assert main(["logs", name], enter=False) == status


@pytest.mark.parametrize(("backend", "status"), [("s3://states", 5), ("file:///states", 0)])
def test_check_needs_the_state_unless_the_stack_is_known_to_be_new(monkeypatch, backend, status):
    engine = Mock(environment={"PULUMI_BACKEND_URL": backend}, state=Mock(side_effect=ToolError("denied")))
    monkeypatch.setattr(EngineStack, "open", lambda _: engine)
    assert main(["check", "--stack", "dev"], enter=False) == status
