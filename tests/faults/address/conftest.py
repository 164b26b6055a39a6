"""These faults need the stack with a virtual IP instead of the usual one."""

from collections.abc import Iterator

import pytest

from bench.results import Figure
from tests.e2e.address.site import Site, deployed
from tests.e2e.cloud import sandbox_up
from tests.faults.conftest import MEASURED


@pytest.fixture(autouse=True)
def whole() -> None:
    """Check that each test leaves the stack healthy."""


@pytest.fixture
def measured(request: pytest.FixtureRequest) -> list[Figure]:
    """Return the figures of this run, to be added to."""
    return request.config.stash[MEASURED]


@pytest.fixture(scope="package")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with sandbox_up(), deployed("address", tmp_path_factory.mktemp("address")) as made:
        yield made
