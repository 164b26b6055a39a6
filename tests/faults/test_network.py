"""Network partitions between one server and the other two."""

import time
from collections.abc import Iterable

import pymysql
import pytest

from bench.results import Figure
from tests.e2e.cluster import Cluster, Member
from tests.e2e.ledger import connect
from tests.e2e.stack import await_condition
from tests.e2e.witness import witnessed
from tests.faults.overlay import await_direct_links
from tests.faults.partitions import apart

#: The first test of a mode waits for its stack, and for images where they have to be built.
pytestmark = [pytest.mark.faults, pytest.mark.timeout(2700)]


@pytest.mark.parametrize("seconds", [8, 30])
def test_one_server_apart_from_two(cluster: Cluster, measured: list[Figure], seconds: int) -> None:
    """The isolated writer refuses writes, the other two continue, and all recover once reconnected.

    The longer partition exceeds the swarm's node timeout, so the swarm reschedules the task.
    """
    lonely, *others = members = cluster.writer_first()
    with witnessed(cluster, [member.endpoint for member in members]) as witness:
        with apart(cluster, lonely):
            begun = time.monotonic()
            await_condition(
                "two go on without the third", lambda: _size(cluster, others[0]) == 2, 30, every=0.1
            )
            witness.await_writes()
            while time.monotonic() - begun < seconds:
                assert not _takes_writes(cluster, lonely), f"{lonely.name} took a write alone"
                time.sleep(0.5)
        healed = time.monotonic()
        cluster.await_synced()
        took = time.monotonic() - healed
        linked = took + await_direct_links(cluster)
    for member in cluster.members:
        assert cluster.status(member)["wsrep_cluster_state_uuid"] == cluster.uuid
    step = f"network 1|2 for {seconds} s"
    pause = witness.longest_pause_seconds
    measured += [
        Figure(step=step, what="no write acknowledged", value=pause, note="with the client's timeout of 3 s"),
        Figure(
            step=step, what="together again: all Synced", value=took, note=f"{witness.rows} rows, none lost"
        ),
        Figure(step=step, what="together again: direct links", value=linked),
    ]


@pytest.mark.usefixtures("ballast")
def test_a_joiner_apart_from_its_donor(cluster: Cluster, measured: list[Figure]) -> None:
    """The cut comes in the middle of the state transfer. The donor has to become available again."""
    *others, joiner = cluster.members
    cluster.stop(joiner)
    cluster.wipe(joiner)
    with witnessed(cluster, [member.endpoint for member in others]) as witness:
        cluster.start(joiner)
        # The joiner listens before it asks for a donor.
        await_condition("a donor", lambda: "Donor/Desynced" in _states(cluster, others), 60, every=0.05)
        with apart(cluster, joiner, once="pgrep mbstream >/dev/null"):
            states = _states(cluster, others)
            assert states == {"Synced", "Donor/Desynced"}, f"not in the middle of a transfer: {states}"
            await_condition(
                "two go on without the third",
                lambda: all(_size(cluster, member) == 2 for member in others),
                30,
                every=0.05,
            )
            begun = time.monotonic()
            await_condition(
                "no donor is left",
                lambda: _states(cluster, others) == {"Synced"},
                120,
                every=0.1,
            )
            free = time.monotonic() - begun
        healed = time.monotonic()
        cluster.await_synced()
        took = time.monotonic() - healed
    step = "joiner cut off during an SST"
    pause = witness.longest_pause_seconds
    measured += [
        Figure(step=step, what="out of the view: its donor Synced", value=free, target=10.0),
        Figure(step=step, what="no write acknowledged", value=pause, note="with the client's timeout of 3 s"),
        Figure(
            step=step, what="together again: all Synced", value=took, note=f"{witness.rows} rows, none lost"
        ),
    ]


def _states(cluster: Cluster, members: Iterable[Member]) -> set[str | None]:
    return {cluster.status(member).get("wsrep_local_state_comment") for member in members}


def _size(cluster: Cluster, member: Member) -> int:
    return int(cluster.status(member).get("wsrep_cluster_size", "0"))


def _takes_writes(cluster: Cluster, member: Member) -> bool:
    try:
        connection = connect(member.endpoint, cluster.password, "ledger")
    except pymysql.err.MySQLError, OSError:
        return False
    try:
        with connection.cursor() as cursor:
            cursor.execute("INSERT INTO entries VALUES (-1)")
    except pymysql.err.MySQLError, OSError:
        return False
    finally:
        connection.close()
    return True
