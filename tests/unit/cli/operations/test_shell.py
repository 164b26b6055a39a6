"""`sql` and `logs`: what they send to a server. tests/e2e/test_story.py runs them against real members."""

import os
import re
import sys
import time

import pytest

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.commands.tree import parse
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.shell.logs import parse_since
from galera_swarm.cli.operations.shell.sql import run_sql
from galera_swarm.cli.operations.shell.ssh import run_ssh
from tests.unit.cli.operations.fake_galera import OUTPUTS, FakeServer, completed
from tests.unit.providers.ssh.fake_sshd import STARTED

SYNCED = "wsrep_local_state_comment=Synced\nwsrep_cluster_status=Primary\n"


@pytest.fixture
def fake_ssh(tmp_path, monkeypatch):
    """Return an `ssh` that records its arguments and its stdin, and answers the query of a member from a
    file.
    """
    program = tmp_path / "ssh"
    program.write_text(
        f"""#!/bin/bash
        cd {tmp_path}; {STARTED}
        case $* in *"bash -s'") echo "$*" >query; cat answer || exit 255; exit ;; esac
        printf %b "$*" >arguments; cat >stdin; exit 5"""
    )
    program.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    return tmp_path


def test_a_statement_is_in_no_argument_list(reach, fake_ssh):
    reach(None)
    (fake_ssh / "answer").write_text(SYNCED)
    statement = "ALTER USER a IDENTIFIED BY 'hunter2'"
    assert run_sql(OUTPUTS, statement=statement, member="", database="my db; x") == 5
    arguments = (fake_ssh / "arguments").read_text()
    assert "hunter2" not in arguments
    assert " '--database=my db; x'" in arguments
    assert (fake_ssh / "stdin").read_text() == f"{statement}\n"
    (shared,) = re.findall(r"-oControlPath=\S+", (fake_ssh / "query").read_text())
    assert shared in arguments, "one login serves both"


DUMP = """-- MySQL dump 10.13
{}
CREATE TABLE t (a TEXT) COLLATE {};
INSERT INTO t VALUES ('utf8mb4_0900_bin');
"""


@pytest.mark.parametrize(
    ("version", "collation"),
    [("11.8.6-MariaDB", "utf8mb4_nopad_bin"), (None, "utf8mb4_nopad_bin"), ("8.4.6-6", "utf8mb4_0900_bin")],
)
def test_a_mysql_dump_is_adapted_to_the_flavor(reach, fake_ssh, version, collation):
    reach(FakeServer(completed(SYNCED)))
    outputs = {**OUTPUTS, "database": {**OUTPUTS["database"], "version": version}}
    dump = DUMP.format("SET @@SESSION.SQL_LOG_BIN= 0;", "utf8mb4_0900_bin")
    run_sql(outputs, statement=dump, member="", database="")
    assert (fake_ssh / "stdin").read_text() == DUMP.format("", collation)


def test_another_script_is_not_adapted(reach, fake_ssh):
    reach(FakeServer(completed(SYNCED)))
    script = "SET @@SESSION.SQL_LOG_BIN= 0;\nUSE `mysql`;\nDROP TABLE IF EXISTS `user`;\n"
    run_sql(OUTPUTS, statement=script, member="", database="")
    assert (fake_ssh / "stdin").read_text() == script


@pytest.mark.parametrize(
    ("member", "answer", "problem"),
    [
        ("", "phase=parked", r"no member accepts queries \(galera-1: parked"),
        ("", "", "galera-1: its server does not answer: no SSH session"),
        ("x", SYNCED, "members are galera-1"),
    ],
)
def test_without_a_member_to_talk_to_nothing_is_sent(reach, fake_ssh, member, answer, problem):
    reach(None)
    if answer:
        (fake_ssh / "answer").write_text(answer)
    with pytest.raises(OperationError, match=problem):
        run_sql(OUTPUTS, statement="SELECT 1", member=member, database="")
    assert not (fake_ssh / "arguments").exists()


def test_a_dropped_connection_does_not_hide_the_writer(reach, fake_ssh):
    reach(FakeServer(completed(SYNCED)))
    assert run_sql(OUTPUTS, statement="SELECT 1", member="", database="") == 5


def test_the_shared_login_is_out_of_reach_of_ctrl_c(reach, fake_ssh):
    reach(None)
    (fake_ssh / "ssh").write_text(
        f"#!/bin/sh\n{STARTED}; {sys.executable} -c 'import os; print(os.getpgrp())'"
    )
    assert int(hosts(OUTPUTS)["db-1"].run("true", stdin="", timeout_seconds=60).stdout) != os.getpgrp()


def test_an_unknown_server_is_refused_with_the_known_ones():
    with pytest.raises(OperationError, match="no server db-9; its servers are db-1"):
        run_ssh(OUTPUTS, "db-9", [])


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        ("90s", 1_000_000 - 90),
        ("1h30m", 1_000_000 - 5400),
        ("99999d", 0),
        ("1970-01-02 00:00", 86400),
        ("1970-01-02T01:00:00+01:00", 86400),
    ],
)
def test_since(monkeypatch, text, seconds):
    monkeypatch.setattr(time, "time", lambda: 1_000_000)
    assert parse_since(text) == seconds


@pytest.mark.parametrize("text", ["10", "yesterday", "1h; reboot"])
def test_since_refuses_what_it_cannot_read(text):
    with pytest.raises(OperationError, match="neither a duration"):
        parse_since(text)


def test_output_options_reach_the_client(reach, fake_ssh):
    reach(None)
    (fake_ssh / "answer").write_text(SYNCED)
    _, options = parse(["sql", "-N", "-rBe", "SELECT 1"])
    run_sql(OUTPUTS, statement=options.execute, member="", database="", output=options.output)
    assert " --skip-column-names --raw --batch" in (fake_ssh / "arguments").read_text()
