"""Requests to a member's supervisor, its replies, and how a failure is reported."""

import json
from pathlib import Path

import pytest

from galera_swarm.cli.client.consistency import Incident
from galera_swarm.cli.client.members import answer_in, query
from providers.containers import NOT_RUNNING
from providers.members.older import reply_in
from providers.members.requests import Reply, ask, failure_of
from providers.ssh import Completed
from tests.unit.cli.operations.fake_galera import FakeServer, completed, replied
from tests.unit.providers.members.fake_container import FakeContainer

INCIDENT = {"time": 5, "is_new": True, "data": "kept", "position": "u:7", "votes": "", "statement": "DROP t"}
STATUS = {
    "answer": {"member": "galera-1", "epoch": "aa"},
    "facts": {"wsrep_cluster_status": "Primary", "wsrep_local_state_comment": "Synced"},
    "incidents": [INCIDENT],
}
WITH_TABLES = {**STATUS, "tables": [["key", 2, "a.e=f", "-"]], "ddl": [7, "ALTER TABLE t FORCE"]}
PRINTED_BY_OLDER_MEMBER = (
    "answer member=galera-1 epoch=aa\n\nfinding=voted-out\t5\tnew\tkept\tu:7\t-\tDROP t\nfinding=other\t1\n"
    "wsrep_cluster_status=Primary\nwsrep_local_state_comment=Synced\n"
    "ddl=7\tALTER TABLE t FORCE\ntable=key\t2\ta.e=f\t-\n"
)


def asked(root: Path, client: str, **arguments: object) -> Reply:
    """client: the body of the member's `ask`."""
    container = FakeContainer(root)
    container.fake("ask", client, "program")
    return ask(container, "galera-1", "promote", seconds=30, **arguments)


@pytest.mark.parametrize("password", ["", "-n", 'it\'s "$(exit 3)" `id` \\n\\', "two\nlines, é"])
def test_a_request_arrives_unchanged_as_one_line(tmp_path: Path, password: str) -> None:
    reply = asked(tmp_path, 'read -r line; printf "%s\\n" "$line"', root_password=password)
    assert reply == Reply(content={"request": "promote", "root_password": password})


@pytest.mark.parametrize(
    ("client", "failure", "status"),
    [
        ("""echo '{"error": "it is parked"}'""", "it is parked", 0),
        ("cat >/dev/null", "its supervisor did not reply", 0),
        ("""printf '{"outcome": "is'""", "its supervisor did not reply", 0),
        ("echo 'Connection refused' >&2; exit 1", "Connection refused", 1),
    ],
    ids=["refused", "empty", "cut off", "not listening"],
)
def test_a_request_that_is_not_carried_out(tmp_path: Path, client: str, failure: str, status: int) -> None:
    reply = asked(tmp_path, client)
    assert (reply.failure, reply.exit_status) == (failure, status)
    assert reply.is_silent == (failure != "it is parked")


def test_a_status_becomes_an_answer() -> None:
    server = FakeServer(replied(**WITH_TABLES))
    answer = query(server, "galera-1", with_tables=True)
    assert server.requests == [{"request": "status", "with_tables": True}]
    assert (answer.state, answer.serves, answer.notes["epoch"]) == ("Synced", True, "aa")
    assert (answer.tables, answer.ddl) == ((("key", 2, "a.e=f", "-"),), (7, "ALTER TABLE t FORCE"))
    assert answer.findings.incidents == (Incident(**INCIDENT),)


@pytest.mark.parametrize("more", [{}, {"tables": [], "ddl": None}])
def test_a_status_may_lack_tables_and_ddl(more: dict[str, object]) -> None:
    answer = answer_in(STATUS | more)
    assert (answer.tables, answer.ddl) == ((), None)


def test_an_older_members_lines_become_the_same_reply() -> None:
    assert json.loads(json.dumps(reply_in("status", PRINTED_BY_OLDER_MEMBER))) == WITH_TABLES


@pytest.mark.parametrize(
    ("done", "is_running", "timed_out"),
    [
        (completed("", NOT_RUNNING, "no container"), False, False),
        (completed("JSON\n", 124), True, True),
        (completed("JSON\n"), True, False),
    ],
    ids=["stopped", "hangs", "empty"],
)
def test_a_query_without_a_reply(done: Completed, is_running: bool, timed_out: bool) -> None:
    answer = query(FakeServer(done), "galera-1")
    assert answer.failure
    assert (answer.serves, answer.is_running, answer.timed_out) == (False, is_running, timed_out)


@pytest.mark.parametrize("status", [124, 137])
def test_a_timeout_is_named_instead_of_the_unfinished_output(status: int) -> None:
    done = Completed(exit_status=status, stdout="GRANT USAGE IDENTIFIED BY PASSWORD '*3E21'", stderr="")
    assert failure_of(done) == f"it timed out or was killed (exit status {status})"
