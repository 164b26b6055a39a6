"""`database.writers`: the defaults that follow from it, the ports, and what is refused."""

from dataclasses import replace
from typing import Any

import pytest

from galera_swarm.settings import changes as record
from galera_swarm.settings.ports import ports_of
from galera_swarm.settings.writers import Deployed
from tests.unit.settings.config import NO_BALANCER, each_refused, problems_of, sound, spoil

ALL = {"database.writers": "all"}
ONE_MEMBER = {"database.members": 1}
ANY_HOST = {"database.users[1].host": "%"}
GROUPS = {"database.mode": "homogeneous", "etcd.enabled": True}

NEW = Deployed()
MEMBERS_ONLY = Deployed(member_ports={f"galera-{number}": 3306 for number in (1, 2, 3)}, is_in_use=True)
BESIDE = replace(MEMBERS_ONLY, balancer_ports=frozenset({6446, 6447, 8404}))
MOVED = replace(MEMBERS_ONLY, member_ports=dict.fromkeys(MEMBERS_ONLY.member_ports, 13306))
IN_FRONT = replace(MOVED, balancer_ports=BESIDE.balancer_ports | {3306})


@pytest.mark.parametrize(
    ("changes", "runs", "has_balancers", "own_port"),
    [
        ({}, NEW, True, 13306),
        ({}, MEMBERS_ONLY, True, 13306),
        (ALL, NEW, True, 3306),
        (ALL, IN_FRONT, True, 3306),
        (NO_BALANCER, BESIDE, False, 3306),
        (ONE_MEMBER, NEW, False, 3306),
        (ONE_MEMBER, MEMBERS_ONLY, False, 3306),
        (ONE_MEMBER, IN_FRONT, True, 13306),
        ({**ONE_MEMBER, "loadBalancer.enabled": True}, NEW, True, 13306),
        ({**ONE_MEMBER, **GROUPS, "database.groups": [{"name": "b", "servers": ["db-2"]}]}, NEW, True, 13306),
        ({"database.port": 55535}, NEW, True, 65535),
        ({"database.port": 55536}, NEW, True, 45536),
    ],
)
def test_the_load_balancers_and_the_members_port(
    changes: dict[str, Any], runs: Deployed, has_balancers: bool, own_port: int
) -> None:
    settings = sound(spoil(changes), ports=runs)
    assert (settings.load_balancer.enabled, settings.member_port) == (has_balancers, own_port)
    assert settings.members[0].client_port == settings.database.port


@pytest.mark.parametrize(
    ("changes", "runs", "is_on"),
    [
        (ANY_HOST, NEW, False),
        (ANY_HOST, replace(MOVED, is_in_use=False), False),
        (ANY_HOST, MEMBERS_ONLY, True),
        (ANY_HOST, replace(MEMBERS_ONLY, is_in_use=False), True),
        (ANY_HOST, MOVED, True),
        ({**ANY_HOST, "database.image": "mariadb:11.8.8"}, MEMBERS_ONLY, False),
        ({**ANY_HOST, "database.image": "mariadb:10.11.18"}, MOVED, False),
        ({**ANY_HOST, "database.image": "mariadb:10.11"}, MEMBERS_ONLY, True),
        ({"database.image": "mariadb:11.8.8"}, MEMBERS_ONLY, True),
        ({}, NEW, True),
        ({}, BESIDE, False),
        (ANY_HOST, replace(IN_FRONT, client_address=True), True),
        (NO_BALANCER, replace(BESIDE, client_address=True), False),
        (ALL, MEMBERS_ONLY, False),
        ({"loadBalancer.clientAddress": False}, MEMBERS_ONLY, False),
        ({"database.flavor": "percona-xtradb-cluster"}, MEMBERS_ONLY, False),
        ({"database.myCnf": "[mysqld]\nproxy-protocol-networks = 10.0.0.9\n"}, MEMBERS_ONLY, False),
    ],
)
def test_the_default_of_client_address(changes: dict[str, Any], runs: Deployed, is_on: bool) -> None:
    assert sound(spoil(changes), ports=runs).load_balancer.client_address is is_on


def test_the_default_exposes_no_vulnerable_parser_of_a_kept_image() -> None:
    raw = spoil({**ANY_HOST, "database.image": None})
    settings = sound(raw, ports=MEMBERS_ONLY, images={"database.image": "mariadb:11.8.8"})
    assert not settings.load_balancer.client_address
    assert settings.warnings == ()


test_refuses = each_refused(
    [
        ("no balancers", {"loadBalancer.enabled": False}, "loadBalancer.enabled", "database.writers: all"),
        (
            "own port",
            {"loadBalancer.statsPort": 13306},
            "loadBalancer.statsPort",
            "follows from database.port",
        ),
        (
            "a group on the own port",
            {**GROUPS, "database.groups": [{"name": "b", "servers": ["db-1", "db-2"], "port": 13306}]},
            "database.port",
            "gives the members port 13306",
        ),
        ("read_only", {"database.myCnf": "[mysqld]\nread-only = 0\n"}, "database.myCnf", "writers: one"),
    ]
)


@pytest.mark.parametrize(
    "changes",
    [
        {**ALL, "loadBalancer.statsPort": 13306},
        {**ALL, "database.myCnf": "[mysqld]\nread_only = 0\n"},
        {**ALL, "database.myCnf": "[mysqld]\nwsrep_auto_increment_control = ON\n"},
        {"database.myCnf": "[mysqld]\nwsrep_auto_increment_control = off\nwsrep_OSU_method = TOI\n"},
    ],
)
def test_accepts(changes: dict[str, Any]) -> None:
    assert not problems_of(spoil(changes))


@pytest.mark.parametrize("line", ["wsrep_auto_increment_control = ON", "loose-wsrep-auto-increment-control"])
def test_id_steps_have_no_effect_with_one_writer(line: str) -> None:
    (problem,) = problems_of(spoil({"database.myCnf": f"[mysqld]\n{line}\n"}))
    assert (problem.key, problem.is_warning) == ("database.myCnf", True)
    assert "line 2 has no effect" in problem.text


@pytest.mark.parametrize(
    ("changes", "runs", "key", "words"),
    [
        (NO_BALANCER, IN_FRONT, "loadBalancer.enabled", "two steps"),
        ({**ONE_MEMBER, "loadBalancer.enabled": False}, IN_FRONT, "loadBalancer.enabled", "two steps"),
        (ONE_MEMBER, BESIDE, "database.members", "removes galera-2, galera-3"),
    ],
)
def test_a_port_that_is_held_until_the_end_of_the_run_is_refused(
    changes: dict[str, Any], runs: Deployed, key: str, words: str
) -> None:
    (problem,) = problems_of(spoil(changes), ports=runs)
    assert (problem.key, problem.is_warning) == (key, False)
    assert words in problem.text


@pytest.mark.parametrize(
    ("changes", "server", "ports"),
    [({}, "db-1", [3306, 13306]), ({}, "db-4", [3306]), (ALL, "db-1", [3306]), (ALL, "db-4", [])],
)
def test_the_sql_ports_of_a_server(changes: dict[str, Any], server: str, ports: list[int]) -> None:
    config = sound(spoil({"servers.count": 4, "database.members": 3, **changes})).config
    assert [port.number for port in ports_of(config, server) if port.key == "database.port"] == ports


def test_a_preview_names_the_new_defaults_once() -> None:
    before = record.record({"database": {"port": 3306}}, ())
    first, second = (
        sound(ports=runs).given for runs in (MEMBERS_ONLY, replace(IN_FRONT, client_address=True))
    )
    assert {
        'database.writers: (not set) → "one"',
        "loadBalancer.enabled: (not set) → true",
        "loadBalancer.clientAddress: (not set) → true",
    } <= {*record.differences(before, first)}
    assert record.differences(first, second) == []
