"""The members' system time zone follows `default_time_zone`."""

import subprocess

import pytest

from galera_swarm.services.backup.backup_agent.options import zone_environment
from galera_swarm.settings.model.database import Database


@pytest.mark.parametrize(
    ("line", "offset"),
    [
        ("default_time_zone = '+02:00'", "+0200"),
        ('default-time-zone="-3:30" # Newfoundland', "-0330"),
        ("default_time_zone = Asia/Tokyo", "+0900"),
        ("default_time_zone = SYSTEM", None),
        ("default_time_zone = '+00:00'", None),
        ("max_connections = 5", None),
    ],
)
def test_the_c_library_finds_the_same_offset(line, offset):
    zone = Database(myCnf=f"[mysqld]\n{line}\n").environment().get("TZ")
    assert (zone and subprocess.check_output(["date", "+%z"], env={"TZ": zone}, text=True).strip()) == offset


@pytest.mark.parametrize("zone", ["+02:00", "-3:30", "Asia/Tokyo", "SYSTEM", "utc", "+00:00"])
def test_a_restore_replays_logs_in_the_members_system_zone(zone):
    members = Database(myCnf=f"[mysqld]\ndefault_time_zone = {zone}\n").environment()
    assert zone_environment(["--default_time_zone=-09:00", f"--loose-default-time-zone={zone}"]) == members
