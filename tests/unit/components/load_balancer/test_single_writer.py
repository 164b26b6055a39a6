"""A single-writer stack: who publishes which port, and the order of the runs that move it."""

from dataclasses import replace
from typing import Any

import pytest

from components.load_balancer.config import BalancerPlan, configuration
from components.load_balancer.statistics_page import statistics_page
from components.stack import deploy
from galera_swarm.settings import writers
from galera_swarm.settings.deployed import deployed_resources
from galera_swarm.settings.stack_file import read
from tests.unit.components.changed_stack import HOMOGENEOUS
from tests.unit.components.fake_engine import FakeEngine, Registration, run
from tests.unit.components.stacks import (
    DATABASE,
    EVERYTHING,
    ROOT,
    ROOT_ACCOUNT,
    SERVICE,
    SYNCED,
    TRIED,
    USER,
    Stacks,
    numbered,
    touched,
)
from tests.unit.settings.config import NO_BALANCER, sound, spoil

ALL = {"database.writers": "all"}
GROUP = {**HOMOGENEOUS, "database.groups": [{"name": "more", "servers": ["db-2", "db-3"]}]}


def up(stacks: Stacks, before: FakeEngine, changes: dict[str, Any]) -> FakeEngine:
    """Return the next deployment, with the defaults that follow from the state."""

    def program() -> None:
        found = deployed_resources()
        raw = spoil(changes, read(ROOT / "Pulumi.dev.yaml"))
        settings = sound(raw, stacks.root, ports=writers.deployed(found))
        deploy(replace(settings, deployed=found, is_state_read=True))

    return run(program, previous=before)


def published(service: Registration) -> dict[int, int]:
    return {port["publishedPort"]: port["targetPort"] for port in service.plain["endpointSpec"]["ports"]}


def awaited_members(engine: FakeEngine) -> list[set[str]]:
    """Return the members whose readiness check each load balancer waits for."""
    return [
        {check.plain["member"] for check in engine.of_type(SYNCED) if check.urn in engine.before(service)}
        for service in numbered(engine, SERVICE, "load-balancer-#")
    ]


@pytest.mark.parametrize(
    ("changes", "mode", "own_port", "variable"), [({}, "one", 13306, "one"), (ALL, "all", 3306, None)]
)
def test_members_and_outputs(
    stacks: Stacks, changes: dict[str, Any], mode: str, own_port: int, variable: str | None
) -> None:
    engine = stacks.deployed({**EVERYTHING, **changes})
    member, database = engine[SERVICE, "galera-1"], engine.outputs["database"]
    assert published(member)[own_port] == 3306
    assert member.plain["taskSpec"]["containerSpec"]["env"].get("GALERA_WRITERS") == variable
    assert (3306 in published(engine[SERVICE, "load-balancer-1"])) is (mode == "one")
    assert {found.plain["port"] for found in engine.of_type(SYNCED, USER, DATABASE, ROOT_ACCOUNT)} == {
        own_port
    }
    assert database["writers"] == mode
    assert {(entry["port"], entry["memberPort"]) for entry in database["endpoints"]} == {(3306, own_port)}


def test_each_groups_port_has_its_own_number_in_the_container(stacks: Stacks) -> None:
    engine = stacks.deployed(GROUP)
    assert published(engine[SERVICE, "galera-more"]) == {13307: 3306}
    assert published(engine[SERVICE, "load-balancer-1"]).items() >= {3306: 6500, 3307: 6501}.items()
    plan = BalancerPlan(members_name="members", members=5, database_ports=(3306, 3307))
    assert "bind :6500\n    bind :6501\n" in configuration(plan).partition("listen reader")[0]


@pytest.mark.parametrize("before", [ALL, NO_BALANCER], ids=["with load balancers", "without"])
def test_each_load_balancer_takes_the_port_after_its_own_member(
    stacks: Stacks, before: dict[str, Any]
) -> None:
    servers = {"servers.count": 4, "database.members": 3}
    engine = up(stacks, stacks.deployed(servers | before), servers)
    everyone = {"galera-1", "galera-2", "galera-3"}
    awaited = awaited_members(engine)
    assert sorted(map(len, awaited[:3])) == [1, 2, 3]
    assert all(f"galera-{number}" in awaited[number - 1] for number in (1, 2, 3))
    assert awaited[3] == everyone
    assert {found.operation for found in engine.of_type(USER, DATABASE)} == {"update"}
    assert touched(up(stacks, engine, servers)) == {}


def test_in_mode_homogeneous_they_follow_all_members(stacks: Stacks) -> None:
    engine = up(stacks, stacks.deployed(HOMOGENEOUS | ALL), HOMOGENEOUS)
    assert [len(members) for members in awaited_members(engine)] == [3, 3, 3]


@pytest.mark.parametrize("mode", [{}, HOMOGENEOUS], ids=["ordered", "homogeneous"])
def test_they_give_the_port_back_after_the_validation_and_before_any_member(
    stacks: Stacks, mode: dict[str, Any]
) -> None:
    engine = up(stacks, stacks.deployed(mode), mode | ALL)
    assert awaited_members(engine) == [set(), set(), set()]
    assert engine.of_type(TRIED)[0].urn in engine.before(engine[SERVICE, "load-balancer-1"])
    assert touched(up(stacks, engine, mode | ALL)) == {}


def test_from_one_member_to_three_and_back(stacks: Stacks) -> None:
    one = {"database.members": 1}
    grown = up(stacks, stacks.deployed(one), {})
    assert "galera-1" in awaited_members(grown)[0]
    shrunk = up(stacks, up(stacks, grown, {"database.members": 2}), one)
    assert {shrunk[SERVICE, name].operation for name in ("galera-1", "load-balancer-1")} == {"same"}


@pytest.mark.parametrize(
    ("before", "subnet"), [(ALL, "172.16.100.0/24"), (NO_BALANCER, None), ({}, None)], ids=str
)
def test_accounts_are_checked_only_if_the_run_hides_their_addresses(
    stacks: Stacks, before: dict[str, Any], subnet: str | None
) -> None:
    (trial,) = up(stacks, stacks.deployed(before), {}).of_type(TRIED)
    assert trial.plain.get("proxied_from") == subnet


@pytest.mark.parametrize("client_address", [False, True])
def test_readers_fall_back_to_the_writer(client_address: bool) -> None:
    plan = BalancerPlan(members_name="members", members=3, client_address=client_address)
    several, single = (
        configuration(each).partition("listen reader")[2]
        for each in (plan, replace(plan, database_ports=(3306,)))
    )
    assert "uri /reader ver" in single
    assert single.rindex("tcp-request") < single.index("use_backend writer if { nbsrv(reader) eq 0 }")
    assert "uri / ver" in several
    assert "use_backend" not in several


def test_a_writer_alone_keeps_the_virtual_ip() -> None:
    page = statistics_page("password", health=True, single_writer=True)
    assert "status 503 if { path /health } { nbsrv(reader) eq 0 } { nbsrv(writer) eq 0 }\n" in page
