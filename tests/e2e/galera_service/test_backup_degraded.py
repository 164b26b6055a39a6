"""Backups continue with expired certificates, desynced members and parked peers.

The tests share one cluster and run in order.
"""

import time
from collections.abc import Iterator
from contextlib import closing

import pytest

from operations.backup.target import planned
from settings.model.backup import Backup
from settings.model.database import Database
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.backups import BESIDE, Agents
from tests.e2e.galera_service.members import NOTES, Members, docker
from tests.e2e.galera_service.random_sql import rows
from tests.e2e.galera_service.test_backup_proof import run

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1200)]

ALL, SETTINGS = (1, 2, 3), ["BACKUP_ARCHIVE_SECONDS=8"]
CREATE, INSERT = "CREATE TABLE IF NOT EXISTS d.t (id SERIAL PRIMARY KEY)", "INSERT INTO d.t VALUES ()"
OPTIONS = """[sst]
# A joiner unpacks nothing while the file `hold` exists.
compressor=cat
decompressor='sh /run/secrets/held'
"""


@pytest.fixture(scope="module")
def agents(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Agents]:
    """The members' certificate expired a year ago."""
    build_image(image := Database().effective_image)
    scratch, authority = tmp_path_factory.mktemp("degraded"), Authority(tmp_path_factory.mktemp("tls"))
    members = Members(
        scratch, image=image, entrypoint="/opt/beside", settings=["GALERA_TLS_CLIENTS=optional"]
    )
    members.mounts = [BESIDE, f"{authority.directory}:/etc/galera-swarm/tls:ro"]
    authority.lay("clients.pem", days=-365, names=tuple(map(members.name, ALL)))
    (scratch / "user.cnf").write_text(OPTIONS + Backup(enabled=True).server_options(OPTIONS))
    (scratch / "secrets/held").write_text("while [ -e /run/secrets/hold ]; do sleep 1; done; exec cat\n")
    with closing(members), closing(Agents(members)) as made:
        made.secret("authority", authority.certificate)
        try:
            members.bootstrap(*ALL)
            run(members, "CREATE DATABASE d", CREATE)
            made.start(*ALL, more=SETTINGS)
            made.await_first_test()
            yield made
        finally:
            for n in sorted(members.started):
                print(f"--- {n}\n{members.log(n)[-3000:]}\n{docker('logs', '-t', made.name(n), check=False)}")


def writes_are_archived(agents: Agents) -> None:
    """Asserts that rows among DDL without effect are archived, with no gap and no further backup."""
    before = agents.noted()
    for _ in range(2):
        run(agents.members, INSERT, CREATE, INSERT)
        began = time.monotonic()
        agents.archived()
        print(f"archived after {time.monotonic() - began:.0f} s")
    after = agents.noted()
    assert (after["full"], after.get("gap")) == (before["full"], before.get("gap"))


def newest_is_the_present(agents: Agents) -> None:
    with agents.fetched("-") as data:
        assert tuple(rows(data, "SELECT id FROM d.t")) == agents.members.sql(1, "SELECT id FROM d.t")


def test_desynced_members_archive(agents: Agents) -> None:
    for n in ALL:
        agents.members.sql(n, "SET GLOBAL wsrep_desync = ON")
    writes_are_archived(agents)
    assert not planned(agents.named(*ALL), "-", "-").unarchived
    for n in ALL:
        agents.members.sql(n, "SET GLOBAL wsrep_desync = OFF")


def test_a_member_with_parked_peers_archives(agents: Agents) -> None:
    members = agents.members
    for n in (3, 2):
        docker("stop", agents.name(n), agents.prover(n))
        members.stop(n)
        members.in_volume(n, f"echo 9 $(date +%s) >{NOTES}/sst-failures")
        members.start(n)
        members.parked(n)
    members.sql(1, INSERT)
    agents.archived()
    writes_are_archived(agents)
    assert members.is_synced(1, 1)


def test_a_lone_donor_archives_during_the_sst(agents: Agents) -> None:
    members, hold = agents.members, agents.members.scratch / "secrets/hold"
    agents.remove(2, 3)
    members.wipe(3)
    members.wipe(2)
    hold.touch()
    members.start(2)
    agents.until("a donor", lambda: members.status(1).get("wsrep_local_state") == "2", 120)
    writes_are_archived(agents)
    assert members.status(1)["wsrep_local_state"] == "2"
    hold.unlink()
    members.synced(1, 2)
    members.stop(2)
    writes_are_archived(agents)
    newest_is_the_present(agents)
