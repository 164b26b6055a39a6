"""Lists the data that stays on existing servers after `down`, and keeps the passwords that open it.

Existing servers are the user's own machines (`servers.existing`), which `down` cleans up but cannot cancel.
"""

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any

from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.stack_file.edit import set_value
from galera_swarm.settings.oldest_release import SUPERVISOR_VOLUME
from galera_swarm.workstation.progress import print_message

#: Environment variables for the provider that cleans up an existing server (providers/existing): the volumes
#: and the repository to delete, and a file in which it lists what it could not clean up.
DELETE_VOLUMES = "GALERA_SWARM_DELETE_VOLUMES"
DELETE_REPOSITORY = "GALERA_SWARM_DELETE_REPOSITORY"
LEFT_BEHIND = "GALERA_SWARM_LEFT_BEHIND"
_EXISTING = "pulumi-python:dynamic/existing:ExistingServer"
#: Matches the URN of the database's generated root or monitor password.
_MEMBERS_PASSWORD = re.compile(
    r"::galera-swarm:galera:(?!SqlObjects)\w+\$[^$]+:RandomPassword::.+-(root|monitor)-password$"
)
_SERVICE = "docker:index/service:Service"

#: The resources of a Pulumi state, as in `pulumi stack export`.
Resources = Sequence[Mapping[str, Any]]


def volumes_of(resources: Resources) -> list[str]:
    """Return the volumes with the services' data; none where the servers are cancelled with them."""
    if not any(resource.get("type") == _EXISTING for resource in resources):
        return []
    services = [resource.get("inputs") or {} for resource in resources if resource.get("type") == _SERVICE]
    specs = [(service.get("taskSpec") or {}).get("containerSpec") or {} for service in services]
    mounts = [mount for spec in specs for mount in spec.get("mounts") or ()]
    names = {mount["source"] for mount in mounts if mount.get("type") == "volume" and mount.get("source")}
    return sorted(names - {SUPERVISOR_VOLUME})


def repository_of(resources: Resources) -> str:
    """Return [MIRROR,]SERVER:PATH of a repository on existing servers, even a disabled one; else empty."""
    root = next((resource for resource in resources if resource.get("type") == "pulumi:pulumi:Stack"), {})
    backup = (root.get("outputs") or {}).get("backup") or {}
    is_kept = backup.get("kind") == "directory" and any(
        resource.get("type") == _EXISTING for resource in resources
    )
    mirror = f"{backup['mirror']['server']}," if "mirror" in backup else ""
    return f"{mirror}{backup['place']}" if is_kept else ""


def can_start_again(resources: Resources) -> bool:
    """Return whether a later `up` can use the kept data.

    The members must get their former numbers. A server's `record["order"]` lists the server names by member
    number, with an empty name where a server was removed. A new state cannot restore such a gap.
    """
    servers = (resource.get("outputs") or {} for resource in resources if resource.get("type") == _EXISTING)
    return all(all(server["record"]["order"]) for server in servers if "record" in server)


def keep_passwords(stack: EngineStack) -> None:
    """Move generated passwords into the stack file, encrypted, before the state forgets them.

    The next `up` then starts from the data as it is. Raises OperationError or ToolError.
    """
    exported = json.loads(stack.ask("stack", "export", "--show-secrets", "--stack", stack.name))
    for key, password in generated_passwords(exported["deployment"]["resources"]).items():
        set_value(stack.name, key, password, secret=True)
        print_message(f"stored {key} in Pulumi.{stack.name}.yaml, encrypted: the kept data needs it")


def generated_passwords(resources: Resources) -> dict[str, str]:
    """Return the generated passwords that the data needs, by config key, from a decrypted state."""
    found = {}
    for resource in resources:
        outputs = resource.get("outputs") or {}
        if resource["type"] == "pulumi:pulumi:Stack" and (outputs.get("backup") or {}).get("ownPassword"):
            found["backup.password"] = outputs["backupPassword"]
        elif of_members := _MEMBERS_PASSWORD.search(resource["urn"]):
            found[f"database.{of_members[1]}Password"] = outputs["result"]
    return {key: json.loads(secret["plaintext"]) for key, secret in found.items()}
