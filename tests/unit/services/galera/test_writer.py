"""The choice of the writer, health check responses, and how a member drains its clients."""

import re
import time

import pytest

from tests.member_scripts import SOURCE
from tests.unit.services.galera.balancer import FIRST, SECOND, answer
from tests.unit.services.galera.shell import Shell

THIRD = "6a8eae43-e5b1-11f1-a31f-ba66fdf77324/m2/172.16.100.7:3306"


@pytest.mark.parametrize("members", [f"{FIRST},{SECOND},{THIRD}", f"{THIRD},{SECOND},{FIRST}"])
def test_members_are_sorted_by_the_time_of_joining(shell: Shell, members: str) -> None:
    assert shell.run(f"members_by_age {members}").splitlines() == [
        "m3 172.16.100.9",
        "m1 172.16.100.4",
        "m2 172.16.100.7",
    ]


def test_malformed_members_are_left_out(shell: Shell) -> None:
    assert shell.run(f"members_by_age '-,nonsense,{SECOND}'") == "m1 172.16.100.4"


@pytest.mark.parametrize(
    ("member", "seniors", "others"),
    [
        ("m3", [], ["m1 172.16.100.4", "m2 172.16.100.7"]),
        ("m1", ["m3 172.16.100.9"], ["m3 172.16.100.9", "m2 172.16.100.7"]),
        (
            "m2",
            ["m3 172.16.100.9", "m1 172.16.100.4"],
            ["m3 172.16.100.9", "m1 172.16.100.4"],
        ),
    ],
)
def test_seniors_and_others_of_a_member(
    shell: Shell, member: str, seniors: list[str], others: list[str]
) -> None:
    (shell.run_dir / "view_now").write_text(f"uuid-of-history {THIRD},{SECOND},{FIRST}\n")
    assert shell.run("older_members", GALERA_MEMBER=member).splitlines() == seniors
    assert shell.run("other_members", GALERA_MEMBER=member).splitlines() == others
    assert shell.run("younger_members", GALERA_MEMBER=member).splitlines() == others[len(seniors) :]


@pytest.mark.parametrize(
    ("path", "notes", "output"),
    [
        ("/", {}, "200 Synced"),
        ("/anything", {}, "200 Synced"),
        ("/writer", {}, "404 Synced, but an older member takes the writes"),
        ("/writer", {"writer": ""}, "200 Synced"),
        ("/", {"serves": "no read only"}, "503 read only"),
        ("/writer", {"serves": "no read only", "writer": ""}, "503 read only"),
        ("/writer", {"serves": "spare desynced", "writer": ""}, "203 desynced, but no other member serves"),
        ("/writer", {"serves": "spare desynced"}, "404 desynced, but an older member takes the writes"),
        ("/", {"serves": "spare desynced", "status": "donor no u"}, "503 nonprimary"),
        ("/", {"serves": "behind far behind"}, "404 far behind"),
        ("/", {"draining": "handing-over"}, "404 draining"),
        ("/writer", {"draining": "handing-over", "writer": ""}, "200 Synced"),
        ("/writer", {"draining": "handing-over"}, "404 Synced, but an older member takes the writes"),
        ("/writer", {"draining": "leaving", "writer": ""}, "404 draining"),
        ("/writer", {"cut": ""}, "410 no longer the writer"),
        ("/", {"cut": ""}, "200 Synced"),
        ("/reserved", {}, "202 free"),
        ("/reserved", {"phase": "stopping", "reserved": ""}, "409 reserved"),
        ("/writer", {"phase": "parked", "writer": ""}, "503 parked"),
        ("/", {"status": "synced no u"}, "503 nonprimary"),
    ],
)
def test_the_health_check_response(shell: Shell, path: str, notes: dict[str, str], output: str) -> None:
    assert answer(shell, path, **notes) == output


def test_each_poll_is_recorded_with_its_status(shell: Shell) -> None:
    (shell.run_dir / "asked").mkdir()
    assert shell.run("is_polled_for_writer && echo asked || echo not") == "not"
    answer(shell, "/writer", writer="")
    assert shell.run("recent_checks").split()[-1] == "200"
    assert shell.run("all_notified && echo all || echo not") == "not"
    answer(shell, "/writer", writer="", draining="leaving")
    assert shell.run("all_notified && echo all || echo not") == "all"
    for note in (shell.run_dir / "asked").iterdir():
        note.write_text("1 404\n")
    assert shell.run("is_polled_for_writer && echo asked || echo not") == "not"


def test_without_load_balancers_a_drain_does_not_wait(shell: Shell) -> None:
    (shell.run_dir / "asked").mkdir()
    assert shell.run("drain; echo done") == "done"


def test_the_drain_before_a_backup_spares_the_backup_agent(shell: Shell) -> None:
    beside = (SOURCE.parent / "backup" / "member" / "beside").read_text()
    (drain,) = re.findall(r"^drain_for_backup\(\).*?^}", beside, re.MULTILINE | re.DOTALL)
    fakes = "is_polled_for_writer() { :; }; another_member_serves() { :; }; all_notified() { :; }"
    fakes += '; write_kill_login() { :; }; close_idle_sessions() { host_condition "$2" >&3; echo 0; }'
    printed = shell.run(f"{drain}\n{fakes}; backup_dir=$run_dir; drain_for_backup 3>&1 >/dev/null")
    assert printed == "(host LIKE '%:%') AND user <> 'galera_swarm_agent'"


def test_a_leaving_load_balancer_has_only_its_own_sessions_closed(shell: Shell) -> None:
    for name in ("leavers", "asked"):
        (shell.run_dir / name).mkdir()
    answer(shell, "/writer", writer="")
    assert answer(shell, "/leaving") == "202 closing the sessions of this load balancer"
    done = shell.run(
        'close_sessions() { echo "ended $1"; }; '
        "drain_stopping_balancers; wait; drain_stopping_balancers; wait"
    )
    assert done == "ended 172.16.100.20:%"
    assert (shell.run_dir / "asked" / "172.16.100.20-writer").exists(), "it needs a writer if it reopens"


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
    ("age_seconds", "word", "scheduler", "clients"),
    [
        (-60, "yes Synced", "OFF", []),
        (-60, "yes Synced", "ON", ["mariadb"]),
        (-60, "yes no answer over SQL", "OFF", ["mariadb-admin", "mariadb"]),
        (4, "yes Synced", "OFF", ["mariadb-admin", "mariadb"]),
    ],
)
def test_a_fresh_cached_result_saves_starting_a_client(
    shell: Shell, age_seconds: int, word: str, scheduler: str, clients: list[str]
) -> None:
    """A timestamp in the future stays fresh on a slow machine."""
    for client in ("mariadb", "mariadb-admin"):
        shell.peers.program(client, f'echo {client} >>"$run_dir/clients"')
    (shell.run_dir / "serves").write_text(f"{time.time_ns() // 1000 - age_seconds * 10**6} {word}\n")
    (shell.run_dir / "scheduler_seen").write_text(f"{scheduler}\n")
    assert (
        shell.run(': >"$run_dir/clients"; is_unresponsive; is_scheduler_on; cat "$run_dir/clients"').split()
        == clients
    )


def test_a_client_whose_server_hangs_is_killed(shell: Shell) -> None:
    shell.peers.program("mariadb", 'echo $$ >"$run_dir/client"; exec sleep 60')
    output = shell.run(
        'trap "" PIPE; update_health_cache; cut -d " " -f 2- "$health_cache_file"; '
        'for _ in {1..100}; do kill -0 "$(<"$run_dir/client")" 2>/dev/null || break; sleep 0.1; done; '
        'kill -0 "$(<"$run_dir/client")" 2>&1 | wc -l'
    )
    assert output.splitlines() == ["no no answer over SQL", "1"]


@pytest.mark.parametrize("flavor", ["flavor", "percona/flavor"])
@pytest.mark.parametrize(
    ("grants", "user"),
    [
        ("GRANT PROCESS, CONNECTION ADMIN ON *.* TO `mysql`@`localhost` IDENTIFIED VIA unix_socket", "mysql"),
        ("GRANT CONNECTION_ADMIN,SYSTEM_USER ON *.* TO `mysql`@`localhost`", "mysql"),
        ("GRANT RELOAD, PROCESS ON *.* TO `mysql`@`localhost` IDENTIFIED VIA unix_socket", "root"),
        ("", "root"),
    ],
)
def test_sessions_are_closed_as_mysql_or_else_as_root(
    shell: Shell, flavor: str, grants: str, user: str
) -> None:
    """root may have another password by then than this container's secret."""
    shell.flavor = flavor
    for role in ("root", "monitor"):
        (shell.peers.root / "secrets" / f"galera_{role}_password").write_text(f"{role}'s\n")
    shell.peers.program("mariadb", f"echo '{grants}'")
    login = shell.run(
        'close_idle_sessions() { cat "$1" >"$run_dir/seen"; echo 0; }; '
        'close_sessions; cat "$run_dir/seen"; ls "$run_dir"'
    )
    assert f"user={user}\n" in login
    assert "login." not in login, "no password is left behind"
