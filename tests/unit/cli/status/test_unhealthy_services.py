"""A service whose containers run can still be unusable, and then fails `status`."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from galera_swarm.cli.status.aerospike import AerospikeNow
from galera_swarm.cli.status.certificates import ShownNow
from galera_swarm.cli.status.consul import AgentNow
from galera_swarm.cli.status.etcd_members import EtcdNow
from galera_swarm.cli.status.report import Report
from galera_swarm.cli.status.screen import screen
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.cli.status.site import SiteNow
from tests.unit.cli.status.fake_stack import WELL, outputs

HEALTHY = {
    "etcd": EtcdNow(member="etcd-1", server="db-1", state="follower", health="healthy"),
    "consul": AgentNow(server="db-1", answers=True, leader="10.0.0.1:8300", voters=2),
    "aerospike": AerospikeNow(server="db-1", node="a-1", state="joined", size="2", to_move="7"),
    "wordpress": SiteNow(server="db-1"),
}


def problems(**now):
    report = Report(stack="dev", outputs=outputs(), now=replace(WELL, **now))
    found = report.problems
    headline = str(next(screen(report)))
    assert (f"but unhealthy: {', '.join(found)}" in headline) == bool(found)
    return found


@pytest.mark.parametrize(
    ("name", "change"),
    [
        ("etcd", {"state": "does not answer", "health": "-"}),
        ("etcd", {"state": "no leader", "health": "unhealthy"}),
        ("consul", {"leader": ""}),
        ("aerospike", {"state": "does not answer", "size": "-"}),
        ("aerospike", {"size": "1"}),
        ("wordpress", {"fault": "db-1:80 answers 500 Internal Server Error"}),
    ],
)
def test_one_unhealthy_instance_fails_its_service(name, change):
    def beside(other):
        return problems(shown=tuple((HEALTHY[name], other) if view.name == name else () for view in VIEWS))

    assert beside(HEALTHY[name]) == []
    assert beside(replace(HEALTHY[name], **change)) == [name]


@pytest.mark.parametrize(("days", "expected"), [(400, []), (1, []), (-1, ["certificates"])])
def test_only_an_expired_certificate_is_a_problem(days, expected):
    shown = ShownNow(service="etcd", server="db-1", until=datetime.now(UTC) + timedelta(days=days))
    assert problems(certificates=(shown,)) == expected
