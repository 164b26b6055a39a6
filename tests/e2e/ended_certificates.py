"""Simulates a database whose certificates were not renewed in time."""

import functools
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from tests.e2e.cluster import Cluster
from tests.e2e.galera_service.authority import Authority
from tests.e2e.stack import Stack

LAID = "/var/lib/docker/volumes/galera-tls/_data"


def all_ended(stack: Stack, cluster: Cluster, place: Path, *names: str) -> None:
    """Expire the named certificates on every server, and those of all services in the state; then kill every
    member. The certificate between members expires only if it is named."""
    authority = Authority(place, days=-1)
    for name in names:
        authority.lay(f"{name}.pem", days=-2)
        authority.put(f"{name}-authority.pem", authority.certificate)
    for member in cluster.members:
        for file in sorted(place.glob("*.pem")):
            draft = f"umask 077; printf '%s' '{file.read_text()}' >{LAID}/new"
            cluster.on(member, f"{draft} && mv {LAID}/new {LAID}/{file.name}")
    spared = () if "members" in names else ("galera-members",)
    stack.edit_state(functools.partial(_ended, spared=spared))
    cluster.kill(*cluster.members)


def _ended(resource: dict[str, Any], spared: tuple[str, ...]) -> None:
    is_spared = resource["urn"].rpartition("::")[2].startswith(spared)
    if resource["type"].endswith(("pki:Authority", "pki:Certificate")) and not is_spared:
        resource["outputs"]["expires"] = (datetime.now(UTC) - timedelta(days=2)).isoformat()
