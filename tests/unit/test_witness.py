"""Tests how the end-to-end tests count the members that are down during a rolling restart."""

import pytest

from tests.e2e.witness import Watch


@pytest.mark.parametrize(
    ("second_member", "most_away"),
    [
        (["Synced", None, "Synced"], 1),
        (["Donor/Desynced", "Joined", "Synced"], 1),
        (["Donor/Desynced", "Joined", "Joined", "Synced"], 2),
        (["Synced", None, None], 2),
        (["Synced", "Initialized", "Initialized"], 2),
        ([None, "Joined", "Synced"], 2),
    ],
)
def test_members_down_beside_the_restarted_member(second_member, most_away):
    watch = Watch()
    for state in second_member:
        watch.record({"galera-1": None, "galera-2": state})
    assert watch.most_away == most_away
