"""Reads the stack configuration inside a Pulumi program.

Some unset keys keep the value that the stack was deployed with, which is read from its state.
"""

import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import pulumi
from pulumi.runtime.config import CONFIG, get_config_env, is_config_secret

from settings import binary_log, datacenters, default_tls, failure_detection, running, site_privileges, sizing
from settings.checks import Check
from settings.checks.backup import UNSEEN_PASSWORD
from settings.deployed import deployed_resources, first_name
from settings.existing import records
from settings.model import Settings
from settings.parse import parse
from settings.pin import refuse_outdated
from settings.problems import NAMESPACE, report
from settings.renamed import renamed_keyword
from settings.stack_file import StackFileError, encrypted_keys, holds, section

#: The keys of an existing server that may be outputs of other resources.
_MAY_BE_PENDING = ("host", "privateIp", "hostKey")


@renamed_keyword("further", "extra_checks")
def load(
    stack: str, *, root: Path, extra_checks: Sequence[Check] = (), existing: Sequence[Mapping[str, Any]] = ()
) -> Settings:
    """Return the validated configuration of the stack that Pulumi is running. See `parse` for `extra_checks`.

    `existing` takes the place of `servers.existing`, with the same keys. `host`, `privateIp` and `hostKey`
    may be outputs of other resources.

    Raises `pulumi.RunError` with one message that lists every problem; nothing has been touched by then.
    Secrets are `pydantic.SecretStr` in the result: wrap their values with `pulumi.Output.secret` where they
    enter a resource.
    """
    refuse_outdated(root)
    raw = _read_all()
    _refuse_another_file(raw, stack, root)
    pending = _add_existing(raw, existing) if existing else {}
    try:
        secret_keys = _secret_keys(raw, stack, root)
    except StackFileError as error:
        raise pulumi.RunError(str(error)) from error
    deployed = deployed_resources()
    outcome = parse(
        raw,
        stack,
        root,
        environ=os.environ,
        secret_keys=secret_keys,
        extra_checks=(UNSEEN_PASSWORD, *extra_checks),
        images=running.images(deployed),
        tls=default_tls.of_members(deployed),
        prometheus=running.prometheus_server(deployed),
        records=records(deployed),
        unaware=datacenters.runs_unaware(deployed),
        privileges=site_privileges.deployed(deployed),
        fixed=sizing.runs_fixed(deployed),
        fast=failure_detection.runs_fast(deployed),
    )
    if isinstance(outcome, list):
        raise pulumi.RunError(report(stack, [problem for problem in outcome if problem.severity == "error"]))
    for warning in outcome.warnings:
        pulumi.log.warn(str(warning))
    if outcome.note and pulumi.runtime.is_dry_run():
        pulumi.log.info(outcome.note)
    server_id = binary_log.server_id(deployed, is_replica=outcome.database.replicate_from is not None)
    outcome = replace(outcome, deployed=deployed, is_state_read=True, renamed_from=first_name(deployed))
    return replace(outcome, pending=pending, server_id=server_id)


def _refuse_another_file(raw: dict[str, Any], stack: str, root: Path) -> None:
    """Refuse another stack's config file.

    Pulumi does not tell the program about `--config-file`, so the file is recognised by its content.
    """
    if raw and not any(holds(file, raw) for file in root.glob(f"Pulumi.{stack}.y*ml")):
        for other in (file for file in sorted(root.glob("Pulumi.*.y*ml")) if holds(file, raw)):
            message = f"{other.name} is not applied to stack {stack}; correct --stack or --config-file"
            raise pulumi.RunError(message)


def _add_existing(raw: dict[str, Any], servers: Sequence[Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
    """Put the servers into `raw` without their outputs, which are returned by server name and key."""
    pending: dict[str, dict[str, Any]] = {}
    plain = []
    for server in servers:
        outputs = {key: value for key, value in server.items() if isinstance(value, pulumi.Output)}
        if wrong := sorted(set(outputs) - set(_MAY_BE_PENDING)):
            message = f"{', '.join(wrong)} cannot be an output; only {', '.join(_MAY_BE_PENDING)} can"
            raise pulumi.RunError(message)
        name = str(server.get("name", ""))
        placeholder = {"host": f"{name}.invalid"} if "host" in outputs else {}
        plain.append({key: value for key, value in server.items() if key not in outputs} | placeholder)
        if outputs:
            pending[name] = outputs
    raw["servers"] = {**(raw.get("servers") or {}), "existing": plain}
    return pending


def _read_all() -> dict[str, Any]:
    """Return every key of the namespace, decrypted: structured values reach the program as JSON text."""
    bag = pulumi.Config(NAMESPACE)
    raw: dict[str, Any] = {}
    for full_key in sorted({*CONFIG.get(), *get_config_env()}):
        namespace, _, name = full_key.partition(":")
        if namespace != NAMESPACE:
            continue
        raw[name] = section(bag.get(name) or "")
    return raw


def _secret_keys(raw: dict[str, Any], stack: str, root: Path) -> set[str]:
    """Return the keys that are encrypted in the stack file.

    The engine reports only which sections contain a secret, so the keys are read from the file. A section
    that the file does not account for (configuration from elsewhere) counts as encrypted entirely.
    """
    in_file = encrypted_keys(root / f"Pulumi.{stack}.yaml")
    found: set[str] = set()
    for name in raw:
        if is_config_secret(f"{NAMESPACE}:{name}"):
            found |= {key for key in in_file if key.split(".")[0] == name} or {name}
    return found
