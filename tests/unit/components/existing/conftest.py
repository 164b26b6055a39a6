"""The fixture of the whole program on existing servers."""

from pathlib import Path

import pytest

from tests.unit.components.existing.fake_servers import FakeServers
from tests.unit.components.existing.project import Project


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Project:
    return Project(tmp_path, FakeServers().answer(monkeypatch))
