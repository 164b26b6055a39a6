"""The fake etcd, for the tests of this package."""

from collections.abc import Iterator

import pytest

from tests.unit.services.supervisor.discovery.fake_etcd import FakeEtcd, serving


@pytest.fixture
def etcd() -> Iterator[FakeEtcd]:
    with serving(FakeEtcd()) as made:
        yield made
