"""Work that answers no SQL: what counts as progress. The directory /proc is a fake."""

import time
from pathlib import Path
from unittest.mock import Mock

import pytest

from galera_swarm.services.supervisor import work
from providers.galera.work import recent_work
from tests.unit.services.supervisor.fakes import (
    fake_state,
)


class FakeWorker:
    """A member whose one process has the PID 7."""

    def __init__(self, root: Path) -> None:
        self.root, self.state, self.turn = root, fake_state(root, "galera-1", epoch="0a1b"), 1000
        self.process = root / "proc/7"
        self.process.mkdir(parents=True)
        (root / "proc/8").mkdir()  # This one has just ended.
        self.log: list[str] = []
        self.report = work.WorkReport(self.state, root / ".sst", root / "proc")

    def reports(
        self, name: str = "mariadbd", *, ticks: int = 0, size: int = 1 << 20, reads: int = 0, samples: int = 3
    ) -> list[tuple[str, str, str]]:
        """Return what `up` finds in the log, if the process uses that much between two samples."""
        self.log.clear()
        for n in range(self.turn, self.turn + samples):
            (self.process / "stat").write_text(f"7 ({name}) S 1 1 1 0 -1 0 0 0 0 0 {n * ticks} 0 0 0\n")
            io = f"rchar: {n << 30}\nread_bytes: {n * reads}\nwrite_bytes: {n * size}\n"
            (self.process / "io").write_text(io)
            self.report.sample()
        self.turn += samples
        fake_manager = Mock()
        fake_manager.run.return_value.stdout = "".join(f"galera-swarm: {line}\n" for line in self.log)
        return recent_work(fake_manager, "test")


@pytest.fixture
def member(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeWorker:
    made = FakeWorker(tmp_path)
    monkeypatch.setattr(work, "say", made.log.append)
    return made


@pytest.mark.parametrize(
    ("ticks", "size", "count"),
    [(0, 1 << 20, 64), (0, 1 << 18, 16), (10, 4096, 0), (1000, 0, 60), (1000, 1 << 15, 64)],
    ids=["flushes", "slow disk", "hangs", "spins", "computes and writes"],
)
def test_what_counts_as_progress(member: FakeWorker, ticks: int, size: int, count: int) -> None:
    assert len(member.reports(ticks=ticks, size=size, samples=65)) == count


@pytest.mark.parametrize(
    ("phase", "count"),
    [("recovering", 2), ("stopping", 2), ("primary", 0), ("nonprimary", 0), ("failed", 0), ("joining", 0)],
)
def test_serving_and_failing_are_no_progress(member: FakeWorker, phase: str, count: int) -> None:
    member.state.activity = phase
    assert len(member.reports()) == count
    assert bool(member.state.worked) == bool(count)


def test_a_joiners_reads_count(member: FakeWorker) -> None:
    member.state.activity = "joining"
    assert len(member.reports(reads=1 << 20)) == 2


def test_a_stop_for_an_election_counts_but_not_the_serving_before_it(member: FakeWorker) -> None:
    member.reports()
    member.state.activity = "primary"
    member.reports()
    member.state.steps_down = True
    assert len(member.reports()) == 2


@pytest.mark.parametrize(
    ("name", "count"),
    [("mariadbd", 0), ("mysqld", 0), ("mariadb-backup", 2), ("xbstream", 2), ("bash", 0), ("a) (b", 0)],
)
def test_only_the_transfer_counts_during_an_sst(member: FakeWorker, name: str, count: int) -> None:
    (member.root / ".sst").mkdir()
    assert len(member.reports(name)) == count


def test_the_report_names_the_member_its_start_and_the_time(member: FakeWorker) -> None:
    before = int(time.time())
    text = "mysqld is working: 1001 MiB read or written, 500 s of CPU"
    assert member.reports("mysqld", ticks=50, samples=2) == [(text, "galera-1", "0a1b")]
    assert before <= member.state.worked <= time.time()
