"""Tests which state transfers a donor aborts: only those to a joiner that has left the view."""

import pytest

from tests.unit.services.galera.shell import Shell

US = "aaaaaaaa/galera-1/10.0.0.1:3306"
JOINER = "cccccccc/galera-3/10.0.0.3:3306"
BACK = "dddddddd/galera-3/10.0.0.3:3306"
OTHER = "eeeeeeee/galera-30/10.0.0.30:3306"


@pytest.mark.parametrize(
    ("views", "holder"),
    [
        ([f"{US},{JOINER}"], "cccccccc"),
        ([f"{US},{BACK}", US, f"{US},{JOINER}"], "dddddddd"),
        ([US, f"{US},{JOINER}"], "gone"),
        ([f"{US},{OTHER}", US, f"{US},{JOINER}"], "gone"),
        ([f"{US},{OTHER}"], ""),
        ([], ""),
    ],
)
def test_the_member_at_the_joiners_address(shell: Shell, views: list[str], holder: str) -> None:
    assert shell.run("member_id_at 10.0.0.3", stdin="".join(f"{view}\n" for view in views)) == holder


#: One check per second; the transfer with PID 7 lasts until it is killed.
POLLS = """
current_joiner="" result=""
declare -A joiner_of=() gone_since=() term_sent=()
donor_transfers() {{ echo "7 {address}"; }}
abort_donor_transfer() {{ printf '%s after %s s\\n' "$2" "$SECONDS"; }}
unset SECONDS
SECONDS=0
while IFS= read -r views; do
    printf '%b' "$views" >"$run_dir/views"
    check_donor_transfers
    ((SECONDS += 1))
done
"""
HERE, LEFT, AGAIN = f"{US},{JOINER}\\n", f"{US}\\n{US},{JOINER}\\n", f"{US},{BACK}\\n{US}\\n{US},{JOINER}\\n"


@pytest.mark.parametrize(
    ("polls", "ends"),
    [
        ([HERE] * 20, []),
        ([HERE] * 5 + [LEFT] * 4, ["TERM after 8 s"]),
        ([LEFT] * 4, ["TERM after 3 s"]),
        ([HERE] * 5 + [LEFT] * 3 + [HERE] * 20, []),
        ([HERE] * 5 + [AGAIN] * 4, ["TERM after 8 s"]),
        ([HERE] * 5 + [LEFT] * 2 + [AGAIN] * 2, ["TERM after 8 s"]),
        ([HERE] * 5 + [LEFT] * 8, ["TERM after 8 s", "KILL after 11 s", "KILL after 12 s"]),
    ],
)
def test_when_a_transfer_is_aborted(shell: Shell, polls: list[str], ends: list[str]) -> None:
    output = shell.run(POLLS.format(address="10.0.0.3"), stdin="".join(f"{poll}\n" for poll in polls))
    assert [line for line in output.splitlines() if " after " in line] == ends


def test_an_address_that_no_member_ever_had_proves_nothing(shell: Shell) -> None:
    """The user's own wsrep_sst_receive_address."""
    polls = "".join(f"{poll}\n" for poll in [HERE] * 5 + [LEFT] * 20)
    assert shell.run(POLLS.format(address="192.0.2.7"), stdin=polls) == ""


#: A server, and the script of a transfer that waits for its connection.
SERVERS = """
mkdir "$run_dir/bin"
cat >"$run_dir/bin/wsrep_sst_any" <<'END'
#!/bin/bash
trap 'echo cleaned >"$run_dir/cleaned"' EXIT
set -eo pipefail # The second stage may end normally before its signal arrives.
sleep 30 | (: >"$run_dir/stream" && exec cat >/dev/null)
END
chmod 755 "$run_dir/bin/wsrep_sst_any"
export run_dir PATH=$run_dir/bin:$PATH
server_pid=$BASHPID
({start}) &
until [[ -e $run_dir/stream ]]; do sleep 0.01; done
"""
GIVES = "exec sh -c \"wsrep_sst_any --role 'donor' --address '{address}' --gtid 'u:1'; exit \\$?\""


@pytest.mark.parametrize(
    ("method", "address"),
    [
        ("galera_swarm", "10.0.0.3:4444/xtrabackup_sst//1"),
        ("xtrabackup-v2", "CN:word@10.0.0.3:4444/xtrabackup_sst//1"),
    ],
)
def test_an_aborted_transfers_script_cleans_up(shell: Shell, method: str, address: str) -> None:
    script = (
        SERVERS.format(start=GIVES.format(address=address)).replace("wsrep_sst_any", f"wsrep_sst_{method}")
        + """
read -r pid to < <(donor_transfers)
echo "$to"
abort_donor_transfer "$pid" TERM
wait "$pid" || echo "the server hears of it"
cat "$run_dir/cleaned"
donor_transfers
"""
    )
    assert shell.run(f"{{ {script} }} 2>/dev/null").splitlines() == [
        "10.0.0.3",
        "the server hears of it",
        "cleaned",
    ]


def test_what_a_joiner_receives_is_left_alone(shell: Shell) -> None:
    start = "exec sh -c \"wsrep_sst_any --role 'joiner' --address '10.0.0.3'; exit \\$?\""
    script = (
        SERVERS.format(start=start)
        + """
donor_transfers
kill -KILL $(with_descendants <<<"$!")
"""
    )
    assert shell.run(f"{{ {script} }} 2>/dev/null") == ""


def peer_answer(member: int, gives: str = "-", phase: str = "primary", line: str = "") -> str:
    """Return a peer's answer. One without `gives` or `line` runs older scripts."""
    word = (f"gives={gives} " if gives else "") + (f"line={line} " if line else "")
    return f"answer member=galera-{member} epoch=00 phase={phase} {word}address=10.0.0.{member}\n"


@pytest.mark.parametrize(
    ("answers", "donors"),
    [
        ([peer_answer(1)], "galera-1,"),
        ([peer_answer(1), peer_answer(2)], "galera-2,,galera-2"),
        ([peer_answer(2), peer_answer(1)], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2, "- writer=yes")], "galera-1,,galera-1"),
        ([peer_answer(1), peer_answer(2, "10.0.0.4 writer=yes")], "galera-2,,galera-2"),
        ([peer_answer(1, ""), peer_answer(2, "")], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2), peer_answer(3)], "galera-2,galera-3,,galera-2"),
        ([peer_answer(1, "10.0.0.4"), peer_answer(2)], "galera-1,,galera-1"),
        ([peer_answer(1), peer_answer(2, "10.0.0.4")], "galera-2,,galera-2"),
        ([peer_answer(1, "10.0.0.4"), peer_answer(2), peer_answer(3)], "galera-3,galera-1,,galera-3"),
        ([peer_answer(1), peer_answer(2, "nothing")], "galera-1,galera-2,"),
        ([peer_answer(1), peer_answer(2, "nothing"), peer_answer(3)], "galera-3,,galera-3"),
        ([peer_answer(1, "10.0.0.4"), peer_answer(2, "10.0.0.5")], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2, phase="joining")], "galera-1,"),
    ],
)
def test_one_free_member_is_kept_as_a_spare(shell: Shell, answers: list[str], donors: str) -> None:
    assert shell.run("donor_list - -", stdin="".join(answers)) == donors


@pytest.mark.parametrize(
    ("status", "gives", "expected"),
    [
        ("synced yes u", "-", "-"),
        ("synced yes u", "10.0.0.3", "-"),
        ("donor yes u", "10.0.0.3", "10.0.0.3"),
        ("donor yes u", "-", "nothing"),
        ("donor yes u", "", "nothing"),
    ],
)
def test_a_member_reports_the_transfer_that_it_gives(
    shell: Shell, status: str, gives: str, expected: str
) -> None:
    (shell.run_dir / "phase").write_text("joining\n")
    (shell.run_dir / "status").write_text(f"{status}\n")
    if gives:
        (shell.run_dir / "gives").write_text(f"{gives}\n")
    assert f" gives={expected}" in shell.run("own_answer")


#: Checks a server that Galera considers a donor, at each second at which something may be due.
STRANDED = """
stuck_since=0
program() { echo fake_client; }
timeout() { printf 'wsrep_local_recv_queue\\t%s\\nwsrep_local_state\\t%s\\n%s\\n' $sql_says; }
status_of() { printf '%s' "$others_say"; }
drain() { :; }
has_peer_outside_view() { "$outside"; }
query_all_peers() { for phase in $peers; do echo "v1 member=m phase=$phase data=none"; done; }
say() { :; }
stop_for_election() { echo "after $SECONDS s"; exit; }
unset SECONDS
for SECONDS in 1 2 10 11 14 15 30; do
    check_stuck_donor
done
"""
VIEW = (
    "0000000a-e5b1-11f1-8e0a-3f2f5b1c7d11/m2/172.16.100.4:3306,"
    "fffffff0-e5b0-11f1-8e0a-3f2f5b1c7d10/m1/172.16.100.9:3306"
)
PAUSED = "WSREP: Provider paused at 7cfd9924-fbda-11f1-9200-e28b48c4bc0d:5 (12)\n"
PAUSING = "WSREP: Desyncing and pausing the provider\nWSREP: pause\n"  # it waits for what is being applied
RESUMED = "WSREP: resuming provider at 12\n"


@pytest.mark.parametrize(
    ("differs", "ends"),
    [
        ({}, "after 11 s"),
        ({"member": "m2"}, "after 15 s"),
        ({"log": PAUSED + RESUMED}, "after 11 s"),
        ({"others_say": "404"}, ""),
        ({"log": PAUSING}, ""),
        ({"log": PAUSING + PAUSED + RESUMED}, "after 11 s"),
        ({"status": "synced yes u"}, ""),
        ({"gives": "172.16.100.4"}, ""),
        ({"status": "joined yes u"}, "after 11 s"),
        ({"status": "joined no u"}, ""),
        ({"log": PAUSED}, ""),
        ({"log": PAUSED + RESUMED + PAUSED}, ""),
        ({"sql_says": "0 2 1"}, ""),  # desynced manually
        ({"sql_says": "0 3 0"}, ""),
        ({"sql_says": "500 2 0"}, ""),  # it catches up
        ({"others_say": "503"}, ""),
        ({"others_say": "503", "status": "joined yes u"}, "after 11 s"),  # its joiner still waits for it
        ({"outside": "true", "status": "joined yes u"}, ""),
        ({"outside": "true", "status": "joined yes u", "peers": "parked joining"}, "after 11 s"),
        ({"outside": "true", "status": "joined yes u", "peers": ""}, ""),
        ({"outside": "true", "peers": "parked joining"}, ""),  # it is the only member that serves
        ({"view": VIEW.partition(",")[2]}, ""),
    ],
)
def test_when_a_donor_without_a_joiner_restarts_its_server(
    shell: Shell, differs: dict[str, str], ends: str
) -> None:
    case = {"status": "donor yes u", "gives": "-", "log": "", "view": VIEW, "member": "m1"} | differs
    for name in ("status", "gives"):
        (shell.run_dir / name).write_text(f"{case[name]}\n")
    (shell.run_dir / "view_now").write_text(f"uuid-of-history {case['view']}\n")
    shell.log.write_text(case["log"])
    usual = {"sql_says": "0 2 0", "others_say": "200", "outside": "false", "peers": "parked primary"}
    answers = {name: differs.get(name, value) for name, value in usual.items()}
    assert shell.run(STRANDED, GALERA_MEMBER=case["member"], **answers) == ends


def at(segment: int, answer: str) -> str:
    return answer.replace(" address=", f" segment={segment} address=")


@pytest.mark.parametrize(
    ("answers", "donors"),
    [
        ([at(8, peer_answer(1)), at(77, peer_answer(2)), at(7, peer_answer(3))], "galera-3,,galera-3"),
        ([at(7, peer_answer(1)), at(8, peer_answer(2))], "galera-1,,galera-1"),
        (
            [at(7, peer_answer(1)), at(8, peer_answer(2)), at(7, peer_answer(3))],
            "galera-1,galera-3,,galera-1",
        ),
        ([at(7, peer_answer(1, "- writer=yes")), at(7, peer_answer(2))], "galera-2,,galera-2"),
        ([at(7, peer_answer(1, "- writer=yes")), at(7, peer_answer(11))], "galera-11,,galera-11"),
        ([at(7, peer_answer(1, "- writer=yes")), at(8, peer_answer(2))], "galera-1,,galera-1"),
        # No free member nearby: as in one datacenter.
        ([at(8, peer_answer(1)), at(9, peer_answer(2))], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2)], "galera-2,,galera-2"),
        (
            [at(8, peer_answer(1)), at(9, peer_answer(2)), at(7, peer_answer(3, "nothing"))],
            "galera-2,,galera-2",
        ),
        (
            [at(8, peer_answer(1)), at(9, peer_answer(2)), at(7, peer_answer(3, "10.0.0.9"))],
            "galera-2,galera-3,,galera-2",
        ),
        # Two joiners could occupy both members.
        (
            [at(7, peer_answer(1)), at(8, peer_answer(2)), at(8, peer_answer(3, phase="parked"))],
            "galera-2,,galera-2",
        ),
        (
            [at(8, peer_answer(1)), at(7, peer_answer(2)), at(8, peer_answer(3, phase="parked"))],
            "galera-2,,galera-2",
        ),
    ],
)
def test_free_members_of_the_same_segment_are_asked(shell: Shell, answers: list[str], donors: str) -> None:
    assert shell.run("donor_list - 7", stdin="".join(answers)) == donors


def test_a_nearby_member_with_a_newer_server_is_not_asked(shell: Shell) -> None:
    answers = at(7, peer_answer(1, line="1108")) + at(8, peer_answer(2, line="1011"))
    assert shell.run("donor_list 1011 7", stdin=answers) == "galera-2"


OLD, NEW = "1011", "1108"


@pytest.mark.parametrize(
    ("own", "answers", "donors"),
    [
        # The older member is the spare: the newer one matches the joiner, and may need no upgrade.
        ("11.8.6", [peer_answer(1, line=OLD), peer_answer(2, line=NEW)], "galera-2,,galera-2"),
        (
            "11.8.6",
            [peer_answer(1, line=NEW), peer_answer(2, line=OLD), peer_answer(3, line=OLD)],
            "galera-1,galera-3,,galera-1",
        ),
        ("11.8.6", [peer_answer(1, line=OLD), peer_answer(2, line=OLD)], "galera-2,,galera-2"),
        # A newer server is never a donor, even if all others are gone.
        ("10.11.14", [peer_answer(1, line=NEW), peer_answer(2, line=OLD)], "galera-2"),
        (
            "10.11.14",
            [peer_answer(1, line=NEW), peer_answer(2, line=OLD), peer_answer(3, line=OLD)],
            "galera-3",
        ),
        ("10.11.14", [peer_answer(1, "10.0.0.4", line=OLD), peer_answer(2, line=NEW)], "galera-1"),
    ],
)
def test_during_an_upgrade_donors_of_the_same_series_are_preferred(
    shell: Shell, own: str, answers: list[str], donors: str
) -> None:
    (shell.run_dir / "server").write_text(f"{own}\n")
    assert shell.run('donor_list "$(server_series)" -', stdin="".join(answers)) == donors
