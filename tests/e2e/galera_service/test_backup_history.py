"""The archive through a cluster's history: a shared repository, lost writes, no backups, and an upgrade."""

import json
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import Agents, restored, survives_a_crash
from tests.e2e.galera_service.members import Members, docker, eventually
from tests.unit.launcher.repository import released

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]

#: Keeps InnoDB's redo log in memory, so that a kill loses it as a power cut would.
FORGETFUL = "SET GLOBAL innodb_flush_log_at_trx_commit = 0, innodb_flush_log_at_timeout = 2700"


def write(members: Members, rows: str, count: int) -> None:
    for number in range(count):
        members.sql(1, f"INSERT INTO shop.orders VALUES ('{rows}-{number}')")


def orders(members: Members, n: int) -> set[str]:
    return {str(row[0]) for row in members.sql(n, "SELECT id FROM shop.orders")}


def line(agents: Agents) -> str:
    """Return the current GTID timeline."""
    notes = (line.split("\t") for line in agents.do(1, "ask", "notebook").splitlines())
    return next(words[3] for words in notes if words[0] == "line")


@pytest.fixture
def sharing(tmp_path: Path) -> Iterator[list[Agents]]:
    """Provide a production and a staging member, with the same cluster name and repository."""
    build_image(image := Database().effective_image)
    with ExitStack() as stack:
        made = []
        for name in ("production", "staging"):
            (scratch := tmp_path / name).mkdir()
            members = Members(scratch, image=image)
            stack.callback(members.close)
            (scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
            made.append(stack.enter_context(closing(Agents(members))))
            made[-1].secret("line", name)
            made[-1].secret("place", "s3 bucket")
            members.bootstrap(1)
        (tmp_path / "staging/store").rmdir()
        (tmp_path / "staging/store").symlink_to(tmp_path / "production/store")
        yield made


def snapshots(agents: Agents) -> dict[str, str]:
    """Return the tags of the snapshots in the cluster's timeline, by their ID."""
    restic = "/opt/restic/restic -r /store -p /run/secrets/backup_password --no-lock snapshots --json"
    listed, own = json.loads(docker("exec", agents.name(1), *restic.split())), f"line={line(agents)}."
    return {snapshot["id"]: tags for snapshot in listed if own in (tags := " ".join(snapshot["tags"]))}


def is_refused(agents: Agents) -> bool:
    status, output = agents.run(1, "take")
    return status == "1" and "its own backup.to" in output and "backup --take-over" in output


def test_released_stacks_that_share_a_repository_keep_to_their_own_snapshots(
    sharing: list[Agents], tmp_path: Path
) -> None:
    production, staging = sharing
    old, new = released("39b5e9bc", tmp_path / "source") / "services", production.services

    def start(agents: Agents, services: Path) -> None:
        agents.services = services
        agents.start(1, more=["BACKUP_ARCHIVE_SECONDS=3600"])  # so only on request

    def archive(agents: Agents) -> None:
        agents.members.sql(1, "CREATE OR REPLACE DATABASE written")
        agents.do(1, "ask", "archive")

    def restores_its_own(agents: Agents) -> bool:
        with agents.fetched("-") as data, data.cursor() as cursor:
            return bool(cursor.execute(f"SHOW DATABASES LIKE '{agents.members.scratch.name}'"))

    for stack in sharing:
        stack.members.sql(1, f"CREATE DATABASE {stack.members.scratch.name}")
    start(production, old)
    production.await_first_test()
    start(staging, old)
    archive(staging)
    staging.until("its first log", lambda: bool(snapshots(staging)), 120)
    start(staging, new)
    assert is_refused(staging), "without tables it has had no backup, and is updated first"

    start(staging, old)
    staging.succeeds(1, "take")
    for stack in (staging, production, staging, production):
        archive(stack)
    for stack in sharing:
        start(stack, new)
    ours, theirs = map(snapshots, sharing)
    assert sum("logs" in tags for tags in theirs.values()) > 1, "retention would remove a superseded log"
    assert [is_refused(stack) for stack in sharing] == [True, True]
    assert "backup --take-over" in production.do(1, "ask", "health")
    assert restores_its_own(production), "although the newest backup is staging's"

    production.do(1, "ask", "take-over")
    production.succeeds(1, "take")
    pending = "ls /var/lib/mysql/.galera-swarm/backup"
    production.until("the cleanup", lambda: "untidy" not in production.members.inside(1, pending), 240)
    assert ours.keys() - snapshots(production).keys()
    assert is_refused(staging)
    assert snapshots(staging) == theirs
    assert restores_its_own(staging)


def test_no_restore_mixes_what_was_lost_with_what_came_after(
    backed_up: Members, agents: Agents, monkeypatch: pytest.MonkeyPatch
) -> None:
    backed_up.sql(1, "CREATE DATABASE shop")
    backed_up.sql(1, "CREATE TABLE shop.orders (id VARCHAR(40) PRIMARY KEY)")
    write(backed_up, "before", 5)
    assert agents.run(3, "take")[0] == "0"
    for n in (1, 2):  # the archiving member has on its disk what it has archived
        backed_up.sql(n, FORGETFUL)
    write(backed_up, "lost", 50)
    lost, before = agents.archived(), line(agents)

    backed_up.kill(1, 2, 3)
    agents.remove(3)
    backed_up.wipe(3)
    backed_up.start(1, 2, absent="galera-3")
    backed_up.synced(1, 2)
    backed_up.start(3)
    backed_up.restart_on_failure(3)
    backed_up.synced(1, 2, 3)
    agents.start(3)
    left = backed_up.sql(1, "SELECT @@gtid_binlog_pos, @@gtid_current_pos")
    print(f"{len(orders(backed_up, 1))} rows are left; the store has {lost}, and the members have {left}")
    assert "lost-49" not in orders(backed_up, 1), "nothing was lost: the test proves nothing"

    write(backed_up, "after", 80)
    eventually("the numbers start again", lambda: line(agents) != before, 60)
    agents.follow_a_restore()
    write(backed_up, "last", 5)
    there, gtid = orders(backed_up, 1), agents.archived()
    backed_up.sql(1, "DELETE FROM shop.orders")
    restored(backed_up, agents, monkeypatch, to=gtid)
    assert orders(backed_up, 2) == there
    output = agents.do(1, "ask", "plan", "-", lost)
    assert "ended" in output or "is ambiguous" in output, "it says that this number is of another history"


def roll(members: Members) -> None:
    for n in (2, 1):
        members.stop(n)
        members.start(n)
        members.synced(1, 2)


@pytest.fixture(scope="module")
def pair(backed_up: Members, agents: Agents) -> None:
    """Provide two members, which are enough for the following tests."""
    agents.follow_a_restore()
    agents.remove(3)
    agents.started.remove(3)
    backed_up.stop(3)
    agents.archived()


@pytest.mark.usefixtures("pair")
def test_after_a_restore(agents: Agents) -> None:
    survives_a_crash(agents)


@pytest.mark.usefixtures("pair")
def test_after_backups_were_off(backed_up: Members, agents: Agents) -> None:
    options = backed_up.scratch / "user.cnf"
    logged, before = options.read_text(), agents.backups(1)[0].id
    agents.remove(1, 2)
    options.write_text(logged.removesuffix(Backup(enabled=True).server_options("")))
    for n in (2, 1):
        backed_up.stop(n)
    backed_up.start(1, 2)
    backed_up.synced(1, 2)
    backed_up.sql(1, "CREATE DATABASE while_off")
    options.write_text(logged)
    roll(backed_up)
    agents.secret("line", "enabled again")
    agents.start(1, 2)
    agents.until("a backup", lambda: agents.backups(1)[0].id != before, 300)
    assert "has a gap after" in next(backup.gap for backup in agents.backups(1) if backup.id == before)
    agents.follow_a_restore()
    survives_a_crash(agents)


@pytest.mark.usefixtures("pair")
def test_after_an_upgrade(backed_up: Members, agents: Agents) -> None:
    backed_up.image = Database().effective_image
    build_image(backed_up.image)
    roll(backed_up)
    agents.start(1, 2)
    series = backed_up.image.rpartition(":")[2]
    agents.until("a backup", lambda: agents.backups(1)[0].version.startswith(series), 300)
    agents.follow_a_restore()
    survives_a_crash(agents)
