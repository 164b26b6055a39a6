"""Tests what keeps `patch` from taking a further server out of service."""

from dataclasses import replace
from typing import Any, cast

import pytest

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.status import aerospike, balancers, checks, consul, etcd_members, readiness, replication
from galera_swarm.cli.status.live import MemberNow, StackNow
from galera_swarm.cli.status.readiness import Watch
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.workstation.errors import ToolError
from providers.replication import AgentReport

NAMES = ("db-1", "db-2", "db-3")
OUTPUTS = cast(
    "Outputs",
    {
        "access": {"hosts": [{"hostname": name} for name in NAMES]},
        "database": {"clusterUuid": "u"},
        "consul": {"servers": NAMES},
    },
)


def stack(**third: dict[str, Any]) -> StackNow:
    """Return a healthy stack, apart from these overrides for the third server."""

    def rows(kind: str, make: Any, **healthy: Any) -> tuple[Any, ...]:
        return tuple(
            make(**{"server": name, **healthy, **(third.get(kind, {}) if name == "db-3" else {})})
            for name in NAMES
        )

    fronts = rows("balancer", balancers.BalancerNow, state="up", writer="db-2", virtual_ip=False)
    shown = {
        etcd_members.VIEW: rows("etcd", etcd_members.EtcdNow, member="e", state="follower", health="healthy"),
        consul.VIEW: rows("consul", consul.AgentNow, answers=True, leader="x", voters=3),
        aerospike.VIEW: rows(
            "aerospike", aerospike.AerospikeNow, node="a", state="joined", size="3", to_move="0"
        ),
        balancers.VIEW: (replace(fronts[0], virtual_ip=True), *fronts[1:]),
    }
    members = rows("member", MemberNow, member="", state="Synced", status="Primary", size="3", uuid="u")
    nodes = rows("node", dict, ID="id", Status="Ready", Availability="Active", ManagerStatus="Reachable")
    return StackNow(
        answering=frozenset(NAMES),
        nodes=tuple({**node, "Hostname": node["server"]} for node in nodes),
        services=({"Name": "site", "Replicas": "2/2 (max 1 per node)", **third.get("service", {})},),
        members=tuple(replace(member, member=member.server) for member in members),
        shown=tuple(shown.get(view, ()) for view in VIEWS),
    )


@pytest.mark.parametrize(
    ("third", "expected"),
    [
        ({"member": {"state": "Joined"}}, "db-3 is Joined"),
        ({"member": {"size": "1"}}, "component of 1"),
        ({"node": {"ManagerStatus": "Unreachable"}}, "db-3 is Unreachable"),
        ({"node": {"Availability": "Drain"}}, "db-3 is Drain"),
        ({"etcd": {"state": "learner"}}, "etcd"),
        ({"consul": {"voters": 2}}, "Consul"),
        ({"aerospike": {"to_move": "12"}}, "Aerospike"),
        ({"balancer": {"writer": "none"}}, "has no writer"),
        ({"balancer": {"virtual_ip": True}}, "on db-1 and db-3"),
        ({"service": {"Replicas": "1/2"}}, "site runs 1 of 2"),
    ],
)
def test_every_quorum_counts_unless_its_server_is_the_drained_one(
    third: dict[str, Any], expected: str
) -> None:
    watch = Watch(OUTPUTS)
    healthy = watch.judge(stack(), None)
    assert (healthy.obstacles, healthy.writer, healthy.virtual_ip) == ([], "db-2", "db-1")
    (obstacle,) = watch.judge(stack(**third), None).obstacles
    assert expected in obstacle
    assert watch.judge(stack(**third), "db-3").obstacles == []


def test_a_service_that_never_ran_is_no_obstacle() -> None:
    assert Watch(OUTPUTS).judge(stack(service={"Replicas": "0/2"}), None).obstacles == []


@pytest.mark.parametrize(
    ("third", "state"), [({"member": {"is_read_only": True}}, ""), ({}, "following"), ({}, "copying")]
)
def test_a_standby_is_unfit_for_a_drill(
    monkeypatch: pytest.MonkeyPatch, third: dict[str, Any], state: str
) -> None:
    monkeypatch.setattr(readiness, "ask_stack", lambda _: replicating(stack(**third), state))
    with pytest.raises(ToolError, match="read-only or follows"):
        Watch(OUTPUTS).fitness("prod")


def test_a_drill_needs_a_healthy_status_and_may_follow_a_cutover(monkeypatch: pytest.MonkeyPatch) -> None:
    now = replicating(stack(), "detached")
    monkeypatch.setattr(readiness, "ask_stack", lambda _: now)
    assert not Watch(OUTPUTS).fitness("prod").obstacles
    now = replace(now, checked=checks.NOT_RUNNING)
    assert Watch(OUTPUTS).fitness("prod").obstacles == ["status reports a problem with writes"]


def replicating(now: StackNow, state: str) -> StackNow:
    agents = (AgentReport(server="db-1", state=state),) * bool(state)
    shown = zip(VIEWS, now.shown, strict=True)
    return replace(now, shown=tuple(agents if view is replication.VIEW else rows for view, rows in shown))
