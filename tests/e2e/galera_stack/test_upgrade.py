"""The swarm upgrades equal members to a new release series. test_birth.py upgrades ordered ones."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from galera_swarm.settings.model.etcd import Etcd
from tests.e2e.cloud import bring_images
from tests.e2e.cluster import Cluster
from tests.e2e.stack import await_condition, temporary_stack
from tests.e2e.upgrades import NEW, OLD, upgraded_with_no_way_back

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(3600)]

#: Kills a member whose server runs from the new image, and reports that.
_TRIP = f"""
c=$(docker ps --filter label=com.docker.swarm.service.name --format '{{{{.Image}}}} {{{{.ID}}}}' |
    sed -n 's/^{NEW} //p')
[ -z "$c" ] || ! docker exec "$c" pidof mariadbd >/dev/null || docker kill "$c" || :
"""


def trip_the_first(cluster: Cluster) -> None:
    """Kills the first upgraded member. The swarm pauses the update of a service whose task ends like that."""
    await_condition(
        "a new server", lambda: any(cluster.on(member, _TRIP) for member in cluster.members), 900, every=1.0
    )


def test_the_upgrade_goes_on_after_a_member_is_killed(running_sandbox: None, tmp_path: Path) -> None:
    bring_images(OLD, NEW, Etcd().image)
    changes = {"database__mode": "homogeneous", "database__image": OLD, "etcd__enabled": True}
    with (
        temporary_stack("upgrade", tmp_path, servers__hostnamePrefix="next", **changes) as stack,
        ThreadPoolExecutor() as beside,
    ):
        stack.up(timeout=1800)
        cluster = Cluster.of(stack.outputs())
        tripped = beside.submit(trip_the_first, cluster)
        output = upgraded_with_no_way_back(stack, cluster)
        tripped.result()
    assert "the swarm is updating the next one" in output
