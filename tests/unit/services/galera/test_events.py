"""Tests which member runs the events, and what a server is started with."""

import subprocess
from pathlib import Path

import pytest

from tests.unit.services.galera.shell import Shell


@pytest.mark.parametrize(
    ("runner", "wanted", "view", "turn"),
    [
        # The deciding member is m2.
        ("m2", "-", "m1 m2 m3", "run"),
        ("m2", "m3", "m1 m2 m3", "run"),  # a younger one has to wait
        ("m2", "m1", "m1 m2 m3", "give m1"),
        ("m2", "m1", "m2 m3", "run"),  # it is gone again
        ("m1", "-", "m1 m2 m3", "others"),
        ("m3", "-", "m1 m2 m3", "want"),  # it came back, and takes the writes again
        ("m3", "m1", "m1 m2 m3", "others"),
        ("m3", "m2", "m1 m2 m3", "others"),
        ("-", "-", "m2 m3", "claim 0"),
        ("-", "-", "m1 m2 m3", "claim 2"),
        ("m1", "-", "m2 m3", "claim 0"),  # the runner is gone
        ("m1", "m1", "m3 m2", "claim 2"),
        ("-", "m2", "m1 m2 m3", "claim 0"),  # m1 leaves, and has named it
        ("m1", "-", "", "others"),
        ("m2", "-", "m1 m3", "others"),  # this one is not in the view
    ],
)
def test_which_member_runs_the_events(shell: Shell, runner: str, wanted: str, view: str, turn: str) -> None:
    assert (
        shell.run(f"choose_event_role {runner} {wanted} '{view}'; echo \"$role\"", GALERA_MEMBER="m2") == turn
    )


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
    assert shell.run("scheduler_option", config_dir=str(tmp_path / "conf")) == option
    assert (shell.run_dir / "scheduler").read_text() == f"{noted}\n"


@pytest.mark.parametrize(
    ("file", "runner", "actions"),
    [
        ("writer", "m2", "runs"),
        ("writer", "m1", "claims from m1"),
        ("writer", "-", "claims from -"),
        ("reserved", "m2", "hands to -"),
        ("reserved", "m1", ""),
        ("reserved", "-", ""),
    ],
)
def test_a_single_writer_runs_the_events(shell: Shell, file: str, runner: str, actions: str) -> None:
    """By age alone, m2 would run them."""
    (shell.run_dir / file).touch()
    fakes = "run_events() { echo runs; }; claim_events() { echo claims from $1; }; "
    fakes += "hand_events_to() { echo hands to $1; }; run_events_sql() { echo wants; }"
    state = f"runner={runner} wanted=- members='m2 m1' switch=1 scheduler_state=OFF unapplied=0 vacant_since="
    assert (
        shell.run(f"{fakes}; {state}; act_on_event_role", GALERA_MEMBER="m2", GALERA_WRITERS="one") == actions
    )


@pytest.mark.parametrize(
    ("noted", "phase", "configured"),
    [
        ("", "joining", ""),  # a new member follows the others
        ("ON", "joining", ""),
        ("OFF", "joining", "ON"),  # my.cnf was changed
        ("ON", "bootstrapping", "ON"),  # a whole cluster starts, which resets a manual setting
    ],
)
def test_the_configuration_counts_when_it_changed_and_when_the_cluster_starts(
    shell: Shell, noted: str, phase: str, configured: str
) -> None:
    (shell.run_dir / "scheduler").write_text("ON\n")
    (shell.run_dir / "phase").write_text(f"{phase}\n")
    if noted:
        (shell.keep / "scheduler").write_text(f"{noted}\n")
    assert shell.run('load_scheduler_setting; printf "%s" "$configured"') == configured
    assert (shell.keep / "scheduler").read_text() == "ON\n"


def test_perconas_statements_hold_any_name(shell: Shell) -> None:
    """Names are passed as bytes, so that neither the shell nor the client interprets them."""
    shell.flavor = "percona/flavor"
    statement = "ALTER DEFINER = `a`@`%` EVENT `d`.`x``\\n\n%s$(id) ä` ENABLE"
    output = shell.run(
        "run_events_sql() { answer=$'alter\\t1700000000\\tutf8mb4\\tutf8mb4_general_ci\\t'"
        f"{statement.encode().hex().upper()}$'\\n'; }}; alter_events as-registered"
    )
    assert f"\n{statement};\n" in output
    assert "timestamp = 1700000000;" in output


def test_a_member_that_runs_no_events_leaves_at_once(shell: Shell) -> None:
    assert (
        shell.run("wait_until() { echo waits; }; hand_over_events; : >$runner_file; hand_over_events")
        == "waits"
    )


def test_both_flavors_have_the_same_functions() -> None:
    """One flavor's file replaces the other's."""
    root = Path(__file__).parents[4] / "galera_swarm" / "services" / "galera"
    names = [
        subprocess.run(
            ["grep", "-oE", r"^(readonly [a-z_]+|[a-z_]+\(\))", root / where / "schedule.sh"],
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        for where in ("events", "percona")
    ]
    assert names[0] == names[1]


@pytest.mark.parametrize(
    ("switch", "output"),
    [
        ("ON", ["CREATE TABLE IF NOT EXISTS mysql.galera_swarm_events", "register"]),
        ("OFF", []),  # nobody wants events: no table, no session
        ("DISABLED", []),
    ],
)
def test_enabled_events_get_their_register(shell: Shell, switch: str, output: list[str]) -> None:
    shell.peers.program("mariadb", "echo OFF")
    done = shell.run(
        f"scheduler_setting={switch} scheduler_state=OFF interval=1; "
        "apply_register() { echo register; }; run_events_sql() { echo $1; }; coordinate_events",
        GALERA_MEMBER="m1",
    )
    assert [line[: len(begin)] for line, begin in zip(done.splitlines(), output, strict=True)] == output
