"""The member that most tests need."""

from pathlib import Path

import pytest

from tests.unit.services.supervisor.election.member import Member


@pytest.fixture
def member(tmp_path: Path) -> Member:
    return Member(tmp_path)
