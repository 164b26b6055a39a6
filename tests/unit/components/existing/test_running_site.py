"""The default of `wordpress.privileges` applies to a site that is deployed with others."""

from pathlib import Path

import pytest

from galera_swarm.settings.grants import OF_APPLICATION
from tests.unit.components.existing.fake_servers import FakeServers, listed
from tests.unit.components.existing.project import Project
from tests.unit.components.stacks import touched

SITE = {"enabled": True, "adminEmail": "a@example.com", "uploads": {"kind": "volume"}}
ACCOUNT = "pulumi-python:dynamic/galera:DatabaseUser", "wordpress-sql-wordpress-any"


def test_a_running_site_loses_all_and_keeps_running(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    project = Project(tmp_path, FakeServers().answer(monkeypatch))
    project.up(listed(1, 2, 3), wordpress={**SITE, "privileges": ["ALL"]})
    engine = project.up(listed(1, 2, 3), wordpress=SITE)
    (grant,) = engine[ACCOUNT].plain["grants"]
    assert set(grant["privileges"]) == set(OF_APPLICATION)
    assert engine[ACCOUNT].operation == "update"
    assert "wordpress" not in touched(engine)
