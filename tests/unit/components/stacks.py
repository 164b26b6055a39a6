"""The stack of the checkout, and changes to it, deployed to a fake engine."""

import base64
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from components.stack import deploy
from galera_swarm.settings import Settings, parse
from galera_swarm.settings.model import StackConfig
from galera_swarm.settings.stack_file import read
from tests.unit.components.fake_engine import FakeEngine, Registration, run
from tests.unit.components.fake_world import World
from tests.unit.settings.config import spoil

ROOT = Path(__file__).resolve().parents[3]

GUEST = "pulumi-python:dynamic/softlayer:VirtualGuest"
HOST_KEY = "pulumi-python:dynamic/ssh:HostKey"
INIT = "pulumi-python:dynamic/swarm:SwarmInit"
NODE = "pulumi-python:dynamic/swarm:SwarmNode"
IMAGE = "pulumi-python:dynamic/swarm:PinnedImage"
GUARD = "pulumi-python:dynamic/topology:TopologyGuard"
SETTLED = "pulumi-python:dynamic/topology:TopologySettled"
RUNNING = "pulumi-python:dynamic/swarm:RunningService"
BOOTSTRAP = "pulumi-python:dynamic/galera:ClusterBirth"
ABSENT = "pulumi-python:dynamic/galera:AbsentMembers"
SYNCED = "pulumi-python:dynamic/galera:SyncedMember"
ETCD_MEMBER = "pulumi-python:dynamic/etcd:EtcdMember"
CONSUL_AGENT = "pulumi-python:dynamic/consul:WorkingAgent"
TRIED = "pulumi-python:dynamic/galera:TriedConfiguration"
TRIED_PORTS = "pulumi-python:dynamic/monitoring:TriedPorts"
TRIED_RULES = "pulumi-python:dynamic/monitoring:TriedRules"
TRIED_RECEIVERS = "pulumi-python:dynamic/monitoring:TriedReceivers"
DATABASE = "pulumi-python:dynamic/galera:Database"
USER = "pulumi-python:dynamic/galera:DatabaseUser"
ROOT_ACCOUNT = "pulumi-python:dynamic/galera:RootAccount"
PASSWORD = "pulumi-python:dynamic/secrets:RandomPassword"
REVISIONS = "pulumi-python:dynamic/changes:Revisions"
AUTHORITY = "pulumi-python:dynamic/pki:Authority"
CERTIFICATE = "pulumi-python:dynamic/pki:Certificate"
COMMAND = "command:remote:Command"
SERVICE = "docker:index/service:Service"
CONFIG = "docker:index/serviceConfig:ServiceConfig"
SECRET = "docker:index/secret:Secret"
NETWORK = "docker:index/network:Network"

#: A stack whose members show no certificate.
NO_TLS = {"database.tls.clients": "none"}

#: Numbers of servers that a rule is looked at with.
COUNTS = (1, 3, 5, 7)


class Stacks:
    """Deployments of the checkout's dev stack. A deployment that was made once is not made again."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self._dev = read(ROOT / "Pulumi.dev.yaml")
        self._made: dict[tuple[Any, ...], FakeEngine] = {}

    def settings(self, changes: Mapping[str, Any] | None = None) -> Settings:
        """Return the dev stack's settings, with other values at some paths (`servers.count`)."""
        parsed = parse(spoil(changes or {}, self._dev), "dev", self.root)
        assert isinstance(parsed, Settings), parsed
        return parsed

    def first(self, count: int = 3) -> FakeEngine:
        """Return the first deployment of so many servers."""
        return self.deployed({"servers.count": count})

    def deployed(
        self,
        changes: Mapping[str, Any] | None = None,
        *,
        previous: FakeEngine | None = None,
        preview: bool = False,
        world: World | None = None,
        targets: frozenset[str] | None = None,
        differing: frozenset[str] = frozenset(),
    ) -> FakeEngine:
        """Return a deployment of the changed stack. Raises what the program raises."""
        # The dev stack has three servers; explicit or not, it is the same deployment.
        keys = {"servers.count": 3, **(changes or {})}
        key = (json.dumps(keys, sort_keys=True), previous, preview, world, targets, differing)
        if key not in self._made:
            settings = self.settings(keys)
            self._made[key] = run(
                lambda: deploy(settings),
                previous=previous,
                preview=preview,
                world=world,
                targets=targets,
                differing=differing,
            )
        return self._made[key]


def numbered(engine: FakeEngine, type_: str, names: str) -> list[Registration]:
    """Return the resources `names` with 1, 2, 3, … in the place of the `#`, as many as there are."""
    there = {resource.name for resource in engine.of_type(type_)}
    found = []
    while (name := names.replace("#", str(len(found) + 1))) in there:
        found.append(engine[type_, name])
    return found


def shown(*resources: Registration) -> set[str]:
    """Return names of resources as they appear in the operations."""
    return {f"{resource.type} {resource.name}" for resource in resources}


def touched(engine: FakeEngine) -> dict[str, str]:
    """Return everything that a deployment does not leave as it is."""
    return {what: how for what, how in engine.operations.items() if how != "same"}


def text_of(engine: FakeEngine, name: str) -> str:
    """Return the content of a secret file."""
    return base64.b64decode(engine[SECRET, name].plain["data"]).decode()


def text(engine: FakeEngine, type_: str, name: str) -> str:
    return base64.b64decode(engine[type_, name].plain["data"]).decode()


EVERYTHING: dict[str, Any] = {
    **{f"{name}.enabled": True for name in StackConfig().services},
    "servers.memoryMb": 16384,
    "wordpress.adminEmail": "admin@example.com",
    "wordpress.uploads": {"kind": "volume"},
}
