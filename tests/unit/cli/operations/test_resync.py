"""`resync` and `acknowledge` report only what they have read back. The members are fakes."""

from dataclasses import replace

import pytest

from galera_swarm.cli.client.consistency import findings_in
from galera_swarm.cli.client.members import Answer
from galera_swarm.cli.operations.consistency import repair
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.workstation.errors import PartlyDoneError
from tests.unit.cli.operations.fake_galera import MEMBER, FakeServer, replied

PENDING = {"time": 5, "is_new": False, "data": "pending", "position": "", "votes": "", "statement": ""}
TRANSFER = "0 [Note] WSREP: 2.0 ({}): State transfer from 0.0 ({}) complete."


@pytest.fixture(autouse=True)
def fake_members(monkeypatch):
    facts = {"wsrep_cluster_status": "Primary", "wsrep_local_state_comment": "Synced"}
    synced = Answer(facts=facts, findings=findings_in({"incidents": [PENDING]}))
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
def test_a_member_that_is_synced_with_other_data_is_a_failure(reach, donor, log, fault):
    reach(FakeServer(replied(), replied(lines=log.splitlines())))
    with pytest.raises(OperationError, match=fault):
        repair.resync({}, "galera-3", donor, lambda _: True)


def test_old_data_that_is_still_there_is_not_reported_as_deleted(reach, capsys):
    reach(server := FakeServer(replied(incidents=[PENDING])))
    with pytest.raises(PartlyDoneError, match="the old data of galera-3 is not deleted"):
        repair.acknowledge({}, "galera-3", delete_data=True, confirm=lambda _: True)
    assert "is deleted" not in capsys.readouterr().out
    assert server.requests == [{"request": "acknowledge", "times": [5], "deletes_data": True}]


def test_a_resync_names_its_donor_and_reads_it_back(reach, capsys):
    reach(server := FakeServer(replied(), replied(lines=[TRANSFER.format("galera-3", "galera-1")])))
    repair.resync({}, "galera-3", "galera-1", lambda _: True)
    assert server.requests == [{"request": "resync", "donor": "galera-1"}, {"request": "transfers"}]
    assert "galera-3 is Synced again, with the data of galera-1" in capsys.readouterr().out


def test_a_refusal_is_an_error(reach):
    reach(FakeServer(replied(error="it cannot remember a donor")))
    with pytest.raises(OperationError, match="galera-3 did not carry out the command: it cannot remember"):
        repair.resync({}, "galera-3", "galera-1", lambda _: True)
