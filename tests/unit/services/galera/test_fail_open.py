"""Tests what a member's polls conclude when it is desynced, overloaded or behind, or its login is refused."""

import time

import pytest

from tests.unit.services.galera.shell import Shell

DONOR = "[wsrep_cluster_status]=Primary [wsrep_ready]=ON [wsrep_local_state]=2"
DESYNCED = f"{DONOR} [wsrep_desync]=ON"
EXPIRED = "['ERROR 1820 (HY000) at line 2: You must SET PASSWORD']="


def listen(shell: Shell) -> None:
    """Shows port 3306 as open in a fake /proc."""
    (shell.run_dir / "net").mkdir()
    (shell.run_dir / "net/tcp").write_text("   0: 00000000:0CEA 00000000:0000 0A 00000000:00000000\n")


def polled(shell: Shell, before: str, polls: list[str], others: str = "200", ticks: int = 0) -> list[str]:
    """Return the result of each poll.

    others: their HTTP statuses. ticks: the server's CPU time in each poll.
    """
    (shell.run_dir / "serves").write_text(f"{time.time_ns() // 1000} {before} earlier\n")
    (shell.run_dir / "server_pid").write_text(".\n")
    listen(shell)
    fakes = f"other_members() {{ printf 'm %s\\n' {others}; }}; status_of() {{ echo $1; }}; "
    fakes += "record_progress() { :; }"
    steps = [
        f"poll_server() {{ server_vars=({poll}); }}; echo {'0 ' * 14}{ticks * n} >$run_dir/stat; "
        "proc_dir=$run_dir update_health_cache; cut -d ' ' -f 2 $health_cache_file"
        for n, poll in enumerate(polls)
    ]
    return shell.run("; ".join([fakes, *steps])).split()


@pytest.mark.parametrize(
    ("before", "poll", "others", "result"),
    [
        ("yes", DESYNCED, "503 200", "no"),
        ("yes", DESYNCED, "503 503", "spare"),
        ("spare", DESYNCED, "203 000", "spare"),
        ("spare", DESYNCED, "203 200", "no"),
        ("no", DESYNCED, "503 404", "spare"),
        ("no", DESYNCED, "503 203", "no"),
        ("no", DESYNCED, "503 000", "no"),
        ("yes", f"{DESYNCED} [read_only]=ON", "503", "no"),
        ("yes", f"{DESYNCED} [wsrep_reject_queries]=ALL", "503", "no"),
        ("yes", DESYNCED.replace("Primary", "non-Primary"), "503", "no"),
        ("yes", EXPIRED, "200", "spare"),
        ("no", EXPIRED, "503", "no"),
        ("no no answer over SQL", EXPIRED, "503", "spare"),
    ],
)
def test_one_poll(shell: Shell, before: str, poll: str, others: str, result: str) -> None:
    assert polled(shell, before, [poll], others) == [result]


@pytest.mark.parametrize(
    ("ticks", "others", "results"),
    [(0, "200", ["yes", "no"]), (90, "200", ["yes"] * 20 + ["no"]), (90, "503", ["yes"] * 20 + ["spare"])],
)
def test_late_polls_are_tolerated_while_the_server_works(
    shell: Shell, ticks: int, others: str, results: list[str]
) -> None:
    assert polled(shell, "yes", [""] * len(results), others, ticks) == results


def test_a_donor_gets_no_new_clients_while_its_queue_stays_long(shell: Shell) -> None:
    polls = [f"{DONOR} [wsrep_local_recv_queue]={queue}" for queue in [5000] * 11 + [3]]
    assert polled(shell, "yes", polls) == ["yes"] * 9 + ["behind"] * 2 + ["yes"]


@pytest.mark.parametrize(("others", "last"), [("203 200", "no"), ("203 503", "spare")])
def test_a_member_without_a_login_yields_to_one_that_has_one(shell: Shell, others: str, last: str) -> None:
    assert polled(shell, "yes", [EXPIRED] * 21, others) == ["spare"] * 20 + [last]


def test_it_returns_when_that_member_goes(shell: Shell) -> None:
    others = "$((refused_polls < 22 ? 200 : 503))"
    assert polled(shell, "yes", [EXPIRED] * 22, others)[-2:] == ["no", "spare"]


_FAKE_CLIENT = r"""
grep -qx "user=$WORKS" "${1#*=}" || { echo "$ERROR"; exit 1; }
printf '%s\t%s\n' wsrep_cluster_status Primary wsrep_ready ON wsrep_local_state 4 answered ''
"""


@pytest.mark.parametrize(
    "error", ["ERROR 1184 (08S01): Aborted", "ERROR 2013 (HY000): Lost", "ERROR 2002 (HY000): No socket", "?"]
)
@pytest.mark.parametrize(
    ("works", "expected"),
    [
        *((user, ["yes", f"user={user}"]) for user in ("galera_swarm_monitor", "root", "galera_swarm_agent")),
        ("nobody", ["spare", "user=unchanged"]),
    ],
)
def test_no_error_closes_the_port_of_a_server_that_listens(
    shell: Shell, error: str, works: str, expected: list[str]
) -> None:
    listen(shell)
    shell.peers.program("mariadb", _FAKE_CLIENT)
    (shell.run_dir / "monitor.cnf").write_text("user=unchanged\n")
    script = "trap '' PIPE; update_health_cache; cut -d ' ' -f 2 $health_cache_file; "
    script += "grep user= $run_dir/monitor.cnf"
    found = shell.run(script, proc_dir=str(shell.run_dir), ERROR=error, WORKS=works).split()
    assert found == expected


def test_a_member_that_catches_up_after_a_lock_keeps_its_sessions(shell: Shell) -> None:
    joined, synced = (DONOR.replace("=2", f"={state}") for state in (3, 4))
    assert polled(shell, "yes", [joined] * 11 + [synced]) == ["yes"] * 9 + ["behind"] * 2 + ["yes"]


@pytest.mark.parametrize(("state", "file"), [(2, "unrelated"), (4, "relaxed")], ids=["global", "table"])
@pytest.mark.parametrize(
    ("log", "result"),
    [
        ("", "yes"),
        ("Shifting SYNCED -> OPEN", "no"),
        ("Shifting SYNCED -> OPEN\nShifting OPEN -> PRIMARY", "no"),
        ("Shifting SYNCED -> OPEN\nRestored state OPEN -> SYNCED", "yes"),
    ],
    ids=["truncated", "cut off", "back, but behind", "back"],
)
def test_a_locked_member_learns_from_its_log_that_it_was_cut_off(
    shell: Shell, state: int, file: str, log: str, result: str
) -> None:
    (shell.run_dir / file).touch()
    (shell.run_dir / "mariadbd.log").write_text(f"{log} (TO: 7)\n")
    assert polled(shell, "yes", [DONOR.replace("=2", f"={state}")]) == [result]
