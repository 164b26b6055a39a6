"""The supervisors keep one history, one writer and every acknowledged write, and recover by themselves."""

from collections.abc import Callable, Iterator
from typing import override

import pytest

from tests.unit.services.supervisor.recovery_simulation.scenario import SEEDS, Scenario, isolated

_PARTS = 8


@pytest.fixture(autouse=True)
def _isolated() -> Iterator[None]:
    with isolated():
        yield


@pytest.mark.parametrize("part", range(_PARTS))
def test_the_guarantees_hold(part: int) -> None:
    """`run` checks them. The counts show that the histories give it something to check."""
    seeds = SEEDS[part * len(SEEDS) // _PARTS : (part + 1) * len(SEEDS) // _PARTS]
    bootstraps = writes = wipes = 0
    for scenario in map(Scenario, seeds):
        scenario.run()
        bootstraps += scenario.galera.bootstraps
        writes += len(scenario.galera.acknowledged)
        wipes += scenario.has_wiped
    assert bootstraps > 1.3 * len(seeds)
    assert writes > 5 * len(seeds)
    assert wipes


@pytest.mark.parametrize("seed", range(4))
def test_a_seed_repeats_its_history(seed: int) -> None:
    first, second = Scenario(seed), Scenario(seed)
    first.run()
    second.run()
    assert first.story() == second.story()


class WinnerOutsideTheView(Scenario):
    """m1 wins with the votes of the last view, m2 and m3, and takes a write before they have joined it.

    They see it once more during its crash recovery, which ends their votes, and then it loses power.
    """

    def _advance_until(self, condition: Callable[[], object]) -> None:
        deadline = self.clock.now + 30
        while not condition():
            assert self.clock.now < deadline, self.story()
            self.clock.advance(0.01)

    @override
    def inject_faults(self) -> None:
        first, second, third = self.machines
        self._advance_until(self.is_healthy)
        self.begin(Scenario.hide_first_then_cut_power, first, 60)
        self._advance_until(lambda: not first.supervisor)
        # m2 cannot win first, since it does not reach m3.
        self.network.blocked[second.address, third.address] = self.clock.now + 60
        self._advance_until(lambda: self.galera.bootstraps == 2 and self.galera.write())
        first.recovery_seconds = 300
        self.begin(Scenario.kill_container, first, 0.1)
        self.network.blocked.clear()
        self.clock.advance(5)
        first.recovery_seconds = 1
        self.begin(Scenario.cut_power, first, 30)


def test_voters_wait_for_a_winner_that_was_not_in_their_view() -> None:
    scenario = WinnerOutsideTheView(1)
    scenario.run()
    assert scenario.galera.bootstraps == 3  # The first election, the one that m1 won, and m1's return.
