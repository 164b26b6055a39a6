"""Mode `homogeneous` with one member: nobody has to be found."""

from pathlib import Path

import pytest

from tests.e2e.cluster import Cluster
from tests.e2e.stack import temporary_stack
from tests.e2e.witness import witnessed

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


def test_the_only_ephemeral_member_is_never_restarted(running_sandbox: None, tmp_path: Path) -> None:
    with temporary_stack(
        "ephemeral",
        tmp_path,
        servers__hostnamePrefix="ephemeral",
        servers__count=1,
        network__subnet="172.16.106.0/24",
        database__mode="homogeneous",
        database__storage="ephemeral",
    ) as made:
        made.up(timeout=1200)
        alone = Cluster.of(made.outputs())
        (member,) = alone.members
        alone.ask(member, "CREATE TABLE demo.kept (n INT PRIMARY KEY)")
        alone.ask(member, "INSERT INTO demo.kept VALUES (7)")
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
