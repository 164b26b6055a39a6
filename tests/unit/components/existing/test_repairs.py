"""Removed and lost servers, and a grown disk, on the fake engine."""

from typing import Any

import pytest

from galera_swarm.cli.status.balancers import balancer_services
from tests.unit.components.existing.fake_servers import listed, with_docker
from tests.unit.components.existing.project import EXISTING, Project, places
from tests.unit.components.fake_plan import RefusedError
from tests.unit.components.stacks import COMMAND, NETWORK, SERVICE, touched

VIEW = "galera-data/_data/.galera-swarm/view:6b1c2f0e-0000-0000-0000-000000000001 17"


@pytest.mark.parametrize("removed", [1, 2, 3, 4])
def test_any_server_is_removed_in_one_run_and_the_others_keep_their_services(
    project: Project, removed: int
) -> None:
    staying, on = [number for number in (1, 2, 3, 4) if number != removed], {"enabled": True}
    sections: dict[str, Any] = {"loadBalancer": on, "backup": on | {"to": {"server": f"db-{staying[0]}"}}}
    sections["monitoring"] = on | {"server": f"db-{staying[0]}"}
    project.running(listed(1, 2, 3, 4), **sections)
    after = project.up(listed(*staying), **sections)
    assert places(after) == {f"galera-{number}": f"db-{number}" for number in staying}
    own = ("galera", "load-balancer", "backup", "backup-proof", "monitoring-server", "monitoring-engine")
    services = {what: how for what, how in touched(after).items() if what.startswith(SERVICE)}
    assert services.pop(f"{SERVICE} monitoring") == services.pop(f"{SERVICE} cluster-checks") == "update"
    if removed <= 2:  # the mirror is on the second server that stays, and the agents are told so
        assert after.outputs["backup"]["mirror"]["server"] == "db-3"
        moved = [f"{name}-{number}" for name in ("backup", "backup-proof") for number in staying]
        assert {services.pop(f"{SERVICE} {name}") for name in (*moved, "backup-mirror")} == {"update"}
    assert services == {f"{SERVICE} {name}-{removed}": "delete" for name in own}
    assert [
        what for what, how in touched(after).items() if how == "replace" and "monitoring" not in what
    ] == []
    assert balancer_services(after.outputs) == {f"db-{n}": f"load-balancer-{n}" for n in staying}  # type: ignore[arg-type]
    assert touched(project.up(listed(*staying), **sections)) == {}


def test_without_the_first_server_the_mirror_becomes_the_repository(project: Project) -> None:
    before = project.running(listed(1, 2, 3, 4), backup={"enabled": True}).outputs["backup"]
    after = project.up(listed(2, 3, 4), backup={"enabled": True}).outputs["backup"]
    assert after["place"] == before["place"].replace("db-1", before["mirror"]["server"])
    assert after["mirror"] == {"server": "db-3", "service": "backup-3"}


def test_a_gap_in_the_numbers_stays_when_a_server_is_added(project: Project) -> None:
    project.running(listed(1, 2, 3))
    project.up(listed(1, 3))
    assert places(project.up(listed(1, 3, 7))) == {"galera-1": "db-1", "galera-3": "db-3", "galera-4": "db-7"}


@pytest.mark.parametrize(
    ("sections", "words"),
    [
        ({"etcd": {"enabled": True}}, "with etcd servers leave from the end"),
        ({"consul": {"enabled": True}}, "with Consul servers leave from the end"),
        ({"aerospike": {"enabled": True}}, "with Aerospike servers leave from the end"),
        ({"swarm": {"managers": 1}}, "give the swarm three managers first"),
    ],
)
def test_a_removal_that_would_move_data_or_end_the_swarm_is_refused(
    project: Project, sections: dict[str, Any], words: str
) -> None:
    project.running(listed(1, 2, 3, 4), **sections)
    with pytest.raises(Exception, match=words):
        project.up(listed(2, 3, 4), **sections)


def test_host_preparation_runs_again_only_for_a_data_disk_that_has_grown(project: Project) -> None:
    entries, server = [listed(1)[0] | {"dataDisk": "/dev/sdb"}, *listed(2)], project.servers["192.0.2.1"]
    server.facts = {"disk": "blank", "disk-sectors": 10 << 21}
    project.up(entries)
    for facts in ({"disk": "mounted"}, {"disk": "missing", "disk-sectors": 0}):
        server.facts |= facts
        assert touched(project.up(entries)) == {}
    server.facts |= {"disk": "mounted", "disk-sectors": 20 << 21}
    assert touched(project.up(entries)) == {
        f"{EXISTING} db-1": "update",
        f"{COMMAND} db-1-preparation": "update",
    }


def manager(node: str) -> dict[str, Any]:
    return with_docker(Swarm={"LocalNodeState": "active", "ControlAvailable": True, "NodeID": node})


def lose_two(project: Project, **sections: Any) -> list[dict[str, Any]]:
    """Lose two servers, so that db-3 is promoted and the only manager.

    Return the list with two new machines.
    """
    project.running(listed(1, 2, 3), **sections)
    project.servers["192.0.2.1"].is_down = project.servers["192.0.2.2"].is_down = True
    project.servers["192.0.2.3"].facts |= {"view": f"{VIEW} galera-3", "voter": "third"} | manager("third")
    return [listed(11)[0] | {"name": "db-1"}, listed(12)[0] | {"name": "db-2"}, *listed(3)]


def test_two_lost_servers_are_replaced_around_the_survivor(project: Project) -> None:
    entries = lose_two(project)
    changes = touched(project.up(entries))
    assert [changes[f"{EXISTING} db-{n}"] for n in (1, 2, 3)] == ["replace", "replace", "update"]
    changed = [what for what in changes if "birth" in what or what.startswith((SERVICE, NETWORK))]
    agents = {f"{SERVICE} {name}-{number}" for name in ("backup", "backup-proof") for number in (1, 2, 3)}
    assert set(changed) == agents, "only they are told of the repository's new server"
    assert touched(project.up(entries)) == {}


def test_two_lost_servers_are_removed(project: Project) -> None:
    assert places(project.up(lose_two(project)[2:])) == {"galera-3": "db-3"}


@pytest.mark.parametrize(
    ("host", "facts", "words"),
    [
        (3, {"view": f"{VIEW} galera-2,galera-3"}, "have not formed a Primary component without them"),
        (3, {"view": f"other-{VIEW} galera-3"}, "no remaining server has a member with data"),
        (3, {"voter": []}, "the swarm has no leader without them"),
        (12, {"galera-volume": "galera-data"}, "db-2: data: the volume galera-data holds a database"),
        (3, {"voter": ["second", "third"]}, "replacing db-1 and db-2 would take 2 of 3 Galera members"),
        (2, {}, "replacing db-1 and db-2 would take 2 of 3 Galera members"),
    ],
)
def test_servers_are_not_given_up_while_a_second_cluster_could_arise(
    project: Project, host: int, facts: dict[str, Any], words: str
) -> None:
    entries = lose_two(project)
    project.servers[f"192.0.2.{host}"].is_down = False
    project.servers[f"192.0.2.{host}"].facts |= facts
    with pytest.raises(Exception, match=words):
        project.up(entries)


def test_lost_servers_still_vote_in_etcd(project: Project) -> None:
    with pytest.raises(RefusedError, match="would take 2 of 3 etcd voters down"):
        project.up(lose_two(project, etcd={"enabled": True}), etcd={"enabled": True})


def test_a_manager_that_was_given_up_is_refused_when_it_comes_back(project: Project) -> None:
    lose_two(project)
    for number, node in enumerate(("first", "second", "third"), 1):
        server = project.servers[f"192.0.2.{number}"]
        server.is_down = False
        old = {"voter": ["first", "second", "third"], "view": f"{VIEW} galera-1,galera-2"}
        server.facts = old | server.facts | manager(node)
    words = "swarm: the swarm was rebuilt around db-3 without it, and its member may hold transactions"
    with pytest.raises(Exception, match=rf"(?s)have 2 problems.*db-1: {words}.*db-2: {words}"):
        project.up(listed(1, 2, 3))
