"""The whole program on existing servers, on the fake engine."""

import json
from pathlib import Path
from typing import Any

import pulumi
import pytest

from tests.unit.components.existing.fake_servers import FakeServer, listed
from tests.unit.components.existing.project import EXISTING, Project, places
from tests.unit.components.fake_plan import RefusedError
from tests.unit.components.fake_wire import Secret
from tests.unit.components.stacks import COMMAND, NETWORK, NODE, SERVICE, touched
from tests.unit.providers.ssh.fake_sshd import ed25519_text


def test_nothing_is_ordered_and_what_was_measured_reaches_the_cluster(project: Project) -> None:
    project.servers["192.0.2.2"].facts = {"memory": 3900}
    engine = project.up(listed(1, 2, 3))
    assert not [resource for resource in engine.registered.values() if "softlayer" in resource.type]
    assert not [path for path in project.root.rglob("*") if path.is_file()]
    assert engine[NETWORK, "network"].plain["options"] == {"com.docker.network.driver.mtu": "1450"}
    assert (
        engine[SERVICE, "galera-1"].plain["taskSpec"]["containerSpec"]["env"]["GALERA_BUFFER_POOL_MB"]
        == "1920"
    )
    assert [server["privateIp"] for server in engine.outputs["servers"]] == [
        "10.0.0.1",
        "10.0.0.2",
        "10.0.0.3",
    ]


def test_every_service_can_be_declared(project: Project) -> None:
    services = ("etcd", "consul", "loadBalancer", "aerospike", "monitoring")
    engine = project.up(listed(1, 2, 3), **{name: {"enabled": True} for name in services})
    ports = [resource.plain["record"]["ports"] for resource in engine.of_type(EXISTING)]
    assert all({"3306/tcp", "6446/tcp", "53/udp", "2379/tcp"} <= set(own) for own in ports)
    assert ["9090/tcp" in own for own in ports] == [False, False, True]


def test_the_login_reaches_all_three_ssh_clients_and_the_state_holds_no_key_or_local_path(
    project: Project,
) -> None:
    key = ed25519_text()
    (project.root / "key").write_text(key)
    entry = listed(1)[0] | {
        "user": "deploy",
        "port": 2222,
        "keyFile": "key",
        "jumpHost": "ops@bastion.example.com",
    }
    engine = project.up([entry])
    ssh = engine[NODE, "swarm-db-1"].inputs["ssh"]
    assert (ssh["user"], ssh["port"], ssh["privateKey"], ssh["keyFile"]) == ("deploy", 2222, "", "key")
    assert engine[NODE, "swarm-db-1"].plain["ssh"]["jump"]["host"] == "bastion.example.com"
    connection = engine[COMMAND, "db-1-preparation"].plain["connection"]
    assert isinstance(engine[COMMAND, "db-1-preparation"].inputs["connection"], Secret)
    assert (project.root / connection["agentSocketPath"]).is_socket()
    assert (connection["proxy"]["user"], connection["proxy"]["hostKey"]) == ("ops", "ssh-ed25519 JUMP")
    assert "privateKey" not in connection["proxy"]
    docker = engine["pulumi:providers:docker", "docker"].plain
    assert docker["host"] == "ssh://deploy@192.0.2.1:2222"
    assert "-l ops -W '[192.0.2.1]:2222' bastion.example.com" in docker["sshOpts"]
    state = json.dumps(
        [
            engine.outputs["access"],
            docker,
            connection,
            *(resource.plain for resource in engine.of_type(EXISTING)),
        ]
    )
    assert [text for text in ("PRIVATE KEY", str(project.root), str(Path.home())) if text in state] == []


@pytest.mark.parametrize("preview", [True, False])
def test_reordering_the_list_changes_nothing(project: Project, preview: bool) -> None:
    first = project.running(listed(10, 9, 2))
    assert places(first) == {"galera-1": "db-2", "galera-2": "db-9", "galera-3": "db-10"}
    assert touched(project.up(listed(2, 10, 9), preview=preview)) == {}


def test_later_measurements_restart_nothing(project: Project) -> None:
    project.running(listed(1, 2, 3))
    project.servers["192.0.2.1"].facts |= {"memory": 7000, "address": "10.0.0.1 eth1 1400"}
    assert touched(project.up(listed(1, 2, 3))) == {}


def test_a_new_server_goes_last_whatever_its_name_and_joins_after_all_firewalls_know_it(
    project: Project,
) -> None:
    project.up(listed(5, 6, 7))
    grown = project.up(listed(1, 5, 6, 7))
    assert places(grown) == {"galera-1": "db-5", "galera-2": "db-6", "galera-3": "db-7", "galera-4": "db-1"}
    assert [
        what for what in touched(grown) if what.startswith((SERVICE, COMMAND)) and "db-1" not in what
    ] == [f"{SERVICE} {name}-4" for name in ("galera", "load-balancer", "backup-proof", "backup")]
    assert {resource.urn for resource in grown.of_type(EXISTING)} <= grown.before(grown[NODE, "swarm-db-1"])
    assert touched(project.up(listed(5, 6, 7)))[f"{EXISTING} db-1"] == "delete"


def test_a_reinstalled_server_is_a_new_one(project: Project) -> None:
    before = project.running(listed(1, 2, 3))
    project.servers["192.0.2.2"] = FakeServer()
    after = project.up(listed(1, 2, 3))
    replaced = {what for what, how in touched(after).items() if how == "replace"}
    assert {f"{EXISTING} db-2", f"{NODE} swarm-db-2", f"{COMMAND} db-2-preparation"} <= replaced
    assert all("2" in what for what in replaced)
    assert after.outputs["servers"][1]["id"] != before.outputs["servers"][1]["id"]
    assert touched(project.up(listed(1, 2, 3))) == {}


def test_another_address_of_the_same_machine_replaces_nothing(project: Project) -> None:
    project.running(listed(1, 2, 3))
    project.servers["198.51.100.2"] = project.servers["192.0.2.2"]
    moved = [
        server | {"host": "198.51.100.2"} if server["name"] == "db-2" else server
        for server in listed(1, 2, 3)
    ]
    assert set(touched(project.up(moved)).values()) == {"update"}


@pytest.mark.parametrize("preview", [True, False])
def test_the_quorum_guard_sees_two_servers_that_are_new_at_once(project: Project, preview: bool) -> None:
    project.running(listed(1, 2, 3))
    others = [listed(12)[0] | {"name": "db-2"}, listed(13)[0] | {"name": "db-3"}]
    with pytest.raises(RefusedError, match="replacing db-2 and db-3 would take 2 of 3 Galera members"):
        project.up([*listed(1), *others], preview=preview)


def test_the_quorum_guard_sees_two_servers_that_leave_at_once(project: Project) -> None:
    project.running(listed(1, 2, 3))
    with pytest.raises(RefusedError, match="removing db-2 and db-3"):
        project.up(listed(1))


def test_a_known_server_that_is_down_stays_as_recorded(project: Project) -> None:
    project.running(listed(1, 2, 3))
    project.servers["192.0.2.3"].is_down = True
    assert touched(project.up(listed(1, 2, 3))) == {}


@pytest.mark.parametrize(
    ("change", "sections", "words"),
    [
        ({"host": "192.0.2.66"}, {}, "db-1: login: no answer"),
        ({"dataDisk": "/dev/sdb"}, {}, "db-1: disk: its data cannot be moved to another disk"),
        ({}, {"loadBalancer": {"writerPort": 6450}}, "db-1: ports: 6450/tcp is used by mysqlrouter"),
    ],
)
def test_a_change_that_cannot_work_ends_the_run_with_one_message(
    project: Project, change: dict[str, Any], sections: dict[str, Any], words: str
) -> None:
    project.running(listed(1, 2, 3))
    project.servers["192.0.2.66"].is_down = True
    project.servers["192.0.2.1"].facts["listener"] = [
        'tcp LISTEN 0 80 *:6450 *:* users:(("mysqlrouter",pid=7,fd=2))',
        'tcp LISTEN 0 80 *:3306 *:* users:(("docker-proxy",pid=8,fd=2))',
    ]
    with pytest.raises(Exception, match=f"have 1 problem; nothing has been changed.\n  - {words}"):
        project.up([listed(1)[0] | change, *listed(2, 3)], **sections)


def public(project: Project, number: int, *private: str) -> dict[str, Any]:
    """Return an entry without privateIp, whose SSH arrives at a public address."""
    address = f"93.184.216.{number}"
    project.servers[address].facts = {"address": [f"{address} eth0 1500" for address in (address, *private)]}
    return {"name": f"db-{number}", "host": address}


def test_a_new_stack_does_not_choose_the_public_address_beside_a_private_one(project: Project) -> None:
    entry = public(project, 1, "10.0.0.1")
    with pytest.raises(pulumi.RunError, match=r"set privateIp to 10\.0\.0\.1, or to 93\.184\.216\.1 if"):
        project.up([entry])
    assert (
        project.up([entry | {"privateIp": entry["host"]}]).outputs["servers"][0]["privateIp"] == entry["host"]
    )


def test_a_stack_that_runs_on_public_addresses_stays_there_and_grows(project: Project) -> None:
    project.up([public(project, n) for n in (1, 2, 3)])
    for n in (1, 2, 3):
        project.servers[f"93.184.216.{n}"].facts["address"].append(f"10.0.0.{n} eth1 1500")
    entries = [{"name": f"db-{n}", "host": f"93.184.216.{n}"} for n in (1, 2, 3)]
    assert touched(project.up(entries, preview=True)) == {}
    grown = project.up([*entries, public(project, 4, "10.0.0.4")])
    assert [server["privateIp"] for server in grown.outputs["servers"]] == [
        f"93.184.216.{n}" for n in (1, 2, 3, 4)
    ]
