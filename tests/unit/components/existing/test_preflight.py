"""Tests what the preflight says of servers in a given state."""

import json
from typing import Any

import pytest

from components.preflight import Survey, survey, survey_existing, survey_ordered
from components.preflight.contact import Contact, Dialer
from galera_swarm.cli.operations.doctor.examination import document, screen
from galera_swarm.settings.model.existing import ExistingServer
from providers.server_checks import Finding
from providers.ssh import Login
from tests.unit.components.existing.fake_servers import FakeServer, FakeServers, listed, with_docker
from tests.unit.settings.config import sound, spoil

FIRST = "192.0.2.1"
DISK = {"servers.existing[0].dataDisk": "/dev/sdb"}
MARIADB = 'tcp LISTEN 0 80 127.0.0.1:3306 0.0.0.0:* users:(("mariadbd",pid=7,fd=20))'
CLAIM = {"stack": "dev", "name": "db-1", "id": "1"}
CONTAINERD_STORE = with_docker(DriverStatus=[["driver-type", "io.containerd.snapshotter.v1"]])
IN_SWARM = with_docker(Swarm={"LocalNodeState": "active"})


@pytest.fixture
def servers(monkeypatch: pytest.MonkeyPatch) -> FakeServers:
    return FakeServers().answer(monkeypatch)


def surveyed(changes: dict[str, Any] | None = None) -> Survey:
    settings = sound(spoil(changes or {}, {"servers": {"existing": listed(1, 2, 3)}}))
    return survey_existing(settings, settings.config.servers.existing or ())


PROBLEMS: list[tuple[dict[str, Any], dict[str, Any], str]] = [
    ({"family": "unknown", "system": "Alpine Linux v3.20"}, {}, "OS: Alpine Linux v3.20 is not supported"),
    ({"lacks": ["ss", "ping"]}, {}, "OS: it lacks ss."),
    ({"memory": 900}, {"database.bufferPoolMb": 512}, "memory: it has 900 MB and needs 1152 MB"),
    ({"free": 1024}, {}, "disk: only 1.0 GB are free"),
    ({"disk": "missing"}, DISK, "dataDisk /dev/sdb is not a disk there"),
    ({"disk": "used"}, DISK, "dataDisk /dev/sdb is in use"),
    ({"disk": "foreign a xfs filesystem labelled photos"}, DISK, "holds a xfs filesystem labelled photos"),
    ({"disk": "foreign a crypto_LUKS filesystem"}, DISK, "holds a LUKS container. Fix: unlock it"),
    ({"disk": "swap"}, DISK, "dataDisk /dev/sdb holds swap"),
    ({"galera-volume": "galera-data"}, {}, "set database.rootPassword and database.monitorPassword"),
    ({"disk": "ours btrfs"}, DISK, "set host.dataDisk.filesystem to btrfs"),
    ({"disk": "blank", "would-hide": "/var/lib/docker/volumes/x"}, DISK, "would be mounted over Docker's"),
    ({"disk": "blank", **with_docker(DockerRootDir="/srv/d")}, DISK, "keeps its data in /srv/d"),
    ({"listener": MARIADB}, {}, "3306/tcp is used by mariadbd. Fix: set database.port to a free port"),
    ({"listener": "udp UNCONN 0 0 0.0.0.0:4789 0.0.0.0:*"}, {}, "4789/udp is used by the kernel"),
    ({"container": "shop 0.0.0.0:3300-3310->3300-3310/tcp"}, {}, "3306/tcp is used by the container shop"),
    (IN_SWARM, {}, "swarm: it is a node of another swarm"),
    ({"claim": json.dumps(CLAIM | {"stack": "prod"})}, {}, "it is in use as db-1 of stack prod"),
    ({"claim": json.dumps(CLAIM), **IN_SWARM}, {}, "that this Pulumi state does not know"),
    ({"host-account": ["999:999 git"]}, {}, "the account git has the members' uid and gid"),
    ({"engine": "installed"}, {}, "Docker: its daemon does not answer"),
    ({"engine": "snap"}, {}, "is a snap, Podman"),
    (with_docker(ServerVersion="19.03.15"), {}, "19.03.15 is too old"),
    (with_docker(FirewallBackend={"Driver": "nftables"}), {}, "it uses the nftables backend"),
    (with_docker(FirewallBackend={"Driver": "nftables+firewalld"}), {}, "remove firewall-backend"),
    (
        {"disk": "blank", "free-for-containerd": 1024, **CONTAINERD_STORE},
        DISK,
        "only 1.0 GB are free for Docker's images in /var/lib/containerd",
    ),
    ({"kernel-lacks": "vxlan"}, {}, "its kernel has no vxlan"),
    ({"conflict": "containerd.io"}, {}, "installing docker.io would remove containerd.io"),
    ({"no-source": "E: no Release file"}, {}, "Docker cannot be installed (E: no Release file)"),
    (
        {**with_docker(), "socket-group": "root"},
        {"servers.existing[0].user": "deploy"},
        "only root may use /var/run/docker.sock",
    ),
    (with_docker(LiveRestoreEnabled=True), {}, "live-restore is on"),
    (
        {**with_docker(), "dockerd": "dockerd --registry-mirror=https://m"},
        {"host.registryMirrors": ["https://mirror.example.com"]},
        "takes mirrors from its command line",
    ),
    (
        {"route": "172.16.100.128/25 dev wg0"},
        {},
        "network.subnet 172.16.100.0/24 overlaps its route to 172.16.100.128/25",
    ),
    ({}, {"servers.existing[0].privateIp": "10.9.9.9"}, "privateIp 10.9.9.9 is on none of its interfaces"),
]


@pytest.mark.parametrize(("facts", "changes", "words"), PROBLEMS, ids=[case[2][:40] for case in PROBLEMS])
def test_each_problem_is_reported_once(
    servers: FakeServers, facts: dict[str, Any], changes: dict[str, Any], words: str
) -> None:
    servers[FIRST].facts = facts
    (problem,) = surveyed(changes).problems
    assert problem.server == "db-1"
    assert words in str(problem)


@pytest.mark.parametrize(
    ("facts", "changes", "words"),
    [
        ({"synchronized": "no"}, {}, "its clock is not synchronized"),
        ({"available": 300}, {}, "other programs leave 300 MB"),
        (with_docker(ServerVersion="29.1.3"), {}, "29.1.3 can lose DNS names"),
        ({"offered": "29.1.3"}, {}, "`up` would install 29.1.3, which can lose DNS names"),
        ({"firewall": "firewalld"}, {"network.encrypted": True}, "a reload of firewalld can remove"),
        (with_docker(LoggingDriver="json-file"), {}, "does not rotate container logs"),
        (with_docker() | {"at-boot": "disabled"}, {}, "does not start after a reboot"),
        (with_docker(), {"host.dns": ["10.0.0.53"]}, "so host.dns will not apply"),
        ({"route": "172.16.0.0/16 via 10.0.0.254 dev eth1"}, {}, "overlaps its route to 172.16.0.0/16"),
        (
            {"galera-volume": "galera-data"},
            {"database.rootPassword": "as-before", "database.monitorPassword": "as-before"},
            "data of an earlier deployment",
        ),
        ({"disk": "ours ext4"}, DISK, "data of an earlier deployment"),
    ],
)
def test_a_warning_stops_nothing(
    servers: FakeServers, facts: dict[str, Any], changes: dict[str, Any], words: str
) -> None:
    servers[FIRST].facts = facts
    found = surveyed(changes)
    assert not found.problems
    assert words in str(found.warnings[0])


@pytest.mark.parametrize(
    ("facts", "changes"),
    [
        ({}, {}),
        ({"firewall": "firewalld"}, {}),
        ({**with_docker(ServerVersion="29.8.0"), "container": "web 0.0.0.0:80->3306/tcp"}, {}),
        ({"listener": MARIADB}, {"database.port": 3307}),
        ({"listener": "udp UNCONN 0 0 127.0.0.53%lo:53 0.0.0.0:*"}, {"consul.enabled": True}),
        ({"disk": "blank", "free": 10}, DISK),
        (
            {
                "disk": "blank",
                "free-for-containerd": 10,
                **with_docker(FirewallBackend={"Driver": "iptables"}),
            },
            DISK,
        ),
        ({"claim": json.dumps(CLAIM), "engine": "installed", "engine-is-ours": "yes"}, {}),
    ],
    ids=[
        "bare",
        "firewalld",
        "other containers",
        "another port",
        "systemd-resolved",
        "empty disk",
        "images on the data disk",
        "interrupted first up",
    ],
)
def test_sound_servers(servers: FakeServers, facts: dict[str, Any], changes: dict[str, Any]) -> None:
    servers[FIRST].facts = facts
    assert surveyed(changes).findings == []


def test_ordered_servers_get_the_checks_of_a_running_stack(
    servers: FakeServers, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = sound()
    logins = {f"db-{n}": Login(address=f"192.0.2.{n}") for n in (1, 2, 3)}
    for login in logins.values():
        servers[login.address].facts = {"prepared": "yes", "listener": MARIADB, **IN_SWARM}

    def examine(name: str, login: Login, _session: None, _script: str) -> Contact:
        return servers.enter(settings, ExistingServer(name=name, host=login.address), None)

    monkeypatch.setattr(Dialer, "with_any_key", lambda _self, login, _keys: (login, None))
    monkeypatch.setattr(survey, "examine", examine)
    addresses = {f"db-{n}": f"10.0.0.{n}" for n in (1, 2, 3)}
    found = survey_ordered(settings, logins, addresses, lambda ssh: [Finding(n, "x", "y", "z") for n in ssh])
    assert [finding.server for finding in found.findings] == [*logins]
    assert "\ntell_overlay galera " in servers[FIRST].scripts[-1]


def test_a_port_counts_only_where_the_stack_opens_it(servers: FakeServers) -> None:
    servers["192.0.2.3"].facts = {"listener": MARIADB}
    assert surveyed({"database.members": 1}).findings == []


def test_all_problems_of_all_servers_come_at_once(servers: FakeServers) -> None:
    servers[FIRST] = FakeServer(facts={"listener": MARIADB, "free": 1}, contact={"clock_offset": 300.0})
    servers["192.0.2.2"].is_down = True
    servers["192.0.2.3"].contact = {"forwards_tcp": False}
    found = surveyed()
    checks = [(problem.server, problem.check) for problem in found.problems]
    assert checks == [
        ("db-1", "clock"),
        ("db-1", "disk"),
        ("db-1", "ports"),
        ("db-2", "login"),
        ("db-3", "login"),
    ]
    names = ["db-1", "db-2", "db-3"]
    lines = screen(names, found)
    assert lines[-1] == "3 servers checked: 5 problems, no warnings"
    assert sum(line.strip().startswith("fix: ") for line in lines) == 5
    assert document(names, found)["healthy"] is False


def test_one_machine_under_two_addresses_is_one_message(servers: FakeServers) -> None:
    servers["192.0.2.3"].facts = {"instance": FIRST}
    assert list(map(str, surveyed().findings)) == [
        "db-3: list: it is the same machine as db-1. Fix: list each machine once."
    ]


@pytest.mark.parametrize(
    ("answer", "words"),
    [
        ("blocked=db-2 7946\nblocked=db-2 2377\nno-echo=db-2", "db-2 at 10.0.0.2 on TCP 2377 and 7946"),
        ("blocked=db-2 2377", "between the servers in ufw on db-2"),
        ("too-large=db-3", "packets of 1450 bytes do not reach db-3"),
    ],
)
def test_what_does_not_get_through(servers: FakeServers, answer: str, words: str) -> None:
    servers[FIRST].reach = answer
    servers["192.0.2.2"].facts = {"firewall": "ufw"}
    (finding,) = surveyed().findings
    assert words in str(finding)
    assert "try_peer db-3 10.0.0.3 1450 2377 7946" in servers[FIRST].scripts[0]


def test_the_registry_is_asked_only_for_missing_images_and_mirrors_come_first(servers: FakeServers) -> None:
    servers[FIRST].facts = {"missing-image": ["mariadb:11.8", "quay.io/coreos/etcd:v3"]}
    surveyed({"host.registryMirrors": ["http://10.0.0.250:5000"]})
    asked = "".join(servers[FIRST].scripts)
    assert "try_registry registry-1.docker.io 10.0.0.250 5000 registry-1.docker.io 443" in asked
    assert "try_registry quay.io quay.io 443" in asked
    assert "\ntry_registry " not in "".join(servers["192.0.2.2"].scripts)


@pytest.mark.parametrize(
    ("addresses", "arrival", "expected"),
    [
        (["10.0.0.1 eth0 1500", "172.17.0.1 docker0 1500"], "127.0.0.1", "10.0.0.1"),
        (["10.0.0.1 eth0 1500", "10.5.0.1 eth1 1500"], "10.5.0.1", "10.5.0.1"),
    ],
)
def test_the_private_address_where_none_is_given(
    servers: FakeServers, addresses: list[str], arrival: str, expected: str
) -> None:
    servers[FIRST] = FakeServer(facts={"address": addresses}, contact={"arrival": arrival})
    found = surveyed({"servers.existing": [{"name": "db-1", "host": FIRST}]})
    assert found.servers["db-1"].private_ip == expected


def test_an_ambiguous_private_address_must_be_given(servers: FakeServers) -> None:
    addresses = ["10.0.0.1 eth0 1500", "10.5.0.1 eth1 1500"]
    servers[FIRST] = FakeServer(facts={"address": addresses}, contact={"arrival": "2001:db8::1"})
    found = surveyed({"servers.existing": [{"name": "db-1", "host": FIRST}]})
    assert "one of its addresses (10.0.0.1, 10.5.0.1)" in str(found.problems[0])


@pytest.mark.parametrize(("other", "refused"), [("29.2.0", []), ("26.1.5", ["db-1"]), ("29.2.1", ["db-1"])])
def test_an_encrypted_network_needs_releases_that_derive_the_same_keys(
    servers: FakeServers, other: str, refused: list[str]
) -> None:
    servers[FIRST].facts = with_docker(ServerVersion="29.1.3")
    servers["192.0.2.2"].facts = with_docker(ServerVersion=other)
    assert [problem.server for problem in surveyed({"network.encrypted": True}).problems] == refused


def test_the_release_that_up_would_install_counts_for_an_encrypted_network(servers: FakeServers) -> None:
    servers[FIRST].facts = {"offered": "29.1.3"}
    servers["192.0.2.2"].facts = with_docker()
    assert [problem.server for problem in surveyed({"network.encrypted": True}).problems] == ["db-1"]


@pytest.mark.parametrize(
    ("first", "other", "newer"),
    [("26.1.5", "28.0.0", True), ("28.0.0", "29.8.0", False), ("20.10.24", "27.5.1", False)],
)
def test_docker_28_behind_an_older_first_server_is_noticed(
    servers: FakeServers, first: str, other: str, newer: bool
) -> None:
    servers[FIRST].facts = with_docker(ServerVersion=first)
    servers["192.0.2.2"].facts = {"offered": other}
    assert surveyed({}).newer_joiners == newer


def test_mode_homogeneous_needs_the_real_host_name(servers: FakeServers) -> None:
    found = surveyed({"servers.existing": listed(1), "database.mode": "homogeneous"})
    assert "after the host name, which is somebodys-1" in str(found.problems[0])


@pytest.mark.parametrize(
    "facts",
    [{"host-process": ["999:999 systemd-coredum"]}, {"host-account": ["999:995 git", "1000:999 ada"]}],
    ids=["a system account without a shell", "only one of the ids"],
)
def test_usual_accounts_with_the_members_uid_are_accepted(
    servers: FakeServers, facts: dict[str, Any]
) -> None:
    servers[FIRST].facts = facts
    assert not surveyed().problems


def test_doctor_warns_of_users_with_the_ids_of_a_container(
    servers: FakeServers, monkeypatch: pytest.MonkeyPatch
) -> None:
    servers[FIRST].facts = {
        "container-user": ["999:999 mariadbd", "65534:65534 prometheus"],
        "host-process": ["65534:65534 dnsmasq", "999:65534 sshd"],
        "host-account": ["999:999 git", "1000:1000 ada"],
    }
    monkeypatch.setattr(Dialer, "with_any_key", lambda _self, login, _keys: (login, None))
    contact = servers.enter(sound(), ExistingServer(name="db-1", host=FIRST), None)
    monkeypatch.setattr(survey, "examine", lambda *_: contact)
    found = survey_ordered(sound(), {"db-1": Login(address=FIRST)}, {"db-1": "10.0.0.1"}, lambda _: [])
    fixes = [warning.fix for warning in found.warnings if warning.check == "users"]
    assert fixes == ["give git another uid", "give dnsmasq another uid"]
