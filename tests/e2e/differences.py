"""A member that differs, from its detection to its repair, by the operator's commands."""

from tests.e2e.cluster import Cluster
from tests.e2e.stack import Stack, await_condition
from tests.e2e.witness import witnessed


def is_found_and_repaired(stack: Stack, cluster: Cluster) -> None:
    """Check that `status` and `check-consistency` name a table that only one member has, and `resync` removes
    it.
    """
    # What only the writer has would be repaired without an operator.
    last = cluster.writer_first()[-1]
    first = next(member for member in cluster.members if member != last)
    cluster.ask(last, "CREATE DATABASE IF NOT EXISTS differs")
    cluster.ask(last, "SET STATEMENT wsrep_on = OFF FOR CREATE TABLE differs.alone (id INT PRIMARY KEY)")
    with witnessed(cluster):
        found = stack.make("check-consistency")
        assert found.returncode != 0
        assert f"table `differs`.`alone`: exists only on {last.name}" in found.stdout, (
            found.stdout + found.stderr
        )
        assert f"galera-swarm resync --member {last.name} --donor {first.name}" in found.stdout
        await_condition(
            "a red status", lambda: "the members differ" in stack.make("status").stdout, 300, every=5
        )

        repaired = stack.make("resync", f"MEMBER={last.name}", f"DONOR={first.name}", "YES=1")
        expected = f"is Synced again, with the data of {first.name}. Old data: kept in"
        assert expected in repaired.stdout, repaired.stdout + repaired.stderr
        cluster.await_synced()
        equal = stack.make("check-consistency")
        assert equal.returncode == 0, equal.stdout + equal.stderr
    await_condition("a green status", lambda: stack.make("status").returncode == 0, 300, every=5)


def a_lost_vote_is_reported_until_acknowledged(stack: Stack, cluster: Cluster) -> None:
    """Check that a lost vote is reported until it is acknowledged.

    This also deletes every member's old data.
    """
    last = cluster.writer_first()[-1]
    cluster.ask(last, "CREATE DATABASE IF NOT EXISTS differs")
    cluster.ask(last, "SET STATEMENT wsrep_on = OFF FOR CREATE TABLE differs.lost (id INT PRIMARY KEY)")
    cluster.ask(last, "INSERT INTO differs.lost VALUES (7)")
    cluster.await_fallen()
    cluster.await_synced()
    await_condition(
        "no difference", lambda: "members differ" not in stack.make("status").stdout, 300, every=5
    )
    red = stack.make("status")
    assert red.returncode != 0
    assert f"{last.name} was voted out" in red.stdout
    assert "INSERT INTO differs.lost VALUES (7)" in red.stdout

    assert stack.make("acknowledge").returncode == 0
    green = stack.make("status")
    assert (green.returncode, "still keeps old data" in green.stdout) == (0, True), green.stdout
    assert stack.make("acknowledge", "DELETE_DATA=1", "YES=1").returncode == 0
    assert "old data" not in stack.make("status").stdout
