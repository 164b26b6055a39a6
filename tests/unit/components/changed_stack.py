"""Changes a deployed stack with the state in view, as the real program has it."""

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import replace
from typing import Any
from unittest import mock

import pulumi

from components.stack import deploy
from galera_swarm.cli.operations.deploy.changes import losses
from galera_swarm.settings.deployed import deployed_resources
from tests.unit.components.fake_engine import FakeEngine, run
from tests.unit.components.stacks import SERVICE, Stacks

ONE = {"servers.count": 1, "database.bufferPoolMb": 128}
SITE = {
    **ONE,
    "loadBalancer.enabled": True,
    "wordpress.enabled": True,
    "wordpress.adminEmail": "a@example.com",
}
VOLUME = {**SITE, "wordpress.uploads.kind": "volume"}
NFS = {**SITE, "wordpress.uploads": {"kind": "nfs", "nfsServer": "10.0.0.9", "nfsPath": "/srv/blog"}}
_BUCKET = {"s3Bucket": "media", "s3Region": "eu-de", "s3AccessKey": "a", "s3SecretKey": "b"}
S3 = {**SITE, "wordpress.image": "example/site:1", "wordpress.uploads": {"kind": "s3", **_BUCKET}}
RECORDS = {"aerospike.enabled": True, "aerospike.namespaces": [{"name": "test"}]}
HOMOGENEOUS = {"database.mode": "homogeneous", "etcd.enabled": True}


def changed(
    stacks: Stacks, before: FakeEngine, keys: Mapping[str, Any], **how: Any
) -> tuple[FakeEngine, str]:
    """Return the next deployment, and the losses that `galera-swarm up` would ask about.

    Raises its refusal.
    """
    settings = stacks.settings(deepcopy(keys))
    with mock.patch.object(pulumi.log, "warn") as warn:
        engine = run(lambda: deploy(replace(settings, deployed=deployed_resources())), previous=before, **how)
    operations = engine.operations
    steps = [
        {"urn": urn, "op": operation, "oldState": {"custom": True, "inputs": resource.plain}}
        for urn, resource in before.registered.items()
        if (operation := operations.get(f"{resource.type} {resource.name}"))
    ]
    diagnostics = [{"message": call.args[0]} for call in warn.call_args_list]
    return engine, "\n".join(losses({"steps": steps, "diagnostics": diagnostics}))


def restarted(engine: FakeEngine) -> list[str]:
    return [service.name for service in engine.of_type(SERVICE) if service.operation != "same"]
