"""Servers whose data is on LUKS: what is recorded, and what is refused while it is locked."""

import pytest

from tests.unit.components.existing.fake_servers import listed
from tests.unit.components.existing.project import EXISTING, Project
from tests.unit.components.stacks import touched

ROOT = "/var/lib/docker"


def test_only_an_encrypted_server_changes_and_keeps_its_record_while_it_is_down(project: Project) -> None:
    before = project.running(listed(1, 2, 3))
    assert not [
        resource for resource in before.of_type(EXISTING) if "encryptedMounts" in resource.plain["record"]
    ]
    project.servers["192.0.2.2"].facts["encrypted-mount"] = ROOT
    after = project.up(listed(1, 2, 3))
    assert touched(after) == {f"{EXISTING} db-2": "update"}
    assert after[EXISTING, "db-2"].plain["record"]["encryptedMounts"]["paths"] == [ROOT]
    project.servers["192.0.2.2"].is_down = True
    assert touched(project.up(listed(1, 2, 3))) == {}


def test_a_wait_that_was_removed_on_the_server_is_set_up_again_once(project: Project) -> None:
    facts = project.servers["192.0.2.2"].facts
    facts |= {"encrypted-mount": ROOT, "unguarded-mount": ROOT}
    project.up(listed(2))
    assert touched(project.up(listed(2))) == {f"{EXISTING} db-2": "update"}
    del facts["unguarded-mount"]
    assert touched(project.up(listed(2))) == {}


def test_an_empty_mount_point_stops_only_a_new_server_without_a_data_disk(project: Project) -> None:
    project.servers["192.0.2.1"].facts |= {"unmounted": ROOT, "disk": "blank"}
    with pytest.raises(Exception, match=f"db-1: disk: {ROOT} is in /etc/fstab but not mounted"):
        project.up(listed(1, 2, 3))
    entries = [listed(1)[0] | {"dataDisk": "/dev/sdb"}, *listed(2, 3)]
    project.up(entries)
    project.servers["192.0.2.2"].facts["unmounted"] = ROOT
    assert touched(project.up(entries)) == {}


@pytest.mark.parametrize(
    ("entry", "facts"),
    [
        ({}, {"encrypted-mount": ROOT}),
        ({"dataDisk": "/dev/vg/data"}, {"disk": "blank", "encrypted": "yes"}),
    ],
)
def test_a_locked_disk_stops_up(project: Project, entry: dict[str, str], facts: dict[str, str]) -> None:
    entries, server = [listed(1)[0] | entry], project.servers["192.0.2.1"]
    server.facts |= facts
    project.up(entries)
    server.facts |= {"awaited": ROOT, "info": ""}
    with pytest.raises(Exception, match=f"(?s)have 1 problem.*db-1: disk: Docker waits for {ROOT}. Fix: "):
        project.up(entries)


def test_a_listed_filesystem_that_a_running_docker_lacks_is_not_called_locked(project: Project) -> None:
    project.running(listed(1, 2, 3))
    project.servers["192.0.2.1"].facts |= {"encrypted-mount": "/backups", "awaited": "/backups"}
    with pytest.raises(Exception, match="/backups is not mounted, so Docker would not start after a reboot"):
        project.up(listed(1, 2, 3))
