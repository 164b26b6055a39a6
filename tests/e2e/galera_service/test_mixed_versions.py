"""Members with the scripts of 0.7.0 and with today's in one cluster, as during a rolling restart."""

from pathlib import Path

import pytest

from galera_swarm.cli.client.members import Answer, query
from tests.e2e.galera_service.fake_ssh import FakeServer
from tests.e2e.galera_service.members import Ledger, Members, eventually
from tests.e2e.galera_service.script_versions import released
from tests.e2e.releases import OLDEST_TO_UPDATE
from tests.member_scripts import program_dir

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


def queried(members: Members, n: int) -> Answer:
    """Query a member as `status` does."""
    return query(FakeServer(members, n), members.name(n))


def test_old_and_new_members_serve_each_other_and_elect_together(members: Members, tmp_path: Path) -> None:
    old, new = released(OLDEST_TO_UPDATE, tmp_path / "old"), program_dir()
    members.scripts = {1: old, 2: new, 3: old}
    members.bootstrap(1, 2, 3)
    with Ledger(members, (1, 2)) as ledger:
        eventually("rows", lambda: len(ledger.acknowledged) > 20)
        members.kill(1, 2, 3)
    members.start(1, 2)
    for n in (1, 2):
        members.parked(n, "galera-3")
        reason = queried(members, n).report("reason")
        assert (queried(members, n).state, reason and reason.code) == ("parked", "member-unreachable")
    members.scripts[3] = new
    members.start(3)
    members.restart_on_failure(1, 2, 3)
    members.synced(1, 2, 3)
    ledger.verify(1, 2, 3)
    eventually("no reason left", lambda: queried(members, 2).report("reason") is None)


def test_old_and_new_members_hand_the_events_to_each_other(members: Members, tmp_path: Path) -> None:
    def await_runs(n: int) -> None:
        asked = f"SELECT COUNT(*) > 1 FROM jobs.run WHERE member = 'galera-{n}'"
        eventually(f"events on galera-{n}", lambda: members.sql(n, asked) == ((1,),), 60)

    old, new = released(OLDEST_TO_UPDATE, tmp_path / "old"), program_dir()
    (members.scratch / "user.cnf").write_text("[mysqld]\nevent_scheduler = ON\n")
    members.scripts = {1: old, 2: new, 3: old}
    members.bootstrap(1, 2, 3)
    members.sql(2, "CREATE DATABASE jobs")
    members.sql(2, "CREATE TABLE jobs.run (id SERIAL PRIMARY KEY, member VARCHAR(20))")
    members.sql(
        2, "CREATE EVENT jobs.e ON SCHEDULE EVERY 4 SECOND DO INSERT run SET member = @@wsrep_node_name"
    )
    await_runs(1)
    for n in (1, 2):
        members.stop(n)
        assert "Handed the cluster's events over" in members.evidence(n)
        await_runs(n + 1)
    due = "SELECT TIMESTAMPDIFF(SECOND, starts, SYSDATE()) DIV 4 + 1 FROM information_schema.events"
    ((missing,),) = members.sql(3, f"SELECT ({due}) - COUNT(*) FROM jobs.run")
    assert missing in (0, 1), "it ran once for each due time, of which the last may be under way"
