"""`resync` and `acknowledge` report only what they have read back. The members are fakes."""

from dataclasses import replace

import pytest

from galera_swarm.cli.client.consistency import parse_findings
from galera_swarm.cli.client.members import Answer
from galera_swarm.cli.operations.consistency import repair
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.workstation.errors import PartlyDoneError
from tests.unit.cli.operations.fake_galera import MEMBER

PENDING = "voted-out\t5\tacknowledged\tpending\t-\t-\t-"
TRANSFER = "0 [Note] WSREP: 2.0 ({}): State transfer from 0.0 ({}) complete.\n"


@pytest.fixture(autouse=True)
def fake_members(monkeypatch):
    facts = {"wsrep_cluster_status": "Primary", "wsrep_local_state_comment": "Synced"}
    synced = Answer(facts=facts, findings=parse_findings([PENDING]))
    members = [replace(MEMBER, name=f"galera-{n}") for n in (1, 2, 3)]
    monkeypatch.setattr(repair, "members_of", lambda _: members)
    monkeypatch.setattr(repair, "query_all", lambda asked: [synced] * len(asked))
    monkeypatch.setattr(repair, "_await_return", lambda *_: synced)


@pytest.mark.parametrize(
    ("donor", "log", "fault"),
    [
        ("galera-1", TRANSFER.format("galera-3", "galera-2"), "copied from galera-2, not from galera-1"),
        ("galera-1", TRANSFER.format("galera-3", "galera-10"), "copied from galera-10"),
        ("galera-1", TRANSFER.format("galera-2", "galera-1"), "no state transfer"),
        ("", "", "no state transfer"),
    ],
)
def test_a_member_that_is_synced_with_other_data_is_a_failure(monkeypatch, donor, log, fault):
    monkeypatch.setattr(repair, "_run", lambda *_: log)
    with pytest.raises(OperationError, match=fault):
        repair.resync({}, "galera-3", donor, lambda _: True)


def test_old_data_that_is_still_there_is_not_reported_as_deleted(monkeypatch, capsys):
    monkeypatch.setattr(repair, "_run", lambda *_: PENDING)
    with pytest.raises(PartlyDoneError, match="the old data of galera-3 is not deleted"):
        repair.acknowledge({}, "galera-3", delete_data=True, confirm=lambda _: True)
    assert "is deleted" not in capsys.readouterr().out
