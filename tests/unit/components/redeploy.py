"""Runs the program on top of an earlier deployment, whose state it reads as the real program does."""

from dataclasses import replace
from typing import Any

from components.stack import deploy
from galera_swarm.settings.deployed import deployed_resources, first_name
from tests.unit.components.fake_engine import FakeEngine, run
from tests.unit.components.stacks import Stacks

S3 = {
    "kind": "s3",
    "endpoint": "https://s3.example.com",
    "bucket": "kept",
    "accessKey": "a",
    "secretKey": "b",
}
BUCKET = {"backup.enabled": True, "backup.to": S3}


def again(
    stacks: Stacks, before: FakeEngine | None, changes: dict[str, Any], name: str = "dev", **how: Any
) -> FakeEngine:
    def program() -> None:
        found = deployed_resources()
        settings = replace(stacks.settings(changes), stack=name, deployed=found, is_state_read=True)
        deploy(replace(settings, renamed_from=first_name(found)))

    return run(program, previous=before, stack=name, **how)
