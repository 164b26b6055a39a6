"""The runbook's way out of the parked states that no test of a crash, an upgrade or a full disk reaches."""

from collections.abc import Callable

import pytest

from galera_swarm.cli.operations.galera import overrides
from tests.e2e.galera_service.disk_states import (
    DATA,
    SETTINGS,
    add_five_rows,
    assert_rows,
    override,
    with_table,
)
from tests.e2e.galera_service.members import NOTES, Members, docker, eventually, reconnect_first_member

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


def test_the_last_view_has_lost_its_data(lasting: Members) -> None:
    with_table(lasting, 1, 2)
    lasting.stop(1)
    lasting.synced(2)
    add_five_rows(lasting, 2)
    lasting.kill(2)
    lasting.in_volume(2, f"rm -r {DATA}/*")
    lasting.start(1, 2)
    lasting.parked(1, "[v1 view-without-data]")
    lasting.start(1, absent="galera-2")
    lasting.synced(1, 2)
    assert_rows(lasting, 1000)


def test_all_are_declared_absent(lasting: Members) -> None:
    with_table(lasting, 1, 2)
    lasting.kill(1, 2)
    lasting.start(1, 2, absent="galera-1,galera-2")
    for n in (1, 2):
        lasting.parked(n, "[v1 all-absent]")
    override(lasting, overrides.bootstrap)
    lasting.synced(1, 2)
    assert_rows(lasting, 1000)


def test_both_sides_are_primary_after_a_bootstrap_by_hand(lasting: Members) -> None:
    """The losing side has the lower seqno, so an IST would leave its row in place."""
    with_table(lasting, 1, 2)
    forgotten = {n: lasting.log(n).count(" cleaning up ") for n in (1, 2)}
    docker("network", "disconnect", lasting.prefix, lasting.name(1))
    for n in (1, 2):
        eventually("no quorum", lambda n=n: "nonprimary" in lasting.inside(n, "/opt/galera-swarm/health"))
        lasting.root_client(n, "SET GLOBAL wsrep_provider_options = 'pc.bootstrap=YES'")
    for n in (1, 2):
        eventually("the peer is forgotten", lambda n=n: lasting.log(n).count(" cleaning up ") > forgotten[n])
    lasting.root_client(1, "INSERT INTO d.t VALUES (5000), (5001)")
    add_five_rows(lasting, 2)
    reconnect_first_member(lasting)
    lasting.start(3)
    lasting.parked(3, "[v1 split-brain]")

    lasting.stop(1)
    lasting.synced(2, 3)
    lasting.in_volume(1, f"mkdir -p {NOTES}/operator; touch {NOTES}/operator/resync")
    lasting.start(1)
    lasting.synced(1, 2, 3)
    assert_rows(lasting, 1005)
    assert lasting.inside(1, f"ls {NOTES}/voted-out/*/data/d/t.ibd")
    lasting.kill(1, 2, 3)


def leave_foreign_data(members: Members) -> None:
    members.in_volume(3, f"echo notes >{DATA}/README")


def leave_data_of_a_cluster(members: Members) -> None:
    members.bootstrap(3)
    eventually("its permit is used", lambda: "the cluster is created" in members.evidence(3))
    members.kill(3)
    members.in_volume(3, f"sed -i 's/galera-3/galera-3,galera-4/' {NOTES}/view")


@pytest.mark.parametrize(
    "leave_data", [leave_foreign_data, leave_data_of_a_cluster], ids=["foreign", "of a cluster"]
)
def test_the_initial_bootstrap_finds_data_and_a_second_permit(
    members: Members, leave_data: Callable[[Members], None]
) -> None:
    members.settings = SETTINGS
    leave_data(members)
    members.start(3)
    members.parked(3)
    members.start(1, 2, permit="permit-2")
    members.parked(1, "[v1 two-permits]")
    members.inside(2, f"rm -r {NOTES}/birth")
    members.parked(1, "[v1 existing-data]")
    members.kill(2)
    override(members, overrides.discard, forced="galera-3")
    members.synced(1, 3)


def test_discarded_writes_do_not_come_back_by_ist(members: Members) -> None:
    with_table(members, 1, 2, 3)
    members.stop(3)
    members.stop(2)
    members.synced(1)
    for row in range(2000, 2100):
        members.sql(1, f"INSERT INTO d.t VALUES ({row})")
    members.stop(1)
    members.start(2, absent="galera-1")
    members.synced(2)
    add_five_rows(members, 2)
    members.start(1)
    members.parked(1, "[v1 diverged]")
    override(members, overrides.discard, named="galera-1")
    members.synced(1, 2)
    assert "Receiving IST failed" not in members.log(1), "it read its discarded write sets"
    members.stop(2)
    members.start(3)
    members.synced(1, 3)
    rows = "SELECT id FROM d.t WHERE id NOT BETWEEN 1 AND 1000 ORDER BY id"
    assert members.sql(3, rows) == tuple((row,) for row in range(-4, 1))


def test_two_uuids_and_no_primary(members: Members) -> None:
    with_table(members, 1)
    mine = members.uuid(1)
    members.kill(1)
    members.start(2, permit="permit-2")
    members.synced(2, size=1)
    other = members.uuid(2)
    members.kill(2)
    for n in (1, 2):
        members.in_volume(n, f"sed -i 's/galera-{n}/galera-1,galera-2/' {NOTES}/view")
    members.start(1, 2)
    for n in (1, 2):
        members.parked(n, "[v1 two-clusters]", mine, other)
    override(members, overrides.discard, forced="galera-2")
    members.synced(1, 2)
    assert_rows(members, 1000)


def test_the_previous_container_still_runs(members: Members) -> None:
    with_table(members, 1)
    previous = f"{members.name(1)}-previous"
    docker("rename", members.name(1), previous)
    try:
        members.start(1)
        eventually("it waits", lambda: "[v1 volume-in-use]" in members.evidence(1))
    finally:
        docker("rm", "-f", previous)
    members.synced(1)
    assert_rows(members, 1000)
