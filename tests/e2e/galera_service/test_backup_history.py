"""The archive through a cluster's history: lost transactions, a restore, no backups, and an upgrade."""

import pytest

from settings.model.backup import Backup
from settings.model.database import Database
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import Agents, restored, survives_a_crash
from tests.e2e.galera_service.members import Members, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]

#: Keeps InnoDB's redo log in memory, so that a kill loses it as a power cut would.
FORGETFUL = "SET GLOBAL innodb_flush_log_at_trx_commit = 0, innodb_flush_log_at_timeout = 2700"


def write(members: Members, rows: str, count: int) -> None:
    for number in range(count):
        members.sql(1, f"INSERT INTO shop.orders VALUES ('{rows}-{number}')")


def orders(members: Members, n: int) -> set[str]:
    return {str(row[0]) for row in members.sql(n, "SELECT id FROM shop.orders")}


def line(agents: Agents) -> str:
    """The current GTID timeline."""
    notes = (line.split("\t") for line in agents.do(1, "ask", "notebook").splitlines())
    return next(words[3] for words in notes if words[0] == "line")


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
    """Two members are enough from here on."""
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
    assert "has a gap after" in next(one.gap for one in agents.backups(1) if one.id == before)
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
