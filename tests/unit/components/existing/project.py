"""A project with existing servers, on the fake engine."""

import json
from pathlib import Path
from typing import Any

import pulumi

from components.stack import deploy
from galera_swarm.settings import load
from tests.unit.components.existing.fake_servers import FakeServers
from tests.unit.components.fake_engine import FakeEngine, run
from tests.unit.components.fake_world import World

EXISTING = "pulumi-python:dynamic/existing:ExistingServer"
_FIRST: dict[tuple[str, World], FakeEngine] = {}


class Project:
    """Deploys lists of servers one after another, as a user would."""

    def __init__(self, root: Path, servers: FakeServers) -> None:
        self.root, self.servers = root, servers
        self.last: FakeEngine | None = None
        self.world = World()

    def up(self, existing: list[dict[str, Any]], *, preview: bool = False, **sections: Any) -> FakeEngine:
        config = {"servers": {"existing": existing}, **sections}

        def program() -> None:
            pulumi.runtime.set_all_config(
                {f"galera-swarm:{key}": json.dumps(value) for key, value in config.items()}
            )
            deploy(load("dev", root=self.root))

        engine = run(program, world=self.world, previous=self.last, preview=preview)
        return engine if preview else self._deployed(engine)

    def running(self, existing: list[dict[str, Any]], **sections: Any) -> FakeEngine:
        """Begin with a first deployment to healthy servers. Tests share it, and must not change it."""
        assert (self.last, self.servers) == (None, {})
        key = (json.dumps([existing, sections]), self.world)
        if key not in _FIRST:
            _FIRST[key] = self.up(existing, **sections)
        return self._deployed(_FIRST[key])

    def _deployed(self, engine: FakeEngine) -> FakeEngine:
        self.last = engine
        for claimed in engine.of_type(EXISTING):
            self.servers.claim(claimed.plain)
        return engine


def places(engine: FakeEngine) -> dict[str, str]:
    return {host["member"]: host["hostname"] for host in engine.outputs["access"]["hosts"]}
