"""Members and backup agents with an expired certificate, and with clocks that a test can shift."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from bench.database import sysbench
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.backups import Agents
from tests.e2e.galera_service.members import Members, docker
from tests.e2e.galera_service.random_sql import rows

ALL, SETTINGS, FAKETIME = (1, 2, 3), ["BACKUP_ARCHIVE_SECONDS=8"], "galera-swarm-faketime"
CREATE, INSERT = "CREATE TABLE IF NOT EXISTS d.t (id SERIAL PRIMARY KEY)", "INSERT INTO d.t VALUES ()"
OPTIONS = """[mysqld]
# libfaketime does not shift the files' times, so each log file would expire as soon as it is closed.
binlog_expire_logs_seconds=0
[sst]
# A joiner unpacks no data while the file `hold` exists.
compressor=cat
decompressor='sh /run/secrets/held'
[mariadb-client]
# For the test's own client.
disable-ssl-verify-server-cert
"""
#: An SST has two streams. The first must pass, or the donor gives up connecting for the second after 30 s.
HELD = "mkdir /tmp/first 2>/dev/null || while [ -e /run/secrets/hold ]; do sleep 1; done; exec cat\n"
PRELOAD = ["LD_PRELOAD=/run/secrets/libfaketimeMT.so.1", "DONT_FAKE_MONOTONIC=1"]


@contextmanager
def prepared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Agents]:
    """Yield members and agents that have yet to start. The members' certificate expired a year ago."""
    build_image(image := Database().effective_image)
    sysbench.build(FAKETIME, Path(__file__).with_name("faketime"))
    scratch, authority = tmp_path_factory.mktemp("degraded"), Authority(tmp_path_factory.mktemp("tls"))
    members = Members(scratch, image=image, settings=["GALERA_TLS_CLIENTS=optional"])
    members.mounts = [f"{authority.directory}:/etc/galera-swarm/tls:ro"]
    authority.lay("clients.pem", days=-365, names=tuple(map(members.name, ALL)))
    (scratch / "user.cnf").write_text(OPTIONS + Backup(enabled=True).server_options(OPTIONS))
    (scratch / "secrets/held").write_text(HELD)
    with closing(members), closing(Agents(members)) as made:
        # Version 0.9.10 makes Python's sleep fail with EINVAL, so the copy leaves that function alone.
        copy = "sed s/clock_nanosleep/clock_unchanged/g /usr/lib/*/faketime/*MT.so.1 >/to/libfaketimeMT.so.1"
        docker("run", "--rm", f"--volume={scratch}/secrets:/to", FAKETIME, "sh", "-c", copy)
        made.secret("authority", authority.certificate)
        try:
            yield made
        finally:
            for n in sorted(members.started):
                print(f"--- {n}\n{members.log(n)[-3000:]}\n{docker('logs', '-t', made.name(n), check=False)}")


def newest_is_the_present(agents: Agents) -> None:
    with agents.fetched("-") as data:
        assert tuple(rows(data, "SELECT id FROM d.t")) == agents.members.sql(1, "SELECT id FROM d.t")
