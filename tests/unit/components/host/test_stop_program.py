"""The program that runs before Docker stops: the swarm starts nothing meanwhile, and may again afterwards."""

from pathlib import Path

import pytest

from components.host import HostPlan
from components.host.engine import stop_program
from components.host.script import STATE_DIR
from tests.unit.components.host.bash import RECORD, calls, run_functions

STOP = "docker stop -t 60 one two"
PAUSE, RESUME = (f"docker node update --availability {state} me" for state in ("pause", "active"))
BLOCK = [f"iptables -w 10 -I INPUT -p tcp {end} 2377 -j DROP" for end in ("--sport", "--dport")]
UNBLOCK = [line.replace("-I", "-D") for line in BLOCK]
FAKE_IPTABLES = f"""
if [ "$3" = -I ]; then touch "rule$7"; else rm "rule$7" || exit 1; fi
{RECORD}
"""


def run(
    room: Path, call: str, *, managers: int = 1, availability: str = "active", on_stop: str = ":"
) -> list[str]:
    """Return what `call`, in which ./program is the program, changes."""
    text = stop_program(HostPlan()).replace(STATE_DIR, str(room))
    (room / "program").write_text(text.replace("\nPATH=", f"\nPATH={room}/fake-bin:"))
    (room / "program").chmod(0o755)
    fake_docker = f"""
    case "$1 $2" in
      "info -f") echo me {managers} ;;
      "node inspect") echo {availability} ;;
      "ps -q") echo one; echo two ;;
      exec*) [ "$2" = "${{MEMBER:-}}" ] ;;
      "stop -t") {RECORD}; {on_stop} ;;
      *) {RECORD} ;;
    esac"""
    run_functions(room, files=[], fakes={"docker": fake_docker, "iptables": FAKE_IPTABLES}, call=call)
    return calls(room)


@pytest.mark.parametrize(
    ("managers", "availability", "done"),
    [
        (3, "active", [*BLOCK, STOP, *UNBLOCK]),
        (0, "", [*BLOCK, STOP, *UNBLOCK]),
        (1, "active", [PAUSE, STOP, RESUME]),
        (1, "drain", [STOP]),
    ],
)
@pytest.mark.parametrize("on_stop", [":", "exit 1"])
def test_no_task_can_start_while_containers_stop(
    managers: int, availability: str, done: list[str], on_stop: str, tmp_path: Path
) -> None:
    call = "MAINPID=7 ./program hold; ./program release"
    assert run(tmp_path, call, managers=managers, availability=availability, on_stop=on_stop) == done


def test_a_node_that_was_paused_when_the_power_failed_resumes_at_the_next_start(tmp_path: Path) -> None:
    killed = "MAINPID=7 sh -c 'echo $$ >pid; exec ./program hold' || echo killed >>calls; ./program release"
    assert run(tmp_path, killed, on_stop="kill -9 $(cat pid)") == [PAUSE, STOP, "killed", RESUME]


def test_a_daemon_that_has_ended_is_not_asked(tmp_path: Path) -> None:
    assert run(tmp_path, "MAINPID= ./program hold") == []


def test_only_a_member_that_watches_its_shutdown_gets_longer(tmp_path: Path) -> None:
    assert sorted(run(tmp_path, "MEMBER=two ./program")) == [
        "docker stop -t 1500 two",
        "docker stop -t 60 one",
    ]
