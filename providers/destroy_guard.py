"""`DestroyGuard` depends on all other resources, so a destroy deletes it first, and it can refuse that.

A destroy does not run the program, so the guard's inputs record what it protects. A failed or targeted `up`
does not update them, but stores its configuration with the provider, where `configure` finds it.
`delete` acts only under plain `pulumi`: `galera-swarm` sets SUPERVISED, and takes the stack's lock itself.
"""

import json
import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CheckResult, ConfigureRequest, CreateResult

from providers.arguments import ResourceOf
from providers.lock.plain_run import SUPERVISED, PlainRun
from providers.lock.server_lock import LockedError, operator
from providers.lock.servers import Server
from providers.stateless import StatelessProvider, without_provider

#: Set to a stack's name, confirms that its generated passwords are stored elsewhere, or are not needed.
PASSWORDS_STORED = "GALERA_SWARM_PASSWORDS_STORED"
_PROTECTION = "servers.protect"


class DestroyRefusedError(Exception):
    """A destroy would delete what is protected, or the only passwords of data that it leaves behind."""


@dataclass(frozen=True, kw_only=True)
class DestroyGuardArgs:
    """The guard's inputs.

    servers: the servers that hold the stack's lock.
    needed: the names of the outputs with generated passwords for data that outlives a destroy.
    receipt: a file that `check` creates. Nothing else tells the program that no `--target` skipped the guard.
    """

    stack: str
    servers: Sequence[pulumi.Input[Server]]
    needed: pulumi.Input[Sequence[str]]
    receipt: str


class DestroyGuardProvider(StatelessProvider):
    """Does its work in `delete`. `check` adds the input `guards`: what the configuration asks to protect."""

    INPUTS: ClassVar = ("stack", "servers", "needed", "guards")
    COMPARED: ClassVar = INPUTS
    _to_guard: Sequence[str] = ()

    def configure(self, req: ConfigureRequest) -> None:
        """Note what the configuration asks to guard."""
        servers, database, section = (
            json.loads(req.config.get(f"galera-swarm:{name}") or "null")
            for name in ("servers", "database", "backup")
        )
        servers, database, backup = servers or {}, database or {}, section or {}
        stays, is_bucket = servers.get("existing"), (backup.get("to") or {}).get("kind") == "s3"
        has_backups = section is not False and backup.get("enabled", True)
        is_known = backup.get("password") or backup.get("passwordStored")
        wanted = {
            _PROTECTION: '"protect": true' in json.dumps(servers),  # also of single servers
            "a generated root password": stays and not database.get("rootPassword"),
            "a generated backup password": has_backups and (stays or is_bucket) and not is_known,
        }
        self._to_guard = [name for name, is_wanted in wanted.items() if is_wanted]

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        inputs = {**news, "guards": list(self._to_guard)}
        if receipt := inputs.pop("receipt", None):
            Path(receipt).touch()
        return CheckResult(inputs, [])

    def create(self, props: dict[str, Any]) -> CreateResult:
        return CreateResult("destroy-guard", outs=without_provider(props))

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Take the lock for the rest of the destroy. Raises DestroyRefusedError or LockedError."""
        if os.environ.get(SUPERVISED):
            return
        stack = _props["stack"]
        is_confirmed = os.environ.get(PASSWORDS_STORED) == stack
        wanted = [name for name in self._to_guard if name == _PROTECTION or not is_confirmed]
        if added := [name for name in wanted if name not in _props.get("guards", ())]:
            message = (
                f"a failed or targeted `up` may have given stack {stack} {' and '.join(added)}; nothing was"
                " deleted. Complete an `up` first, with or without that change"
            )
            raise DestroyRefusedError(message)
        if _props.get("needed") and not is_confirmed:
            message = (
                f"data or backups of stack {stack} would stay, but their only passwords would be destroyed;"
                f" nothing was deleted. Run `galera-swarm down --stack {stack}`; or store"
                f" {', '.join(_props['needed'])} from `pulumi stack output --show-secrets`, and repeat this"
                f" with {PASSWORDS_STORED}={stack}"
            )
            raise DestroyRefusedError(message)
        try:
            PlainRun(stack, "destroy", _props["servers"], (), Path.cwd()).outdate_copies()
        except LockedError as exc:
            if not _is_own_program(exc.holder):
                raise


class DestroyGuard(ResourceOf[DestroyGuardArgs], module="stack", name="DestroyGuard"):
    """Stops a destroy that would lose data.

    With `protect`, Pulumi itself refuses the destroy, also in its preview.
    """

    PROVIDER = DestroyGuardProvider


def _is_own_program(holder: dict[str, Any]) -> bool:
    """Return whether this run's own program holds the lock, as with `destroy --run-program`."""
    with suppress(OSError, KeyError):
        is_plain = (holder["by"], holder["purpose"]) == (operator(), "pulumi up")
        return is_plain and os.getsid(holder["pid"]) == os.getsid(0)
    return False
