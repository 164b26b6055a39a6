"""Fixtures for the tests of this package."""

from pathlib import Path

import pytest

from galera_swarm.services.supervisor import network
from tests.unit.services.supervisor.lifecycle.fake_programs import FakePrograms


@pytest.fixture
def programs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakePrograms:
    """Return the image's programs, which at first print nothing, in a container with one address."""
    made = FakePrograms(tmp_path, monkeypatch)
    for name in ("mariadbd", "my_print_defaults"):
        made.add(name, "")
    monkeypatch.setattr(network, "own_address", lambda *_: "127.0.0.1")
    return made
