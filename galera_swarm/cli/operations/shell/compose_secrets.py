"""Provides the users' passwords and the CA certificate as secrets to `galera-swarm docker stack deploy`.

Docker can neither change a secret nor delete it while a service uses it. So these secrets are no Pulumi
resources, where an application would block every rotation. Each content has its own name, which a Compose
file takes from a variable.
"""

import hashlib
import hmac
import re
import sys
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError

_LABEL = "galera-swarm.compose"
_SECONDS = 60


@dataclass(frozen=True)
class Secret:
    """A Docker secret for a Compose file. variable: the environment variable that holds `name`."""

    variable: str
    name: str
    content: str = field(repr=False)


def secrets_of(outputs: Outputs) -> list[Secret]:
    """Return the secrets from decrypted outputs.

    Accounts that would share a variable are left out, with a note.
    """
    found = []
    if authority := outputs["database"].get("authority"):
        found.append(Secret("GALERA_CA_SECRET", _name("ca", authority, key=""), authority))
    passwords = outputs.get("databaseUserPasswords") or {}
    suffixes = {account: re.sub(r"[^A-Za-z0-9]", "_", account.removesuffix("@%")) for account in passwords}
    uses = Counter(suffixes.values())
    for account, suffix in suffixes.items():
        variable, password = f"GALERA_PASSWORD_SECRET_{suffix}", passwords[account]
        if uses[suffix] > 1:
            print(f"note: {account} gets no secret: {variable} would name several accounts", file=sys.stderr)
        else:
            name = _name(f"password-{suffix}", password, key=outputs["databaseRootPassword"])
            found.append(Secret(variable, name, password))
    return found


def has_other_ca(service: Mapping[str, Any], authority: str) -> bool:
    """Return whether an inspected service mounts a CA secret with other certificates than `authority`.

    The containers that an unfinished update has not replaced still have the previous definition.
    """
    is_updated = (service.get("UpdateStatus") or {}).get("State", "completed").endswith("completed")
    specs = [service["Spec"], *([] if is_updated else [service.get("PreviousSpec") or service["Spec"]])]
    containers = (spec["TaskTemplate"].get("ContainerSpec") or {} for spec in specs)
    names = {secret["SecretName"] for container in containers for secret in container.get("Secrets") or ()}
    return any(name.startswith("compose-ca-") for name in names - {_name("ca", authority, key="")})


def _name(what: str, content: str, *, key: str) -> str:
    """Return a name of at most 64 characters. The key keeps the name from confirming a guessed password."""
    digest = hmac.new(key.encode(), f"{what}\0{content}".encode(), hashlib.sha256).hexdigest()
    return f"compose-{what[:43]}-{digest[:12]}"


def create_missing(manager: Host, secrets: Sequence[Secret]) -> None:
    """Create the secrets that the swarm lacks.

    Earlier secrets stay, because a rollback of a service needs them. Raises OperationError or SshError.
    """
    existing = _docker_secret(manager, "ls --format '{{.Name}}'").split()
    for secret in secrets:
        if secret.name not in existing:
            _docker_secret(manager, f"create --label {_LABEL} {secret.name} -", secret.content)
            print(f"Created secret {secret.name} for ${secret.variable}", file=sys.stderr)


def _docker_secret(manager: Host, arguments: str, stdin: str = "") -> str:
    done = manager.run(f"docker secret {arguments}", stdin=stdin, timeout_seconds=_SECONDS)
    if not done.ok:
        message = (
            f"`docker secret {arguments}` failed on {manager.name}: {done.stderr.strip()};"
            " nothing was deployed, so run the command again"
        )
        raise OperationError(message)
    return done.stdout
