"""Tests which backups a restore test opens, and what it records about each window."""

from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import MagicMock

import pytest

from galera_swarm.services.backup.backup_agent import restore_test, tables, windows
from galera_swarm.services.backup.backup_agent.catalogue import Catalogue
from galera_swarm.services.backup.backup_agent.errors import (
    BackupError,
    BrokenError,
    NoSpaceError,
    UnreadableError,
)
from galera_swarm.services.backup.backup_agent.plan import Route, Target
from galera_swarm.services.backup.backup_agent.schedule import Notes
from tests.unit.services.backup.fakes import FakeClock
from tests.unit.services.backup.made import catalogue

STORE = """\
a full name=a at=100 gtid=1-1-10 line=x.1.s
b full name=b at=200 gtid=1-1-20 line=x.1.s
c full name=c at=300 gtid=1-1-30 line=x.1.s
ra rows of=a gtid=1-1-10
rb rows of=b gtid=1-1-20
rc rows of=c gtid=1-1-30
l logs at=400 first=0 last=40 line=x.1.s
"""


class FakeRestores:
    """Runs restore tests without a server, and collects their results in `store`."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.store, self.opened, self.needs_backup = STORE, "", False
        self.omissions: list[str] = []
        self._faults: Mapping[str, BackupError] = {}
        monkeypatch.setattr(restore_test, "rebuild", self._rebuild)
        monkeypatch.setattr(restore_test, "server_version", lambda: "")
        monkeypatch.setattr(tables, "check_all", lambda _: 1)
        monkeypatch.setattr(tables, "compare", lambda *_: MagicMock(omission=""))

    def _rebuild(self, _agent: object, _all: Catalogue, route: Route, *_: object, **__: object) -> MagicMock:
        self.opened += route.backup.id
        if fault := self._faults.get(route.backup.id):
            raise fault
        rebuilt = MagicMock()

        def roll(_logs: object, target: Target) -> None:
            rebuilt.replay.applied = (target.gtid or route.reached, 0)

        rebuilt.replay.roll = roll
        return rebuilt

    def _save(self, _name: str, _text: str, tags: Sequence[str], **_: object) -> None:
        self.store += f"p{len(self.store)} {' '.join(tags)}\n"

    def run(self, **faults: BackupError) -> None:
        """Run a restore test. `faults` has the error to raise for each backup."""
        agent, found = MagicMock(), catalogue(self.store)
        agent.notebook.read, agent.repository.save_text = Notes, self._save
        agent.repository.with_checksums = lambda _, use: use(Path("unused"))
        self._faults, self.opened = faults, ""
        test = restore_test._Test(agent, found, Path("unused"))
        try:
            test.run(found.backups[-1], with_windows=True)
        finally:
            self.needs_backup, self.omissions = test.needs_backup, test.omissions

    def reach(self, backup: str) -> windows.Reach:
        return windows.reaches(catalogue(self.store))[backup]


@pytest.fixture
def restores(monkeypatch: pytest.MonkeyPatch) -> FakeRestores:
    return FakeRestores(monkeypatch)


@pytest.mark.parametrize(
    ("fault", "needs_backup", "opened_next", "proven"),
    [
        (BrokenError("differs"), True, "c", 0),
        (BackupError("killed for memory"), True, "bc", 400),
        (UnreadableError("503"), False, "bc", 400),
    ],
)
def test_a_failed_backup_is_marked_blocks_no_other_and_is_retried_if_that_may_help(
    restores: FakeRestores, fault: BackupError, needs_backup: bool, opened_next: str, proven: int
) -> None:
    with pytest.raises(BackupError, match=str(fault)):
        restores.run(b=fault)
    assert (restores.opened, restores.needs_backup) == ("abc", needs_backup)
    assert (restores.reach("b")[2:4], restores.reach("c").proven) == ((0, str(fault)), 400)
    restores.run()
    assert restores.opened == opened_next
    assert restores.reach("b").proven == proven


def test_lack_of_space_marks_no_window_and_hides_no_failure(restores: FakeRestores) -> None:
    with pytest.raises(NoSpaceError):
        restores.run(a=NoSpaceError("full"))
    assert restores.store == STORE
    with pytest.raises(BackupError, match="differs"):
        restores.run(a=BrokenError("differs"), b=NoSpaceError("full"))


def test_a_window_without_checksums_stays_marked_as_partly_compared(restores: FakeRestores) -> None:
    restores.store = STORE.replace("ra rows of=a gtid=1-1-10\n", "")
    for _ in range(2):
        restores.run()
        assert [restores.reach(name).is_partial for name in "abc"] == [True, False, False]


@pytest.mark.parametrize(
    ("store", "comparison", "left_out"),
    [
        (STORE, {}, ""),
        (STORE, {"counted": ["huge"]}, ""),
        (STORE, {"skipped": ["altered"]}, "only 2 of 3 tables"),
        (STORE.replace("rc rows of=c gtid=1-1-30\n", ""), {}, "no checksums were taken"),
    ],
    ids=["complete", "counted", "skipped", "no checksums"],
)
@pytest.mark.usefixtures("restores")
def test_a_test_says_what_it_has_left_out(monkeypatch, tmp_path, capsys, store, comparison, left_out):
    agent = MagicMock()
    agent.notebook.read, agent.repository.catalogue = Notes, lambda: catalogue(store)
    found = tables.Comparison(compared=2, **{"skipped": [], **comparison})
    agent.repository.with_checksums.return_value = found
    monkeypatch.setattr(restore_test, "space", MagicMock())
    restore_test.run_test(agent, tmp_path / "data", "-")
    assert (f"LEFT OUT: {left_out}" in "".join(capsys.readouterr())) == bool(left_out)


def test_a_slow_test_finishes_its_window_and_the_newest_and_leaves_the_rest(
    restores: FakeRestores, clock: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    def compare(*_: object) -> MagicMock:
        clock.now += 86400
        return MagicMock(omission="")

    monkeypatch.setattr(tables, "compare", compare)
    restores.run()
    assert (restores.opened, restores.reach("b").proven, restores.reach("c").is_partial) == ("ac", 0, False)
    assert "fall behind" in restores.omissions[0]
    restores.run()
    assert (restores.opened, restores.omissions) == ("bc", [])


@pytest.mark.parametrize(
    ("first", "step", "arrives"),
    [(0, 1, True), (0, 0, False), (50, 60, False)],
    ids=["catching up", "stuck", "growing behind a gap"],
)
def test_the_archive_is_awaited_while_it_makes_progress(
    monkeypatch: pytest.MonkeyPatch, first: int, step: int, arrives: bool
) -> None:
    agent, store = MagicMock(), STORE.replace("of=c gtid=1-1-30", "of=c gtid=1-1-60")
    agent.notebook.read = Notes
    agent.repository.catalogue.side_effect = (
        catalogue(store.replace("first=0 last=40", f"first={first} last={40 + n * step}"))
        for n in range(1, 30)
    )
    fake_time = MagicMock(monotonic=lambda: 100 * agent.repository.catalogue.call_count)
    monkeypatch.setattr(restore_test, "time", fake_time)
    with nullcontext() if arrives else pytest.raises(BackupError):
        assert restore_test._awaited(agent, "-")[1].id == "c"
