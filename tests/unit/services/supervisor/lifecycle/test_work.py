"""What waits for work that answers no SQL."""

import pytest

from tests.unit.services.galera.shell import Shell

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
