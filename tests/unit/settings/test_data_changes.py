"""Consul's upgrade path, and the forms in which earlier releases stored the backups' retention."""

import base64
from dataclasses import replace
from typing import Any

import pytest

from galera_swarm.settings.data_changes import losses
from tests.unit.settings.config import sound, spoil


def resource(type_: str, name: str, **outputs: Any) -> dict[str, Any]:
    return {"urn": f"urn::{name}", "type": type_, "outputs": outputs}


def service(name: str, **container: Any) -> dict[str, Any]:
    return resource("docker:index/service:Service", name, taskSpec={"containerSpec": container})


@pytest.mark.parametrize(
    ("running", "wanted", "remedy"),
    [
        ("1.19", "1.21.5", ""),
        ("1.21", "2.0", ""),
        ("1.22", "2.1", ""),
        ("1.19.2", "1.19.1", ""),
        ("1.19 1.21", "1.19", ""),
        ("1.19 2.1", "2.1", ""),
        ("1.19 1.21", "1.22", "first upgrade to 1.21,"),
        ("1.21", "2.1", "first upgrade to 2.0,"),
        ("1.19", "2.1", "first upgrade to 1.21, then 2.0,"),
        ("2.0", "1.22", "revert it"),
    ],
)
def test_consul_advances_by_two_series_at_most(running: str, wanted: str, remedy: str) -> None:
    state = [resource("consul:WorkingConsul", "consul")]
    for tag in running.split():
        state += [
            resource("consul:WorkingAgent", f"{tag}-working"),
            service(tag, image=f"consul:{tag}@sha256:0"),
        ]
    settings = sound(spoil({"consul.enabled": True, "consul.image": f"consul:{wanted}"}))
    found = [loss.remedy[: len(remedy)] for loss in losses(replace(settings, deployed=state))]
    assert found == ([remedy] if remedy else [])


@pytest.mark.parametrize("keep", ["2.9.0.6", "--keep-last=2 --keep-daily=9 --keep-monthly=6"])
def test_only_a_lower_retention_is_a_loss(keep: str) -> None:
    place = base64.b64encode(b"17 db-1:/var/backups/galera-swarm/").decode()
    state = [
        resource("secret:Secret", "backup-place", data=place),
        service("backup-1", env={"BACKUP_KEEP": keep}),
    ]
    found = losses(replace(sound(spoil({"backup.enabled": True})), deployed=state))
    assert [loss.text for loss in found] == ["backup.keep.daily 7 instead of 9 deletes older backups"]
