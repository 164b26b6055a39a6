"""Makes plain Pulumi as safe as our commands: takes the lock, and refuses replacements and destroys.

A transformation sees every resource that is declared. The destroy guard depends on all of them, so a destroy
reaches it first. In `up` it writes the file `receipt`; without that, a targeted run has skipped it, and the
settings are not recorded as deployed.
"""

import json
import os
import re
import secrets
import tempfile
from collections.abc import Sequence
from pathlib import Path

import pulumi
from pydantic import SecretStr

from components.data_guard import guard_data
from components.own_volumes import guard_volumes
from components.renamed_resources import rename_check
from components.server import Server
from components.swarm_service import SwarmService
from galera_swarm.settings import Settings
from galera_swarm.settings.changes import RECORD, differences, recorded
from galera_swarm.settings.data_changes import switched_off
from providers.destroy_guard import DestroyGuard, DestroyGuardArgs
from providers.forced_replacement import DEPLOYED_AS
from providers.lock.plain_run import SUPERVISED, PlainRun
from providers.lock.server_lock import LockedError
from providers.lock.servers import servers_of, stack_outputs

_USER_PASSWORD = ":SqlObjects$pulumi-python:dynamic/secrets:RandomPassword::"  # noqa: S105 - a part of a URN
#: How the types of the stack's own resources begin. A user's dynamic resources and passwords do not match:
#: they may be declared before `deploy`, where no transformation sees them.
OWN_TYPES = re.compile(
    "galera-swarm:|pulumi-python:dynamic/(aerospike|backup|changes|consul|etcd|existing|galera"
    "|load-balancer|monitoring|pki|replication|softlayer|ssh|stack|swarm|topology|wordpress):"
)


class Safeguards:
    """Create it before the stack's resources, and call `finish` after them. Raises RunError.

    `settings.given` is the JSON record of the configured keys. `outdate_copies` marks the servers' copies of
    the Pulumi state as outdated, once this run changes anything.
    """

    def __init__(self, settings: Settings) -> None:
        guard_data(settings)
        self._settings = settings
        self._deployed = {resource["urn"].split("::", 2)[2] for resource in settings.deployed}
        #: Our deployed resources that have not been declared yet.
        self._removed = {resource for resource in self._deployed if OWN_TYPES.match(resource)}
        #: The declared resources, each with the types in its URN.
        self._types: dict[pulumi.Resource, str] = {}
        self._run = run = _lock(settings)
        self._hooks, self._is_finished = None, False
        if run and run.copies:
            hook = pulumi.ResourceHook("outdate-state-copy", lambda _: run.outdate_copies())
            self._hooks = pulumi.ResourceHookBinding(before_create=[hook], before_update=[hook])
        self._changes = differences(recorded(settings.deployed), settings.given)
        if pulumi.runtime.is_dry_run() and self._changes:
            pulumi.log.info("\n  ".join(["settings that change:", *self._changes]))
        pulumi.runtime.register_stack_transformation(self._declared)

    def _declared(self, args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult:
        """The transformation: record a resource, and add the guards and options that apply to it.

        `name` is the URN without stack and project. DEPLOYED_AS lets our providers refuse a forced
        replacement.
        """
        above = args.opts.parent and self._types.get(args.opts.parent)
        types = self._types[args.resource] = f"{above}${args.type_}" if above else args.type_
        props, opts, name = args.props, args.opts, f"{types}::{args.name}"
        self._removed.discard(name)
        for alias in opts.aliases or ():
            if isinstance(alias, pulumi.Alias) and isinstance(alias.name, str):
                self._removed.discard(f"{types}::{alias.name}")
        if self._is_finished and isinstance(args.resource, SwarmService):
            guard_volumes(args.resource.args, self._settings)
        if name in self._deployed and type(args.resource).__module__.startswith("providers."):
            props = {**props, DEPLOYED_AS: name}
        is_new = name not in self._deployed and not self._is_finished
        if is_new and (check := rename_check(self._settings, name, self._removed)):
            opts = pulumi.ResourceOptions.merge(opts, check)
        if self._hooks and isinstance(args.resource, pulumi.CustomResource):
            opts = pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(hooks=self._hooks))
        if pulumi.runtime.is_dry_run() and not self._is_finished and (hidden := self._hidden(args)):
            opts = pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(hide_diffs=hidden))
        return pulumi.ResourceTransformationResult(props, opts)

    def _hidden(self, args: pulumi.ResourceTransformationArgs) -> list[str]:
        """Return the properties that a preview hides, since they follow from a change shown elsewhere."""
        if args.type_ == "docker:index/service:Service":
            return [f"taskSpec.containerSpec.{name}" for name in ("configs", "secrets")]
        is_derived = self._changes or args.type_.endswith(":Revisions") or "triggers" in args.props
        # If all changes of another plugin's resource are hidden, Pulumi prints all its old inputs.
        return ["*"] if is_derived and args.type_.startswith("pulumi-python:") else []

    def finish(self, servers: Sequence[Server], key_file: str | None, monitor: pulumi.Output[str]) -> None:
        """Declare the destroy guard, and record the settings after it. monitor: the monitor password."""
        settings = self._settings
        common = {"keyFile": key_file, "owner": settings.first_name}
        logins = [
            pulumi.Output.all(server.hostname, server.machine.access).apply(
                lambda known: {"hostname": known[0], **common, **known[1]}
            )
            for server in servers
        ]
        needed = pulumi.Output.unsecret(monitor.apply(lambda password: _needed_passwords(settings, password)))
        record = pulumi.ComponentResource(RECORD, "destroy-guard")
        receipt = Path(tempfile.gettempdir(), f"galera-swarm-{secrets.token_hex(8)}")
        guard = DestroyGuard(
            "destroy-guard",
            DestroyGuardArgs(stack=settings.stack, servers=logins, needed=needed, receipt=str(receipt)),
            pulumi.ResourceOptions(
                parent=record,  # a refused destroy may still delete what the guard does not depend on
                depends_on=[
                    resource for resource in self._types if isinstance(resource, pulumi.CustomResource)
                ],
                protect=any(server.protect for server in settings.servers) or None,
            ),
        )
        self._is_finished = True
        given = guard.urn.apply(lambda _: self._reached(receipt))
        outputs: dict[str, pulumi.Output[str]] = {"given": pulumi.Output.secret(given)}
        if left := switched_off(settings):
            outputs["switchedOff"] = pulumi.Output.secret(json.dumps(left, sort_keys=True))
        record.register_outputs(outputs)

    def _reached(self, receipt: Path) -> str:
        """Return the settings to record. Pulumi keeps all that a skipped guard depends on, even a target."""
        before, is_complete = recorded(self._settings.deployed), receipt.exists()
        receipt.unlink(missing_ok=True)
        if self._removed and not is_complete:
            names = ", ".join(sorted({urn.rpartition("::")[2] for urn in self._removed}))
            message = f"this run cannot delete {names}; run without --target, --exclude and --run-program"
            raise pulumi.RunError(message)
        for name in sorted(urn.rpartition("::")[2] for urn in self._removed if _USER_PASSWORD in urn):
            pulumi.log.warn(f"{name} is deleted; a user whose name changes gets a new password")
        if self._run and before != self._settings.given:
            self._run.outdate_copies()  # deletions come next, and call no hook
        return self._settings.given if is_complete and not pulumi.runtime.is_dry_run() else before


def _lock(settings: Settings) -> PlainRun | None:
    """Take the stack's lock on its servers, unless this is a preview or a galera-swarm command holds it."""
    servers = servers_of({"resources": settings.deployed})
    if not servers or pulumi.runtime.is_dry_run() or os.environ.get(SUPERVISED):
        return None
    keys = [
        server.existing.key_file if server.existing else str(settings.ssh_key_path)
        for server in settings.servers
    ]
    try:
        run = PlainRun(settings.stack, "up", servers, sorted({key for key in keys if key}), settings.root)
    except LockedError as exc:
        raise pulumi.RunError(str(exc)) from exc
    if not run.lock.held:
        pulumi.log.warn(f"going on without the lock: no server answers ({run.lock.sessions[0].text})")
    return run


def _needed_passwords(settings: Settings, monitor: str) -> list[str]:
    """Return the outputs with generated passwords for what outlives the stack: servers or a bucket."""
    stays, section, database = bool(settings.config.servers.existing), settings.backup, settings.database
    backup = stack_outputs({"resources": settings.deployed}).get("backup") or {"ownPassword": False}
    if section.enabled:
        backup = {"kind": section.to.kind, "ownPassword": section.password is None}
    is_only_here = backup.get("ownPassword", True) and not section.password_stored
    needed = {
        "databaseRootPassword": stays and database.root_password is None,
        "databaseMonitorPassword": stays and database.monitor_password != SecretStr(monitor),
        "backupPassword": is_only_here and (stays or backup["kind"] == "s3"),
    }
    return [name for name, is_needed in needed.items() if is_needed]
