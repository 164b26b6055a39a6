"""Work that answers no SQL: what counts as progress, and what waits for it."""

from unittest.mock import Mock

import pytest

from providers.galera.work import recent_work
from tests.unit.services.galera.shell import Shell

#: A fake /proc, whose one process uses $TICKS and $BYTES between two samples.
FAKE_PROCESS = r"""
proc_dir=$run_dir/proc cpu_only_samples=0
declare -A bytes_of=() ticks_of=()
mkdir -p "$proc_dir/7" && echo "$NAME" >"$proc_dir/7/comm"
for ((n = 1000; n <= 1000 + SAMPLES; n++)); do
    echo "7 ($NAME) S 1 1 1 0 -1 0 0 0 0 0 $((n * TICKS)) 0 0 0" >"$proc_dir/7/stat"
    printf 'rchar: %s\nread_bytes: 5\nwrite_bytes: %s\n' "$((n << 30))" "$((n * BYTES))" >"$proc_dir/7/io"
    report_work
done
"""


def reports(
    shell: Shell, name: str = "mariadbd", ticks: int = 0, size: int = 1 << 20, samples: int = 2
) -> int:
    """Return how many reports `up` finds in the log."""
    log = shell.run(FAKE_PROCESS, NAME=name, TICKS=str(ticks), BYTES=str(size), SAMPLES=str(samples))
    fake_manager = Mock()
    fake_manager.run.return_value.stdout = log
    return len(recent_work(fake_manager, "test"))


@pytest.mark.parametrize(
    ("ticks", "size", "count"),
    [(0, 1 << 20, 64), (0, 1 << 18, 16), (10, 4096, 0), (1000, 0, 60)],
    ids=["flushes", "slow disk", "hangs", "spins"],
)
def test_what_counts_as_progress(shell: Shell, ticks: int, size: int, count: int) -> None:
    assert reports(shell, ticks=ticks, size=size, samples=64) == count


@pytest.mark.parametrize(
    ("phase", "count"), [("recovering", 2), ("stopping", 2), ("primary", 0), ("failed", 0), ("joining", 0)]
)
def test_serving_and_failing_are_no_progress(shell: Shell, phase: str, count: int) -> None:
    (shell.run_dir / "phase").write_text(phase)
    assert reports(shell) == count


def test_only_the_transfer_counts_during_an_sst(shell: Shell) -> None:
    (shell.data / ".sst").mkdir()
    assert [reports(shell, name) for name in ("mariadbd", "mariadb-backup", "bash")] == [0, 2, 0]


#: A fake server that works for $WORKS seconds after TERM, and exits after 1000.
FAKE_SHUTDOWN = """
server_pid=7 clock=0
: >"$run_dir/was_primary"
pause() { ((clock += $1, clock > WORKS)) || echo "$((clock / 10))" >"$worked_file"; }
kill() { ((clock < 1000)) && if [[ $1 == -KILL ]]; then echo "killed at $clock" && exit; fi; }
stop_for_election
echo exited
"""


@pytest.mark.parametrize(("works", "end"), [(0, "killed at 60"), (300, "killed at 359"), (990, "exited")])
def test_a_shutdown_is_killed_only_without_progress(shell: Shell, works: int, end: str) -> None:
    assert shell.run(FAKE_SHUTDOWN, WORKS=str(works)).splitlines()[-1] == end


@pytest.mark.parametrize(
    ("rows", "state", "runs"),
    [
        (100000, "", 1),
        (99999, "", 0),
        (100000, "flaw=ddl", 0),
        (100000, "data=lost", 0),
        (100000, "discard=yes", 0),
    ],
)
def test_a_large_rollback_is_tried_once_unless_an_sst_follows(
    shell: Shell, rows: int, state: str, runs: int
) -> None:
    (shell.run_dir / "recovery.log").write_text(f"cleaned up in total {rows} row operations to undo")
    shell.peers.program("mariadbd", 'echo "$*"; exit 1')
    fakes = 'verdict_field() { echo "${discard-}"; }; wait_for() { wait "$1"; waited=$?; }'
    output = shell.run(
        f"{fakes}; data=position flaw=no {state}; finish_rollback; finish_rollback && echo joins"
    )
    assert output.count("--innodb-fast-shutdown=0") == runs
    assert output.endswith("joins")
