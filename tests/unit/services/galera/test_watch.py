"""The watchdog for a running server that does not answer SQL, and for joins that cannot finish."""

import time
from pathlib import Path

import pytest

from tests.unit.services.galera.shell import FakePeers, Shell

ANSWERS = [
    "echo 'mysqld is alive'",
    "printf 'connect to server failed\\nerror: Access denied for user' >&2; exit 1",
    "echo 'error: Too many connections' >&2; exit 1",
    "echo 'error: Your password has expired' >&2; exit 1",
    "echo 'fork: Resource temporarily unavailable' >&2; exit 254",
]
SILENCES = [
    "printf \"connect to server failed\\nerror: 'Can't connect to local server through socket'\" >&2; exit 1",
    "echo \"error: Lost connection to server at 'reading initial communication packet'\" >&2; exit 1",
    "exit 124",
]

#: Uses a fake clock, and no answer times out.
POLLS = """
unresponsive_timeout=60 unresponsive_since=0 stopped=""
stop_for_election() { stopped=yes; }
unset SECONDS
SECONDS=100
timeout() { shift; "$@"; }
query_all_peers() { echo '{peers}'; }
for phase in {phases}; do
    if [[ $phase == [0-9]* ]]; then ((SECONDS += phase)) && continue; fi
    check_unresponsive "$phase"
    ((SECONDS += 20))
done
echo "stopped=$stopped"
"""
WITHOUT_US = "member=galera-2 phase=primary view=galera-2,galera-3 address=10.0.0.2"
WITH_US = "member=galera-2 phase=primary view=galera-1,galera-2,galera-3 address=10.0.0.2"
PARKED = "member=galera-2 phase=parked view=galera-2,galera-3 address=10.0.0.2"
#: Checks for more than a minute, and once more after ten.
LONG = (*["primary"] * 5, "700", "primary")


@pytest.fixture
def was_primary(shell: Shell) -> Shell:
    (shell.run_dir / "was_primary").write_text("yes\n")
    return shell


def polls(shell: Shell, *phases: str, peers: str = WITHOUT_US, before: str = "") -> str:
    """Return the result of a check every twenty seconds in these phases, with this answer from the peers.

    A number in place of a phase skips that many more seconds without a check.
    """
    return shell.run(before + POLLS.replace("{phases}", " ".join(phases)).replace("{peers}", peers))


@pytest.mark.parametrize("program", ["mariadb-admin", "mysqladmin"])
@pytest.mark.parametrize("answer", ANSWERS)
def test_any_error_from_the_server_counts_as_an_answer(
    was_primary: Shell, peers: FakePeers, answer: str, program: str
) -> None:
    peers.program(program, answer)
    assert polls(was_primary, *LONG) == "stopped="


@pytest.mark.parametrize("silence", SILENCES)
def test_an_evicted_server_is_restarted_after_a_minute_without_an_answer(
    was_primary: Shell, peers: FakePeers, silence: str
) -> None:
    peers.program("mariadb-admin", silence)
    assert polls(was_primary, *["primary"] * 3) == "stopped="
    output = polls(was_primary, "primary", "nonprimary", "primary", "primary")
    assert output.splitlines()[-1] == "stopped=yes"
    assert "has not answered SQL for 60 s (" in output


@pytest.mark.parametrize("output", [WITH_US, PARKED, ""])
def test_a_server_that_is_still_in_the_view_has_ten_minutes(
    was_primary: Shell, peers: FakePeers, output: str
) -> None:
    peers.program("mariadb-admin", SILENCES[0])
    nearly = [*["primary"] * 5, "480", "primary"]
    assert polls(was_primary, *nearly, peers=output) == "stopped="
    assert polls(was_primary, *nearly, "primary", peers=output).splitlines()[-1] == "stopped=yes"


def test_without_a_client_nothing_is_known_of_the_server(was_primary: Shell) -> None:
    assert polls(was_primary, *LONG, before="program() { return 1; }\n") == "stopped="


@pytest.mark.parametrize(
    "phases", [["stopping"] * 6, ["primary", "primary", "stopping", "primary", "primary"]]
)
def test_a_stopping_server_is_left_alone(was_primary: Shell, peers: FakePeers, phases: list[str]) -> None:
    peers.program("mariadb-admin", SILENCES[0])
    assert polls(was_primary, *phases) == "stopped="


def test_an_answer_in_between_restarts_the_minute(
    was_primary: Shell, peers: FakePeers, tmp_path: Path
) -> None:
    turn = tmp_path / "turn"
    peers.program("mariadb-admin", f"echo >>{turn}; [[ $(wc -l <{turn}) == 3 ]] || exit 124")
    assert polls(was_primary, *["primary"] * 6) == "stopped="


def test_a_server_that_was_never_primary_may_still_be_receiving_data(shell: Shell, peers: FakePeers) -> None:
    peers.program("mariadb-admin", SILENCES[0])
    phases = [phase.replace("primary", "joining") for phase in LONG]
    assert polls(shell, *phases) == "stopped="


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


#: `check_join_abandoned` every four seconds for more than a minute, and once more after some.
TICKS = """
server_pid=0 failed_checks=0 no_primary_since=0
unset SECONDS
SECONDS=100
query_all_peers() {{ echo '{answers}'; }}
kill() {{ echo "killed after $((SECONDS - 100)) s"; exit; }}
for tick in {{1..18}}; do
    check_join_abandoned
    ((SECONDS += tick < 17 ? 4 : 92))
done
"""
MET = "WSREP: Shifting OPEN -> PRIMARY (TO: 3)\nWSREP: Shifting PRIMARY -> JOINER (TO: 3)\n"
LOST = MET + "WSREP: Shifting JOINER -> OPEN (TO: 3)\n"
RESTORED = LOST + "WSREP: Restored state OPEN -> JOINER (4)\n"


@pytest.mark.parametrize(
    ("log", "peer_answer", "ends"),
    [
        ("nothing yet\n", PARKED, "killed after 8 s"),
        ("nothing yet\n", WITHOUT_US, ""),
        (MET, PARKED, ""),
        (LOST, WITHOUT_US, ""),
        (LOST, PARKED, "killed after 60 s"),
        (LOST, "", "killed after 60 s"),
        (LOST + MET, PARKED, ""),
        (RESTORED, "", ""),
    ],
)
def test_a_joiner_gives_up_on_a_primary_that_is_gone(
    shell: Shell, log: str, peer_answer: str, ends: str
) -> None:
    shell.log.write_text(log)
    assert shell.run(TICKS.format(answers=peer_answer)).splitlines()[-1:] == ([ends] if ends else [])


@pytest.mark.parametrize(
    ("now", "ends"),
    [
        ("member=galera-2 epoch=2b phase=parked", "killed after 8 s"),
        ("member=galera-2 epoch=2a phase=nonprimary", "killed after 60 s"),
        ("member=galera-3 epoch=3b phase=parked", "killed after 60 s"),
        ("member=galera-2 epoch=2b phase=primary", ""),
    ],
)
def test_a_joiner_does_not_wait_for_a_primary_that_has_lost_a_member(
    shell: Shell, now: str, ends: str
) -> None:
    shell.log.write_text(LOST)
    (shell.run_dir / "answers").write_text(
        "answer member=galera-2 epoch=2a phase=primary \nanswer member=galera-3 epoch=3a phase=parked \n"
    )
    assert shell.run(TICKS.format(answers=f"answer {now} ")).splitlines()[-1:] == ([ends] if ends else [])


VOID = LOST + "WSREP: Shifting OPEN -> PRIMARY (TO: 5)\n"
ABORTED = "WSREP: 1.0 (galera-2): State transfer to -1.-1 (left the group) failed: Invalid argument\n"


@pytest.mark.parametrize(
    ("log", "ends"),
    [
        (MET, ""),
        (LOST, ""),
        (VOID, "killed after 12 s"),
        (VOID + "WSREP: Shifting PRIMARY -> JOINER (TO: 5)\n", ""),
        (VOID + ABORTED, "killed after 12 s"),
        (RESTORED, ""),
        (RESTORED + "WSREP: 1.0 (galera-2): State transfer to -1.-1 (left the group) complete.\n", ""),
        (RESTORED + ABORTED, "killed after 12 s"),
        (RESTORED + ABORTED + RESTORED.removeprefix(MET), "killed after 12 s"),
        (RESTORED + ABORTED + "WSREP: Shifting JOINER -> JOINED (TO: 6)\n", ""),
        (MET + ABORTED, ""),
        (MET + ABORTED + RESTORED.removeprefix(MET), ""),
    ],
)
def test_a_joiner_whose_transfer_was_dropped_joins_again(shell: Shell, log: str, ends: str) -> None:
    shell.log.write_text(log)
    ticks = TICKS.format(answers="").replace("check_join_abandoned", "check_aborted_transfer")
    assert shell.run(f"aborted_since=0\n{ticks}").splitlines()[-1:] == ([ends] if ends else [])


def component(index: int, primary: str = "yes") -> str:
    return f"WSREP: New COMPONENT: primary = {primary}, bootstrap = no, my_idx = {index}, memb_num = 3\n"


QUORUM = "WSREP: Quorum results:\n"


@pytest.mark.parametrize(
    ("log", "meanwhile", "ends"),
    [
        ("", "", ""),
        (component(0, "no"), "", ""),
        (component(1) + QUORUM + MET, "", ""),
        (component(0), "", "killed after 12 s"),
        (component(0, "no") + component(2), "", "killed after 52 s"),
        (component(1) + QUORUM + MET + component(0), "", "killed after 156 s"),
        (component(2), QUORUM, ""),
        (component(2), component(0), "killed after 52 s"),
    ],
)
def test_a_joiner_ends_a_state_exchange_that_hangs(shell: Shell, log: str, meanwhile: str, ends: str) -> None:
    shell.log.write_text(log)
    tick = f"check_state_exchange; ((tick != 10)) || echo '{meanwhile}' >>$log_file"
    ticks = TICKS.format(answers="").replace("check_join_abandoned", tick)
    assert shell.run(f"exchange=\n{ticks}").splitlines()[-1:] == ([ends] if ends else [])


@pytest.mark.parametrize(("log", "given"), [("nothing", "10"), ("mariadbd: Normal shutdown", "unlimited")])
def test_a_shutdown_over_sql_gets_time_to_flush_pages(shell: Shell, log: str, given: str) -> None:
    shell.log.write_text(f"WSREP: Shifting OPEN -> CLOSED (TO: 3)\n{log}\n")
    output = shell.run('stop_for_election() { echo "given ${1:-unlimited} s"; }; check_left_cluster')
    assert output.splitlines()[-1] == f"given {given} s"


@pytest.mark.parametrize(
    ("age_seconds", "word", "clients"),
    [
        (-60, "yes Synced", []),
        (-60, "yes no answer over SQL", ["mariadb-admin"]),
        (4, "yes Synced", ["mariadb-admin"]),
    ],
)
def test_a_fresh_cached_result_saves_starting_a_client(
    shell: Shell, age_seconds: int, word: str, clients: list[str]
) -> None:
    """A timestamp in the future stays fresh on a slow machine."""
    shell.peers.program("mariadb-admin", 'echo mariadb-admin >>"$run_dir/clients"')
    (shell.run_dir / "serves").write_text(f"{time.time_ns() // 1000 - age_seconds * 10**6} {word}\n")
    assert shell.run(': >"$run_dir/clients"; is_unresponsive; cat "$run_dir/clients"').split() == clients
