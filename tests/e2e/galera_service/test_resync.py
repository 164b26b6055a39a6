"""`resync --donor` copies from that donor or fails. The tests run in order.

Only galera-1 has the table `d.only1`. It is the writer, which a joiner avoids when it may choose.
"""

from concurrent.futures import ThreadPoolExecutor

import pytest

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.consistency import repair
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.workstation.errors import PartlyDoneError
from tests.e2e.galera_service.fake_ssh import fake_stack
from tests.e2e.galera_service.members import NOTES, Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def cluster(lasting: Members) -> Members:
    lasting.bootstrap(1, 2, 3)
    lasting.root_client(1, "CREATE DATABASE d; SET wsrep_on = OFF; CREATE TABLE d.only1 (id INT PRIMARY KEY)")
    with (lasting.scratch / "user.cnf").open("a") as options:  # slow enough to be interrupted
        options.write("[sst]\ninno-backup-opts='--throttle=40'\n")
    docker("update", "--restart", "always", lasting.name(3))  # as the swarm does
    return lasting


@pytest.fixture
def outputs(cluster: Members, monkeypatch: pytest.MonkeyPatch) -> Outputs:
    return fake_stack(cluster, monkeypatch, repair)


def kill_the_joiner(cluster: Members) -> None:
    receives = "grep -sx mbstream /proc/[0-9]*/comm && du -s /var/lib/mysql/.sst"
    eventually("data is received", lambda: ".sst" in cluster.inside(3, receives, check=False), 300)
    docker("kill", cluster.name(3))
    cluster.synced(1, 2)


def test_an_interrupted_sst_is_repeated_from_the_same_donor(cluster: Members, outputs: Outputs) -> None:
    with ThreadPoolExecutor() as pool:
        resync = pool.submit(repair.resync, outputs, "galera-3", "galera-1", lambda _: True)
        kill_the_joiner(cluster)
        docker("start", cluster.name(3))
        resync.result()
    assert cluster.sql(3, "SHOW TABLES FROM d") == (("only1",),)
    eventually("the donor is forgotten", lambda: not cluster.inside(3, f"ls {NOTES}/operator"))


def test_it_fails_if_the_donor_is_lost_and_accepts_another(
    cluster: Members, outputs: Outputs, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.synced(1, 2, 3)
    with ThreadPoolExecutor() as pool:
        resync = pool.submit(repair.resync, outputs, "galera-3", "galera-1", lambda _: True)
        kill_the_joiner(cluster)
        cluster.stop(1)
        docker("start", cluster.name(3))
        with pytest.raises(OperationError, match="must copy from galera-1, which is not Primary"):
            resync.result()
    repair.resync(outputs, "galera-3", "galera-2", lambda _: True)
    assert "with the data of galera-2. Old data: kept in" in capsys.readouterr().out
    assert cluster.sql(3, "SHOW TABLES FROM d") == ()


def test_deleting_the_old_data_names_the_member_that_is_down(cluster: Members, outputs: Outputs) -> None:
    with pytest.raises(PartlyDoneError, match="could not query galera-1"):
        repair.acknowledge(outputs, "", delete_data=True, confirm=lambda _: True)
    assert cluster.inside(3, f"ls {NOTES}/voted-out") == ""
