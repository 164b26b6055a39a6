"""The progress of a member's shutdown extends the wait for it."""

import pytest

from providers.galera.work import track_shutdown
from providers.patience import Patience
from tests.unit.cli.operations.fake_galera import FakeServer, completed, replied
from tests.unit.providers.galera.fake_server import FakeClock


@pytest.mark.parametrize(
    ("second", "is_over"),
    [(replied(worked="8"), False), (replied(worked="7"), True), (completed("JSON\n", 124), True)],
    ids=["works", "idle", "silent"],
)
def test_only_a_later_time_is_progress(monkeypatch: pytest.MonkeyPatch, second, is_over: bool) -> None:
    monkeypatch.setattr("providers.patience.time", (clock := FakeClock()).module())
    patience, server = Patience(100), FakeServer(replied(worked="7"), second)
    for _ in range(2):
        clock.sleep(60)
        track_shutdown(server, ["c"], patience)
    assert patience.is_over == is_over
