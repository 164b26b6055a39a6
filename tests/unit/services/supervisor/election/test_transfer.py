"""The leftovers of a killed SST, and the delay after failed transfers."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from galera_swarm.services.supervisor.election.rounds import Round
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.lifecycle import loop, obstacles
from galera_swarm.services.supervisor.lifecycle.launch import Start
from galera_swarm.services.supervisor.lifecycle.server_process import ServerProcess
from tests.unit.services.supervisor.election.cases import primary
from tests.unit.services.supervisor.election.member import JOIN, Member

PERCONA, BOOTSTRAP = "percona-xtradb-cluster", Verdict("bootstrap", "bootstrapping", "")
LEFT = {".sst", "sst-xb-tmpdir"}
REACHED = "WSREP: Shifting OPEN -> PRIMARY (TO: 3)"


@pytest.mark.parametrize("verdict", [JOIN, BOOTSTRAP], ids=lambda verdict: verdict.action)
@pytest.mark.parametrize(("flavor", "left"), [("mariadb", LEFT), (PERCONA, {".sst"})])
def test_what_a_server_finds_of_a_killed_sst(
    tmp_path: Path, flavor: str, verdict: Verdict, left: set[str]
) -> None:
    """Percona's script refuses to receive beside its own leftover; MariaDB's removes it."""
    member = Member(tmp_path, flavor=flavor)
    member.park(42)
    for name in (".sst", "sst-xb-tmpdir/mysql"):
        (member.paths.data / name).mkdir(parents=True)
    for name in ("ibdata1", "sst-xb-tmpdir/ibdata1"):
        (member.paths.data / name).touch()
    assert member.prepare_start(verdict, primary("g2"))
    found = {path.name for path in member.paths.data.iterdir()}
    assert found - {"grastate.dat", "galera-swarm-mark"} == left | {"ibdata1", ".galera-swarm"}


def test_no_server_starts_if_leftovers_cannot_be_removed(tmp_path: Path) -> None:
    member = Member(tmp_path, flavor=PERCONA)
    (member.paths.data / "sst-xb-tmpdir").touch()
    with pytest.raises(OSError, match="sst-xb-tmpdir"):
        member.prepare_start(JOIN, primary("g2"))


def test_the_pid_file_of_a_killed_sst_is_removed(member: Member) -> None:
    """Another process in the new container may have that PID, and the image's script would wait for it."""
    number = member.paths.data / "wsrep_sst.pid"
    number.write_text("1\n")
    assert member.prepare_start(JOIN, primary("g2"))
    assert not number.exists()


@pytest.mark.parametrize(
    ("log", "flag", "delays"),
    [
        (REACHED, "", [0, 0, 30, 60, 120, 240, 480, 480]),
        (REACHED, "was_primary", [0] * 8),
        (REACHED, "is_join_cancelled", [0] * 8),
        ("", "", [0] * 8),
    ],
    ids=["failed", "had joined", "cancelled by the member", "met no cluster"],
)
def test_only_failed_transfers_delay_a_join(
    member: Member, monkeypatch: pytest.MonkeyPatch, log: str, flag: str, delays: list[int]
) -> None:
    member.log(log)
    if flag:
        setattr(member.state, flag, True)
    for module in (loop, obstacles):
        monkeypatch.setattr(module, "time", SimpleNamespace(time=lambda: member.now))
    lifecycle = loop.Lifecycle(
        election=SimpleNamespace(state=member.state),
        position=SimpleNamespace(own=member.own),
        obstacles=obstacles.Obstacles(member.own, member.recovery, lambda: member.now),
        process=ServerProcess(member.state, log=None, drain=None),
        **dict.fromkeys(("launch", "guard", "schema", "await_certificates")),
    )
    for delay in delays:
        member.now = 1000
        lifecycle._after_exit(Start([], ""), 1, was_join=True)
        while refusal := lifecycle.obstacles.find(Round(JOIN, [])):
            assert refusal.code == "sst-backoff"
            member.now += 30
        assert member.now - 1000 == delay
