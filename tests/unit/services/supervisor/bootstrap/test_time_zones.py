"""Tests the former names of time zones. lifecycle/test_upgrade.py has the first load."""

from pathlib import Path

import pytest

from galera_swarm.services.supervisor.bootstrap.time_zones import TimeZones, link_former_names
from galera_swarm.services.supervisor.volume import Volume
from tests.unit.services.supervisor.data.volumes import paths_below


@pytest.mark.parametrize(("loaded", "is_updated"), [("CET\nOld/Kiev2\n", True), ("CET\nOld/Kiev\n", False)])
def test_former_names_are_linked_and_then_loaded(tmp_path: Path, loaded: str, is_updated: bool) -> None:
    paths, scripts = paths_below(tmp_path), []
    zones = paths.zones
    (zones / "Europe").mkdir()
    (zones / "Europe/Kyiv").write_text("rules")
    (zones / "CET").write_text("its own")
    links = "L Europe/Kyiv Old/Kiev\nL Europe/Kyiv CET\nL Missing Other\n"
    (zones / "tzdata.zi").write_text(f"# version 2026a\nZ Europe/Kyiv 2 - EET\n{links}")
    for _ in range(2):
        link_former_names(zones)
    assert [(zones / name).read_text() for name in ("Old/Kiev", "CET")] == ["rules", "its own"]
    assert not (zones / "Other").is_symlink()

    def fake_sql(script: str) -> str:
        scripts.append(script)
        return loaded if script.startswith("SELECT Name") else "1\n"

    statements = "TRUNCATE TABLE time_zone;\nINSERT INTO time_zone_name VALUES ('Old/Kiev', 1);\n"
    TimeZones(Volume(paths.data), zones, lambda: statements, fake_sql).ensure()
    assert ("REPLACE INTO time_zone_name VALUES ('Old/Kiev', 1);" in "".join(scripts)) == is_updated
    assert "TRUNCATE" not in "".join(scripts), "clients are connected"
