"""The storm needs no stack of servers, only the image; each test has a cluster of its own."""

import random
from collections.abc import Iterator
from pathlib import Path

import pytest

from bench.results import Figure
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import IMAGE, Members
from tests.faults.conftest import MEASURED
from tests.faults.storm.supervised import MemberLogs, Supervised


@pytest.fixture(autouse=True)
def whole() -> None:
    """Replace the fixture that repairs the stack, since these tests have none."""


@pytest.fixture
def measured(request: pytest.FixtureRequest) -> list[Figure]:
    """Return the figures of this run, to be added to; a storm has no mode."""
    return request.config.stash[MEASURED]


@pytest.fixture(scope="session")
def image() -> None:
    """Provide the members' image, without the sandbox's servers."""
    build_image(IMAGE)


@pytest.fixture
def members(image: None, tmp_path: Path) -> Iterator[Members]:
    made = Members(scratch=tmp_path)
    try:
        yield made
    finally:
        made.close()


@pytest.fixture
def supervised(members: Members, tmp_path: Path) -> Iterator[Supervised]:
    """Provide the supervisor.

    No member runs yet. A released member is started, and restarted whenever it exits.
    """
    logs = MemberLogs(tmp_path)
    chance = random.Random(0)  # noqa: S311 - how long the pauses before a start are
    try:
        with Supervised(members, logs, chance, permit="permit-1") as made:
            yield made
    finally:
        logs.close()
