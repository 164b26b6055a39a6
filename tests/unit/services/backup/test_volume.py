"""Tests what restores and restore tests do in a member's volume."""

import itertools
import os
import shutil
import subprocess
import threading
from contextlib import suppress
from pathlib import Path
from unittest.mock import Mock

import pytest

from galera_swarm.services.agent_common.waiting import wait_for
from galera_swarm.services.backup.backup_agent import prover, rebuild, restore
from galera_swarm.services.backup.backup_agent.config import Config
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.plan import space_needed, walk
from galera_swarm.services.backup.backup_agent.system import is_locked, locked, note
from tests.unit.services.backup.fakes import FakeClock, World
from tests.unit.services.backup.made import DAY, catalogue


@pytest.fixture
def config(world: World, monkeypatch: pytest.MonkeyPatch) -> Config:
    monkeypatch.setattr(os, "sync", lambda: None)
    monkeypatch.setattr(rebuild, "server_version", lambda: "11.8.9")
    return world.agent(1).config


def lay(root: Path, *names: str) -> None:
    for name in names:
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(name)


@pytest.mark.parametrize("steps", range(6))
def test_a_swap_interrupted_at_any_point_is_finished_by_the_next(
    config: Config, clock: FakeClock, monkeypatch: pytest.MonkeyPatch, steps: int
) -> None:
    shutil.rmtree(config.spool)
    lay(config.data_dir, "ibdata1", ".galera-swarm/view", ".galera-swarm/restore/data/ibdata1")
    rename, left = Path.rename, iter(range(steps))

    def breaking(path: Path, to: Path) -> Path:
        next(left)
        return rename(path, to)

    with monkeypatch.context() as patched, suppress(StopIteration):
        patched.setattr(Path, "rename", breaking)
        restore.swap(config, "first", "uuid")
    restore.swap(config, "first", "uuid")
    aside = config.keep_dir / "before-restore" / str(clock.now)
    assert (aside / "ibdata1").read_text() == "ibdata1"
    assert (aside / "notes" / "view").exists()
    assert (config.keep_dir / "newborn" / "ibdata1").read_text().endswith("restore/data/ibdata1")
    assert (config.keep_dir / "operator" / "consent").read_text() == "uuid:0\n"
    assert restore.state(config)["swapped"] == "first"


def test_the_data_of_a_running_member_is_not_touched(config: Config) -> None:
    with locked(config.keep_dir / "lock"), pytest.raises(BackupError, match="galera-1 still runs"):
        restore.swap(config, "other", "uuid")


def test_a_swap_in_progress_is_reported(config: Config) -> None:
    lay(config.keep_dir, "restore/aside", "newborn/ibdata1")
    assert restore.state(config)["swapped"] == "begun"


@pytest.mark.parametrize(
    ("backup", "is_restoring", "stays"),
    [(1060, False, True), (1001 + DAY, True, True), (1001 + DAY, False, False)],
)
def test_old_data_is_removed_after_a_backup_from_a_day_later(
    config: Config, backup: int, is_restoring: bool, stays: bool
) -> None:
    lay(config.keep_dir, "before-restore/1000/ibdata1", *(["restore/aside"] if is_restoring else []))
    restore.remove_leftovers(config, backup)
    assert (config.keep_dir / "before-restore").exists() == stays


@pytest.mark.parametrize(("age", "stays"), [(DAY - 9, True), (DAY + 9, False)])
def test_data_of_an_abandoned_restore_is_removed_after_a_day(
    config: Config, clock: FakeClock, age: int, stays: bool
) -> None:
    lay(config.keep_dir, "restore/data/ibdata1", "restore/from")
    os.utime(config.keep_dir / "restore" / "from", (0, clock.now - age))
    restore.remove_leftovers(config, 0)
    assert (config.keep_dir / "restore").exists() == stays


@pytest.mark.parametrize(
    ("tags", "words"),
    [
        ("version=11.4.9-MariaDB", "is of MariaDB 11.4.9, which 11.8.9 cannot open"),
        (f"size={1 << 50}", "MiB in the volume of galera-1"),
    ],
)
def test_an_impossible_restore_reports_why_and_leaves_nothing(
    world: World, config: Config, tags: str, words: str
) -> None:
    world.repository.add("full", "line=x.1.s", "at=5", "gtid=1-1-5", tags)
    with pytest.raises(BackupError, match=words):
        restore.fetch(world.agent(1), "uuid", "-", "-")
    assert not (config.keep_dir / "restore").exists()


def test_prepared_data_is_reused_only_for_the_same_target(world: World, config: Config) -> None:
    backup = world.repository.add("full", "line=x.1.s", "at=5", "gtid=1-1-5", "version=10.6.1")
    lay(config.keep_dir, "restore/data/ibdata1")
    note(config.keep_dir / "restore" / "from", f"uuid {backup} 1-1-5")
    restore.fetch(world.agent(1), "uuid", "-", "-")
    world.repository.add("logs", "line=x.1.s", "at=9", "first=0", "last=9")
    with pytest.raises(BackupError, match="cannot open"):
        restore.fetch(world.agent(1), "uuid", "-", "-")


def test_the_logs_count_towards_the_space_that_is_needed() -> None:
    found = catalogue(
        f"a full line=x.1.s at=1 gtid=1-1-1\nb logs line=x.1.s at=2 first=0 last=9 size={1 << 30}"
    )
    assert space_needed(walk(found, found.backups[0])) > 2 << 30


def fake_prover(config: Config, status: str | None, *, until_given_up: bool = False) -> threading.Thread:
    def work() -> None:
        assert wait_for(lambda: any(config.backup_dir.glob("proof/[!.]*/wish")), 60)
        test = next(config.backup_dir.glob("proof/[!.]*"))
        with locked(test / "working"):
            (test / "wish").unlink()
            (test / "out").write_text("checks every table\n")
            if until_given_up:
                wait_for(lambda: not is_locked(test / "asking"), 60)
            elif status:
                note(test / "status", status)

    thread = threading.Thread(target=work)
    thread.start()
    return thread


@pytest.mark.parametrize(("status", "passes"), [("0", True), ("1", False)])
def test_the_agent_relays_the_provers_output_and_status(
    world: World, config: Config, capsys: pytest.CaptureFixture[str], status: str, passes: bool
) -> None:
    fake_prover(config, status)
    assert prover.request(world.agent(1), "-") == passes
    assert capsys.readouterr().out == "checks every table\n"
    assert list((config.backup_dir / "proof").iterdir()) == []


@pytest.mark.parametrize(
    ("status", "words", "fails"),
    [(None, "raise backup.memoryMb", True), ("hung", "no progress", True), ("stopped", "was stopped", False)],
)
def test_a_prover_that_dies_fails_the_test_and_one_that_is_stopped_does_not(
    world: World, config: Config, status: str | None, words: str, fails: bool
) -> None:
    fake_prover(config, status)
    with pytest.raises(BackupError, match=words):
        prover.request(world.agent(1), "-")
    assert ("unproven" in world.notes) == fails


def test_a_prover_that_does_not_run_is_named(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(prover, "_START_SECONDS", 0)
    with pytest.raises(BackupError, match=r"no container for restore tests .* runs beside galera-1"):
        prover.request(world.agent(1), "-")


def test_a_restore_ends_a_test_that_is_under_way(world: World, config: Config) -> None:
    def restoring() -> None:
        assert wait_for(lambda: any(map(is_locked, config.backup_dir.glob("proof/*/working"))), 60)
        with prover.volume_for_restore(config):
            pass

    threads = [fake_prover(config, None, until_given_up=True), threading.Thread(target=restoring)]
    threads[1].start()
    with pytest.raises(BackupError, match="ended by a restore"):
        prover.request(world.agent(1), "-")
    for thread in threads:
        thread.join()
    assert "unproven" not in world.notes
    assert not (config.backup_dir / "proof").exists()


@pytest.mark.parametrize(
    ("bytes_read", "file_writes", "pages_read", "is_hung"),
    [
        pytest.param(0, 0, 0, True, id="nothing"),
        pytest.param(2 << 20, 0, 0, False, id="reads"),
        pytest.param(0, 1, 0, False, id="writes"),
        pytest.param(0, 0, 1, False, id="pages"),
    ],
)
def test_only_a_test_without_progress_is_ended(
    world: World,
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    bytes_read: int,
    file_writes: int,
    pages_read: int,
    is_hung: bool,
) -> None:
    """The job is a real process. Each pause of its supervisor lasts a fake hour, with the case's work."""
    hours, pages = list[float](), itertools.count(step=pages_read)
    lay(tmp_path, "data/shop/t.ibd")
    job = subprocess.Popen(["sh", "-c", "cat >/dev/null; :"], stdin=subprocess.PIPE, process_group=0)

    def pause(seconds: float) -> None:
        assert job.stdin
        hours.append(seconds)
        job.stdin.write(bytes(2 << 20 if len(hours) == 1 else bytes_read))
        os.utime(tmp_path / "data/shop/t.ibd", (0, len(hours) * file_writes))
        if len(hours) == 6:
            (tmp_path / "asking").unlink()

    monkeypatch.setattr(prover, "time", Mock(sleep=pause, monotonic=lambda: 3601 * len(hours)))
    monkeypatch.setattr(prover, "TEST_SPARE_BYTES", 0)
    monkeypatch.setattr(prover, "Throttle", lambda _: Mock(share=lambda: 1))
    monkeypatch.setattr(prover, "client_of", lambda *_: Mock(query=lambda _: [["pages", next(pages)]]))
    with job, locked(tmp_path / "asking"):
        status = prover._supervise(world.agent(1), tmp_path, job.pid, is_test=True)
    assert (status == "hung") == is_hung
