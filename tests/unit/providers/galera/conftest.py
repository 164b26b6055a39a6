"""Fixtures: a fake clock, and a fake member that follows it."""

from pathlib import Path

import pytest

from providers import patience
from providers.galera import birth_provider, synced_wait
from tests.unit.providers.galera.fake_member import FakeMember
from tests.unit.providers.galera.fake_server import FakeClock, FakeNetwork


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> FakeClock:
    fake = FakeClock()
    for module in (patience, synced_wait):
        monkeypatch.setattr(module, "time", fake.module())
    return fake


@pytest.fixture
def member(clock: FakeClock, monkeypatch: pytest.MonkeyPatch) -> FakeMember:
    return FakeMember(clock, monkeypatch)


@pytest.fixture
def network(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeNetwork:
    """Return three servers that the initial bootstrap can reach."""
    made = FakeNetwork(tmp_path, 3)
    monkeypatch.setattr(birth_provider, "connect", made.connect)
    return made
