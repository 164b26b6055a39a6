"""The directory that receives an SST: the leftovers of a killed one, and progress reports."""

import pytest

from tests.unit.services.galera.shell import Shell

FLAVORS = pytest.mark.parametrize(
    ("flavor", "received"), [("flavor", ".sst"), ("percona/flavor", "sst-xb-tmpdir")]
)
# A fake server, which records the volume's content at its start.
SERVER = "ls -A '{data}' >'{run}/found'"
START = 'node_address=10.0.0.1 view_floor=-1; {start} && wait; printf "%s " "$?" "${{server_pid:-none}}"'
JOIN = "action=join; start_server 10.0.0.2 - --wsrep-sst-donor=galera-2,"
BOOTSTRAP = 'action=bootstrap seqno=42; start_server "" - --wsrep-new-cluster'
LEFT = {".sst", "sst-xb-tmpdir"}


def interrupted(shell: Shell, flavor: str) -> None:
    """Gives the member that flavor, and a volume in which an SST was killed."""
    shell.flavor = flavor
    for name in LEFT | {"sst-xb-tmpdir/mysql"}:
        (shell.data / name).mkdir(exist_ok=True, parents=True)
    (shell.data / "sst-xb-tmpdir" / "ibdata1").touch()
    (shell.data / "ibdata1").touch()
    for name in ("mariadbd", "mysqld"):
        shell.peers.program(name, SERVER.format(data=shell.data, run=shell.run_dir))


@pytest.mark.parametrize(
    ("flavor", "start", "left"),
    [
        ("flavor", JOIN, LEFT),
        ("flavor", BOOTSTRAP, LEFT),
        ("percona/flavor", JOIN, {".sst"}),
        ("percona/flavor", BOOTSTRAP, {".sst"}),
    ],
)
def test_what_a_server_finds_of_a_killed_sst(shell: Shell, flavor: str, start: str, left: set[str]) -> None:
    """Percona's script refuses to receive beside its own leftover; MariaDB's removes it."""
    interrupted(shell, flavor)
    shell.run(START.format(start=start))
    found = set((shell.run_dir / "found").read_text().split())
    assert found == left | {"ibdata1", ".galera-swarm"}


def test_no_server_starts_if_leftovers_cannot_be_removed(shell: Shell) -> None:
    interrupted(shell, "percona/flavor")
    shell.peers.program("rm", '[[ $* != *sst-xb-tmpdir* ]] && exec /bin/rm "$@"')
    output = shell.run(START.format(start=JOIN)).splitlines()
    assert output == [
        "galera-swarm: Cannot remove the files of an interrupted SST from the volume",
        "1 none ",
    ]
    assert not (shell.run_dir / "found").exists()


def test_the_pid_file_of_a_killed_sst_is_removed(shell: Shell) -> None:
    """Another process in the new container may have that PID, and the image's script would wait for it."""
    interrupted(shell, "flavor")
    number = shell.data / "wsrep_sst.pid"
    number.write_text("1\n")
    shell.run(START.format(start=JOIN))
    assert not number.exists()


#: Prints the delay after each of eight exits of a joiner, on a fake clock.
FAILURES = """
unset EPOCHSECONDS
for _ in {1..8}; do
    EPOCHSECONDS=1000
    count_failed_transfer join
    until may_retry_transfer; do ((EPOCHSECONDS += 30)); done
    printf '%s ' "$((EPOCHSECONDS - 1000))"
done
"""


def test_failed_transfers_back_off(shell: Shell) -> None:
    shell.log.write_text("WSREP: Shifting OPEN -> PRIMARY (TO: 3)")
    assert shell.run(FAILURES) == "0 0 30 60 120 240 480 480 "


@pytest.mark.parametrize("file", ["was_primary", "mariadbd.log"], ids=["had joined", "met no cluster"])
def test_other_exits_delay_no_join(shell: Shell, file: str) -> None:
    (shell.run_dir / file).touch()
    assert shell.run(FAILURES) == "0 " * 8


def test_a_join_that_the_member_cancelled_is_no_failure(shell: Shell) -> None:
    shell.log.write_text("WSREP: Shifting OPEN -> PRIMARY (TO: 3)")
    (shell.run_dir / "step_down").write_text("cancelled")
    assert shell.run(FAILURES) == "0 " * 8
