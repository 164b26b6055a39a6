"""Reads and validates the stack's configuration. A Pulumi program calls `load` first, and then `deploy`.

`raw` is the unvalidated configuration, by section (`servers`, `database`, …). `deployed` is the list of
resources in the stack's state. Some unset keys keep their deployed value, so that a newer default changes no
running stack. An "existing" server is one that the user lists instead of ordering it from the cloud.
"""

import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import pulumi
from pulumi.runtime.config import CONFIG, get_config_env, is_config_secret

from galera_swarm.settings import (
    binary_log,
    datacenters,
    default_tls,
    oldest_release,
    running,
    sizing,
    spread,
    writers,
)
from galera_swarm.settings.checks import Check
from galera_swarm.settings.checks.backup import UNSEEN_PASSWORD
from galera_swarm.settings.deployed import deployed_resources, first_name
from galera_swarm.settings.existing import records
from galera_swarm.settings.model import Settings
from galera_swarm.settings.parse import parse
from galera_swarm.settings.pin import refuse_outdated
from galera_swarm.settings.problems import NAMESPACE, report
from galera_swarm.settings.stack_file import StackFileError, encrypted_keys, holds, section
from galera_swarm.stack_yaml.limits import LimitError

#: The keys of an existing server that may be outputs of other resources.
_OUTPUT_KEYS = ("host", "privateIp", "hostKey")


def load(
    stack: str, *, root: Path, extra_checks: Sequence[Check] = (), existing: Sequence[Mapping[str, Any]] = ()
) -> Settings:
    """Return the validated configuration of the stack that Pulumi is running.

    `root` is the project's directory. `extra_checks` run after the built-in ones, and may use the network.
    `existing` takes the place of `servers.existing`, with the same keys. `host`, `privateIp` and `hostKey`
    may be outputs of other resources; those are returned in `Settings.pending`.

    Raises `pulumi.RunError` with one message that lists every problem; nothing has been touched by then.
    Secrets are `pydantic.SecretStr` in the result: wrap their values with `pulumi.Output.secret` where they
    enter a resource.
    """
    refuse_outdated(root)  # if the project pins another release of galera-swarm than this one
    raw = _read_all()
    _refuse_other_stacks_file(raw, stack, root)
    pending = _insert_servers(raw, existing) if existing else {}
    try:
        secret_keys = _secret_keys(raw, stack, root)
    except StackFileError as error:
        raise pulumi.RunError(str(error)) from error
    deployed = deployed_resources()
    if too_old := oldest_release.refusal(deployed):
        raise pulumi.RunError(too_old)
    parsed = parse(
        raw,
        stack,
        root,
        environ=os.environ,
        secret_keys=secret_keys,
        # UNSEEN_PASSWORD refuses `backup.passwordStored` in a new stack, which has no password to store yet.
        extra_checks=(UNSEEN_PASSWORD, *extra_checks),
        # The remaining arguments describe the deployed stack. A "member" is a Galera node.
        images=running.images(deployed),
        tls=default_tls.of_members(deployed),  # the members' TLS modes
        prometheus=running.prometheus_server(deployed),  # the name of its server
        records=records(deployed),  # each existing server's login, address and number
        unaware=datacenters.runs_unaware(deployed),  # whether no member has a datacenter's Galera segment
        fixed=sizing.runs_fixed(deployed),  # whether `database.autoSize` is off
        sizes=sizing.running_sizes(deployed),
        in_group=spread.deployed(deployed),
        bootstrapped=running.is_bootstrapped(deployed),
        ports=writers.deployed(deployed),
    )
    if isinstance(parsed, list):  # the problems, instead of `Settings`
        raise pulumi.RunError(report(stack, [problem for problem in parsed if not problem.is_warning]))
    for warning in parsed.warnings:
        pulumi.log.warn(str(warning))
    if parsed.note and pulumi.runtime.is_dry_run():  # The note names the newer defaults that do not apply.
        pulumi.log.info(parsed.note)
    # `server_id` is MariaDB's, for replication. `first_name` is the stack's name before any rename.
    server_id = binary_log.server_id(deployed, is_replica=parsed.database.replicate_from is not None)
    parsed = replace(parsed, deployed=deployed, is_state_read=True, renamed_from=first_name(deployed))
    return replace(parsed, pending=pending, server_id=server_id)


def _refuse_other_stacks_file(raw: dict[str, Any], stack: str, root: Path) -> None:
    """Refuse another stack's config file.

    Pulumi does not tell the program about `--config-file`, so the file is recognised by its content:
    `holds` tests whether a file has exactly these sections.
    """
    if raw and not any(holds(file, raw) for file in root.glob(f"Pulumi.{stack}.y*ml")):
        for other in (file for file in sorted(root.glob("Pulumi.*.y*ml")) if holds(file, raw)):
            message = f"{other.name} is not applied to stack {stack}; correct --stack or --config-file"
            raise pulumi.RunError(message)


def _insert_servers(raw: dict[str, Any], servers: Sequence[Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
    """Put the servers into `raw` without their outputs, which are returned by server name and key.

    A `host` that is an output gets a placeholder, so that the entry passes validation.
    """
    pending: dict[str, dict[str, Any]] = {}
    entries = []
    for server in servers:
        outputs = {key: value for key, value in server.items() if isinstance(value, pulumi.Output)}
        if refused := sorted(set(outputs) - set(_OUTPUT_KEYS)):
            message = f"{', '.join(refused)} cannot be an output; only {', '.join(_OUTPUT_KEYS)} can"
            raise pulumi.RunError(message)
        name = str(server.get("name", ""))
        placeholder = {"host": f"{name}.invalid"} if "host" in outputs else {}
        entries.append({key: value for key, value in server.items() if key not in outputs} | placeholder)
        if outputs:
            pending[name] = outputs
    raw["servers"] = {**(raw.get("servers") or {}), "existing": entries}
    return pending


def _read_all() -> dict[str, Any]:
    """Return each `galera-swarm:NAME` key of Pulumi's config, decrypted. `section` decodes its JSON text."""
    config = pulumi.Config(NAMESPACE)
    raw: dict[str, Any] = {}
    for full_key in sorted({*CONFIG.get(), *get_config_env()}):
        namespace, _, name = full_key.partition(":")
        if namespace != NAMESPACE:
            continue
        try:
            raw[name] = section(config.get(name) or "")
        except LimitError as error:
            message = f"{full_key} {error}"
            raise pulumi.RunError(message) from error
    return raw


def _secret_keys(raw: dict[str, Any], stack: str, root: Path) -> set[str]:
    """Return the keys that are encrypted in the stack file.

    Pulumi reports only which sections contain a secret, so the keys are read from the file. A section
    that the file does not account for (configuration from elsewhere) counts as encrypted entirely.
    """
    in_file = encrypted_keys(root / f"Pulumi.{stack}.yaml")
    found: set[str] = set()
    for name in raw:
        if is_config_secret(f"{NAMESPACE}:{name}"):
            found |= {key for key in in_file if key.split(".")[0] == name} or {name}
    return found
