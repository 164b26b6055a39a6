"""Tests what is wrong with a server, and which command ends it."""

from dataclasses import replace

import pytest

from galera_swarm.cli.client.server_faults import PATCHING_LABEL, Diagnosis, Remedy
from galera_swarm.cli.client.server_survey import Filesystem, Survey, stuck_tasks
from providers.swarm.docker_view import LocalSwarm
from tests.unit.cli.client.fake_surveys import HOSTS, OUTPUTS, STOPPED, node, surveys

PORT = "Bind for 0.0.0.0:3306 failed: port is already allocated"
FULL = [Filesystem(mount="/d", holds="data", free_kib=0, used_kib=10**7)]
AFTER_FULL_DISK = Survey(root="/d", local=LocalSwarm(state="error", error="failed to rejoin cluster"))


def first_is(state: str, node_id: str = "", **more) -> dict[str, Survey]:
    return surveys() | {"a": Survey(root="/d", local=LocalSwarm(state=state, node_id=node_id), **more)}


def remedies(seen, outputs=OUTPUTS) -> dict[str, Remedy]:
    return {fault.server: fault.remedy for fault in Diagnosis(outputs, seen).faults()}


@pytest.mark.parametrize(
    ("seen", "remedy"),
    [
        (surveys(), None),
        (surveys(state="unknown"), None),
        (surveys() | {"a": Survey()}, None),
        (first_is("inactive"), Remedy.UP),
        (first_is("inactive", disk="is not mounted"), Remedy.REJOIN),
        (first_is("error", filesystems=FULL), Remedy.SPACE),
        (first_is("pending"), Remedy.REJOIN),
        (first_is("active", "X", nodes=[node("x", labels={})]), Remedy.REJOIN),
        (surveys(node_id="X") | {"a": first_is("active", "X")["a"]}, Remedy.UP),
        (surveys(reachable=False) | {"a": first_is("active", "A", nodes=[node("a")])["a"]}, Remedy.REJOIN),
        (surveys(labels={}), Remedy.UP),
        (surveys(availability="drain", labels={PATCHING_LABEL: "yes"}), Remedy.PATCH),
        ({"a": STOPPED}, Remedy.BY_HAND),
        ({"a": AFTER_FULL_DISK}, Remedy.RESTART),
        ({"a": replace(AFTER_FULL_DISK, filesystems=FULL)}, Remedy.SPACE),
        (surveys() | {"a": AFTER_FULL_DISK}, Remedy.REJOIN),
    ],
)
def test_the_remedy(seen, remedy) -> None:
    assert remedies(seen) == ({"a": remedy} if remedy else {})


def test_rejoin_is_not_advised_where_it_would_refuse() -> None:
    assert remedies(surveys() | {"a": STOPPED, "b": STOPPED}) == dict.fromkeys("ab", Remedy.BY_HAND)
    one_member = OUTPUTS | {"access": {"hosts": [HOSTS[0], *(host | {"member": None} for host in HOSTS[1:])]}}
    assert remedies(surveys() | {"a": STOPPED}, one_member) == {"a": Remedy.BY_HAND}


@pytest.mark.parametrize(
    ("state", "errors", "remedy"),
    [
        ("Accepted about a minute ago", [""], Remedy.RESTART),
        ("Accepted 59 seconds ago", [""], None),
        ("Preparing 9 minutes ago", [""], None),
        ("Ready 1 second ago", ["", PORT, PORT], Remedy.RESTART),
        ("Failed 1 second ago", [PORT, PORT], Remedy.RESTART),
        ("Ready 1 second ago", ["", PORT, ""], None),
        ("Running 1 second ago", ["", PORT, PORT], None),
        ("Failed 1 second ago", ["bind: address already in use"] * 2, None),
        ("Failed 1 second ago", ["task: non-zero exit (1)"] * 2, None),
        ("Rejected 1 second ago", ["layer does not exist"] * 2, Remedy.RESET),
    ],
)
def test_which_tasks_are_the_servers_fault(state, errors, remedy) -> None:
    row = {"Name": "id.1", "Node": "A", "CurrentState": state, "DesiredState": "Running"}
    tasks = [*stuck_tasks([row | {"Error": error and f'"{error}"'} for error in errors], {"id": "galera-1"})]
    assert remedies(surveys(tasks)) == ({"a": remedy} if remedy else {})


def test_a_copied_swarm_directory_does_not_claim_another_servers_node() -> None:
    assert Diagnosis(OUTPUTS, first_is("active", "B")).nodes_of("a") == [node("a")]


def test_a_manager_whose_join_was_interrupted_is_known_by_its_address() -> None:
    seen = surveys(node_id="X", labels={}) | {"a": STOPPED}
    assert [node.node_id for node in Diagnosis(OUTPUTS, seen).nodes_of("a")] == ["X"]
