"""A member that differs from the writer takes no readers, avoids the writer role, and resyncs on order."""

from dataclasses import replace

import pytest

from galera_swarm.services.agent_common.orders import Orders
from galera_swarm.services.supervisor.member import Member, View
from galera_swarm.services.supervisor.repair import Repair
from galera_swarm.services.supervisor.rules import Answer, Policy, Stage, Step, choose_step, questions
from galera_swarm.services.supervisor.sql import SqlError
from tests.unit.services.supervisor.fakes import LOST, FakeMember, FakeSession, notified

ORDERS = Orders(cluster="history", different=["m2"], resync="own-id", donor="m1")


def follow(member, reply):
    """Return the donors from which it asks to be resynced."""
    stored = [(reply.as_json(),)] if isinstance(reply, Orders) else reply
    status = [("wsrep_local_state_uuid", "history"), ("wsrep_gcomm_uuid", "own-id")]
    session = FakeSession({"SELECT value": stored, "SHOW": status})
    donors = []
    Repair(
        member.state, session, lambda: member.seen.append(member.answer("/reader")), donors.append
    ).follow_orders()
    return donors


@pytest.mark.parametrize("end", [Orders(cluster="history"), [], SqlError(1146, "No table")])
def test_readers_are_turned_away_and_then_closed_until_the_repair(tmp_path, end):
    member = FakeMember(tmp_path)
    for reply in (ORDERS, ORDERS, LOST):
        follow(member, reply)
    assert member.seen == [member.answer("/")] == ["404 differs from the writer"]
    follow(member, end)
    assert member.answer("/reader") == "200 Synced"


def test_as_the_last_resort_it_still_serves_the_writer_port(tmp_path):
    member = FakeMember(tmp_path, stage=Stage.WRITER)
    follow(member, ORDERS)
    assert (member.answer("/writer"), member.seen) == ("200 Synced", [])


@pytest.mark.parametrize(
    ("changes", "notes", "donor"),
    [
        ({}, {}, "m1"),
        ({"resync": "its id before the SST"}, {}, ""),
        ({"cluster": "that of the backup"}, {}, ""),
        ({"donor": "gone"}, {}, ""),
        ({}, {"stage": Stage.WRITER}, ""),
        ({}, {"notified": notified("joined yes")}, ""),
    ],
)
def test_it_resyncs_only_as_a_follower_whose_donor_is_there(tmp_path, changes, notes, donor):
    member = FakeMember(tmp_path, **notes)
    assert follow(member, replace(ORDERS, **changes)) == donor.split()


@pytest.mark.parametrize(
    ("stage", "younger", "step"),
    [
        (Stage.FOLLOWER, 200, Step.YIELD),
        (Stage.FOLLOWER, 404, Step.STAND),
        (Stage.WRITER, 200, Step.YIELD),
        (Stage.WRITER, 404, Step.REMAIN),
    ],
)
def test_it_is_the_writer_only_while_no_other_member_serves(stage, younger, step):
    member = Member(view=View(younger=("young",)), is_different=True)
    answers = dict.fromkeys(questions(stage, member), Answer(younger))
    assert choose_step(stage, member, answers, Policy(is_enforced=True)) is step
