"""Nodes leave gracefully, one at a time, and never at the cost of a quorum."""

from functools import partial

import pytest

from providers.swarm import SwarmError
from providers.swarm.leaving import dissolve
from tests.unit.providers.swarm.fake_swarm import FakeCloud, FakeServer, FakeService, FakeSwarm
from tests.unit.providers.swarm.nodes import leave, props


def changes_made(cloud: FakeCloud) -> list[str]:
    """Return the changing commands in order, abbreviated, each with its server's number."""
    words = ("node update", "swarm leave", "node rm", "lock")
    steps = []
    for host, command in cloud.log:
        if any(word in command for word in words):
            plain = command.replace("docker ", "").split(" || ")[0].split(" node")[0]
            steps.append(f"{host.rsplit('.', 1)[1]}: {plain.replace('node update --', '').strip()}")
    return steps


def test_the_order_of_leaving(cloud: FakeCloud) -> None:
    swarm, servers = cloud.made(managers=3)
    swarm.nodes[servers[2].node_id].tasks = {"web.1": "gone"}
    gone = servers[2].node_id
    leave(servers[2], servers)
    assert gone not in swarm.nodes
    assert servers[2].state == "inactive"
    assert changes_made(cloud) == [
        "1: lock",
        "2: lock",
        "1: availability drain",
        "1: role worker",
        "3: swarm leave",
        "1: node rm --force",
        "2: unlock",
        "1: unlock",
    ]


def test_a_node_that_has_left_is_removed_without_waiting_until_it_is_down(cloud: FakeCloud) -> None:
    _, servers = cloud.made(managers=3)
    leave(servers[2], servers)
    assert cloud.now < 5.0


def test_a_long_shutdown_ends_before_the_server_leaves(cloud: FakeCloud, monkeypatch) -> None:
    monkeypatch.setenv("GALERA_SWARM_SILENT", "gone")  # as in every destroy
    _, servers = cloud.made(managers=3)
    servers[-1].flushes_until = 3600
    leave(servers[-1], servers)
    assert 3600 <= cloud.now < 3610
    assert servers[-1].state == "inactive"


def test_a_long_shutdown_ends_before_the_swarm_is_dissolved(cloud: FakeCloud, monkeypatch) -> None:
    monkeypatch.setenv("GALERA_SWARM_SILENT", "gone")
    swarm, (server,) = cloud.made(managers=1)
    server.flushes_until = 3600
    dissolve(props(server, [server])["ssh"], swarm.swarm_id)
    assert 3600 <= cloud.now < 3610
    assert server.state == "inactive"


@pytest.mark.parametrize(
    ("member", "seconds"),
    [
        ({"flushes_until": 3600, "hangs_from": 300}, 420),
        ({"is_silent_until": 30}, 30),
        ({"is_silent_until": 3600}, 120),
    ],
    ids=["hung shutdown", "silent for a while", "silent"],
)
def test_a_member_without_progress_is_awaited_for_two_minutes(cloud: FakeCloud, member, seconds) -> None:
    swarm, (server,) = cloud.made(managers=1)
    vars(server).update(member)
    dissolve(props(server, [server])["ssh"], swarm.swarm_id)
    assert seconds <= cloud.now < seconds + 10


def test_a_server_stays_while_a_peer_does_not_tell_whether_it_waits(cloud: FakeCloud) -> None:
    swarm, servers = cloud.made(managers=3, workers=1)
    servers[2].is_silent_until = 3600
    with pytest.raises(SwarmError, match=r"db4 is kept, .* does not tell"):
        leave(servers[3], servers[:3])
    assert swarm.nodes[servers[3].node_id].availability == "active"


def test_a_shutdown_that_the_drain_begins_is_awaited_too(cloud: FakeCloud, monkeypatch) -> None:
    _, servers = cloud.made(managers=3)
    monkeypatch.setattr(
        "providers.swarm.leaving._drain", lambda *_: setattr(servers[2], "flushes_until", 600)
    )
    leave(servers[2], servers)
    assert 600 <= cloud.now < 610


def test_a_stuck_task_is_awaited_and_then_reported(
    cloud: FakeCloud, capsys: pytest.CaptureFixture[str]
) -> None:
    swarm, servers = cloud.made(managers=3)
    swarm.nodes[servers[2].node_id].tasks = {"web.1": "Stuck"}
    leave(servers[2], servers, drain_timeout_seconds=30.0)
    assert 30.0 < cloud.now < 40.0
    assert "web.1 did not stop on db3 within 30 s" in capsys.readouterr().err
    assert len(swarm.nodes) == 2


def test_all_leave_until_the_last_one_dissolves_the_swarm(cloud: FakeCloud) -> None:
    swarm, servers = cloud.made(managers=3, workers=1)
    for server in (servers[3], *servers[:3]):
        leave(server, servers[:3])
    assert [server.state for server in servers] == ["inactive"] * 4
    assert cloud.commands("node rm") != []
    assert len(swarm.nodes) == 1
    assert cloud.now < 20.0


def test_the_lock_moves_on_when_its_server_has_left(cloud: FakeCloud) -> None:
    _, servers = cloud.made(managers=3)
    leave(servers[0], servers)
    cloud.log.clear()
    leave(servers[1], servers)
    assert changes_made(cloud)[0] == "2: lock"


def test_whoever_arrives_after_a_demotion_waits_for_its_end(cloud: FakeCloud) -> None:
    _, servers = cloud.made(managers=3)
    leave(servers[0], servers)
    steps = changes_made(cloud)
    cloud.log.clear()
    leave(servers[1], servers)
    lock = changes_made(cloud)[0]
    assert steps.index(lock) < steps.index("2: role worker")
    assert steps.index(lock.replace("lock", "unlock")) > steps.index("2: node rm --force")


def test_a_dead_server_is_taken_out_from_outside(
    cloud: FakeCloud, capsys: pytest.CaptureFixture[str]
) -> None:
    swarm, servers = cloud.made(managers=3)
    gone = servers[2].node_id
    cloud.die(servers[2])
    leave(servers[2], servers)
    assert gone not in swarm.nodes
    assert "is removed by force" in capsys.readouterr().err


def test_a_replaced_server_is_left_alone(cloud: FakeCloud) -> None:
    swarm, servers = cloud.made(managers=3)
    old = servers[2].node_id
    swarm.nodes[old].state = "down"
    cloud.member(servers[2], swarm, "manager", "db3")
    leave(servers[2], servers, node_id=old)
    assert old not in swarm.nodes
    assert servers[2].is_manager


def test_a_node_that_is_gone_already_is_fine(cloud: FakeCloud) -> None:
    swarm, servers = cloud.made(managers=3)
    leave(servers[2], servers, node_id="nobody")
    assert len(swarm.nodes) == 3
    assert servers[2].state == "active"


def test_a_server_that_never_joined_is_fine(cloud: FakeCloud) -> None:
    _, servers = cloud.made(managers=3)
    leave(cloud.server(9), servers, node_id="nobody")


def test_the_swarms_quorum_is_kept(cloud: FakeCloud) -> None:
    swarm, servers = cloud.made(managers=3)
    cloud.die(servers[1])
    with pytest.raises(SwarmError, match="db3 cannot leave the swarm: the managers db2"):
        leave(servers[2], servers)
    assert len(swarm.nodes) == 3
    assert swarm.nodes[servers[2].node_id].availability == "active"


def with_three_members(cloud: FakeCloud, running: set[int], dead: set[int]):
    """Give the workers db2 to db4 a member each. Docker also counts tasks on dead nodes."""
    swarm, servers = cloud.made(managers=1, workers=3)
    with_members(swarm, servers, carriers={2, 3, 4}, running=running)
    for number in dead:
        cloud.die(servers[number - 1])
    cloud.sleep(20.0)
    return swarm, servers


@pytest.mark.parametrize(
    ("running", "dead"),
    [({2, 3, 4}, set()), ({2, 3}, set()), ({2}, set()), ({2, 3, 4}, {4}), ({2, 3, 4}, {3, 4})],
)
def test_a_server_leaves_if_that_costs_no_quorum(cloud: FakeCloud, running: set[int], dead: set[int]) -> None:
    swarm, servers = with_three_members(cloud, running, dead)
    leave(servers[3], servers[:1])
    assert len(swarm.nodes) == 3


@pytest.mark.parametrize(
    ("running", "dead", "down"),
    [
        ({2, 4}, set(), "1 of 1 galera-3"),
        ({4}, set(), "1 of 1 galera-2, 1 of 1 galera-3"),
        ({2, 3, 4}, {3}, "1 of 1 galera-3"),
        ({2, 3, 4}, {2, 3}, "1 of 1 galera-2, 1 of 1 galera-3"),
    ],
)
def test_the_cluster_on_it_keeps_its_quorum(
    cloud: FakeCloud, running: set[int], dead: set[int], down: str
) -> None:
    swarm, servers = with_three_members(cloud, running, dead)
    with pytest.raises(SwarmError, match=rf"galera-4, and with {down} already down, .*cluster galera"):
        leave(servers[3], servers[:1])
    assert swarm.nodes[servers[3].node_id].availability == "active"


def test_the_member_of_a_dead_manager_is_missed_before_its_node_is_down(cloud: FakeCloud) -> None:
    swarm, servers = cloud.made(managers=3, workers=1)
    with_members(swarm, servers, carriers={2, 3, 4}, running={2, 3, 4})
    cloud.die(servers[2])
    with pytest.raises(SwarmError, match="with 1 of 1 galera-3 already down"):
        leave(servers[3], servers[:2])


@pytest.mark.parametrize("code", ["no-quorum", "member-unreachable"])
@pytest.mark.parametrize("leaderless", [False, True])
def test_a_removed_members_server_stays_while_the_others_wait(cloud: FakeCloud, code, leaderless) -> None:
    swarm, servers = cloud.made(managers=3, workers=1)
    for manager in servers[:3]:
        manager.leaderless = leaderless
    servers[2].reason = f"galera-4 did not answer [v1 {code}]"
    with pytest.raises(SwarmError, match=r"db4 is kept, .*galera-4 did not answer"):
        leave(servers[3], servers[:3])
    assert swarm.nodes[servers[3].node_id].availability == "active"
    servers[2].reason = "Joining [v1 joining]"
    leave(servers[3], servers[:3])
    assert servers[3].node is None
    assert len(swarm.nodes) == (4 if leaderless else 3)  # only a leader can remove the node's record


def with_members(swarm: FakeSwarm, servers: list[FakeServer], carriers: set[int], running: set[int]) -> None:
    for number in carriers:
        swarm.services[f"galera-{number}"] = FakeService()
        if number in running:
            swarm.nodes[servers[number - 1].node_id].tasks = {f"galera-{number}.1": "gone"}


def with_equal_members(cloud: FakeCloud, dead: set[int]):
    swarm, servers = cloud.made(managers=1, workers=3)
    swarm.services = {"galera": FakeService(wanted=3)}
    for slot, server in enumerate(servers[1:], start=1):
        swarm.nodes[server.node_id].tasks = {f"galera.{slot}": "gone"}
    for number in dead:
        cloud.die(servers[number - 1])
    cloud.sleep(20.0)
    return swarm, servers


def test_equal_members_of_one_service_keep_their_quorum(cloud: FakeCloud) -> None:
    _, servers = with_equal_members(cloud, {3})
    refusal = "db4 cannot leave the swarm: it runs galera, and with 1 of 3 galera already down"
    with pytest.raises(SwarmError, match=refusal):
        leave(servers[3], servers[:1])


@pytest.mark.parametrize("dead", [set(), {4}])
def test_an_equal_member_leaves_while_the_others_run(cloud: FakeCloud, dead: set[int]) -> None:
    swarm, servers = with_equal_members(cloud, dead)
    leave(servers[3], servers[:1])
    assert len(swarm.nodes) == 3


def test_a_new_leader_gets_time_to_learn_the_state_of_its_nodes(cloud: FakeCloud) -> None:
    """Until then it reports no node as ready."""
    swarm, servers = cloud.made(managers=1, workers=3)
    with_members(swarm, servers, carriers={2, 3, 4}, running={2, 3, 4})
    for node in swarm.nodes.values():
        node.state = "unknown"
        cloud.later(5.0, partial(setattr, node, "state", "ready"))
    leave(servers[3], servers[:1])
    assert len(swarm.nodes) == 3


def test_a_manager_that_only_ssh_cannot_reach_is_not_stranded(cloud: FakeCloud) -> None:
    swarm, servers = cloud.made(managers=2)
    servers[0].is_up = False
    with pytest.raises(SwarmError, match="db1 is a manager too but does not answer over SSH"):
        leave(servers[1], servers)
    assert len(swarm.nodes) == 2
    assert servers[1].is_manager


def test_a_swarm_without_a_leader_is_left_by_force(cloud: FakeCloud) -> None:
    _, servers = cloud.made(managers=3)
    for server in servers[:2]:
        cloud.die(server)
    last = servers[2]
    last.leaderless, last.state = True, "pending"
    leave(last, servers)
    assert last.state == "inactive"


def test_a_worker_whose_managers_are_all_gone_leaves_alone(cloud: FakeCloud) -> None:
    _, servers = cloud.made(managers=1, workers=1)
    cloud.die(servers[0])
    leave(servers[1], servers[:1])
    assert servers[1].state == "inactive"


def test_unreachable_servers_are_not_assumed_lost(cloud: FakeCloud) -> None:
    _, servers = cloud.made(managers=3)
    for server in servers:
        cloud.die(server)
    with pytest.raises(SwarmError, match=r"neither it nor any manager answers .*GALERA_SWARM_SILENT=gone"):
        leave(servers[2], servers)
    assert cloud.now > 60.0


def test_a_server_whose_docker_is_down_is_not_assumed_lost(cloud: FakeCloud) -> None:
    _, servers = cloud.made(managers=1)
    servers[0].has_docker = False
    with pytest.raises(SwarmError, match=r"neither it nor any manager answers \(.*Docker does not answer\)"):
        leave(servers[0], servers)


@pytest.mark.parametrize("back_after", [5.0, 11.0, 20.0, 23.0, 29.0, 40.0, 47.0])
@pytest.mark.parametrize("number", [3, 4])
def test_a_network_outage_is_waited_out(cloud: FakeCloud, back_after: float, number: int) -> None:
    """All servers are unreachable for a while; afterwards the node leaves through a manager."""
    swarm, servers = cloud.made(managers=3, workers=1)
    for server in servers:
        server.is_up = False
    cloud.later(back_after, lambda: [setattr(server, "is_up", True) for server in servers])
    leave(servers[number - 1], servers[:3])
    assert len(swarm.nodes) == 3
    assert servers[number - 1].state == "inactive"


def test_unreachable_servers_that_are_declared_lost_only_cause_a_warning(
    cloud: FakeCloud, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("GALERA_SWARM_SILENT", "gone")
    _, servers = cloud.made(managers=3)
    for server in servers:
        cloud.die(server)
    leave(servers[2], servers)
    assert (
        "warning: db3 cannot leave the swarm gracefully: neither it nor any manager answers"
        in capsys.readouterr().err
    )
    assert cloud.now < 40.0
