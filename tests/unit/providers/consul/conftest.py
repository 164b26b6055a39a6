"""Fixtures: three fake Consul servers and a fake clock."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from providers import patience
from providers.consul import agent_provider, agent_volume, api, leaving, resolver, restart_check
from providers.pki import clock as clocks
from tests.unit.providers.consul.fake_consul import FakeConsul, FakeSites
from tests.unit.providers.galera.fake_server import FakeClock


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> FakeClock:
    fake = FakeClock()
    monkeypatch.setattr(patience, "time", fake.module())
    return fake


@pytest.fixture
def sites(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, clock: FakeClock) -> Iterator[FakeSites]:
    made = FakeSites(tmp_path, FakeConsul("db-1", "db-2", "db-3"))
    for module in (clocks, api, leaving, restart_check, agent_volume, agent_provider, resolver):
        monkeypatch.setattr(module, "connect", made.connect)
    yield made
    made.close()
