"""Deploying with a newer checkout is no upgrade: its defaults are for stacks that begin with it."""

from typing import Any

import pytest

from components.stack import deploy
from galera_swarm.settings import Settings, default_tls, parse, running
from galera_swarm.settings.deployed import deployed_resources
from galera_swarm.settings.stack_file import read
from tests.unit.components.fake_engine import run
from tests.unit.components.fake_wire import opened
from tests.unit.components.stacks import EVERYTHING, ROOT, SERVICE, Stacks, touched
from tests.unit.settings.config import spoil

CHOSEN: dict[str, Any] = {"loadBalancer.enabled": True, "etcd.enabled": True}
#: The images of the release before. Plain replication is not kept (settings/test_default_tls.py).
OLD = {
    "database.image": "mariadb:10.11",
    "etcd.image": "quay.io/coreos/etcd:v3.6.6",
    "loadBalancer.image": "haproxy:2.6",
}


def test_the_image_of_every_service_is_found_again_by_its_key(stacks: Stacks) -> None:
    state = stacks.deployed(EVERYTHING).registered.items()
    resources = [
        {"urn": urn, "type": resource.type, "outputs": opened(resource.outputs)} for urn, resource in state
    ]
    assert running.images(resources) == stacks.settings(EVERYTHING).config.images


@pytest.mark.parametrize(
    ("changes", "restarted"),
    [({}, ""), ({"loadBalancer.image": "haproxy:3.0"}, "load-balancer")],
    ids=["none is set", "one is written down"],
)
def test_only_what_is_written_down_is_upgraded(
    stacks: Stacks, changes: dict[str, str], restarted: str
) -> None:
    before = stacks.deployed({**CHOSEN, **OLD})
    raw = spoil({"servers.count": 3, **CHOSEN, **changes}, read(ROOT / "Pulumi.dev.yaml"))

    def program() -> None:
        found = deployed_resources()
        runs = default_tls.of_members(found)
        settings = parse(raw, "dev", stacks.root, images=running.images(found), tls=runs)
        assert isinstance(settings, Settings), settings
        deploy(settings)

    done = touched(run(program, previous=before))
    assert bool(done) == bool(restarted), done
    assert all(name.split(" ")[1].startswith(restarted) for name in done if name.startswith(SERVICE))
