"""Restore tests replay every window of the log, and a restore does what was asked or fails.

Two members of the default image: the first takes the writes, and the second is backed up. The tests run in
order.
"""

import re
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import UTC, datetime

import pymysql
import pytest

from galera_swarm.cli.operations.backup import restore as restore_module
from galera_swarm.cli.operations.backup.target import planned
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.backup.backup_agent.notebook import TABLE as NOTEBOOK
from galera_swarm.workstation.errors import PartlyDoneError
from tests.e2e.galera_service.backups import Agents, backed_up_pair, last_gtid, restored, run
from tests.e2e.galera_service.members import docker
from tests.e2e.galera_service.random_sql import rows
from tests.e2e.restore_points import restore_point

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def agents(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Agents]:
    with backed_up_pair(tmp_path_factory.mktemp("proof"), request) as made:
        run(made.members, "CREATE DATABASE r", "CREATE TABLE r.t (id INT PRIMARY KEY, v TEXT)")
        yield made


def test_a_window_is_compared_with_the_next_backup_and_stays_marked_if_it_differs(agents: Agents) -> None:
    """The log replays without an error, so only the next backup's checksums can tell."""
    pair = agents.members
    run(pair, "INSERT INTO r.t VALUES (1, 'logged')")
    agents.succeeds(2, "take")
    assert agents.backups(1)[0].replayed is None
    agents.succeeds(2, "prove", "-")
    sound, first = agents.backups(1)
    assert first.replayed is not None
    assert first.replayed >= sound.at

    for n in (1, 2):
        run(pair, "SET wsrep_on = OFF, sql_log_bin = OFF", "INSERT INTO r.t VALUES (2, 'unlogged')", n=n)
    agents.succeeds(2, "take")
    status, output = agents.run(2, "prove", "-")
    assert (status, "`r`.`t` has 1 rows" in output) == ("1", True), output

    failed = agents.noted()["unproven"]
    agents.until("a new backup and its test", lambda: "unproven" not in agents.noted(), 300)
    assert agents.noted()["full"] > failed
    newest, *_ = listed = agents.backups(1)
    (marked,) = [backup for backup in listed if backup.failure]
    assert (marked.id, marked.until, marked.archived > newest.at) == (sound.id, sound.at, True)
    assert "has failed" in planned(agents.named(1, 2), sound.id, agents.archived()).text


def test_plugins_that_were_installed_after_the_backup_are_replayed(agents: Agents) -> None:
    pair, before = agents.members, agents.backups(1)[0]
    with pair.unrestricted(1, 2):
        run(
            pair,
            *("INSTALL SONAME 'auth_ed25519'", "INSTALL SONAME 'ha_blackhole'"),
            "CREATE USER plain IDENTIFIED BY 'x', curve IDENTIFIED VIA ed25519 USING PASSWORD('x')",
            *("CREATE TABLE r.sink (i INT) ENGINE = BLACKHOLE", "INSERT INTO r.t VALUES (3, 'after')"),
        )
    with agents.fetched(agents.archived(), before.id) as data:
        assert rows(data, "SELECT v FROM r.t WHERE id = 3") == [("after",)]
        assert {row[0] for row in rows(data, "SELECT name FROM mysql.plugin")} == {"ed25519", "BLACKHOLE"}
    agents.until("a backup that nobody asked for", lambda: agents.backups(1)[0].at > before.at, 120)
    run(pair, "ALTER TABLE r.sink ENGINE = InnoDB", "DROP TABLE r.sink")


def test_a_false_timestamp_neither_ends_a_restore_nor_extends_it(agents: Agents) -> None:
    pair = agents.members
    run(pair, "SET timestamp = UNIX_TIMESTAMP() + 86400", "INSERT INTO r.t VALUES (10, 'future')")
    run(pair, "INSERT INTO r.t VALUES (11, 'ordinary')")
    agents.archived()
    moment = datetime.fromisoformat(restore_point()).replace(tzinfo=UTC)
    agents.do(2, "ask", "archive")
    run(pair, "SET timestamp = UNIX_TIMESTAMP() - 86400", "INSERT INTO r.t VALUES (12, 'past')")
    agents.archived()
    with agents.fetched(f"@{int(moment.timestamp())}") as data:
        assert rows(data, "SELECT v FROM r.t WHERE id >= 10") == [("future",), ("ordinary",)]
        times = re.findall(r"reached=1-1-\d+ of (.*) UTC", agents.do(1, "ask", "state"))
    assert 0 <= (moment - datetime.fromisoformat(times[0]).replace(tzinfo=UTC)).total_seconds() < 600


@pytest.mark.parametrize(
    "statements",
    [
        ("BEGIN", "DELETE FROM r.slow", "DO GET_LOCK('gate', 60)", "COMMIT"),
        ("DELETE FROM r.slow WHERE GET_LOCK('gate', 60)",),
    ],
    ids=["open transaction", "long statement"],
)
def test_a_delete_that_committed_after_the_moment_is_not_restored(
    agents: Agents, statements: tuple[str, ...]
) -> None:
    pair = agents.members
    run(pair, "CREATE OR REPLACE TABLE r.slow (id INT PRIMARY KEY)", "INSERT INTO r.slow VALUES (1)")
    agents.archived()  # the agents then have nothing to note, which would date the DELETE by chance
    waiting = "SELECT 1 FROM information_schema.processlist WHERE state = 'User lock'"
    with ThreadPoolExecutor() as pool, pair.connection(1, 120) as gate:
        rows(gate, "DO GET_LOCK('gate', 0)")
        deleting = pool.submit(run, pair, *statements)
        agents.until("the DELETE", lambda: bool(pair.sql(1, waiting)), 30)
        moment = int(datetime.fromisoformat(restore_point()).replace(tzinfo=UTC).timestamp())
        ticked = f"SELECT 1 FROM {NOTEBOOK} WHERE what = 'tick' AND at > {moment}"
        agents.until("a tick", lambda: bool(pair.sql(1, ticked)), 10)
        rows(gate, "DO RELEASE_LOCK('gate')")
        deleting.result()
    agents.archived()
    with agents.fetched(f"@{moment}") as data:
        assert (rows(data, "SELECT id FROM r.slow"), pair.sql(1, "SELECT id FROM r.slow")) == ([(1,)], ())
    idle = f"SELECT 1 FROM {NOTEBOOK} WHERE what = 'tick' AND at < UNIX_TIMESTAMP() - 3"
    agents.until("the end of the ticks", lambda: bool(pair.sql(1, idle)), 30)


def test_a_moment_during_a_schema_change_is_refused(agents: Agents) -> None:
    pair = agents.members
    run(pair, "CREATE EVENT r.late ON SCHEDULE AT NOW() + INTERVAL 1 + SLEEP(6) DAY DISABLE DO DO 0")
    moment = int(time.time())  # the writer has slept before it replicated; the archived member sleeps now
    agents.archived()
    status, output = agents.run(1, "fetch", pair.uuid(1), "-", f"@{moment}")
    agents.do(1, "ask", "settle")
    run(pair, "DROP EVENT r.late")
    assert (status, "is ambiguous: the schema change" in output) == ("1", True), output


def test_a_job_that_truncates_one_table_leaves_the_others_checksummed(agents: Agents) -> None:
    pair, is_over = agents.members, False
    run(
        pair,
        "CREATE TABLE r.a (id INT PRIMARY KEY)",
        "INSERT INTO r.t SELECT seq, 'x' FROM r.seq_1000_to_200000",
    )

    def truncate() -> None:
        while not is_over:
            with suppress(pymysql.Error):
                pair.sql(1, "TRUNCATE r.a")
            time.sleep(0.1)

    with ThreadPoolExecutor() as pool:
        pool.submit(truncate)
        try:
            agents.succeeds(2, "take")
        finally:
            is_over = True
    output = agents.succeeds(2, "prove", "-")
    health = agents.do(1, "ask", "health")
    are_all_compared = re.search(r" (\d+) tables checked, rows of \1 compared", output)
    assert are_all_compared or "or changed by DDL: `r`.`a`)" in health, output + health
    run(pair, "DELETE FROM r.t WHERE id >= 1000")


def test_after_an_interrupted_restore_the_same_command_restores_again(
    agents: Agents, monkeypatch: pytest.MonkeyPatch
) -> None:
    pair, backup = agents.members, agents.backups(1)[0].id
    for number in range(100, 200):
        pair.sql(1, f"INSERT INTO r.t VALUES ({number}, 'old')")
    noted = agents.archived()
    with monkeypatch.context() as interrupted:
        interrupted.setattr(restore_module, "_settle", lambda _: None)
        restored(pair, agents, monkeypatch, backup=backup)
    assert "restore --resume" in agents.do(1, "ask", "health")
    agents.follow_a_restore()
    behind = int(noted.split("-")[2]) - int(last_gtid(pair).split("-")[2])
    assert behind > 0
    run(pair, *(f"REPLACE INTO r.t VALUES (100, 'new {number}')" for number in range(behind + 1)))

    with pytest.raises(OperationError, match="is ambiguous") as refusal:
        planned(agents.named(1, 2), "-", noted)
    older, _ = re.findall(r"--backup (\w+)", str(refusal.value))
    assert older == backup

    restored(pair, agents, monkeypatch, backup=backup)
    assert pair.sql(2, "SELECT COUNT(*) FROM r.t WHERE id BETWEEN 100 AND 200") == ((0,),)
    assert "restore --resume" not in agents.do(1, "ask", "health")


def test_unarchived_writes_stop_a_restore_unless_the_cluster_is_down(
    agents: Agents, monkeypatch: pytest.MonkeyPatch
) -> None:
    pair, uuid = agents.members, agents.members.uuid(1)
    agents.follow_a_restore()
    run(pair, "INSERT INTO r.t VALUES (776, 'archived')")
    assert planned(agents.named(1, 2), "-", "-").unarchived == ""

    for n in (1, 2):  # the agents still answer, but their daemons archive nothing
        daemons = "grep -las 'main.py.[s]erve' /proc/[0-9]*/cmdline | cut -d/ -f3"
        docker("exec", agents.name(n), "bash", "-c", f"kill -STOP $({daemons})")
    run(pair, "INSERT INTO r.t VALUES (777, 'not archived')")
    with pytest.raises(OperationError, match=r"are not in the archive .* nothing was changed"):
        restored(pair, agents, monkeypatch)
    newest = "SELECT MAX(id) FROM r.t WHERE id IN (776, 777)"
    assert pair.sql(2, newest) == ((777,),)

    for n in (2, 1):
        pair.stop(n)
    with pytest.raises(PartlyDoneError, match="are not in the archive"):
        restored(pair, agents, monkeypatch, uuid=uuid)
    assert pair.sql(2, newest) == ((776,),)
