"""A user's own resources beside the stack: the database's access, private images and volumes."""

from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace
from typing import Any

import pulumi
import pytest

from components.own_volumes import guard_volumes
from components.public import (
    Deployment,
    RandomPassword,
    RandomPasswordArgs,
    SwarmService,
    SwarmServiceArgs,
    Volume,
    deploy,
)
from components.safeguards import OWN_TYPES
from galera_swarm.settings.deployed import deployed_resources
from tests.unit.components.fake_engine import FakeEngine, opened, run
from tests.unit.components.stacks import (
    COMMAND,
    EVERYTHING,
    GUEST,
    IMAGE,
    SERVICE,
    SYNCED,
    USER,
    Stacks,
    touched,
)
from tests.unit.settings.config import NO_BALANCER

Own = Callable[[Deployment], object]
DATA = Volume(name="notes", target="/data")
DISPOSABLE = replace(DATA, disposable=True)
BALANCED = {"loadBalancer.enabled": True}


def deployed(stacks: Stacks, own: Own, changes: dict[str, Any] | None = None, **how: Any) -> FakeEngine:
    def program() -> None:
        own(deploy(replace(stacks.settings(changes), deployed=deployed_resources(), is_state_read=True)))

    return run(program, **how)


def notes(**more: Any) -> Own:
    def declare(infra: Deployment) -> None:
        image = infra.pinned("notes", "registry.example.com/notes:1")
        args = SwarmServiceArgs(
            service_name="notes", image=image, network_id=infra.network.network_id, **more
        )
        SwarmService("notes", args, infra.after_database)

    return declare


@pytest.fixture(scope="module")
def pinned(stacks: Stacks) -> FakeEngine:
    return deployed(stacks, notes(server="db-3", volumes=[DATA]), BALANCED)


@pytest.mark.parametrize(
    ("changes", "overlay"),
    [(NO_BALANCER, "galera-1:3306 galera-members:3306"), (BALANCED, "load-balancer:6446 load-balancer:6447")],
)
def test_the_access_agrees_with_the_outputs(stacks: Stacks, changes: dict[str, Any], overlay: str) -> None:
    def own(infra: Deployment) -> None:
        database = infra.database
        assert f"{database.writer} {database.reader}" == overlay
        pulumi.export("readers", database.private_readers.apply(lambda found: list(map(str, found))))
        pulumi.export("login", [database.password("demo"), database.ca_certificate])
        with pytest.raises(pulumi.RunError, match=r"no account shop@% \(declared: demo@%\)"):
            database.password("shop")

    outputs = opened(deployed(stacks, own, changes).outputs)
    readers = outputs["loadBalancer"]["reader"] if changes == BALANCED else outputs["database"]["endpoints"]
    assert outputs["readers"] == [f"{reader['host']}:{int(reader['port'])}" for reader in readers]
    assert outputs["login"] == [outputs["databaseUserPasswords"]["demo@%"], outputs["databaseAuthority"]]


@pytest.mark.parametrize("kind", [USER, SYNCED, "pulumi-python:dynamic/load-balancer:ServingBalancer"])
def test_a_service_waits_until_a_login_works(pinned: FakeEngine, kind: str) -> None:
    awaited = {resource.urn for resource in pinned.of_type(kind) if resource.name != "agent-account"}
    assert set() < awaited <= pinned.before(pinned[SERVICE, "notes"])


def test_every_server_pulls_a_private_image_before_its_service_starts(stacks: Stacks) -> None:
    account = {"host.registryAuth": [{"registry": "registry.example.com", "username": "a", "password": "b"}]}
    engine = deployed(stacks, notes(), account)
    assert engine[COMMAND, "notes-tag-images"].urn in engine.before(engine[IMAGE, "notes-image"])
    for pull in (engine[COMMAND, f"notes-db-{number}-images"] for number in (1, 2, 3)):
        assert pull.urn in engine.before(engine[SERVICE, "notes"])
        assert type(pull.inputs["stdin"]).__name__ == "Secret"
        assert "notes:1@sha256:" in pull.plain["stdin"]
    grown = deployed(stacks, notes(), account | {"servers.count": 5}, previous=engine, preview=True)
    assert f"{SERVICE} notes" not in touched(grown)


@pytest.mark.parametrize(
    ("server", "volume", "refusal"),
    [
        ("db-3", DATA, ""),
        ("db-2", DATA, "would stay behind on db-3"),
        (None, DATA, "would stay behind on db-3"),
        ("db-2", replace(DATA, name="new"), ""),
        ("db-4", replace(DATA, name="new"), "not among the stack's servers"),
        (None, replace(DATA, name="new"), "Set the service's `server`"),
        (None, replace(DATA, name="new", options={"o": "bind", "device": "/srv"}), "stays behind"),
        (None, replace(DATA, name="new", options={"type": "nfs", "device": ":/srv"}), ""),
        (None, DISPOSABLE, ""),
    ],
)
def test_a_volume_is_not_left_behind(
    stacks: Stacks, pinned: FakeEngine, server: str | None, volume: Volume, refusal: str
) -> None:
    args = SwarmServiceArgs(service_name="notes", image="a", network_id="b", server=server, volumes=[volume])
    with pytest.raises(pulumi.RunError, match=refusal) if refusal else nullcontext():
        run(
            lambda: guard_volumes(args, replace(stacks.settings(), deployed=deployed_resources())),
            previous=pinned,
        )


def test_a_deployed_service_without_a_server_gets_a_warning(
    stacks: Stacks, monkeypatch: pytest.MonkeyPatch
) -> None:
    before, warnings = deployed(stacks, notes(volumes=[DISPOSABLE])), list[str]()
    monkeypatch.setattr(pulumi.log, "warn", warnings.append)
    assert touched(deployed(stacks, notes(volumes=[DATA]), previous=before)) == {}
    assert "docker service ps notes" in warnings[-1]


def test_a_resource_that_is_declared_before_the_stack_does_not_count_as_removed(stacks: Stacks) -> None:
    def program() -> None:
        RandomPassword("mine", RandomPasswordArgs())
        deploy(replace(stacks.settings(), deployed=deployed_resources(), is_state_read=True))

    assert touched(run(program, previous=run(program), targets=frozenset({GUEST}))) == {}


def test_the_removal_of_any_dynamic_resource_of_the_stack_counts(stacks: Stacks) -> None:
    names = [urn.split("::", 2)[2] for urn in stacks.deployed(EVERYTHING).registered if "dynamic/" in urn]
    assert [name for name in names if not OWN_TYPES.match(name)] == []
    assert not OWN_TYPES.match("pulumi-python:dynamic:Resource::mine")
