"""Tests how a member claims the writer role, and gives it back."""

import os
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.unit.services.galera.balancer import answer
from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.tables import SERVICE, UUID_A
from tests.unit.settings.config import WAN_ENVIRONMENT


def contends(shell: Shell, *answers: str, claims: bool = False) -> list[str]:
    """Return whether one older member counts as serving, after each of these answers of its port."""
    quoted = " ".join(f"'{answer}'" for answer in answers)
    return shell.run(
        f"{': >$claim_file; ' if claims else ''}"
        'older=10.0.0.9; declare -A silent_since=() refusals=(); status_of() { printf %s "$fake_status"; }; '
        f"for fake_status in {quoted}; do older_member_serves && echo serves || echo not; done"
    ).splitlines()


@pytest.mark.parametrize(
    ("answers", "serves"),
    [
        (["200"], ["serves"]),
        (["203"], ["serves"]),
        (["503"], ["not"]),
        (["404"], ["not"]),
        (["000"], ["serves"]),
        (["000", "000"], ["serves", "not"]),
        (["000", "200", "000"], ["serves", "serves", "serves"]),
        ([""], ["serves"]),
        (["", "200", "503", "200"], ["serves", "serves", "not", "serves"]),
    ],
)
def test_an_older_member_serves_until_it_declines_or_is_unreachable_twice(
    shell: Shell, answers: list[str], serves: list[str]
) -> None:
    assert contends(shell, *answers) == serves


@pytest.mark.parametrize(
    ("answer", "serves"), [("200", "serves"), ("", "not"), ("000", "not"), ("404", "not"), ("503", "not")]
)
def test_the_writer_yields_only_when_an_older_member_answers_200(
    shell: Shell, answer: str, serves: str
) -> None:
    assert contends(shell, answer, claims=True) == [serves]


def test_an_older_member_that_hangs_for_long_does_not_serve(shell: Shell) -> None:
    asked = "older=10.0.0.9; declare -A silent_since=() refusals=(); status_of() { :; }; SECONDS=10; "
    asked += "older_member_serves && echo serves || echo not; SECONDS=20; "
    asked += "older_member_serves && echo serves || echo not"
    assert shell.run(asked).splitlines() == ["serves", "not"]


@pytest.mark.parametrize(("environment", "serves"), [({}, "not"), (WAN_ENVIRONMENT, "serves")])
def test_across_datacenters_a_hanging_writer_is_waited_for_as_long_as_galera_waits(
    shell: Shell, environment: dict[str, str], serves: str
) -> None:
    asked = "older=a; declare -A silent_since=([a]=0) refusals=(); status_of() { :; }; unset SECONDS; "
    asked += "SECONDS=5; older_member_serves && echo serves || echo not"
    assert shell.run(asked, **environment) == serves


def test_older_members_are_polled_without_perl_too(shell: Shell) -> None:
    shell.peers.program("perl", "exit 127")
    output = shell.run(
        "status_of() { printf 503; }; catch_up() { :; }; contend_for_writer 10.0.0.9 & contender=$!; "
        'until [[ -e $claim_file ]]; do sleep 0.02; done; kill "$contender"'
    )
    assert output == "galera-swarm: This member is now the writer of the load balancers"


#: The answers of an older and a younger member are in `fake`. `turn SECOND` applies the rules.
_TURNS = """
unset SECONDS; older=old younger=young handover_start="" closer_pid=""
declare -A silent_since=() refusals=() unanswered_since=()
declare -A fake=([old/]=503 [young/]=200 [old/reserved]=202 [young/reserved]=202)
status_of() { printf %s "${fake[$1$2]}"; }
say() { :; }
kill_cut_sessions() { :; }
catch_up() { [[ -z ${is_behind-} ]]; }
has_local_readers() { [[ -n ${readers-} ]]; }
kill_local_readers() { printf 'kills '; }
is_in_primary_component() { [[ -z ${is_cut_off-} ]]; }
close_writer_sessions() { printf 'closes '; }
poll() { record_writer_port_use 10.0.0.5 "$1; scur=$2/9; qcur=0"; record_check 10.0.0.5 /writer "$3"; }
turn() {
    SECONDS=$1; apply_writer_rules; wait
    [[ -s $reserved_file ]] || rm -f "$reserved_file"
    for name in cut writer reserved asked; do [[ ! -e $run_dir/$name ]] || break; done
    printf '%s ' "${name/asked/free}"
}
mkdir "$checks_dir"
"""
_WRITER = ': >"$claim_file"; echo yes >"$reserved_file"; poll UP 2 200'
_YIELDS = f"{_WRITER}; fake[old/]=200; turn 0"
_RULES = {
    "1: it cannot serve": ('note "$health_cache_file" "1 no read only"; turn 0', "free"),
    "1: it stalls": (f'{_WRITER}; note "$run_dir/stalled" "404 lock"; turn 0', "reserved"),
    "1: a client has locked it": (
        f'{_WRITER}; echo yes >"$run_dir/locked"; note "$run_dir/stalled" "404 paused"; turn 0',
        "writer",
    ),
    "1: it is locked, and a younger member took over while it was silent": (
        f'{_WRITER}; echo yes >"$run_dir/locked"; note "$run_dir/stalled" "404 paused"; '
        "fake[young/reserved]=000; turn 0; fake[young/reserved]=409; turn 1",
        "writer reserved",
    ),
    "1: it stops": (f'{_WRITER}; note "$drain_file" leaving; turn 0', "reserved"),
    "1: its poll is being rewritten": (f'{_WRITER}; : >"$health_cache_file"; turn 0', "writer"),
    "2: an older member serves": ("fake[old/]=200; turn 0", "free"),
    "3: only its readers leave": (f'{_WRITER}; note "$drain_file" handing-over; turn 0', "writer"),
    "4: it drains, and is the last": (
        'note "$drain_file" handing-over; turn 0; fake[young/]=503; turn 0; turn 0',
        "free reserved writer",
    ),
    "5: an older member has sessions": ("fake[old/reserved]=409; turn 0; turn 99", "free free"),
    "5: both reserve at once": ("turn 0; fake[old/reserved]=409; turn 0", "reserved free"),
    "5: an earlier release drains": ("fake[old/reserved]=404; turn 0; turn 0", "reserved writer"),
    "5: an older member is silent": (
        "fake[old/reserved]=000; turn 0; turn 3; turn 99; turn 99",
        "free free reserved writer",
    ),
    "6: a younger member has sessions": (
        "fake[young/reserved]=409; turn 0; turn 99; fake[young/reserved]=202; turn 99",
        "reserved reserved writer",
    ),
    "6: it has a backlog": (
        "is_behind=yes; turn 0; turn 99; is_behind=; turn 99",
        "reserved reserved writer",
    ),
    "the local readers end": (
        f"readers=yes; {_YIELDS}; poll NOLB 0 404; turn 1; readers=; turn 2",
        "reserved closes reserved free",
    ),
    "a local reader stays in its transaction": (
        f"readers=yes; {_YIELDS}; poll NOLB 0 404; turn 5; turn 11; turn 12",
        "reserved closes reserved kills free kills free",
    ),
    "local readers get no time without quorum": (f"readers=yes is_cut_off=yes; {_YIELDS}", "kills reserved"),
    "the sessions end": (
        f"{_YIELDS}; poll UP 0 404; turn 1; poll NOLB 10 404; turn 2; poll NOLB 0 404; turn 3",
        "reserved closes reserved reserved free",
    ),
    "the sessions are cut": (
        f"{_YIELDS}; poll NOLB 1 404; turn 1; turn 6; turn 7; poll DOWN 0 410; turn 8",
        "reserved closes reserved reserved cut free",
    ),
    "a load balancer is about to send clients": (f"{_YIELDS}; poll DOWN 0 200; turn 1", "reserved reserved"),
    "a load balancer never lets go": (f"{_YIELDS}; turn 14; turn 15", "reserved cut free"),
    "it becomes the writer again": (f"{_YIELDS}; turn 6; fake[old/]=503; turn 7", "reserved cut writer"),
}


@pytest.mark.parametrize(("events", "states"), _RULES.values(), ids=_RULES)
def test_the_rules_and_the_handover(shell: Shell, events: str, states: str) -> None:
    assert shell.run(_TURNS + events).split() == states.split()


_KEEPS_CLAIM = """
is_polled_for_writer() { [[ -e $checks_dir/172.16.100.20-writer ]]; }
health_poll_loop() { pause 600; }
contend_for_writer() { echo "contends with [$1]" >>"$run_dir/done"; : >"$claim_file"; pause 600; }
close_sessions() { echo "ends $1" >>"$run_dir/done"; }
routing_loop
"""


@pytest.fixture
def keeper(shell: Shell) -> Iterator[Shell]:
    """Yield a member whose routing_loop wakes only on a notification during the test."""
    for name in ("leavers", "asked"):
        (shell.run_dir / name).mkdir()
    (shell.run_dir / "done").touch()
    (shell.run_dir / "view_now").write_text(f"{UUID_A} {UUID_A}/{shell.name}/10.0.0.1:0\n")
    os.mkfifo(shell.run_dir / "news")
    kept = os.open(shell.run_dir / "news", os.O_RDWR)  # keeps notifications for a slow shell
    environment = shell.environment() | {"wakeup_timeout": "600"}
    with subprocess.Popen(shell.command(_KEEPS_CLAIM), env=environment, start_new_session=True) as running:
        try:
            yield shell
        finally:
            os.killpg(running.pid, signal.SIGKILL)
            os.close(kept)


def await_claim(shell: Shell, *done: str, claims: bool = True) -> None:
    deadline = time.monotonic() + 20
    while True:
        found = (shell.run_dir / "done").read_text().splitlines(), (shell.run_dir / "writer").exists()
        if found == ([*done], claims):
            return
        assert time.monotonic() < deadline, found
        time.sleep(0.02)


def test_a_first_poll_and_a_leaving_load_balancer_wake_the_claim_loop(keeper: Shell) -> None:
    answer(keeper, "/writer")
    await_claim(keeper, "contends with []")
    answer(keeper, "/leaving")
    await_claim(keeper, "contends with []", "ends 172.16.100.20:%")


@pytest.mark.parametrize("news", [f"{SERVICE / 'notify'} --status disconnecting", "set_phase stopping"])
def test_a_status_or_phase_change_wakes_the_claim_loop(keeper: Shell, news: str) -> None:
    answer(keeper, "/writer")
    await_claim(keeper, "contends with []")
    keeper.run(news)
    await_claim(keeper, "contends with []", claims=False)


def test_unread_notifications_do_not_pile_up(shell: Shell) -> None:
    """A full pipe would block notify, and with it the server."""
    os.mkfifo(shell.run_dir / "news")
    output = shell.run(
        'wake_routing_loop; exec {held}<>"$run_dir/news"; for _ in {1..50}; do wake_routing_loop; done; '
        'while read -r -t 0 -u "$held"; do read -r -u "$held"; echo news; done'
    )
    assert output == "news"


@pytest.mark.parametrize(
    ("client", "my_cnf", "outcome"),
    [
        ("echo waiting; echo current", "", "SET GLOBAL wsrep_sync_wait = 0\nwriter"),
        ("echo waiting; echo current", "wsrep-sync-wait = 7", "writer"),
        ("echo waiting; echo current", "# wsrep_sync_wait = 7", "SET GLOBAL wsrep_sync_wait = 0\nwriter"),
        ("echo waiting; return 124", "", "waits"),
        ("return 124", "", "waits"),
        ("echo waiting; return 1", "", "waits"),
        ("return 1", "", "writer"),
    ],
    ids=["current", "the user's value", "a comment", "behind", "frozen", "no quorum", "login refused"],
)
def test_only_a_member_that_has_caught_up_reads_without_waiting(
    shell: Shell, tmp_path: Path, client: str, my_cnf: str, outcome: str
) -> None:
    (tmp_path / "conf.d").mkdir()
    (tmp_path / "conf.d" / "50-user.cnf").write_text(f"[mysqld]\n{my_cnf}\n")
    fakes = f'as_supervisor() {{ {client}; }}; as_administrator() {{ echo "$1"; }}'
    assert shell.run(f"{fakes}; catch_up && echo writer || echo waits", config_dir=str(tmp_path)) == outcome
