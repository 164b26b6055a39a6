"""The fake network, for the tests of this package."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.unit.services.supervisor.exchange.fake_network import FakeNetwork, fake_network


@pytest.fixture
def network(tmp_path: Path) -> Iterator[FakeNetwork]:
    with fake_network(tmp_path) as made:
        yield made
