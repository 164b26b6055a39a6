"""Refuses a rolling update from a release before 0.7.0, whose members and agents cannot run beside today's.

Only a deployment is refused. Its state, volumes and backups open as those of every release do.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from galera_swarm.settings.default_tls import member_containers

#: No state records its release. Members have had this capability since 0.7.0, and this volume after it.
#: Either is enough, so that `up` can still repair a service from which one was removed by hand.
_CAPABILITY: Final = "CAP_SYS_NICE"
SUPERVISOR_VOLUME: Final = "galera-swarm-python"


def refusal(resources: Sequence[Mapping[str, Any]]) -> str:
    """Return why the stack with these resources in its state cannot be deployed; empty if it can."""
    if all(map(_is_recent, member_containers(resources))):
        return ""
    return (
        "members of this stack run a release before 0.7.0, and cannot serve beside this release's. Complete"
        " one `galera-swarm up` with 0.7.0 (commit 10775433) first: see"
        " docs/how-to/upgrade-steps.md#update-from-a-release-before-070"
    )


def _is_recent(container: Mapping[str, Any]) -> bool:
    volumes = (mount.get("source") for mount in container.get("mounts") or ())
    return _CAPABILITY in (container.get("capAdds") or ()) or SUPERVISOR_VOLUME in volumes
