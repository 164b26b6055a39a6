"""The polls of a member's server, whose result the supervisor gives to the load balancers."""

import time

import pytest

from tests.unit.services.galera.shell import Shell

_POLL = "trap '' PIPE; proc_dir=$run_dir update_health_cache; cut -d ' ' -f 2- $health_cache_file"


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (["wsrep_cluster_status\tPrimary", "wsrep_ready\tON", "wsrep_local_state\t4"], ("yes", "Synced")),
        (["wsrep_cluster_status\tPrimary", "wsrep_ready\tON", "wsrep_local_state\t2"], ("yes", "Donor")),
        (
            ["wsrep_cluster_status\tPrimary", "wsrep_ready\tON", "wsrep_local_state\t3"],
            ("no", "local state 3"),
        ),
        (
            ["wsrep_cluster_status\tnon-Primary", "wsrep_ready\tOFF", "wsrep_local_state\t0"],
            ("no", "non-Primary"),
        ),
        (["wsrep_cluster_status\tPrimary", "wsrep_ready\tOFF", "wsrep_local_state\t4"], ("no", "not ready")),
        (["ERROR 1040 (08004): Too many connections"], ("yes", "full of clients")),
        (["ERROR 2002 (HY000): Can't connect to server"], ("no", "Can't connect")),
        ([], ("no", "no answer")),
    ],
)
def test_a_poll_is_evaluated(shell: Shell, lines: list[str], expected: tuple[str, str]) -> None:
    text = "\n".join(lines)
    shell.peers.program("mariadb", f"cat <<'END'\n{text}\nEND")
    script = "trap '' PIPE; declare -A server_vars; poll_server; evaluate_poll && echo ' yes' || echo ' no'"
    reason, _, health = shell.run(script, proc_dir=str(shell.run_dir)).rpartition(" ")
    assert health == expected[0]
    assert expected[1] in reason


@pytest.mark.parametrize(
    ("writers", "file", "result"),
    [("all", "other", "no read only"), ("all", "read-only", "yes Synced"), ("one", "other", "yes Synced")],
)
def test_a_read_only_member_serves_in_a_standby_or_beside_a_single_writer(
    shell: Shell, writers: str, file: str, result: str
) -> None:
    (shell.run_dir / file).touch()
    values = "wsrep_cluster_status Primary wsrep_ready ON wsrep_local_state 4 read_only ON"
    shell.peers.program("mariadb", f"printf '%s\\t%s\\n' {values}")
    assert shell.run(_POLL, GALERA_WRITERS=writers) == result


@pytest.mark.parametrize(("before", "meanwhile"), [("touch", "rm"), (":", "touch")])
def test_a_member_serves_while_a_standby_ends_or_begins(shell: Shell, before: str, meanwhile: str) -> None:
    values = "[wsrep_cluster_status]=Primary [wsrep_ready]=ON [wsrep_local_state]=4 [read_only]=ON"
    fake = f'poll_server() {{ server_vars=({values}); {meanwhile} "$read_only_file"; }}'
    assert shell.run(f'{fake}; {before} "$read_only_file"; {_POLL}') == "yes Synced"


def test_only_a_changed_result_wakes_the_supervisor(shell: Shell) -> None:
    synced = "[wsrep_cluster_status]=Primary [wsrep_ready]=ON [wsrep_local_state]=4"
    polls = (synced, synced, f"{synced} [read_only]=ON")
    steps = (f"poll_server() {{ server_vars=({poll}); }}; update_health_cache; echo polled" for poll in polls)
    fakes = "wake_supervisor() { echo wakes; }; record_progress() { :; }"
    assert shell.run("; ".join([fakes, *steps])).split() == ["wakes", "polled", "polled", "wakes", "polled"]


@pytest.mark.parametrize(
    ("before", "polls", "words"),
    [
        (None, ["late"], ["no"]),
        ("yes Synced", ["late"], ["yes"]),
        ("yes Synced", ["late", "late"], ["yes", "no"]),
        ("yes Synced", ["late", "synced", "late"], ["yes", "yes", "yes"]),
        ("no read only", ["late", "late"], ["no", "no"]),
        ("yes Synced", ["refused"], ["no"]),
        ("yes Synced", ["full", "full", "full"], ["yes", "yes", "yes"]),
        ("yes full of clients", ["late", "late"], ["yes", "no"]),
        ("no read only", ["full"], ["no"]),
        (None, ["full"], ["yes"]),
    ],
)
def test_one_late_poll_is_tolerated_and_a_full_member_is_healthy(
    shell: Shell, before: str | None, polls: list[str], words: list[str]
) -> None:
    if before:
        (shell.run_dir / "serves").write_text(f"{time.time_ns() // 1000} {before}\n")
    output = {
        "late": "",
        "refused": "ERROR 2002 (HY000): Can't connect\n",
        "full": "ERROR 1040 (08004): Too many connections\n",
        "synced": "wsrep_cluster_status\tPrimary\nwsrep_ready\tON\nwsrep_local_state\t4\n",
    }
    shell.peers.program("mariadb", 'cat "$run_dir/sql-output"')
    found = []
    for poll in polls:
        (shell.run_dir / "sql-output").write_text(output[poll])
        shell.run(
            "trap '' PIPE; update_health_cache", proc_dir=str(shell.run_dir)
        )  # as health_poll_loop has it
        found.append((shell.run_dir / "serves").read_text().split()[1])
    assert found == words


_SESSION = """
echo client >>"$run_dir/clients"
while read -r line; do
    [[ $line != connect ]] || echo connect >>"$run_dir/clients"
    [[ $line != *answered* ]] || { cat "$run_dir/sql-output"; printf 'answered\\t\\n'; }
done
"""


def test_one_client_serves_ten_polls_and_a_closed_one_is_replaced_at_once(shell: Shell) -> None:
    (shell.run_dir / "sql-output").write_text(
        "wsrep_cluster_status\tPrimary\nwsrep_ready\tON\nwsrep_local_state\t4\n"
    )
    shell.peers.program("mariadb", _SESSION)
    clients = 'echo "$(cut -d " " -f 2- "$health_cache_file"), $(paste -sd " " "$run_dir/clients")"'
    output = shell.run(
        f"trap '' PIPE; for n in {{1..10}}; do update_health_cache; done; {clients}; "
        f"update_health_cache; {clients}; "
        f'kill -KILL "$poll_pid"; update_health_cache; {clients}; close_poll_session'
    )
    assert output.splitlines() == [
        f"yes Synced, {begun}" for begun in ("client", "client connect", "client connect client")
    ]


def test_only_a_changed_poll_result_is_evaluated_again(shell: Shell) -> None:
    synced = "wsrep_cluster_status\tPrimary\nwsrep_ready\tON\nwsrep_local_state\t4\n"
    (shell.run_dir / "sql-output").write_text(synced)
    shell.peers.program("mariadb", _SESSION)
    word = 'cut -d " " -f 2- "$health_cache_file"'
    output = shell.run(
        "trap '' PIPE; update_health_cache; evaluate_poll() { printf again; return 1; }; "
        f"update_health_cache; {word}; "
        f"printf 'read_only\\tON\\n' >>$run_dir/sql-output; update_health_cache; {word}; close_poll_session"
    )
    assert output.splitlines() == ["yes Synced", "no again"]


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


def test_a_client_whose_server_hangs_is_killed(shell: Shell) -> None:
    shell.peers.program("mariadb", 'echo $$ >"$run_dir/client"; exec sleep 60')
    output = shell.run(
        'trap "" PIPE; update_health_cache; cut -d " " -f 2- "$health_cache_file"; '
        'for _ in {1..100}; do kill -0 "$(<"$run_dir/client")" 2>/dev/null || break; sleep 0.1; done; '
        'kill -0 "$(<"$run_dir/client")" 2>&1 | wc -l'
    )
    assert output.splitlines() == ["no no answer over SQL", "1"]
