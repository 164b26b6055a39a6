"""Schema changes that MariaDB does not sync, on a disk that loses what was not synced."""

import subprocess
from collections.abc import Callable, Iterator

import pytest

from tests.e2e.galera_service.members import NOTES, Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

IS_SYNCED = f"grep $(find /var/lib/mysql/grastate.dat -printf %T@) {NOTES}/schema-synced"


def run(*words: object) -> str:
    return subprocess.run(list(map(str, words)), check=True, capture_output=True, text=True).stdout.strip()


@pytest.fixture
def cut_power(members: Members) -> Iterator[Callable[[], None]]:
    """Cut the power of galera-1, whose loop device then has the content from before it was unmounted."""
    disk, left = members.scratch / "disk", members.scratch / "left"
    run("mkfs.ext4", "-q", disk, "400M")
    loop = run("losetup", "--find", "--show", disk)
    docker("volume", "create", "--opt=type=ext4", f"--opt=device={loop}", members.name(1))

    def cut() -> None:
        docker("pause", members.name(1))
        run("cp", disk, left)
        docker("rm", "-f", members.name(1))
        run("dd", f"if={left}", f"of={loop}", "bs=4M", "oflag=direct")

    yield cut
    run("losetup", "--detach", loop)  # takes effect when it is unmounted
    run("rm", "-f", disk, left)


def test_a_database_keeps_its_character_set(members: Members, cut_power: Callable[[], None]) -> None:
    members.settings = ["GALERA_GCACHE_MB=16"]
    members.bootstrap(1)
    members.sql(1, "CREATE DATABASE synced CHARACTER SET latin2")
    eventually("the sync", lambda: bool(members.inside(1, IS_SYNCED, check=False)))
    cut_power()
    members.start(1)
    members.synced(1)
    members.start(2)
    members.synced(1, 2)
    assert "latin2" in str(members.sql(1, "SHOW CREATE DATABASE synced"))
    assert "interrupted" not in members.evidence(1)

    members.signal_supervisor(1, "STOP")  # the power fails before the sync
    members.sql(1, "CREATE DATABASE unsynced CHARACTER SET latin2")
    members.sql(2, "SET STATEMENT wsrep_sync_wait=1 FOR SELECT 1")
    cut_power()
    members.start(1)
    members.synced(1, 2)
    assert "Requesting an SST" in members.evidence(1)
    assert "latin2" in str(members.sql(1, "SHOW CREATE DATABASE unsynced"))
