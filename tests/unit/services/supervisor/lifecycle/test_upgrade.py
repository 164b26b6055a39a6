"""Tests whether the system tables match the server, by their files; and which data an image may open."""

import pytest

from tests.unit.services.galera.shell import Shell


def has_tables(shell: Shell, version: int, *, unfinished: bool = False) -> None:
    """Create the system tables' files.

    A .frm file has the version of the server that created it in the four bytes from offset 51.
    """
    (shell.data / "mysql").mkdir(exist_ok=True)
    text = b"\xfe\x01" + bytes(49) + version.to_bytes(4, "little") + bytes(9)
    (shell.data / "mysql" / "global_priv.frm").write_bytes(text)
    if unfinished:
        (shell.data / "mysql" / "galera_swarm_upgrade.frm").touch()


@pytest.mark.parametrize(
    ("server", "tables", "unfinished", "word"),
    [
        ("10.11.19", 101119, False, "fit"),
        ("10.11.19", 101114, False, "fit"),
        ("11.8.9", 110809, False, "fit"),
        ("11.8.9", 101119, False, "behind"),
        ("11.8.9", 110402, False, "behind"),
        ("11.8.9", 110809, True, "behind"),
    ],
)
def test_tables_fit_servers_of_their_release_series(
    shell: Shell, server: str, tables: int, unfinished: bool, word: str
) -> None:
    (shell.run_dir / "server").write_text(f"{server}\n")
    has_tables(shell, tables, unfinished=unfinished)
    assert shell.run('check_system_tables; cat "$run_dir/tables"') == word


def test_the_member_becomes_healthy_once_they_fit(shell: Shell) -> None:
    script = 'record_synced; ls "$run_dir" | grep -c once_synced'
    (shell.run_dir / "tables").write_text("behind\n")
    assert shell.run(f"{script} || :") == "0"
    (shell.run_dir / "tables").write_text("fit\n")
    assert shell.run(script) == "1"


def test_a_failure_is_reported_with_the_number_of_its_tries(shell: Shell) -> None:
    """The number lets a rolling upgrade distinguish an old failure from a new one."""
    script = """
        server_pid=$$ pauses=0
        upgrade_tables() { failure=$'ERROR 1114\\nis full'; return 1; }
        say() { :; }
        pause() { cat "$run_dir/tables"; ((++pauses < 4)) || exit 0; }
        upgrade_tables_until_done
    """
    (shell.run_dir / "tables").write_text("behind\n")
    expected = [f"failed {tries} ERROR 1114; is full" for tries in (3, 4)]
    assert shell.run(script).splitlines() == ["behind", "behind", *expected]


def test_a_member_that_becomes_primary_again_starts_no_concurrent_upgrade(shell: Shell) -> None:
    """That happens to a donor that gives a transfer during its upgrade."""
    (shell.run_dir / "tables").write_text("behind\n")
    script = """
        server_pid=$$ action=bootstrap
        upgrade_tables() { echo begins; sleep 0.5; echo ends; }
        load_time_zones() { :; }
        on_phase_change primary
        on_phase_change primary
        wait
    """
    output = shell.run(script).splitlines()
    assert [line for line in output if line in ("begins", "ends")] == ["begins", "ends"]


@pytest.mark.parametrize(
    ("image", "served_by", "is_newer"),
    [
        ("10.11.19", "", False),
        ("10.11.19", "10.11.19", False),
        ("10.11.14", "10.11.19", False),
        ("11.8.9", "10.11.19", False),
        ("10.11.19", "11.8.9", True),
        ("10.11.19", "11.4.2", True),
        ("", "11.8.9", False),
    ],
)
def test_an_older_server_does_not_open_newer_data(
    shell: Shell, image: str, served_by: str, is_newer: bool
) -> None:
    (shell.run_dir / "server").write_text(f"{image}\n")
    (shell.keep / "server").write_text(f"{served_by}\n")
    assert shell.run('is_newer_data && printf "$result" || :') == (served_by if is_newer else "")
