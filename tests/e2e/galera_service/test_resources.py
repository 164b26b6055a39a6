"""A member without processes or file descriptors restarts its server, and is supervised afterwards."""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, RUN_DIR, Ledger, Members, docker, eventually
from tests.e2e.galera_service.stalls import health

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

NUMBERS = (1, 2)


@pytest.fixture(scope="module")
def cluster(
    database_image: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Members]:
    made = Members(tmp_path_factory.mktemp("resources"), settings=DEFAULT_TIMEOUTS)
    for members in closed_at_the_end(made, request):
        members.bootstrap(*NUMBERS)
        yield members


@pytest.fixture
def members(cluster: Members) -> Iterator[Members]:
    """Nothing restarts a container here, so its data would also survive with ephemeral storage."""
    cluster.synced(*NUMBERS)
    with Ledger(cluster, (1,)) as ledger:
        yield cluster
        print(f"Synced after {cluster.synced(*NUMBERS):.0f} s")
        eventually("a good health check", lambda: health(cluster.address(2)) == 200)
    ledger.verify(*NUMBERS)


@contextmanager
def restarted(members: Members) -> Iterator[None]:
    before = members.log(2).count("Shutdown complete")
    yield
    eventually("the shutdown", lambda: members.log(2).count("Shutdown complete") > before)


def await_report(members: Members, lacking: str) -> None:
    text = f"ran out of {lacking} [v1 out-of-resources]"
    print(f"reported after {eventually('the report', lambda: text in members.evidence(2)):.0f} s")


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_a_supervisor_that_dies_or_hangs_restarts_its_member(members: Members, signal: str) -> None:
    """It does so in the same container. The only peer loses quorum, so both go through an election."""
    before, restarts = members.state(2, "server_pid"), members.evidence(2).count("restarting this member")
    members.signal_supervisor(2, signal)
    eventually("the restart", lambda: members.evidence(2).count("restarting this member") > restarts, 40)
    members.synced(*NUMBERS)
    assert members.state(2, "server_pid") != before
    assert not members.inside(2, f"ls -d /proc/{before}", check=False)


def test_no_processes(members: Members) -> None:
    with restarted(members):
        docker("update", "--pids-limit=10", members.name(2))
        try:
            await_report(members, "processes")
        finally:
            docker("update", "--pids-limit=4096", members.name(2))


def test_a_lost_notification(members: Members) -> None:
    before = members.log(2).count("Notification command failed")
    with restarted(members):
        members.inside(2, f"mv {RUN_DIR}/control {RUN_DIR}/away")
        members.stop(1)
        eventually("the failure", lambda: members.log(2).count("Notification command failed") > before)
        members.inside(2, f"mv {RUN_DIR}/away {RUN_DIR}/control")
        await_report(members, "processes, memory or file descriptors")
    members.start(1)


def take_descriptors(members: Members) -> None:
    members.inside(2, f"gosu mysql prlimit --pid {members.state(2, 'server_pid')} --nofile=12:")


def test_no_file_descriptors(members: Members) -> None:
    with restarted(members):
        take_descriptors(members)
        await_report(members, "file descriptors")
    assert "needs an SST" not in members.evidence(2)


def test_a_schema_change_that_failed_for_lack_of_descriptors_arrives_by_sst(members: Members) -> None:
    members.sql(1, "CREATE TABLE ledger.altered (id INT PRIMARY KEY)")
    with restarted(members):
        take_descriptors(members)
        members.sql(1, "ALTER TABLE ledger.altered ADD added INT")
    members.synced(*NUMBERS)
    assert members.sql(2, "SELECT added FROM ledger.altered") == ()
