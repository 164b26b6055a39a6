"""The rotation of the slow log, with a fake server."""

from pathlib import Path
from unittest.mock import patch

import pytest

from galera_swarm.services.supervisor.slow_log import SlowLog
from tests.unit.services.supervisor.fakes import (
    LOST,
    FakeSession,
    fake_state,
    fill_volume,
)


class FakeLoggingMember:
    """Its server logs to own.log, which may have 4 bytes."""

    def __init__(self, root: Path) -> None:
        self.state = fake_state(root, was_primary=True)
        self.keep, self.log = self.state.volume.keep, root / "data/own.log"
        self.session = FakeSession({"SELECT": [(1, "own.log")]})
        self._slow_log = SlowLog(self.state, self.session, 4)

    def turns(self, count: int = 1) -> None:
        for _ in range(count):
            self._slow_log.turn()


@pytest.fixture
def member(tmp_path: Path) -> FakeLoggingMember:
    return FakeLoggingMember(tmp_path)


def test_a_server_that_missed_the_flush_is_asked_until_it_has_reopened_the_log(
    member: FakeLoggingMember, capfd: pytest.CaptureFixture[str]
) -> None:
    """Otherwise it would write to the rotated file for ever."""
    member.log.write_text("large")
    member.session.replies["FLUSH"] = lambda: [] if len(member.session.matching("FLUSH")) == 3 else LOST
    member.turns(6)
    assert capfd.readouterr().out.count("Cannot reopen the slow log") == 1
    assert (member.keep / "slow-log.1").read_text() == "large"
    assert member.session.matching("FLUSH") == ["FLUSH LOCAL SLOW LOGS"] * 3


@pytest.mark.parametrize(
    ("is_on", "text", "previous"), [(1, "large", "large"), (1, "fits", "older"), (0, "large", "older")]
)
def test_only_a_large_log_replaces_the_previous_one(
    member: FakeLoggingMember, is_on: int, text: str, previous: str
) -> None:
    member.log.write_text(text)
    (member.keep / "slow-log.1").write_text("older")
    member.session.replies["SELECT"] = [(is_on, "own.log")]
    member.turns()
    assert (member.keep / "slow-log.1").read_text() == previous
    assert (member.keep / "slow-log").exists() == bool(is_on)


def test_a_new_name_is_noted_within_twelve_turns_without_its_links(
    member: FakeLoggingMember, tmp_path: Path
) -> None:
    """`logs` reads the volume from outside the container, where the links do not exist."""
    member.turns()
    (tmp_path / "link").symlink_to(member.keep)
    member.session.replies["SELECT"] = [(1, f"{tmp_path}/link/my own.log")]
    member.turns(11)
    assert (member.keep / "slow-log").read_text() == f"{member.log}\n"
    member.turns()
    assert (member.keep / "slow-log").read_text() == f"{member.keep}/my own.log\n"


def test_the_server_is_asked_once_it_has_joined_and_until_it_answers(member: FakeLoggingMember) -> None:
    member.state.was_primary = False
    member.turns()
    assert member.session.statements == []
    member.state.was_primary = True
    member.session.login_errors = [LOST]
    member.turns(2)
    assert (member.keep / "slow-log").exists()


def test_a_full_volume_does_not_prevent_the_rotation(
    member: FakeLoggingMember, monkeypatch: pytest.MonkeyPatch
) -> None:
    fill_volume(monkeypatch)
    member.log.write_text("large")
    member.turns()
    assert sorted(path.name for path in member.keep.iterdir()) == ["slow-log.1"]


@pytest.mark.parametrize("is_overfull", [False, True])
def test_the_session_stays_open_unless_it_has_the_spare_connection(
    member: FakeLoggingMember, *, is_overfull: bool
) -> None:
    member.session.replies["Threads_connected"] = [("Threads_connected", "78")] * is_overfull
    with patch.object(member.session, "close") as close:
        member.turns()
    assert close.called == is_overfull
