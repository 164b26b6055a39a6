"""When a member that lacks processes or file descriptors restarts its server. `sleep` is the fake server."""

import shutil
from pathlib import Path

import pytest

from tests.unit.services.galera.shell import FakePeers, Shell

SYNCED = "Shifting JOINER -> JOINED (TO: 7)\nShifting JOINED -> SYNCED (TO: 7)\n"


@pytest.fixture
def member(tmp_path: Path) -> Shell:
    made = FakePeers(tmp_path).member("galera-1", "10.0.0.1")
    made.log.write_text(SYNCED)
    for name, text in {"phase": "joining", "status": "synced yes -", "was_primary": "yes"}.items():
        (made.run_dir / name).write_text(f"{text}\n")
    return made


def restarts(member: Shell, before: str = "", keeper: str = "$$") -> bool:
    """Runs twenty turns of the guard, without its pauses."""
    output = member.run(f"""
        sleep 600 >/dev/null 2>&1 & server_pid=$!
        {before}
        turns=0; pause() {{ ((++turns <= 20)); }}; kill_when_idle() {{ wait "$1"; echo "status $?"; }}
        guard_resources {keeper}
        kill -KILL "$server_pid" 2>/dev/null || :""")
    assert ("status 143" in output) == ("[v1 out-of-resources]" in output)
    return "status 143" in output


GONE = "99999999"
STATES = {
    "Synced": (SYNCED, {}, True),
    "Synced, but notify has failed": (SYNCED, {"status": "joiner yes -"}, True),
    "without quorum": (SYNCED + "Shifting SYNCED -> OPEN (TO: 7)\n", {}, True),
    "with quorum again": ("Shifting SYNCED -> OPEN (TO: 7)\nRestored state OPEN -> SYNCED (7)\n", {}, True),
    "Synced, with a truncated log": ("", {}, True),
    "a donor": (SYNCED + "Shifting SYNCED -> DONOR/DESYNCED (TO: 7)\n", {}, False),
    "a donor with a truncated log": ("", {"status": "donor yes -"}, False),
    "a joiner": ("Shifting PRIMARY -> JOINER (TO: 7)\n", {}, False),
    "catching up": ("Shifting JOINER -> JOINED (TO: 7)\n", {}, False),
    "starting": ("InnoDB: Starting crash recovery\n", {"status": ""}, False),
    "stopping": (SYNCED, {"phase": "stopping"}, False),
    "stopping for an election": (SYNCED, {"step_down": ""}, False),
}


@pytest.mark.parametrize(("log", "files", "is_restarted"), STATES.values(), ids=STATES)
def test_a_lack_of_processes_interrupts_no_work(
    member: Shell, log: str, files: dict[str, str], is_restarted: bool
) -> None:
    member.log.write_text(log)
    for name, text in files.items():
        (member.run_dir / name).write_text(text)
    assert restarts(member, keeper=GONE) == is_restarted


def test_the_supervisor_may_find_the_lack_of_processes(member: Shell) -> None:
    (member.run_dir / "lacks_processes").touch()
    assert restarts(member)


@pytest.mark.parametrize(
    ("limit", "poll", "is_restarted"),
    [(3, "no no answer over SQL", True), (3, "yes Synced", False), (100, "no no answer over SQL", False)],
)
def test_only_a_silent_server_without_a_free_descriptor_is_restarted(
    member: Shell, limit: int, poll: str, is_restarted: bool
) -> None:
    before = f"""until [[ $(</proc/$server_pid/stat) == *"(sleep) S"* ]]; do :; done
        {shutil.which("prlimit")} --pid "$server_pid" --nofile={limit}:
        echo "9${{EPOCHREALTIME/[.,]/}} {poll}" >"$run_dir/serves" """
    assert restarts(member, before) == is_restarted


@pytest.mark.parametrize(
    ("failure", "is_restarted"),
    [
        ("24 (Too many open files)", True),
        ("13 (Permission denied)", True),
        ("2 (No such file or directory)", True),
        ("1 (Operation not permitted)", False),
    ],
)
def test_a_lost_notification_restarts_the_server(member: Shell, failure: str, is_restarted: bool) -> None:
    member.log.write_text(f"{SYNCED}[ERROR] WSREP: Notification command failed: {failure}: notify\n")
    assert restarts(member, "check_notifications") == is_restarted


def test_a_job_is_started_again_only_after_it_has_ended(member: Shell) -> None:
    script = """job() { echo started >>"$run_dir/starts"; read -r _ <"$run_dir/end"; }
        mkfifo "$run_dir/end"; start_job job
        for _ in 1 2; do start_missing_jobs "${member_jobs[@]}"; start_missing_jobs job
            echo >"$run_dir/end"; wait; done
        cat "$run_dir/starts" """
    assert member.run(script).split() == ["started"] * 2
