"""Newer default images apply only to new stacks: a running image stays until it is configured."""

from typing import Any

import pytest

from galera_swarm.settings import running
from tests.unit.settings.config import MISSING, NO_BACKUPS, NO_BALANCER, problems_of, sound, spoil
from tests.unit.settings.old_images import DIGEST, NAMES, OLD, STATE, pinned, service


@pytest.mark.parametrize(
    "state",
    [
        {"version": 3, "deployment": {"resources": STATE}},
        {"version": 3, "checkpoint": {"latest": {"resources": STATE}}},
    ],
    ids=["exported", "file"],
)
def test_an_old_stack_keeps_all_that_it_runs(state: dict[str, Any]) -> None:
    images = running.images(running.resources_of_state(state))
    assert images == OLD
    on = {f"{key.split('.')[0]}.enabled": True for key in OLD if not key.startswith("database")}
    site = {"wordpress.adminEmail": "a@example.com", "wordpress.uploads": {"kind": "volume"}}
    settings = sound(spoil({**on, **site, **NO_BACKUPS, "servers.memoryMb": 8192}), images=images)
    assert set(settings.images) == {*OLD.values(), settings.backup.agent_image}


@pytest.mark.parametrize(
    "state", [{}, {"deployment": {}}, {"checkpoint": {"latest": None}}, {"deployment": None}]
)
def test_a_stack_that_has_nothing_yet_is_new(state: dict[str, Any]) -> None:
    assert running.images(running.resources_of_state(state)) == {}
    assert sound(images={}).database.effective_image == "mariadb:11.8"
    assert sound(images={}).note == ""


def test_a_configured_image_is_used_and_stays_when_the_key_is_removed() -> None:
    chosen = sound(spoil({"database.image": "mariadb:11.8", **NO_BALANCER}), images=OLD)
    assert (chosen.database.effective_image, chosen.note) == ("mariadb:11.8", "")
    for nothing in (MISSING, None, ""):
        taken_out = sound(spoil({"database.image": nothing}), images={"database.image": "mariadb:11.4"})
        assert taken_out.database.effective_image == "mariadb:11.4", repr(nothing)


def test_a_service_that_is_new_to_an_old_stack_is_as_in_a_new_one() -> None:
    settings = sound(
        spoil({"loadBalancer.enabled": True, **NO_BACKUPS}), images={"database.image": "mariadb:10.11"}
    )
    assert settings.images == ("mariadb:10.11", "haproxy:3.2", "python:3.13-slim")


def test_the_note_names_newer_defaults_and_the_keys_to_set() -> None:
    note = sound(spoil({"loadBalancer.enabled": True}), images=OLD).note
    assert note.count("\n") == 0
    way = "set database.image: mariadb:11.4, then mariadb:11.8"
    assert f"mariadb:10.11 (new stacks get mariadb:11.8; {way})" in note
    assert (
        "haproxy:2.6 (new stacks get haproxy:3.2; set loadBalancer.image: haproxy:3.0, then haproxy:3.2)"
        in note
    )
    assert "etcd" not in note, "it is off"


@pytest.mark.parametrize(
    "image", ["mariadb:12.3", "mariadb:11.8.9", "registry.example.com:5000/mariadb:12.3.2-noble"]
)
def test_the_note_never_advises_a_downgrade(image: str) -> None:
    """A stack that is ahead of the defaults would damage its data by following such advice."""
    settings = sound(images={"database.image": image})
    assert (settings.database.effective_image, settings.note) == (image, "")


def test_checks_use_the_running_version() -> None:
    """MariaDB knows the names of MySQL 8's collations since 11.4.5."""
    raw = spoil({"database.databases[0]": {"name": "shop", "collation": "utf8mb4_0900_ai_ci"}})
    assert problems_of(raw, images={}) == []
    (problem,) = problems_of(raw, images=OLD)
    assert problem.key == "database.databases[0].collation"


def test_data_of_one_flavor_is_not_given_to_the_other() -> None:
    found = problems_of(spoil({"database.flavor": "percona-xtradb-cluster"}), images=OLD)
    (text,) = [problem.text for problem in found if not problem.is_warning]
    assert "set database.flavor to mariadb" in text


@pytest.mark.parametrize(
    ("services", "kept"),
    [
        ([], "mariadb:11.8"),
        (["mariadb:10.11"], f"mariadb:10.11{DIGEST}"),
        (["mariadb"], f"mariadb{DIGEST}"),
        (["mariadb:10.11", "mariadb:11.8"], "mariadb:11.8"),
        (["mariadb:11.8", "mariadb:10.11"], "mariadb:11.8"),
        (["haproxy:2.6"], "mariadb:11.8"),
    ],
    ids=["first start", "refused before any member", "no tag", "half way", "the other half", "no member"],
)
def test_an_image_that_no_container_got_is_not_what_runs(services: list[str], kept: str) -> None:
    """The former image is kept by its digest, since a tag may have moved or be missing."""
    members = [service(f"galera-{number}", image) for number, image in enumerate(services)]
    images = running.images([pinned("database-image", "mariadb:11.8"), *members])
    assert images == {"database.image": kept}
    assert DIGEST not in sound(images=images).note


def test_what_is_only_waiting_to_be_deleted_does_not_run() -> None:
    state = [pinned("database-image", "mariadb:11.8"), pinned("database-image", "mariadb:10.11", delete=True)]
    assert running.images(state) == {"database.image": "mariadb:11.8"}


def test_the_names_that_states_have_are_found() -> None:
    assert [running.resource_name(key) for key in OLD] == NAMES


def test_prometheus_is_found_where_it_runs() -> None:
    """Among the other services, those beside it too."""
    placed = [service(name, "prom/prometheus") for name in ("monitoring-alerts", "monitoring", "etcd-1")]
    for number, resource in enumerate(placed, 1):
        rules = {"constraints": [f"node.labels.galera-swarm.server==db-{number}"]}
        resource["outputs"]["taskSpec"]["placement"] = rules
    assert running.prometheus_server([*STATE, *placed]) == "db-2"
    assert running.prometheus_server([*STATE, placed[0], {**placed[1], "delete": True}]) is None
    assert running.prometheus_server(STATE) is None


def test_an_image_that_is_only_copied_from_is_not_taken_for_another_services() -> None:
    state = [pinned("backup-agent-image", "python:3.13-slim"), service("aerospike-agent", "python:3.11-slim")]
    assert running.images(state) == {"backup.agentImage": "python:3.13-slim"}
