"""The options with which a server starts, so that a standby and a single writer are safe."""

from pathlib import Path

import pytest

from galera_swarm.services.supervisor.bootstrap.initial import InitialBootstrap
from galera_swarm.services.supervisor.election.rounds import Round
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.flavors.options import server_options
from galera_swarm.services.supervisor.lifecycle.launch import Launch
from galera_swarm.services.supervisor.member import Mark
from galera_swarm.services.supervisor.wiring.parts import Parts
from tests.unit.services.supervisor.lifecycle.fake_programs import FakePrograms
from tests.unit.services.supervisor.lifecycle.members import UUID_A, park, parts_in, recovery_of

pytestmark = pytest.mark.usefixtures("programs")
PRIMARY = {"member": "galera-2", "epoch": "22222222", "phase": "primary", "data": "unknown", "uuid": UUID_A}


def join_command(parts: Parts, **of_peer: str) -> list[str] | None:
    launch = Launch(
        own=park(parts).own,
        recovery=recovery_of(parts),
        bootstrap=InitialBootstrap(parts.state, parts.flavor),
        version=parts.version,
        resolve=list,
        tls_options=lambda: ["--of-tls"],
    )
    start = launch.prepare(Round(Verdict("join", "", ""), [{**PRIMARY, "address": "127.0.1.2", **of_peer}]))
    return start and start.command


def test_a_joiner_names_the_primary_and_its_own_position(tmp_path: Path) -> None:
    assert set(join_command(parts_in(tmp_path))) >= {
        *("--wsrep-cluster-address=gcomm://127.0.1.2", "--wsrep-node-address=127.0.0.1"),
        *(f"--wsrep-start-position={UUID_A}:50", "--of-tls"),
    }


def test_a_joiner_without_an_address_does_not_start(tmp_path: Path) -> None:
    """Galera would bootstrap."""
    assert join_command(parts_in(tmp_path), address="") is None


@pytest.mark.parametrize(
    ("has_single_writer", "of_peer", "is_read_only"),
    [
        (False, {}, False),
        (True, {}, True),
        (False, {"read_only": "yes"}, True),
        (True, {"read_only": "yes"}, True),
    ],
)
def test_a_server_starts_read_only_in_a_standby_or_with_a_single_writer(
    tmp_path: Path, of_peer: dict[str, str], *, has_single_writer: bool, is_read_only: bool
) -> None:
    parts = parts_in(tmp_path, has_single_writer=has_single_writer)
    parts.state.mark = Mark.CLOSED  # of the previous server
    assert ("--read-only=ON" in join_command(parts, **of_peer)) == is_read_only
    assert parts.state.is_standby == bool(of_peer)


@pytest.mark.parametrize("has_single_writer", [False, True])
def test_a_single_writers_ids_are_consecutive(tmp_path: Path, *, has_single_writer: bool) -> None:
    lines = server_options(parts_in(tmp_path, has_single_writer=has_single_writer).flavor, Path("library"))
    assert ("wsrep_auto_increment_control=OFF" in lines) == has_single_writer


@pytest.mark.parametrize("has_reserved", [True, False])
def test_a_role_with_a_reservation_learns_of_a_new_server(tmp_path: Path, *, has_reserved: bool) -> None:
    """It may have been blocked during the restart, and would stay the writer of a read-only server."""
    parts = parts_in(tmp_path, has_single_writer=True)
    parts.state.has_reserved = has_reserved
    join_command(parts)
    assert parts.state.has_lost_quorum == has_reserved


@pytest.mark.parametrize(
    ("flavor", "option", "printed", "configured"),
    [
        ("mariadb", "max_connections=77", "event-scheduler  NEVER-ASKED", "OFF"),
        ("mariadb", "event-sched", "event-scheduler  ON", "ON"),
        ("mariadb", "event_scheduler=0", "event-scheduler  OFF", "OFF"),
        ("mariadb", "loose_event_scheduler=disabled", "event-scheduler  DISABLED", "DISABLED"),
        ("percona-xtradb-cluster", "", "event-scheduler  NEVER-ASKED", "ON"),
    ],
)
def test_a_server_begins_with_the_scheduler_off_where_it_would_be_on(
    tmp_path: Path, programs: FakePrograms, flavor: str, option: str, printed: str, configured: str
) -> None:
    """The data may be a copy of the runner's, with everything enabled."""
    parts = parts_in(tmp_path, flavor=flavor)
    state = parts.state
    (parts.paths.config / "50-user.cnf").write_text(f"[mysqld]\n{option}\n")
    programs.add("mariadbd", f"echo '{printed}'")
    state.runs_events = state.switches_events = state.leaves_events = True  # of the previous server
    assert ("--event-scheduler=OFF" in join_command(parts)) == (configured == "ON")
    assert (state.scheduler, state.is_scheduler_new) == (configured, True)
    assert not any((state.runs_events, state.switches_events, state.leaves_events))
