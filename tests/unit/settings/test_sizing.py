"""Tests what follows from the hardware, and which provider options a user may set."""

import re
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.settings import my_cnf, provider_options, sizing
from galera_swarm.settings.model import StackConfig
from tests.unit.settings.config import problems_of, sound, spoil

_SHOWN = ("BUFFER_POOL_MB", "MAX_CONNECTIONS", "REDO_LOG_MB", "DEFAULT_GCACHE_MB", "APPLIERS")
_PAGE = Path(__file__).parents[3] / "docs/reference/sizing.md"


def sizes(changes: dict[str, Any]) -> list[int]:
    found = sizing.environment(sound(spoil(changes)).config)
    return [int(found.get(f"GALERA_{name}", 0)) for name in _SHOWN]


def test_the_manuals_examples() -> None:
    rows = [line for line in _PAGE.read_text().splitlines() if re.match(r"\| \d+ cores?,", line)]
    assert len(rows) == 4
    for row in rows:
        cores, memory, disk, *wanted = map(int, re.findall(r"\d+", row))
        server = {"servers.cpus": cores, "servers.memoryMb": memory * 1024, "servers.disks": [25, disk]}
        assert sizes(server) == wanted


@pytest.mark.parametrize(
    ("changes", "wanted"),
    [
        ({"database.autoSize": False}, [2048, 151, 0, 0, 0]),
        ({"servers.flavor": "B1_8X32X100", "database.bufferPoolMb": 128}, [128, 151, 96, 256, 4]),
        ({"servers.flavor": "B1_8X32X100", "servers.disks": [100, 10]}, [16384, 2000, 1024, 1024, 16]),
        ({"servers.memoryMb": 16384, "servers.overrides.db-2.memoryMb": 2048}, [512, 78, 512, 1024, 4]),
        ({"servers.flavor": "unheard-of"}, [512, 151, 512, 256, 4]),
        ({"database.memoryMb": 1024}, [512, 66, 512, 1024, 4]),
        ({"database.maxConnections": 5000, "database.gcacheMb": 64}, [2048, 5000, 2048, 0, 4]),
    ],
)
def test_sizes(changes: dict[str, Any], wanted: list[int]) -> None:
    assert sizes(changes) == wanted


@given(st.integers(2048, 524288), st.integers(1, 128), st.integers(5000, 4_000_000))
def test_everything_fits(memory: int, cores: int, disk: int) -> None:
    config = StackConfig()
    measured = dict.fromkeys(
        config.servers.names, sizing.Hardware(memory_mb=memory, cores=cores, disk_mb=disk)
    )
    found = sizing.environment(config, measured)
    pool, connections, redo, gcache, _ = (int(found[f"GALERA_{name}"]) for name in _SHOWN)
    assert pool + connections * 4 + 128 + 384 <= memory
    assert redo + gcache <= disk // 5


def test_few_connections_get_a_warning() -> None:
    (warning,) = sound(spoil({"database.bufferPoolMb": 2424})).warnings
    assert "defaults to only 96" in warning.text
    assert not sound(spoil({"database.bufferPoolMb": 2424, "database.maxConnections": 96})).warnings


def test_backups_leave_a_derived_redo_log_alone() -> None:
    backups = {"backup.enabled": True}
    assert "innodb_log_file_size" not in sound(spoil(backups)).my_cnf
    assert "innodb_log_file_size=1024M" in sound(spoil(backups), fixed=True).my_cnf


@pytest.mark.parametrize(
    "line",
    [
        'wsrep_provider_options="gcs.fc_limit=64; gcs.fc_factor = 0.8;"',
        "loose-wsrep-provider-options = 'gcs.fc_limit=64;gcs.fc_factor=0.8' # flow control",
        "wsrep_provider_options = gcs.fc_limit=64;gcs.fc_factor=0.8 # flow control",
    ],
)
def test_allowed_provider_options(line: str) -> None:
    text = sound(spoil({"database.myCnf": f"[galera]\n{line}\n"})).database.my_cnf
    assert provider_options.chosen(text) == {"gcs.fc_limit": "64", "gcs.fc_factor": "0.8"}


@pytest.mark.parametrize(
    ("lines", "words"),
    [
        ("wsrep_provider_options=pc.bootstrap=1", "pc.bootstrap, which is not allowed"),
        ('wsrep_provider_options="gcs.fc_limit=9;pc.ignore_sb=1"', "pc.ignore_sb, which is not allowed"),
        ("wsrep_provider_options=evs.suspect_timeout=PT9S", "use database.failureDetection"),
        ("wsrep_provider_options=gcs.fc_limit=many", "must be a number"),
        ("wsrep_provider_options=gcs.fc_limit", "must be a number"),
        ("wsrep_provider_options=gcs.fc_factor=1.5", "between 0 and 1"),
        ('wsrep_provider_options="gcs.fc_limit=9" x', "not allowed"),
        ("wsrep_provider_options=gcs.fc_limit=9\nwsrep_provider_options=gcs.fc_factor=1", "a single line"),
        ("[client]\nwsrep_provider_options=gcs.fc_limit=9", "in [mysqld]"),
        ("wsrep_provider_options=evs.user_send_window=256", "must set both"),
        ("wsrep_provider_options=evs.send_window=8;evs.user_send_window=9", "must set both"),
        ("wsrep_provider_opt=gcs.fc_limit=9", "not allowed"),
    ],
)
def test_refused_provider_options(lines: str, words: str) -> None:
    (problem,) = problems_of(spoil({"database.myCnf": f"[mysqld]\n{lines}\n"}))
    assert words in problem.text


@pytest.mark.parametrize(
    ("lines", "seconds"),
    [
        ("lock_wait_timeout = 99999", 0),
        ("wait-timeout = '86400' # a day", 86400),
        ("wait_timeout = 60\ninteractive_timeout = 100K", 102400),
    ],
)
def test_the_longest_idle_time(lines: str, seconds: int) -> None:
    assert my_cnf.longest_idle_seconds(f"[mysqld]\n{lines}\n") == seconds
