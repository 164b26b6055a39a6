"""Mode `homogeneous` with one member: nobody has to be found."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from galera_swarm.cli.commands.main import PARTLY_DONE
from tests.e2e.broken_servers import FLUSH_FILTER
from tests.e2e.cluster import Cluster
from tests.e2e.stack import temporary_stack
from tests.e2e.witness import witnessed
from tests.faults.soak.site import Site

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.long,
    pytest.mark.timeout(1800),
]


def test_one_member_alone_needs_no_etcd(running_sandbox: None, tmp_path: Path) -> None:
    with temporary_stack(
        "single",
        tmp_path,
        servers__hostnamePrefix="single",
        servers__count=1,
        network__subnet="172.16.106.0/24",
        database__mode="homogeneous",
    ) as made:
        made.up(timeout=1200)
        alone = Cluster.of(made.outputs())
        assert alone.synced()
        with witnessed(alone):
            alone.crash(*alone.members, timeout=300)
        assert alone.status(alone.members[0])["wsrep_cluster_state_uuid"] == alone.uuid


@pytest.fixture(scope="module")
def ephemeral(running_sandbox: None) -> Iterator[Site]:
    site = Site("test-ephemeral")
    site.settings = {"servers.count": 1, "database.mode": "homogeneous", "database.storage": "ephemeral"}
    try:
        site.deploy()
        site.cluster.ask(*site.cluster.members, "CREATE TABLE demo.kept (n INT PRIMARY KEY) SELECT 7 AS n")
        yield site
    finally:
        site.remove()


def test_the_only_ephemeral_member_is_never_restarted(ephemeral: Site) -> None:
    made, alone = ephemeral.stack, ephemeral.cluster
    (member,) = alone.members
    for key, value, former in (
        ("database.storage", "persistent", "ephemeral"),
        ("host.logMaxFiles", 3, 10),
        ("database.queryStatistics", True, False),
    ):
        made.set(key, value)
        done = made.up(check=False)
        assert done.returncode != 0
        assert "the only member" in done.stdout + done.stderr
        made.set(key, former)
    made.set("database.databases", [{"name": "demo"}, {"name": "added"}])
    made.up()
    assert alone.ask(member, "SHOW DATABASES LIKE 'added'") == [("added",)]
    assert alone.ask(member, "SELECT n FROM demo.kept") == [(7,)]
    assert made.changes() == {}


def test_no_repair_restarts_it_either(ephemeral: Site) -> None:
    """A constraint that its server meets is the one change by hand that leaves the container running."""
    made, alone = ephemeral.stack, ephemeral.cluster
    (member,), running = alone.members, alone.containers()
    alone.on(member, f"docker service update -d --constraint-add node.role==manager galera; {FLUSH_FILTER}")
    done = ephemeral.up()
    shown = " ".join((done.stdout + done.stderr).split())
    assert done.returncode == PARTLY_DONE, shown
    assert "(placement); its restart could delete the ephemeral database" in shown
    assert "a restart of Docker could delete the ephemeral database" in shown
    made.run("refresh", "--yes", "--skip-preview")
    done = made.up(check=False)
    assert done.returncode != 0
    assert "restarts the only member to restore its definition" in done.stdout + done.stderr
    assert alone.containers() == running
    assert alone.ask(member, "SELECT n FROM demo.kept") == [(7,)]
