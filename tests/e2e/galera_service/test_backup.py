"""Backups of plain members while clients write: taken, tested, and restored to any moment."""

import contextlib
import http.client
import itertools
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pymysql
import pytest

from galera_swarm.cli.client.accounts import take_inventory
from galera_swarm.cli.operations.backup import restore as restore_module
from galera_swarm.cli.operations.repair.accounts import repair_accounts
from galera_swarm.settings.cron import expanded
from galera_swarm.workstation.errors import PartlyDoneError
from providers.ssh import Session, UnreachableError
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.backups import Agents, restored, writing
from tests.e2e.galera_service.fake_ssh import FakeServer
from tests.e2e.galera_service.members import NOTES, Ledger, Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]


def test_a_backup_is_of_the_youngest_member_and_passes_its_restore_test(
    backed_up: Members, agents: Agents
) -> None:
    assert agents.do(1, "ask", "turn") == "galera-3"
    with Ledger(backed_up, (1,)) as ledger:
        status, output = agents.run(3, "take")
        assert status == "0", output
        pause = ledger.longest_gap(ledger.acknowledged[0][0])
        print(f"{pause:.2f} s without a write while a member was backed up")
        assert pause < 5, "on a busy machine; usually it is a fraction of a second"
        status, output = agents.run(2, "prove", "-")
    assert status == "0", output
    assert "1 tables checked, rows of 1 compared" in output
    ended = ("inspect", "--format={{.RestartCount}}", agents.prover(2))
    eventually("the end of the restore test's container", lambda: docker(*ended) == "1", 60)
    assert backed_up.inside(2, f"ls -A {NOTES}/backup/proof") == ""
    backup, _the_first = agents.backups(1)
    assert (backup.member, backup.gtid[:4], backup.proven is not None) == ("galera-3", "1-1-", True)


@pytest.mark.parametrize("user", ["root", "galera_swarm_agent"])
def test_either_remote_account_is_enough(backed_up: Members, agents: Agents, user: str) -> None:
    """The account's repair is in the binary log, or the statement after it could not be replayed."""
    backed_up.root_client(1, f"DROP USER {user}")
    try:
        agents.succeeds(3, "take")
    finally:
        member = FakeServer(backed_up, 1), backed_up.name(1)
        print(*repair_accounts(*member, take_inventory(*member, [f"{user}@%"]), lambda: backed_up.password))
    backed_up.sql(1, f"ALTER USER {user} ACCOUNT UNLOCK")
    with agents.fetched(agents.archived()):
        pass


def test_an_agent_does_not_log_in_to_a_member_with_another_ca(
    backed_up: Members, agents: Agents, tmp_path: Path
) -> None:
    asking = ("exec", agents.name(1), "bash", "-c", "/opt/galera-swarm-backup/do ask members 2>&1 || :")
    assert sorted(docker(*asking).split()) == ["galera-1", "galera-2", "galera-3"]
    ours = (backed_up.scratch / "secrets" / "backup_authority").read_text()
    agents.secret("authority", Authority(tmp_path).certificate)
    try:
        assert "certificate verify failed: unable to get local issuer" in docker(*asking)
    finally:
        agents.secret("authority", ours)


@pytest.mark.long
def test_a_table_dropped_under_its_clients_comes_back_as_it_was_a_second_before(
    backed_up: Members, agents: Agents, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The clients keep running, and write again once they can."""
    status, output = agents.run(3, "take")
    assert status == "0", output
    with Ledger(backed_up, (1,)) as ledger:
        eventually("rows behind the backup", lambda: len(ledger.acknowledged) > 50)
        kept = rows(ledger)
        time.sleep(1.5)  # each member logs its own time, in whole seconds
        moment = datetime.fromtimestamp(int(time.time()), UTC)
        time.sleep(1.1)
        until = len(ledger.acknowledged) + 1  # one may be in flight
        eventually("rows behind the moment", lambda: len(ledger.acknowledged) > until + 10)
        backed_up.sql(1, "DROP TABLE ledger.rows_")
        late = rows(ledger, until)
        backed_up.sql(1, "CREATE TABLE ledger.late (i INT PRIMARY KEY)")
        agents.await_reach(moment)
        restored(backed_up, agents, monkeypatch, to=f"{moment:%Y-%m-%d %H:%M:%S}")
        before = len(ledger.acknowledged)
        eventually("the clients write again", lambda: len(ledger.acknowledged) > before + 10)
        agents.follow_a_restore()
    for n in (1, 2, 3):
        there = {str(row[0]) for row in backed_up.sql(n, "SELECT id FROM ledger.rows_")}
        assert kept <= there
        assert there.isdisjoint(late)
    assert not backed_up.sql(2, "SHOW TABLES FROM ledger LIKE 'late'")


def rows(ledger: Ledger, since: int = 0) -> set[str]:
    """Return the rows acknowledged so far, without the first `since`."""
    return {row for _, row in ledger.acknowledged[since:]}


@pytest.mark.long
def test_a_backup_that_is_named_comes_back_and_not_the_newest(
    backed_up: Members, agents: Agents, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("earlier", "later"):
        backed_up.sql(1, f"CREATE DATABASE named_{name}")
        assert agents.run(3, "take")[0] == "0"
    restored(backed_up, agents, monkeypatch, backup=agents.backups(1)[1].id)
    assert backed_up.sql(3, "SHOW DATABASES LIKE 'named%'") == (("named_earlier",),)
    agents.follow_a_restore()


@pytest.mark.long
def test_a_restore_that_is_killed_is_finished_by_the_next(backed_up: Members, agents: Agents) -> None:
    with writing(backed_up):
        assert agents.run(3, "take")[0] == "0"
        uuid = backed_up.uuid(1)
        agents.do(1, "start", "fetch", uuid, "-", "backup")
        eventually("it unpacks", lambda: "unpacks" in agents.do(1, "look", "fetch", "1"))
        agents.start(1)  # replaces the agent that was working
    assert agents.run(1, "fetch", uuid, "-", "backup")[0] == "0"
    for n in (3, 2, 1):
        backed_up.stop(n)
    agents.do(1, "ask", "swap", "first", uuid)
    agents.do(2, "ask", "swap", "other", uuid)
    for n in (1, 2, 3):  # once more, from the beginning
        agents.do(n, "ask", "swap", "first" if n == 1 else "other", uuid)
    backed_up.start(1, 2, 3)
    backed_up.synced(1, 2, 3)
    for n in (1, 2, 3):
        agents.do(n, "ask", "settle")
    agents.follow_a_restore()
    assert backed_up.sql(3, "SHOW TABLES FROM ledger LIKE 'rows_'")


@pytest.mark.long
def test_the_server_with_the_restored_data_is_lost_while_all_members_are_stopped(
    backed_up: Members, agents: Agents, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Another member bootstraps. The replacement server gets an empty member, which joins."""
    backed_up.sql(1, "CREATE DATABASE IF NOT EXISTS kept")
    assert agents.run(3, "take")[0] == "0"
    uuid, scale = backed_up.uuid(1), restore_module.scale

    def only_stops(manager: Session, services: Sequence[str], replicas: int) -> None:
        if replicas:
            message = "the manager is away"
            raise UnreachableError(message)
        scale(manager, services, replicas)

    monkeypatch.setattr(restore_module, "scale", only_stops)
    with pytest.raises(UnreachableError):
        restored(backed_up, agents, monkeypatch, uuid=uuid)
    monkeypatch.setattr(restore_module, "scale", scale)
    agents.remove(1)
    backed_up.wipe(1)
    # No running member can confirm that the archive has every write.
    with pytest.raises(PartlyDoneError, match="restored to the end of its archive"):
        restored(backed_up, agents, monkeypatch, uuid=uuid, absent=[backed_up.name(1)])
    assert backed_up.uuid(2) == uuid
    agents.start(1)
    agents.follow_a_restore()
    assert backed_up.sql(1, "SHOW DATABASES LIKE 'kept'")


@contextmanager
def balanced(members: Members) -> Iterator[list[int]]:
    """Polls all members as a load balancer does; yields the third member's answers."""
    statuses: list[int] = []
    over = threading.Event()

    def ask() -> None:
        while not over.wait(0.3):
            for n, path in itertools.product((1, 2, 3), ("/writer", "/")):
                line = http.client.HTTPConnection(members.address(n), 9200, timeout=5)
                with contextlib.suppress(OSError, http.client.HTTPException):
                    line.request("GET", path)
                    status = line.getresponse().status
                    statuses.extend([status] if (n, path) == (3, "/") else [])
                line.close()

    balancer = threading.Thread(target=ask)
    balancer.start()
    try:
        eventually("clients may come", lambda: statuses[-3:] == [200] * 3)
        yield statuses
    finally:
        over.set()
        balancer.join()


@pytest.mark.long
def test_clients_leave_before_and_come_back_afterwards(backed_up: Members, agents: Agents) -> None:
    with balanced(backed_up) as statuses, backed_up.connection(3) as client:
        status, output = agents.run(3, "take")
        assert status == "0", output
        assert 404 in statuses
        assert 503 not in statuses
        with pytest.raises(pymysql.Error):
            client.ping(reconnect=False)
        eventually("they come back", lambda: statuses[-1] == 200, 30)


@pytest.mark.long
def test_the_archive_is_never_a_minute_behind_clients_that_write(backed_up: Members, agents: Agents) -> None:
    """At a stack's intervals and with restic's own key, during a backup, its cleanup and two more rounds."""
    restic, password = "/opt/restic/restic -r /store --retry-lock=1m", "/run/secrets/backup_password"
    docker(
        "exec", agents.name(1), *f"{restic} -p {password} key passwd --new-password-file={password}".split()
    )
    agents.start(1, 2, 3, more=["BACKUP_ARCHIVE_SECONDS=20"])
    behind, tidied = 0.0, None
    with writing(backed_up):
        reach = begun = datetime.now(UTC)
        agents.do(3, "start", "take")
        while not tidied or reach < tidied + timedelta(seconds=30):
            time.sleep(2)
            newer, now = agents.reach(), datetime.now(UTC)
            # Until this answer, only the previous answer's moment may have been restorable.
            behind, reach = max(behind, (now - reach).total_seconds()), max(newer, begun)
            assert behind < 60
            if not tidied and (taken := agents.do(3, "look", "take", "1")).split()[0] != "running":
                assert taken.startswith("0\n"), taken
                tidied = None if "untidy" in backed_up.inside(3, f"ls {NOTES}/backup") else now
    print(f"{behind:.0f} s of transactions at most were not in the store")
    agents.cheapen()


@pytest.mark.long
def test_backups_come_by_themselves(backed_up: Members, agents: Agents) -> None:
    """The last test, since from here on a backup is always running."""
    before, now = agents.backups(1)[0].at, datetime.now(UTC)
    agents.schedule = expanded("* * * * *")
    agents.start(1, 2, 3)
    agents.until("a backup that nobody asked for", lambda: agents.backups(1)[0].at > before, 200)
    agents.until(
        "a scheduled restore test",
        lambda: any(backup.proven and backup.proven > now for backup in agents.backups(1)),
        400,
    )
    assert agents.do(1, "ask", "health").count("\tgood\t") >= 2
