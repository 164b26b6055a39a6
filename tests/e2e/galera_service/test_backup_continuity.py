"""The archive is complete, or its health fails and a backup follows.

The cluster ran without backups first. The tests share it and run in order.
"""

import json
from collections.abc import Iterator
from contextlib import closing
from functools import partial
from pathlib import Path

import pymysql
import pytest

from bench.database import sysbench
from galera_swarm.cli.operations.backup.target import planned
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from tests.e2e.alarms import Diary
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import PASSWORD, Agents, run, writing
from tests.e2e.galera_service.members import Members, docker
from tests.e2e.galera_service.random_sql import rows
from tests.e2e.galera_service.toolkit_image import TOOLKIT
from tests.e2e.galera_service.watching import Watching

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1200)]

ALL, DO, NOTEBOOK = (1, 2, 3), "/opt/galera-swarm-backup/do", "mysql.galera_swarm_backup"
INSERT = "INSERT INTO d.t (v) VALUES (RAND())"
SETTINGS = ("BACKUP_STORE_DIR=/store", "BACKUP_FREE_PERCENT=1", "BACKUP_ARCHIVE_SECONDS=5")


@pytest.fixture(scope="module")
def agents(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Agents]:
    """Provide the agents. The repository starts as a power cut during `restic init` leaves it."""
    build_image(image := Database().effective_image)
    scratch = tmp_path_factory.mktemp("continuity")
    members = Members(scratch, image=image)
    with closing(members), closing(Agents(members)) as made:
        members.bootstrap(1, 2)
        run(members, "CREATE DATABASE d", "CREATE TABLE d.t (id SERIAL PRIMARY KEY, v FLOAT)", *[INSERT] * 50)
        (scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
        for n in (1, 2):
            members.stop(n)
            members.sql(3 - n, INSERT)
            members.start(n)
            members.synced(1, 2)
        members.start(3)
        members.synced(*ALL)
        assert members.sql(3, "SELECT @@wsrep_gtid_domain_id") == ((0,),)
        (scratch / "store/keys").mkdir()
        (scratch / "store/keys" / ("ab" * 32)).write_text("{}")
        try:
            with writing(members):
                made.start(*ALL, more=SETTINGS)
                made.until("the first backup", lambda: "full" in made.noted(), 300)
            made.await_first_test()
            yield made
        finally:
            for n in ALL:
                print(f"--- backup-{n}\n{docker('logs', '-t', made.name(n), check=False)}")


def restores(agents: Agents, *tables: str, backup: str = "-") -> None:
    """Asserts that the present can be restored, with these tables as they are."""
    summed = f"CHECKSUM TABLE {', '.join(tables)}"
    agents.members.sql(1, INSERT)
    with agents.fetched(agents.archived(), backup) as data:
        assert tuple(rows(data, summed)) == agents.members.sql(1, summed)


def test_writes_without_the_binary_log_are_restored_whichever_member_took_them(agents: Agents) -> None:
    members, before = agents.members, agents.backups(1)[0]
    assert before.gtid.startswith("1-")
    for n in ALL:
        run(members, INSERT, "SET sql_log_bin = 0", f"CREATE TABLE d.t{n} LIKE d.t", INSERT, INSERT, n=n)
        with pytest.raises(pymysql.Error, match="already exists"):
            members.sql(n, "CREATE TABLE d.t (i INT)")
    restores(agents, "d.t", "d.t1", "d.t2", "d.t3", backup=before.id)
    assert "gap" not in agents.noted()


def test_common_tools_are_restored_whichever_member_they_used(agents: Agents, tmp_path: Path) -> None:
    members, before, login = agents.members, agents.backups(1)[0], tmp_path / "login.cnf"
    sysbench.build(TOOLKIT, Path(__file__).with_name("toolkit"))
    members.sql(1, "GRANT ALL ON *.* TO tools IDENTIFIED BY 'of-the-test'")
    login.write_text("[client]\nuser=tools\npassword=of-the-test\n")

    def tool(name: str, *words: str) -> None:
        docker(
            *("run", "--rm", f"--network={members.prefix}", f"--volume={tmp_path}:{tmp_path}"),
            *(f"--entrypoint={name}", TOOLKIT, f"--defaults-file={login}", f"--host={members.address(n)}"),
            *words,
            timeout=300,
        )

    for n in ALL:
        percona = ("--recursion-method=none", "--no-version-check")
        tool("mydumper", "-B", "d", "-T", "t", "--no-locks", "-o", f"{tmp_path}/{n}")
        tool("myloader", "-B", f"loaded{n}", "-d", f"{tmp_path}/{n}")
        tool("pt-online-schema-change", *percona, "--execute", "--alter=ADD c INT", f"D=loaded{n},t=t")
        tool("pt-table-checksum", *percona, "--no-check-binlog-format", f"--databases=loaded{n}")
        members.sql(n, f"CREATE DATABASE dumped{n}")
        client = "--socket=/run/mysqld/mysqld.sock -utools -pof-the-test"
        members.inside(n, f"set -o pipefail; mariadb-dump {client} d t | mariadb {client} dumped{n}")
    copies = (f"{name}{n}.t" for name in ("loaded", "dumped") for n in ALL)
    restores(agents, *copies, backup=before.id)


def test_a_backup_of_many_files_just_after_an_unlogged_write_is_exact(agents: Agents) -> None:
    members = agents.members
    members.sql(1, "CREATE TABLE d.many (i INT PRIMARY KEY) PARTITION BY HASH (i) PARTITIONS 80", 300)
    run(members, "SET sql_log_bin = 0", INSERT, n=2)
    docker("exec", agents.name(2), "bash", "-c", f"ulimit -Sn 64; {DO} start take")
    agents.succeeds(2, "take")
    members.sql(1, "DROP TABLE d.many", 300)
    restores(agents, "d.t")


def test_the_present_is_restorable_after_all_members_and_then_one_were_killed(agents: Agents) -> None:
    members = agents.members
    with writing(members):
        for killed in (ALL, (2,)):
            members.kill(*killed)
            members.start(*killed)
            members.synced(*ALL, seconds=300)
    agents.until("an archive of the present", lambda: is_restorable(agents), 300)
    restores(agents, "d.t", "ledger.rows_")


def is_restorable(agents: Agents) -> bool:
    ((moment,),) = agents.members.sql(1, "SELECT UNIX_TIMESTAMP()")
    try:
        return bool(planned(agents.named(*ALL), "-", f"@{moment}"))
    except OperationError:
        return False


def test_a_member_whose_gtids_jump_is_aligned_and_a_backup_follows(agents: Agents) -> None:
    members, began = agents.members, agents.noted()["line"]
    n = int(agents.do(1, "ask", "turn")[-1])
    docker("pause", *map(agents.name, ALL))
    # The others do not adopt a number from another domain.
    jump = ("SET wsrep_gtid_seq_no = 9000000", INSERT)
    run(members, "SET GLOBAL wsrep_gtid_domain_id = 2", *jump, "SET GLOBAL wsrep_gtid_domain_id = 1", n=n)
    docker("unpause", *map(agents.name, ALL))
    agents.until("a new timeline", lambda: agents.noted()["line"] > began, 120)
    assert "gap" in agents.noted()
    agents.follow_a_restore()
    restores(agents, "d.t")


#: Purges as if the disk were nearly full, and the last hour had passed.
PURGE = """
import os, sys
sys.path.insert(0, "/opt/galera-swarm-backup")
from backup_agent import commands, purge
purge._FREE, purge._LOG, purge._KEPT_SECONDS = 1, 0, 0
purge.watch(commands.connect(commands.read_config(os.environ)))
"""


def test_the_archived_log_is_purged_early_unless_a_replica_could_need_it(agents: Agents) -> None:
    members, before = agents.members, agents.backups(1)[0]

    def purges(n: int) -> bool:
        oldest = members.sql(n, "SHOW BINARY LOGS")[0][0]
        docker("exec", agents.name(n), "/opt/restic/python", "-sSBc", PURGE, timeout=120)
        return bool(members.sql(n, "SHOW BINARY LOGS")[0][0] != oldest)

    run(members, "DROP USER IF EXISTS tools", "CREATE USER copy", "GRANT REPLICATION SLAVE ON *.* TO copy")
    for n in ALL:
        run(members, INSERT, "FLUSH BINARY LOGS", INSERT, n=n)
    agents.archived()
    agents.start(*ALL, more=SETTINGS)  # which begins a snapshot
    members.sql(1, INSERT)
    agents.archived()
    assert not any(map(purges, ALL))
    members.sql(1, "DROP USER copy")
    for n in ALL:
        agents.until(f"the purge of member {n}", partial(purges, n), 60)
    restores(agents, "d.t", backup=before.id)


def test_a_gap_that_no_member_can_fill_is_reported_and_not_crossed(agents: Agents, tmp_path: Path) -> None:
    members, metrics = agents.members, agents.members.scratch / "store/metrics"
    agents.remove(*ALL)
    # Agents 2 and 3 never return, so their locks would stay until restic expires them after 30 minutes.
    for lock in (members.scratch / "store/locks").iterdir():
        lock.unlink()
    for n in (3, 2):
        members.stop(n)
    metrics.mkdir()
    agents.start(1, more=[*SETTINGS, "BACKUP_METRICS_DIR=/store/metrics"])
    agents.archived()
    with closing(Watching(members, tmp_path, metrics=[f"--volume={metrics}:/run/backup-figures:ro"])) as seen:
        seen.start(1)
        agents.until("monitoring", lambda: 1.0 in seen.up(), 300)
        diary = Diary(seen.alarms)
        run(
            members,
            "CREATE TABLE d.again (i INT)",
            INSERT,
            "CREATE TABLE IF NOT EXISTS d.again (i INT)",
            INSERT,
        )
        last = agents.backups(1)[0].id
        agents.archived()
        assert (agents.backups(1)[0].id, agents.backups(1)[0].gap) == (last, "")
        assert {"ArchiveHasGap", "BackupCopyStale"}.isdisjoint(diary.poll())
        members.sql(1, f"REPLACE INTO {NOTEBOOK} VALUES ('job', 'hangs/1', UNIX_TIMESTAMP() + 3600, '')")
        diary.caused("a lone member takes a write with sql_log_bin=0", "ArchiveHasGap")
        run(members, "SET sql_log_bin = 0", INSERT)
        diary.caused("an old copy is noted", "BackupCopyStale")
        agents.do(1, "ask", "copied", "1000")
        diary.caused("three failed backups are noted", "BackupKeepsFailing")
        members.sql(1, f"REPLACE INTO {NOTEBOOK} VALUES ('failure', '', UNIX_TIMESTAMP(), '3 made up')")
        diary.await_came("ArchiveHasGap", "BackupCopyStale", "BackupKeepsFailing")
        members.sql(1, f"DELETE FROM {NOTEBOOK} WHERE what = 'failure'")
        print(diary)
    assert "\tfailed\ttransactions" in agents.do(1, "ask", "health")
    assert "has a gap after" in agents.backups(1)[0].gap
    with pytest.raises(OperationError, match=r"has a gap after .* Restore --to 1-1-"):
        planned(agents.named(1), "-", "-")
    members.sql(1, f"DELETE FROM {NOTEBOOK} WHERE what = 'job'")
    agents.until("a backup", lambda: "\tfailed\t" not in agents.do(1, "ask", "health"), 300)
    restores(agents, "d.t")
    ended = agents.run(1, "prove", last)
    assert ended[0] == "0", ended


@pytest.mark.parametrize("ending", ["kill", "stop"])
def test_a_bootstrap_is_a_gap_only_after_an_unlogged_write(agents: Agents, ending: str) -> None:
    members = agents.members
    agents.succeeds(1, "take")
    backup = agents.backups(1)[0].id
    for logs in (1, 0):
        agents.remove(1)
        # Crash recovery may roll back the very last unlogged transaction.
        run(members, INSERT, f"SET sql_log_bin = {logs}", INSERT, INSERT)
        getattr(members, ending)(1)
        members.start(1)
        members.synced(1)
        members.sql(1, f"REPLACE INTO {NOTEBOOK} VALUES ('job', 'hangs/1', UNIX_TIMESTAMP() + 3600, '')")
        agents.start(1, more=SETTINGS)
        if logs:
            assert "WARNING" not in planned(agents.named(1), backup, agents.archived()).text
    agents.until("the report", lambda: "\tfailed\ttransactions" in agents.do(1, "ask", "health"), 120)
    with pytest.raises(OperationError, match="has a gap after"):
        planned(agents.named(1), "-", "-")
    members.sql(1, f"DELETE FROM {NOTEBOOK} WHERE what = 'job'")
    agents.until("a backup", lambda: "\tfailed\t" not in agents.do(1, "ask", "health"), 300)


def test_a_killed_agent_removes_its_shared_lock(agents: Agents) -> None:
    locks = agents.members.scratch / "store/locks"
    restic = "sleep 600 | /opt/restic/restic -r /store -p /run/secrets/backup_password --retry-lock=2m backup"
    script = f"{restic} --stdin -v >/tmp/out 2>&1 & until grep -qs 'load index' /tmp/out; do sleep 0.2; done"
    docker("exec", agents.name(1), "sh", "-c", script, timeout=180)
    agents.remove(1)
    left = set(locks.glob("?" * 64))
    assert left
    agents.start(1, more=SETTINGS)
    agents.until("its removal", lambda: left.isdisjoint(locks.iterdir()), 120)


def test_a_restore_that_cannot_be_replayed_marks_its_window(agents: Agents) -> None:
    members, backup = agents.members, agents.backups(1)[0].id
    with members.unrestricted(1):
        run(members, "SET wsrep_on = OFF", "INSERT INTO d.t VALUES (1000000, 0)")
    members.sql(1, "DELETE FROM d.t WHERE id = 1000000")
    assert agents.run(1, "fetch", members.uuid(1), backup, agents.archived())[0] == "1"
    assert "\tfailed\ta restore from" in agents.do(1, "ask", "health")
    assert [backup.id for backup in agents.backups(1) if "cannot be replayed" in backup.failure] == [backup]
    agents.until("a backup", lambda: agents.backups(1)[0].id != backup, 300)


def test_a_password_that_changed_while_no_agent_ran_replaces_the_old_one(agents: Agents) -> None:
    agents.secret("password", "another")
    docker("exec", "-i", agents.name(1), DO, "ask", "retire-password", stdin=PASSWORD, timeout=300)
    restic = "/opt/restic/restic -r /store -p /run/secrets/backup_password --no-lock key list --json"
    assert len(json.loads(docker("exec", agents.name(1), *restic.split()))) == 1
