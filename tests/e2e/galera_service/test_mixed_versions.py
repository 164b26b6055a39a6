"""Members with released scripts and with today's in one cluster, as during a rolling restart."""

from pathlib import Path

import pytest

from galera_swarm.cli.client.members import QUERY, Answer, parse_answer
from tests.e2e.galera_service.members import Ledger, Members, docker, eventually
from tests.e2e.galera_service.script_versions import released, shipped

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


def queried(members: Members, n: int) -> Answer:
    """Query a member as `status` does."""
    return parse_answer(docker("exec", "-i", members.name(n), "bash", "-s", stdin=QUERY.read_text()))


@pytest.mark.parametrize("commit", ["fdc8343", pytest.param("7c108cc", marks=pytest.mark.long)])
def test_old_and_new_members_serve_each_other_and_elect_together(
    members: Members, tmp_path: Path, commit: str
) -> None:
    old, new = released(commit, tmp_path / "old"), shipped(tmp_path / "new")
    members.scripts = {1: old, 2: new, 3: old}
    members.bootstrap(1, 2, 3)
    with Ledger(members, (1, 2)) as ledger:
        eventually("rows", lambda: len(ledger.acknowledged) > 20)
        members.kill(1, 2, 3)
    members.start(1, 2)
    for n in (1, 2):
        members.parked(n, "galera-3")
    assert (queried(members, 1).state, queried(members, 1).report("reason")) == ("parked", None)
    reason = queried(members, 2).report("reason")
    assert reason is not None
    assert reason.code == "member-unreachable"
    members.scripts[3] = new
    members.start(3)
    members.restart_on_failure(1, 2, 3)
    members.synced(1, 2, 3)
    ledger.verify(1, 2, 3)
    eventually("no reason left", lambda: queried(members, 2).report("reason") is None)
