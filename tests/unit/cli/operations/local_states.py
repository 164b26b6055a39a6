"""Builds a stack's local state, and the version that would be stored on its servers."""

from galera_swarm.cli.operations.deploy.lineage import LocalState, Version
from galera_swarm.cli.operations.state_copy.store import _next_version
from providers.lock.servers import EXISTING


def state(backend: str, day: int, *, created: int = 1, written: int = 0, servers: bool = True) -> LocalState:
    """Return the state of a stack that was last changed on that day."""
    outputs = {"name": "db-1", "record": {"login": {"address": "db-1"}}}
    root = {"urn": "stack", "type": "pulumi:pulumi:Stack", "created": f"2026-01-{created:02}T00:00:00Z"}
    server = {"urn": "db-1", "type": EXISTING, "modified": f"2026-02-{day:02}T00:00:00Z", "outputs": outputs}
    manifest = {"time": f"2026-02-{written or day:02}T01:00:00.123456789+01:00"}
    deployment = {"manifest": manifest, "resources": [root, *[server] * servers]}
    return LocalState("prod", deployment, {"PULUMI_BACKEND_URL": backend})


def stored(local: LocalState, latest: Version | None = None) -> Version:
    local.remember(local.fingerprint)
    return _next_version(local, latest)
