"""Validates a stack file without Pulumi and prints its problems, for commands such as `check`.

`state` is the output of `pulumi stack export`, if the stack is deployed. Unset keys then keep their deployed
values; `parse` describes the arguments that carry them.
"""

import json
import os
import sys
from pathlib import Path
from typing import IO

from galera_swarm.settings import (
    datacenters,
    default_tls,
    existing,
    running,
    sizing,
    spread,
    stack_file,
    writers,
)
from galera_swarm.settings.backup_scope import outside_backups
from galera_swarm.settings.model import Settings
from galera_swarm.settings.parse import parse
from galera_swarm.settings.problems import report


def validate(stack: str, root: Path, state: IO[str] | None, *, recorded_servers: bool = False) -> int:
    """Print the verdict; returns 0 when the configuration is valid, otherwise 1."""
    settings = checked(stack, root, state, recorded_servers=recorded_servers)
    if settings is None:
        return 1
    if settings.note:
        print(settings.note)
    if outside := outside_backups(settings.config):
        print(outside, file=sys.stderr)
    print(f"The configuration of stack {stack} is valid.")
    return 0


def checked(
    stack: str, root: Path, state: IO[str] | None, *, recorded_servers: bool = False
) -> Settings | None:
    """Return the stack's settings; None when there are problems, all of which have been shown.

    recorded_servers: the program passes the servers to `load`, so they are taken from the state.
    """
    path = root / f"Pulumi.{stack}.yaml"
    try:
        raw = stack_file.read(path)
    except stack_file.StackFileError as error:
        print(error, file=sys.stderr)
        return None
    keys = stack_file.encrypted_keys(path)
    try:
        deployed = running.resources_of_state(json.load(state)) if state else None
    except json.JSONDecodeError as error:
        print(f"the stack's state is not a Pulumi state export: {error}", file=sys.stderr)
        return None
    if recorded_servers and isinstance(servers := raw.get("servers") or {}, dict):
        entries = [existing.entry_of(*record) for record in existing.records(deployed or ()).items()]
        if not entries:
            advice = "if your program lists them, `galera-swarm preview` checks everything"
            print(f"Neither {path.name} nor the state has servers or a cloud; {advice}.", file=sys.stderr)
            return None
        raw["servers"] = {**servers, "existing": entries}
    outcome = parse(
        raw,
        stack,
        root,
        environ=os.environ,
        secret_keys=keys,
        images=None if deployed is None else running.images(deployed),
        tls=default_tls.of_members(deployed or ()),
        prometheus=running.prometheus_server(deployed or ()),
        records=existing.records(deployed or ()),
        unaware=datacenters.runs_unaware(deployed or ()),
        fixed=sizing.runs_fixed(deployed or ()),
        sizes=sizing.running_sizes(deployed or ()),
        in_group=spread.deployed(deployed or ()),
        bootstrapped=running.is_bootstrapped(deployed or ()),
        ports=writers.deployed(deployed or ()),
    )
    problems = outcome if isinstance(outcome, list) else list(outcome.warnings)
    for problem in problems:
        if problem.is_warning:
            print(f"warning: {problem}", file=sys.stderr)
    if isinstance(outcome, list):
        errors = [problem for problem in outcome if not problem.is_warning]
        print(report(stack, errors), file=sys.stderr)
        return None
    return outcome
