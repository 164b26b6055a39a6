"""What the scripts do for the supervisor: they wake it, ask it to drain, and keep a single writer safe."""

import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from galera_swarm.services.agent_common.waiting import wait_for
from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.tables import SERVICE, UUID_A

ONE = {"GALERA_WRITERS": "one"}


@pytest.mark.parametrize("news", ["$program_dir/notify --status disconnecting", "set_phase stopping"])
def test_a_status_or_phase_change_wakes_the_supervisor(shell: Shell, news: str) -> None:
    os.mkfifo(shell.run_dir / "news")
    assert shell.run(f'exec 9<>"$run_dir/news"; {news}; read -r -t 0 -u 9 && echo woken') == "woken"


def test_unread_notifications_do_not_pile_up(shell: Shell) -> None:
    """A full pipe would block notify, and with it the server."""
    os.mkfifo(shell.run_dir / "news")
    output = shell.run(
        'wake_supervisor; exec {held}<>"$run_dir/news"; for _ in {1..50}; do wake_supervisor; done; '
        'while read -r -t 0 -u "$held"; do read -r -u "$held"; echo news; done'
    )
    assert output == "news"


@pytest.mark.parametrize(
    ("pid", "meanwhile", "output"),
    [
        ("$$", 'rm "$run_dir/drain-request"', "waits 0"),
        ("$$", "((SECONDS += 40))", "waits waits 1"),
        ("", ":", "0"),
    ],
    ids=["it drains", "it hangs", "it is dead"],
)
def test_a_stop_waits_for_the_supervisors_drain(shell: Shell, pid: str, meanwhile: str, output: str) -> None:
    fakes = f"pause() {{ echo waits; {meanwhile}; }}"
    script = f'{fakes}; printf "%10s\\n" {pid} >"$run_dir/job-run_supervisor"; drain; echo $?'
    assert shell.run(script).split() == output.split()


@pytest.mark.parametrize(
    ("writers", "answers", "option", "is_standby"),
    [
        ("all", "", "", False),
        ("one", "", "--read-only=ON", False),
        ("all", "member=m1 read_only=yes", "--read-only=ON", True),
        ("one", "member=m1 read_only=yes", "--read-only=ON", True),
    ],
)
def test_a_server_starts_read_only_in_a_standby_or_with_a_single_writer(
    shell: Shell, writers: str, answers: str, option: str, *, is_standby: bool
) -> None:
    (shell.run_dir / "answers").write_text(f"{answers}\n")
    (shell.run_dir / "read-only").write_text("on\n")
    assert shell.run("read_only_option", GALERA_WRITERS=writers) == option
    assert (shell.run_dir / "read-only").exists() == is_standby


@pytest.mark.parametrize(("writers", "is_consecutive"), [("all", False), ("one", True)])
def test_a_single_writers_ids_are_consecutive(shell: Shell, writers: str, *, is_consecutive: bool) -> None:
    script = 'galera_library() { :; }; write_server_config; cat "$run_dir/my.cnf"'
    lines = shell.run(script, config_dir=str(shell.run_dir), GALERA_WRITERS=writers).splitlines()
    assert ("wsrep_auto_increment_control=OFF" in lines) == is_consecutive


@pytest.mark.parametrize(("file", "is_told"), [("reserved", True), ("other", False)])
def test_a_supervisor_with_a_reservation_learns_of_a_new_server(
    shell: Shell, file: str, *, is_told: bool
) -> None:
    """It may have been dead or hung during the restart, and would stay the writer of a read-only server."""
    (shell.run_dir / file).touch()
    shell.peers.program("mariadbd", ":")
    shell.run('node_address=10.0.0.1 view_floor=-1 action=join; start_server "" - && wait', **ONE)
    assert (shell.run_dir / "lost-quorum").exists() == is_told


# ---- the fence in notify ----


def notification(primary: str) -> list[str]:
    view = ["--uuid", UUID_A, "--members", f"{UUID_A}/galera-1/10.0.0.1:0"]
    return [str(SERVICE / "notify"), "--status", "synced", "--primary", primary, *view]


@pytest.mark.parametrize(
    ("writers", "file", "primary", "is_fenced"),
    [
        ("one", "reserved", "no", True),
        ("one", "reserved", "yes", False),
        ("one", "other", "no", False),
        ("all", "reserved", "no", False),
    ],
)
def test_a_loss_of_quorum_with_a_reservation_is_noted(
    shell: Shell, writers: str, file: str, primary: str, *, is_fenced: bool
) -> None:
    (shell.run_dir / file).touch()
    environment = shell.environment() | {"GALERA_WRITERS": writers}
    subprocess.run(notification(primary), env=environment, check=True, timeout=20)
    assert (shell.run_dir / "lost-quorum").exists() == is_fenced


@pytest.fixture
def server(shell: Shell) -> Iterator[subprocess.Popen[bytes]]:
    """Yield the fake server of a former writer that has lost quorum."""
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as running:
        (shell.run_dir / "server_pid").write_text(f"{running.pid}\n")
        for name in ("lost-quorum", "was_primary"):
            (shell.run_dir / name).touch()
        yield running


def paused_by(shell: Shell, body: str) -> dict[str, str]:
    """Return an environment in which the scripts' `pause` runs this instead."""
    (shell.run_dir / "fakes").write_text(f"pause() {{ {body}; }}\n")
    library = shell.run_dir / "library"
    library.mkdir()
    for script in SERVICE.glob("*.sh"):
        (library / script.name).write_text(f'. "{script}"\n. "$run_dir/fakes"\n')
    return shell.environment() | ONE | {"program_dir": str(library)}


def test_a_former_writer_enters_no_primary_view_until_it_is_read_only(
    shell: Shell, server: subprocess.Popen[bytes]
) -> None:
    environment = paused_by(shell, ': >"$run_dir/waits"; read -r || :')
    with subprocess.Popen(notification("yes"), env=environment, stdin=subprocess.PIPE) as notify:
        assert wait_for((shell.run_dir / "waits").exists, 20, every=0.02)
        assert not (shell.run_dir / "status").exists()
        (shell.run_dir / "lost-quorum").unlink()
    assert (notify.returncode, server.poll()) == (0, None)
    assert (shell.run_dir / "status").read_text().startswith("synced yes")


def test_a_former_writer_that_stays_writable_is_restarted(
    shell: Shell, server: subprocess.Popen[bytes]
) -> None:
    subprocess.run(notification("yes"), env=paused_by(shell, "((SECONDS += 5))"), check=False, timeout=20)
    assert server.wait(20) == -signal.SIGKILL
    assert (shell.run_dir / "step_down").exists()
    assert not (shell.run_dir / "status").exists()


def test_a_new_server_does_not_wait_since_it_starts_read_only(
    shell: Shell, server: subprocess.Popen[bytes]
) -> None:
    (shell.run_dir / "was_primary").unlink()
    subprocess.run(notification("yes"), env=paused_by(shell, "exit 1"), check=True, timeout=20)
    assert server.poll() is None


@pytest.mark.parametrize(
    ("flavor", "file", "help_text", "option", "noted"),
    [
        ("flavor", "[mysqld]\nmax_connections=77\n", "never asked", "", "OFF"),
        ("flavor", "[mysqld]\nevent-sched\n", "event-scheduler  ON", "--event-scheduler=OFF", "ON"),
        ("flavor", "[mysqld]\nevent_scheduler=0\n", "event-scheduler  OFF", "", "OFF"),
        (
            "flavor",
            "[mysqld]\nloose_event_scheduler=disabled\n",
            "event-scheduler  DISABLED",
            "",
            "DISABLED",
        ),
        ("percona/flavor", "[mysqld]\n", "never asked", "--event-scheduler=OFF", "ON"),
    ],
)
def test_a_server_begins_with_the_scheduler_off_where_it_would_be_on(
    shell: Shell, tmp_path: Path, flavor: str, file: str, help_text: str, option: str, noted: str
) -> None:
    """The data may be a copy of the runner's, with everything enabled."""
    shell.flavor = flavor
    (tmp_path / "conf").mkdir()
    (tmp_path / "conf" / "50-user.cnf").write_text(file)
    shell.peers.program("mariadbd", f"echo '{help_text}'")
    for flag in ("runs-events", "switches-events", "leaves-events"):  # of the previous server
        (shell.run_dir / flag).touch()
    assert shell.run("scheduler_option", config_dir=str(tmp_path / "conf")) == option
    assert (shell.run_dir / "scheduler").read_text() == f"{noted}\n"
    assert (shell.run_dir / "scheduler-new").exists()
    assert not list(shell.run_dir.glob("*-events"))
