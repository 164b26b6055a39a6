"""The container's health check, and what the scripts find in a running server's log."""

import time

import pytest

from tests.unit.services.galera.shell import Shell


@pytest.mark.parametrize(
    ("wants", "notes", "well"),
    [
        ("", [], False),
        ("", ["phase"], True),
        ("synced", ["phase"], False),
        ("synced", ["phase", "once_synced"], True),
    ],
)
def test_a_container_is_healthy_from_its_start_or_once_synced(
    shell: Shell, wants: str, notes: list[str], well: bool
) -> None:
    (shell.run_dir / "phase").unlink()
    for name in notes:
        (shell.run_dir / name).write_text("joining\n")
    assert shell.run('"$program_dir/health" >/dev/null; echo "$?"', GALERA_WELL_WHEN=wants) == str(
        int(not well)
    )


@pytest.mark.parametrize(("log", "given"), [("nothing", "10"), ("mariadbd: Normal shutdown", "unlimited")])
def test_a_shutdown_over_sql_gets_time_to_flush_pages(shell: Shell, log: str, given: str) -> None:
    shell.log.write_text(f"WSREP: Shifting OPEN -> CLOSED (TO: 3)\n{log}\n")
    output = shell.run('stop_for_election() { echo "given ${1:-unlimited} s"; }; check_left_cluster')
    assert output.splitlines()[-1] == f"given {given} s"


@pytest.mark.parametrize(("file", "done"), [("other", ""), ("restart-request", "drains stops")])
def test_the_supervisor_can_ask_for_a_graceful_restart(shell: Shell, file: str, done: str) -> None:
    (shell.run_dir / file).touch()
    shell.log.touch()
    fakes = "pause() { server_pid=99999999; }; drain() { echo drains; }; stop_for_election() { echo stops; }"
    assert shell.run(f"{fakes}; server_pid=$$; watch_server").split() == done.split()


def test_the_log_is_searched_only_after_it_has_changed(shell: Shell) -> None:
    shell.log.write_text("")
    change = "touch -d @{} $log_file; check_log; check_log; echo then"
    script = "; ".join(["mark_inconsistent() { echo searches; }", *map(change.format, (9, 10, 8))])
    assert shell.run(script).split() == ["searches", "then"] * 3


@pytest.mark.parametrize(
    ("age_seconds", "result", "status"),
    [(-60, "yes Synced", "0"), (-60, "yes no answer over SQL", "1"), (4, "yes Synced", "1")],
)
def test_only_a_fresh_poll_shows_that_the_server_is_synced(
    shell: Shell, age_seconds: int, result: str, status: str
) -> None:
    """A timestamp in the future stays fresh on a slow machine."""
    (shell.run_dir / "serves").write_text(f"{time.time_ns() // 1000 - age_seconds * 10**6} {result}\n")
    assert shell.run("was_just_synced; echo $?") == status
