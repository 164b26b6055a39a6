"""The initial bootstrap: it runs once, only if no member has data, and resumes after an interruption."""

from typing import Any

import pytest
from pulumi.runtime.rpc import UNKNOWN

from providers.galera import ClusterBirthProvider, GaleraError
from tests.unit.providers.galera.bootstraps import (
    PERMIT,
    UUID,
    bootstrap,
    has_data,
    props,
    starts,
    volume,
    was_bootstrapped,
    was_destroyed,
)
from tests.unit.providers.galera.fake_server import FakeClock, FakeNetwork

OTHER = "19315fbe-e563-11f1-a62e-9a7048377e9b"


def test_the_first_member_bootstraps_and_its_cluster_uuid_is_recorded(
    network: FakeNetwork, clock: FakeClock
) -> None:
    starts(clock, network.servers[0])
    assert bootstrap(network) == UUID
    assert not (network.servers[1].root / "volumes" / "galera-data").exists()


def test_the_volume_may_appear_late(network: FakeNetwork, clock: FakeClock) -> None:
    def live() -> None:
        if clock.now > 3:
            starts(clock, network.servers[0])

    clock.on_sleep = live
    assert bootstrap(network) == UUID


@pytest.mark.parametrize("holder", [0, 1, 2])
def test_data_anywhere_stops_the_bootstrap(network: FakeNetwork, clock: FakeClock, holder: int) -> None:
    volume(network.servers[0])
    has_data(network.servers[holder])
    with pytest.raises(GaleraError, match=rf"galera-{holder + 1}: \d+ KiB with tables, cluster UUID {UUID}"):
        bootstrap(network)
    assert not list(network.servers[0].root.rglob("permit"))


HOLDS_DATA = "the initial bootstrap is refused because a volume already holds data"


@pytest.mark.parametrize(
    ("trace", "text"),
    [
        ("ibdata1", "somebody"),
        ("galera-swarm-birth", "somebody"),
        (".galera-swarm/born", "somebody"),
        (".galera-swarm/birth/permit", "somebody"),
        ("grastate.dat", f"uuid:    {OTHER}"),
    ],
)
def test_any_file_of_a_cluster_is_data(network: FakeNetwork, clock: FakeClock, trace: str, text: str) -> None:
    path = volume(network.servers[1]) / trace
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"{text}\n")
    with pytest.raises(GaleraError, match=HOLDS_DATA):
        bootstrap(network)


def test_an_empty_system_database_is_data(network: FakeNetwork, clock: FakeClock) -> None:
    (volume(network.servers[1]) / "mysql").mkdir(parents=True)
    with pytest.raises(GaleraError, match=HOLDS_DATA):
        bootstrap(network)


def test_notes_and_a_null_state_are_not_data(network: FakeNetwork, clock: FakeClock) -> None:
    starts(clock, network.servers[0])
    at = volume(network.servers[1])
    (at / ".galera-swarm").mkdir()
    (at / ".galera-swarm" / "lock").write_text("")
    (at / "grastate.dat").write_text("uuid:    00000000-0000-0000-0000-000000000000\nseqno:   -1\n")
    assert bootstrap(network) == UUID


def test_a_completed_bootstrap_is_recognised(network: FakeNetwork, clock: FakeClock) -> None:
    was_bootstrapped(network.servers[0])
    has_data(network.servers[1])
    assert bootstrap(network) == UUID
    assert clock.now == 0.0


def test_an_interrupted_bootstrap_is_completed(network: FakeNetwork, clock: FakeClock) -> None:
    starts(clock, network.servers[0])
    offer = volume(network.servers[0]) / ".galera-swarm" / "birth"
    offer.mkdir(parents=True)
    (offer / "permit").write_text(PERMIT + "\n")
    assert bootstrap(network) == UUID
    assert not any("birth.draft" in command for command in network.servers[0].commands)


def test_a_recognised_bootstrap_beside_another_cluster_uuid_is_refused(
    network: FakeNetwork, clock: FakeClock
) -> None:
    was_bootstrapped(network.servers[0])
    has_data(network.servers[2], OTHER)
    with pytest.raises(GaleraError, match=f"galera-3: .*{OTHER}"):
        bootstrap(network)


def test_a_cluster_bootstrapped_with_another_permit_is_refused(
    network: FakeNetwork, clock: FakeClock
) -> None:
    was_bootstrapped(network.servers[0], permit="birth-of-another-stack")
    with pytest.raises(GaleraError, match="bootstrapped with permit birth-of-another-stack"):
        bootstrap(network)


def test_an_unreachable_server_stops_the_bootstrap(network: FakeNetwork, clock: FakeClock) -> None:
    volume(network.servers[0])
    network.servers[2].is_up = False
    with pytest.raises(Exception, match=r"no SSH session to 10\.140\.0\.3"):
        bootstrap(network)
    assert not list(network.servers[0].root.rglob("permit"))


def test_a_docker_that_does_not_answer_is_not_an_empty_volume(network: FakeNetwork, clock: FakeClock) -> None:
    (network.servers[1].root / "docker").write_text("#!/bin/sh\necho no daemon >&2\nexit 1\n")
    with pytest.raises(Exception, match="no daemon"):
        bootstrap(network)


def test_a_session_that_breaks_off_is_opened_again(network: FakeNetwork, clock: FakeClock) -> None:
    server = network.servers[0]
    starts(clock, server, after_seconds=1.0)
    bootstrap(network)
    taken, queries = len(server.commands), 1
    assert taken > queries + 3
    for breaks_after in range(queries, taken):
        was_destroyed(server)
        server.commands.clear()
        server.breaks_after, clock.now = breaks_after, 0.0
        assert bootstrap(network) == UUID
        assert server.breaks_after is None


def test_a_server_that_stays_away_is_named(network: FakeNetwork, clock: FakeClock) -> None:
    def leave() -> None:
        server.is_up, server.breaks_after = False, len(server.commands)

    server = network.servers[0]
    clock.on_sleep = leave
    with pytest.raises(
        GaleraError, match=(r"there was no progress for 60 s.* no SSH session to 10\.140\.0\.1")
    ):
        bootstrap(network)


def test_a_member_that_stays_parked_is_shown_with_its_evidence(
    network: FakeNetwork, clock: FakeClock, capsys: pytest.CaptureFixture[str]
) -> None:
    volume(network.servers[0])
    network.servers[0].set_output(
        "noise", "galera-swarm: parked for 60 s: no Primary", "galera-swarm:   galera-2 silent"
    )
    with pytest.raises(GaleraError) as caught:
        bootstrap(network)
    assert "there was no progress for 60 s" in str(caught.value)
    assert str(caught.value).endswith(
        "\n  galera-swarm: parked for 60 s: no Primary\n  galera-swarm:   galera-2 silent"
    )
    assert "galera-1: galera-2 silent" in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    "news", [{}, {"cluster_name": "x"}, {"ssh_of_members": []}, {"init_scripts": UNKNOWN}, {"first": "y"}]
)
def test_the_bootstrap_never_runs_twice(network: FakeNetwork, news: dict[str, Any]) -> None:
    old = {**props(network), "cluster_uuid": UUID}
    result = ClusterBirthProvider().diff("b", old, {**props(network), **news})
    assert (result.changes, result.replaces) == (False, [])


def test_refresh_keeps_the_recorded_state(network: FakeNetwork) -> None:
    old = {**props(network), "cluster_uuid": UUID}
    assert ClusterBirthProvider().read("b", old).outs == old
