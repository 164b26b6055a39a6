"""Whatever the cluster has accepted comes back as it was, and a restore test that passes means so.

Two members of the default image: the first takes the writes, and the second is backed up.
"""

import json
import os
import random
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from bench.backups import watched
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import Agents, last_gtid, run
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import Members, docker, eventually
from tests.e2e.galera_service.random_sql import NAMES, Dice, everything, quoted, rows
from tests.unit.launcher.repository import released

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1500)]

#: Each line has broken a replay, or would hide that it is broken.
OPTIONS = """\
[client]
default-character-set = utf8mb4
max_allowed_packet = 1M
[mysql]
force
[mysqld]
slave_skip_errors = all
log_bin_trust_function_creators = ON
system_versioning_alter_history = KEEP
"""
SEED = int(os.environ.get("GALERA_SWARM_SEED", "29"))
#: The releases that have backups, with the settings of their agents.
RELEASED = {
    "fdc8343": ["pace_logs=2", "BACKUP_KEEP=--keep-last=3", "BACKUP_LOG_DAYS=7"],
    "fbccfe4": [],
    "39b5e9bc": [],
}


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    build_image(image := Database().effective_image)
    made = Members(tmp_path_factory.mktemp("exact"), image=image)
    (made.scratch / "user.cnf").write_text(OPTIONS + Backup(enabled=True).server_options(OPTIONS))
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2)
        yield members


@pytest.fixture(scope="module")
def agents(pair: Members, request: pytest.FixtureRequest) -> Iterator[Agents]:
    made = Agents(pair)
    try:
        made.start(1, 2)
        made.await_first_test()
        yield made
    finally:
        if request.session.testsfailed:
            print(*(made.evidence(n) for n in (1, 2)), sep="\n---\n")
        made.close()


def test_random_statements_are_restored_to_random_transactions(pair: Members, agents: Agents) -> None:
    """GALERA_SWARM_SEED chooses others."""
    seen: dict[str, dict[str, object]] = {}
    with pair.connection(1, 120) as connection:
        dice = Dice(connection, SEED)
        stops = {149, *random.Random(SEED).sample(range(10, 149), 3)}  # noqa: S311
        for step in range(150):
            dice.roll()
            if step == 60:
                agents.succeeds(2, "take")
                # The archiving member's files list a further domain from now on.
                with pair.unrestricted(1, 2):
                    pair.sql(2, "CREATE TABLE mysql.visits (i INT) ENGINE = Aria")
                pair.sql(2, "INSERT INTO mysql.visits VALUES (1)")
            if step in stops:
                seen[last_gtid(pair)] = everything(connection)
    agents.archived()
    for gtid, then in seen.items():
        with agents.fetched(gtid) as restored:
            assert everything(restored) == then, f"seed {SEED}, at {gtid}"
    agents.succeeds(2, "prove", "-")
    pair.sql(1, "DROP DATABASE dice")


@contextmanager
def outside(members: Members) -> Iterator[str]:
    """Yield the name of a server with GTID domain 7 and an empty database `far`."""
    name, options = members.name(8), "--no-defaults --user=mysql --datadir=/var/lib/mysql"
    script = (
        f"mariadb-install-db {options} --skip-test-db && mkdir /var/lib/mysql/far && chown mysql:"
        " /var/lib/mysql/far"
        f" && exec mariadbd {options} --skip-grant-tables --socket=/run/mysqld/mysqld.sock --log-bin=log"
        " --binlog-format=ROW --skip-ssl --server-id=70 --gtid-domain-id=7"
    )
    docker(
        "run",
        "--detach",
        "--name",
        name,
        "--network",
        members.prefix,
        "--entrypoint=sh",
        members.image,
        "-c",
        script,
    )
    try:
        ask = ("exec", name, "mariadb", "--skip-ssl", "-e", "SELECT 1")
        eventually("it answers", lambda: bool(docker(*ask, check=False)))
        yield name
    finally:
        docker("rm", "-f", "-v", name)


def test_transactions_of_another_domain_are_replayed_and_a_members_own_are_not(
    pair: Members, agents: Agents
) -> None:
    """They come by replication from a server outside the cluster, and keep its GTIDs."""
    pair.sql(1, "CREATE DATABASE far")
    with outside(pair) as source:
        login = (
            f"master_host = '{source}', master_user = 'anybody', master_ssl = 0, master_use_gtid = slave_pos"
        )
        pair.sql(2, f"CHANGE MASTER TO {login}")
        pair.sql(2, "START SLAVE")
        docker(
            "exec",
            source,
            "mariadb",
            "--skip-ssl",
            "-e",
            "CREATE TABLE far.t (i INT PRIMARY KEY); INSERT INTO far.t VALUES (1)",
        )
        eventually("they arrive", lambda: "7-70-2" in str(pair.sql(2, "SELECT @@gtid_binlog_pos")), 60)
        pair.sql(2, "STOP SLAVE")
        pair.sql(2, "RESET SLAVE ALL")
    with pair.connection(2, 60) as connection:
        for statement in ("SET wsrep_on = OFF", "CREATE TABLE far.own (i INT)"):
            rows(connection, statement)
    pair.sql(1, "INSERT INTO far.t VALUES (2)")
    with agents.fetched(agents.archived()) as restored:
        assert rows(restored, "SELECT i FROM far.t") == [(1,), (2,)]
        assert rows(restored, "SHOW TABLES FROM far") == [("t",)]
        assert rows(restored, "SELECT @@gtid_slave_pos") == [("7-70-2",)]
    pair.sql(1, "DROP DATABASE far")


def test_the_restore_test_covers_every_table_and_the_whole_archive(pair: Members, agents: Agents) -> None:
    odd = quoted("o'd d")
    pair.sql(1, f"CREATE DATABASE {odd}")
    for name in NAMES:
        pair.sql(1, f"CREATE TABLE {odd}.{quoted(name)} (i INT PRIMARY KEY, {quoted(name)} INT)")
    for statement in (
        "CREATE TABLE {}.versioned (i INT PRIMARY KEY) WITH SYSTEM VERSIONING",
        "CREATE TABLE {}.kinds (i INT PRIMARY KEY, p POINT, a INET6, u UUID, j JSON, r DOUBLE AS (RAND()))",
        "INSERT INTO {}.kinds (i, p, a, u, j) VALUES (1, POINT(1, 2), '::1', UUID(), '[]')",
        "CREATE SEQUENCE {}.numbers NOCACHE",
        "CREATE VIEW {}.seen AS SELECT 1",
    ):
        pair.sql(1, statement.format(odd))
    with pair.unrestricted(1, 2):
        pair.sql(1, f"CREATE TABLE {odd}.visits (i INT) ENGINE = MyISAM")
    assert agents.do(1, "ask", "unreplicated") == json.dumps([["o'd d", "visits", "MyISAM"]])
    agents.succeeds(2, "take")
    assert f"{len(NAMES) + 4} tables checked, rows of {len(NAMES) + 2} compared;" in agents.succeeds(
        2, "prove", "-"
    )

    # A row that the cluster has and the archive lacks, long after the backup.
    for n in (1, 2):
        with pair.unrestricted(n), pair.connection(n, 60) as connection:
            for statement in ("SET wsrep_on = OFF", f"INSERT INTO {odd}.plain VALUES (1, 1)"):
                rows(connection, statement)
    with pair.connection(1, 60) as connection:
        rows(connection, f"UPDATE {odd}.plain SET plain = 2")
        good = f"1-1-{int(str(rows(connection, 'SELECT @@last_gtid')[0][0]).split('-')[2]) - 1}"
    agents.archived()
    status, output = agents.run(2, "prove", "-")
    assert (status, f"cannot be replayed past {good}" in output) == ("1", True), output
    assert "\tfailed\t" in agents.do(1, "ask", "health")
    agents.succeeds(2, "take")
    agents.until(
        "the test of the next backup", lambda: "\tfailed\t" not in agents.do(1, "ask", "health"), 240
    )
    pair.sql(1, f"ALTER TABLE {odd}.visits ENGINE = InnoDB")
    pair.sql(1, f"DROP DATABASE {odd}")


def test_a_restic_that_was_killed_with_its_lock_blocks_nothing(pair: Members, agents: Agents) -> None:
    """Its server is gone, so that restic itself would wait half an hour before it calls the lock stale."""
    store, killer = pair.scratch / "store", f"{pair.prefix}-killed"
    docker(
        *("run", "--rm", "--name", killer, "--hostname=backup-7", "--network=none", "--entrypoint=bash"),
        *(
            f"--volume={store}:/store",
            f"--volume={pair.scratch}/secrets:/s",
            f"--volume={pair.prefix}-tools:/t",
        ),
        *(pair.image, "-c", _KILLED),
        timeout=300,
    )
    with agents.fetched("backup") as restored:
        assert rows(restored, "SELECT 1") == [(1,)]
    agents.succeeds(2, "take")
    agents.archived()


_KILLED = """restic="/t/restic -r /store -p /s/backup_password --no-cache"
until grep -q '"exclusive": true' <<<"$lock"; do
    $restic check --read-data --limit-download=1000 --retry-lock=1m | while read -r line; do
        [[ $line != 'load indexes' ]] || kill -9 $(grep -lx restic /proc/[0-9]*/comm | cut -d / -f 3)
    done
    lock=$(for one in $($restic list locks --no-lock -q); do $restic cat lock "$one" --no-lock; done)
done"""


@pytest.mark.long
def test_one_statement_of_500_mb_is_replayed_in_the_default_memory(pair: Members, agents: Agents) -> None:
    pair.sql(1, "CREATE DATABASE large")
    pair.sql(1, "CREATE TABLE large.t (id INT PRIMARY KEY, archived BOOL, body VARCHAR(4000) CHARSET ascii)")
    for start in range(0, 64_000, 8000):
        numbers = f"large.seq_{start + 1}_to_{start + 8000}"
        pair.sql(1, f"INSERT INTO large.t SELECT seq, 0, REPEAT(MD5(seq), 125) FROM {numbers}", 600)
    agents.succeeds(2, "take")
    pair.sql(1, "UPDATE large.t SET archived = 1", 900)
    eventually(
        "the log", lambda: max(int(str(row[1])) for row in pair.sql(2, "SHOW BINARY LOGS")) > 500e6, 600
    )
    summed = "SELECT archived, COUNT(*), SUM(CRC32(body)) FROM large.t GROUP BY archived"
    gtid = agents.archived()
    with watched(agents.name(1)) as memory, agents.fetched(gtid) as restored:
        assert tuple(rows(restored, summed)) == pair.sql(1, summed, 300)
    print(f"{memory[0]:.0f} MiB at most")
    assert memory[0] < 400
    pair.sql(1, "DROP DATABASE large")


@pytest.mark.long
@pytest.mark.parametrize("release", RELEASED)
def test_a_repository_of_a_release_is_restored_whole(
    pair: Members, agents: Agents, tmp_path: Path, release: str
) -> None:
    """The last test: that release's own agents write it, into a new place."""
    source = released(release, tmp_path / "source")
    agents.remove(1, 2)
    agents.secret("repository", f"/store/{release}")
    present, agents.services = agents.services, source / "services"
    agents.start(1, 2, more=RELEASED[release])
    seen = {}
    with pair.connection(1, 120) as connection:
        dice = Dice(connection, SEED + 1)
        for step in range(60):
            dice.roll()
            if step == 20:
                agents.succeeds(2, "take")
                agents.cheapen(release)
            if step in (40, 59):
                seen[last_gtid(pair)] = everything(connection)
    agents.archived()
    listed = agents.backups(1)

    agents.services = present
    agents.start(1, 2)
    assert [(backup.id, backup.at, backup.size, backup.gtid) for backup in agents.backups(1)] == [
        (backup.id, backup.at, backup.size, backup.gtid) for backup in listed
    ]
    for gtid, then in seen.items():
        with agents.fetched(gtid) as restored:
            assert everything(restored) == then
    run(pair, "SET sql_log_bin = 0", "CREATE TABLE dice.later (i INT PRIMARY KEY)", n=2)
    with agents.fetched(agents.archived(), listed[0].id) as restored:
        assert rows(restored, "SHOW TABLES FROM dice LIKE 'later'")
    assert "compared" in agents.succeeds(2, "prove", listed[0].id)
