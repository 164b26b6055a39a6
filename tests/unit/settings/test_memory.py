"""Sizing, the checks and the members' memory guard agree on what fits."""

import json
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.settings import changes, sizing
from galera_swarm.settings.memory import SUPERVISION_MB, SYSTEM_MB, budget, services_mb
from tests.unit.services.supervisor.fake_kernel import kernel_with
from tests.unit.settings.config import NO_BACKUPS, SITE, problems_of, sound, spoil

MONITORING = {"monitoring.enabled": True}


def sizes(given: dict[str, Any], running: tuple[int, int] = (0, 0)) -> tuple[int, int]:
    found = sizing.environment(sound(spoil(given), images={}, sizes=running).config)
    return int(found["GALERA_BUFFER_POOL_MB"]), int(found["GALERA_MAX_CONNECTIONS"])


@pytest.mark.parametrize("memory", [2048, 3072, 4096, 8192, 65536])
@pytest.mark.parametrize("given", [{}, NO_BACKUPS, MONITORING, SITE, {"database.memoryMb": 640}])
def test_the_guard_finds_no_shortage_with_every_connection_busy(
    tmp_path: Path, memory: int, given: dict[str, Any]
) -> None:
    given = {**given, "servers.memoryMb": memory}
    pool, connections = sizes(given)
    member = pool + 4 * connections + 128 + SUPERVISION_MB
    available = memory - SYSTEM_MB - services_mb(sound(spoil(given)).config, "db-3") - member
    files = {
        "7/status": "RssAnon: 1 kB\nVmSwap: 0 kB\n",
        "meminfo": f"MemTotal: {memory << 10} kB\nMemAvailable: {available << 10} kB\n",
        "memory.max": str(given.get("database.memoryMb", memory) << 20),
        "memory.stat": f"anon {member << 20}\nshmem 0\n",
    }
    found = kernel_with(files, tmp_path).memory("7")
    assert found
    assert found.spare >= 0


@pytest.mark.parametrize(
    ("given", "connections"),
    [
        ({}, 190),
        (NO_BACKUPS, 286),
        ({**NO_BACKUPS, "database.writers": "all", "loadBalancer.enabled": False}, 298),
        ({"backup.memoryMb": 640}, 166),
        (MONITORING, 152),
        ({**MONITORING, "servers.count": 4, "database.members": 3}, 184),
    ],
)
def test_services_on_a_members_server_take_room_from_connections(
    given: dict[str, Any], connections: int
) -> None:
    assert sizes(given) == (2048, connections)


@pytest.mark.parametrize(
    ("given", "running", "wanted"),
    [
        ({}, (2048, 288), (1536, 288)),
        ({"servers.memoryMb": 2048}, (1024, 96), (384, 96)),
        (SITE, (0, 0), (1920, 158)),
        (SITE, (2048, 190), (1792, 190)),
        ({}, (1792, 190), (2048, 190)),
        ({**SITE, **MONITORING}, (1920, 158), (1664, 158)),
        (NO_BACKUPS, (2048, 190), (2048, 286)),
        ({"database.maxConnections": 100}, (2048, 288), (2048, 100)),
        ({"database.bufferPoolMb": 2048}, (2048, 288), (2048, 288)),
        ({"database.bufferPoolMb": 2304}, (2048, 288), (2304, 126)),
        ({"servers.memoryMb": 2048}, (2048, 288), (512, 78)),
        ({"database.bufferPoolMb": 2048}, (2048, 512), (2048, 190)),  # on a smaller server
        ({**SITE, "database.autoSize": False}, (2048, 151), (1920, 151)),
    ],
)
def test_running_members_keep_their_connections_and_a_default_pool_makes_room(
    given: dict[str, Any], running: tuple[int, int], wanted: tuple[int, int]
) -> None:
    assert sizes(given, running) == wanted
    assert sizes(given, wanted) == wanted, "the next run changes nothing"


@pytest.mark.parametrize("memory", [2048, 3072, 4096, 8192, 16384, 65536])
@pytest.mark.parametrize("given", [{}, NO_BACKUPS, MONITORING, {**SITE, **MONITORING}])
def test_the_connections_of_0_7_0_stay_and_fit(memory: int, given: dict[str, Any]) -> None:
    given, half = {**given, "servers.memoryMb": memory}, memory // 2
    before = min((memory - SYSTEM_MB - half - 128) * 3 // 16, max(151, half // 4), 2000)
    pool, connections = sizes(given, (half, before))
    found = budget(sound(spoil(given), images={}).config)
    assert found
    assert connections >= before
    assert pool + 4 * connections <= found.room or pool == 128
    assert sizes(given, (pool, connections)) == (pool, connections)


def test_the_update_leaves_no_warning_about_connections() -> None:
    assert sound(sizes=(2048, 288)).warnings == ()


def test_kept_connections_that_do_not_fit_beside_a_chosen_pool_get_a_warning() -> None:
    (warning,) = sound(spoil({"database.bufferPoolMb": 2048}), sizes=(2048, 288)).warnings
    assert "is 288, but only 190 busy connections fit" in warning.text


def test_the_pool_gives_up_at_most_half_for_connections() -> None:
    given = {"backup.memoryMb": 2048}
    assert sizes(given) == (1024, 158)
    assert sizes(given, (2048, 288)) == (512, 288)
    assert "only 286 busy connections" in sound(spoil(given), sizes=(2048, 288)).warnings[0].text


@pytest.mark.parametrize(
    ("given", "most"),
    [
        ({"database.memoryMb": 512, "database.bufferPoolMb": 384}, 280),
        ({"database.bufferPoolMb": 3584}, 3288),
    ],
)
def test_a_pool_inside_the_reserve_is_refused_unless_it_runs(given: dict[str, Any], most: int) -> None:
    (error,) = problems_of(spoil(given), images={})
    assert not error.is_warning
    assert f"must be {most} or less" in error.text
    running = sound(spoil(given), images={}, sizes=(given["database.bufferPoolMb"], 25))
    assert running.backup.enabled
    assert ["only 0 busy connections" in warning.text for warning in running.warnings] == [True]
    assert sound(spoil(given)).warnings, "without the state, it may be running"


@pytest.mark.parametrize(("keys", "connections"), [({}, 300), ({"database.maxConnections": ["", "300"]}, 0)])
def test_a_limit_that_was_set_is_not_kept(keys: dict[str, Any], connections: int) -> None:
    environment = {"GALERA_BUFFER_POOL_MB": "2048", "GALERA_MAX_CONNECTIONS": "300"}
    member = {
        "labels": [{"label": "galera-swarm.cluster"}],
        "taskSpec": {"containerSpec": {"env": environment}},
    }
    state = [
        {"type": "docker:index/service:Service", "outputs": member},
        {"type": changes.RECORD, "outputs": {"given": json.dumps(keys)}},
    ]
    assert sizing.running_sizes(state) == (2048, connections)
    assert sizing.running_sizes([]) == (0, 0)
