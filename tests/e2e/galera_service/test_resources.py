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
        eventually("all jobs", lambda: all_jobs_run(cluster))
    ledger.verify(*NUMBERS)


def all_jobs_run(members: Members) -> bool:
    return not members.inside(2, f"for pid in $(cat {RUN_DIR}/job-*); do kill -0 $pid || echo $pid; done")


@contextmanager
def restarted(members: Members) -> Iterator[None]:
    before = members.log(2).count("Shutdown complete")
    yield
    eventually("the shutdown", lambda: members.log(2).count("Shutdown complete") > before)


def await_report(members: Members, lacking: str) -> None:
    text = f"ran out of {lacking} [v1 out-of-resources]"
    print(f"reported after {eventually('the report', lambda: text in members.evidence(2)):.0f} s")


def test_jobs_that_die_are_replaced_without_a_restart(members: Members) -> None:
    view = members.status(2)["wsrep_cluster_conf_id"]
    members.inside(2, f"kill -KILL $(cat {RUN_DIR}/job-{{run_supervisor,watch_server}})")
    eventually("new jobs", lambda: all_jobs_run(members))
    members.sql(2, "SET GLOBAL read_only = ON")
    eventually("a new poll", lambda: "read only" in members.inside(2, f"cat {RUN_DIR}/serves"))
    members.sql(2, "SET GLOBAL read_only = OFF")
    assert members.status(2)["wsrep_cluster_conf_id"] == view


def test_no_processes(members: Members) -> None:
    with restarted(members):
        docker("update", "--pids-limit=10", members.name(2))
        try:
            await_report(members, "processes")
        finally:
            docker("update", "--pids-limit=4096", members.name(2))


def take_descriptors(members: Members) -> None:
    members.inside(2, f"gosu mysql prlimit --pid $(cat {RUN_DIR}/server_pid) --nofile=12:")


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
