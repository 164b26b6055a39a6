"""The simulation must notice each of these faults in a rule, or its histories prove little."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from galera_swarm.services.supervisor import rules
from galera_swarm.services.supervisor.data.history import History
from galera_swarm.services.supervisor.election import last_view, winner
from galera_swarm.services.supervisor.election.ballot import Ballot
from galera_swarm.services.supervisor.election.standing import LastView
from galera_swarm.services.supervisor.election.table import Table
from galera_swarm.services.supervisor.lifecycle import component_watch
from galera_swarm.services.supervisor.lifecycle.notifications import Notifications
from tests.unit.services.supervisor.recovery_simulation.fake_galera import (
    NO_LOST_WRITE,
    ONE_HISTORY,
    ONE_WRITER,
    RECOVERY,
    ViolationError,
)
from tests.unit.services.supervisor.recovery_simulation.scenario import SEEDS, Scenario, isolated

type Plant = Callable[[pytest.MonkeyPatch], None]


def the_ballot_grants_every_vote(patch: pytest.MonkeyPatch) -> None:
    def grant(self: Ballot, vote: str, seen_epoch: str) -> str:
        self._volume.write_durably("vote", vote)
        return "granted"

    patch.setattr(Ballot, "grant", grant)


def rule_8_ignores_unreachable_members(patch: pytest.MonkeyPatch) -> None:
    find_required = last_view.find_required

    def find_reachable(table: Table) -> last_view.Required:
        required = find_required(table)
        return replace(required, names=tuple(name for name in required.names if name in table.by_name))

    patch.setattr(last_view, "find_required", find_reachable)


def the_lowest_position_wins(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(winner, "max", min, raising=False)


def a_view_is_not_written_durably(patch: pytest.MonkeyPatch) -> None:
    def write_view(self: History, view: LastView) -> None:
        self._volume.write("view", f"{view.uuid} {view.seqno} {','.join(view.members)}")

    patch.setattr(History, "_write_view", write_view)


def a_server_without_quorum_never_steps_down(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(component_watch, "should_step_down", lambda *_: (False, "it waits"))


def the_role_ignores_reservations(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(rules, "_may_have_reserved", lambda *_: False)


def a_former_writer_is_not_fenced(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Notifications, "_fence_former_writer", lambda *_: True)


PLANTS = {
    the_ballot_grants_every_vote: {ONE_HISTORY, NO_LOST_WRITE},
    rule_8_ignores_unreachable_members: {ONE_HISTORY, NO_LOST_WRITE},
    the_lowest_position_wins: {ONE_HISTORY, NO_LOST_WRITE},
    a_view_is_not_written_durably: {NO_LOST_WRITE, RECOVERY},
    a_server_without_quorum_never_steps_down: {RECOVERY},
    the_role_ignores_reservations: {ONE_WRITER},
    a_former_writer_is_not_fenced: {ONE_WRITER},
}
#: Where a long search last ended. It begins there, and still goes through all seeds.
FOUND_AT = {
    the_ballot_grants_every_vote: 34,
    a_view_is_not_written_durably: 23,
    the_role_ignores_reservations: 19,
    a_former_writer_is_not_fenced: 128,
}


@pytest.mark.parametrize(("plant", "guarantees"), PLANTS.items(), ids=[each.__name__ for each in PLANTS])
def test_a_history_breaks_a_guarantee_if(
    plant: Plant, guarantees: set[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    plant(monkeypatch)
    first = FOUND_AT.get(plant, 0)
    with isolated(), pytest.raises(ViolationError) as caught:  # noqa: PT012 -- any history may be the one
        for seed in (*SEEDS[first:], *SEEDS[:first]):
            Scenario(seed).run()
    assert caught.value.guarantee in guarantees
