"""The resource that depends on all others, so that a destroy deletes it first, and stops there if it must.

A destroy does not run the program, so everything that decides it is recorded here.
"""

import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CreateResult, Resource

from providers.arguments import inputs_of, props_of
from providers.lock.plain_run import SUPERVISED, PlainRun
from providers.lock.server_lock import LockedError, operator
from providers.lock.servers import Server
from providers.stateless import StatelessProvider, without_provider

#: Set to a stack's name, confirms that its generated passwords are stored elsewhere, or are not needed.
PASSWORDS_STORED = "GALERA_SWARM_PASSWORDS_STORED"


class DestroyRefusedError(Exception):
    """A destroy would discard the only passwords of data that it leaves behind."""


@dataclass(frozen=True, kw_only=True)
class DestroyGuardArgs:
    """servers: where the lock is. needed: the outputs with generated passwords of what a destroy leaves."""

    stack: str
    servers: Sequence[pulumi.Input[Server]]
    needed: pulumi.Input[Sequence[str]]


class DestroyGuardProvider(StatelessProvider):
    """Only `delete` does anything."""

    INPUTS: ClassVar = inputs_of(DestroyGuardArgs)
    COMPARED: ClassVar = INPUTS

    def create(self, props: dict[str, Any]) -> CreateResult:
        return CreateResult("destroy-guard", outs=without_provider(props))

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Take the lock for the rest of the destroy. Raises DestroyRefusedError or LockedError."""
        if os.environ.get(SUPERVISED):
            return
        stack = _props["stack"]
        if _props.get("needed") and os.environ.get(PASSWORDS_STORED) != stack:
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


class DestroyGuard(Resource, module="stack", name="DestroyGuard"):
    """With `protect`, Pulumi itself refuses the destroy, also in its preview."""

    def __init__(self, name: str, args: DestroyGuardArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(DestroyGuardProvider(), name, props_of(args, DestroyGuard), opts)


def _is_own_program(holder: dict[str, Any]) -> bool:
    """With `destroy --run-program`, the program has taken the lock already."""
    with suppress(OSError, KeyError):
        is_plain = (holder["by"], holder["purpose"]) == (operator(), "pulumi up")
        return is_plain and os.getsid(holder["pid"]) == os.getsid(0)
    return False
