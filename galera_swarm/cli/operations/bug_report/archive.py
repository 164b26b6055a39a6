"""Implements `galera-swarm report`: a tar archive with a stack's config, status and logs, without secrets."""

import io
import json
import os
import platform
import subprocess
import sys
import tarfile
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from importlib import metadata
from pathlib import Path
from typing import Any, cast

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.pulumi import pulumi
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.bug_report.redaction import Redactor, masked_config, secrets_of_state
from galera_swarm.cli.operations.bug_report.server_facts import CUT_OFF, server_files
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings.stack_file import encrypted_keys
from galera_swarm.workstation.checkout import IS_OWN_PROGRAM, LOGS, ROOT, SOURCE, stack_config
from galera_swarm.workstation.errors import PartlyDoneError
from galera_swarm.workstation.progress import print_message, step

_STATUS_SECONDS = 180
_SECRET_VARIABLES = ("SL_API_KEY", "SL_USERNAME", "PULUMI_CONFIG_PASSPHRASE", "PULUMI_ACCESS_TOKEN")


def write_report(stack: DeployedStack, file: Path | None, *, lines: int) -> None:
    """Write the report.

    Raises OperationError, or ToolError if the secrets cannot be read and so could not be removed.
    """
    name = (
        f"galera-swarm-report-{stack.name.replace('/', '-')}-{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}"
    )
    file = file or Path(f"{name}.tar.gz")
    if file.exists() or not file.parent.is_dir():
        why = "exists already" if file.exists() else "is in a directory that does not exist"
        message = f"{file} {why}; choose another name with --file"
        raise OperationError(message)
    with step("Reading the configuration and the state"):
        config, secrets = masked_config(stack.config(), encrypted_keys(stack_config(stack.name)))
        resources = stack.resources(show_secrets=True)
        secrets |= secrets_of_state(resources, config) | {
            os.environ.get(variable, "") for variable in _SECRET_VARIABLES
        }
        outputs = stack.all_outputs()
    files: dict[str, Any] = {
        "versions.txt": _versions(stack),
        "config.json": config,
        "outputs.json": outputs,
        "resources.json": [
            {key: resource[key] for key in ("urn", "modified", "delete") if key in resource}
            for resource in resources
        ],
        **_failed_runs(stack.name),
    }
    servers = list(hosts(cast("Outputs", outputs)).values()) if "access" in outputs else []
    with step(f"Collecting the status and the logs of {len(servers)} servers"), ThreadPoolExecutor(8) as pool:
        status = pool.submit(_status, stack)
        for of_server in pool.map(lambda host: server_files(host, lines), servers):
            files |= of_server
        files["status.txt"] = status.result()
    write_archive(file, name, files, Redactor(secrets))
    print_message(f"{file.resolve()}: {len(files)} files, {file.stat().st_size / 1024:.0f} KiB")
    print_message(
        "Secrets are removed, but addresses, names and logged statements are not: read it before sharing."
    )
    if missing := _missing(files):
        done = f"{file} is written"
        raise PartlyDoneError(done, missing)


def _missing(files: Mapping[str, Any]) -> list[str]:
    unreachable = [path.split("/")[1] for path in files if path.endswith("/unreachable.txt")]
    cut_off = [path for path, text in files.items() if isinstance(text, str) and CUT_OFF in text]
    return [
        *(f"{server} is unreachable; the report lacks some or all of its logs" for server in unreachable),
        *(f"{path} is incomplete, because a command did not end in time" for path in cut_off),
    ]


def write_archive(file: Path, directory: str, files: Mapping[str, Any], redactor: Redactor) -> None:
    """Write an archive that only its owner can read. Non-text becomes JSON. Raises OperationError."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        for path, content in sorted(files.items()):
            clean = redactor.data(content)
            text = clean if isinstance(clean, str) else json.dumps(clean, indent=2) + "\n"
            data = text.encode(errors="replace")
            entry = tarfile.TarInfo(f"{directory}/{path}")
            entry.size, entry.mtime = len(data), int(time.time())
            archive.addfile(entry, io.BytesIO(data))
    try:
        file.touch(mode=0o600, exist_ok=False)
        file.write_bytes(packed.getvalue())
    except OSError as exc:
        message = f"{file} cannot be written ({exc.strerror}); choose another place with --file"
        raise OperationError(message) from exc


def _versions(stack: DeployedStack) -> str:
    packages = sorted(f"{package.name} {package.version}" for package in metadata.distributions())
    lines = [
        f"galera-swarm {_own_version()}",
        f"Pulumi {pulumi(stack.environment, 'version').strip()}",
        f"Python {platform.python_version()} on {platform.platform()}",
    ]
    return "\n".join([*lines, "", *packages, ""])


def _own_version() -> str:
    """Return the version of an installed package, a thin project, a copied one, or a clone."""
    if IS_OWN_PROGRAM:
        return metadata.version("galera-swarm")
    if (pin := SOURCE / ".pin").exists():
        return pin.read_text().strip()
    if (record := ROOT / ".galera-swarm" / "record.json").exists():
        return str(json.loads(record.read_text())["version"])
    lines = (SOURCE / "pyproject.toml").read_text().splitlines()
    return next((line.split('"')[1] for line in lines if line.startswith("version = ")), "unknown")


def _failed_runs(stack: str) -> dict[str, str]:
    """Return the messages of the last failed run of each kind (operations/deploy/display.py)."""
    logs = {
        verb: LOGS / f"{verb}-{stack.replace('/', '-')}.log"
        for verb in ("up", "preview", "refresh", "destroy")
    }
    return {
        f"failed-{verb}.log": log.read_text("utf-8", "replace") for verb, log in logs.items() if log.exists()
    }


def _status(stack: DeployedStack) -> str:
    """Return the output of `status`, run as a separate process so that a crash ends up in the report."""
    try:
        return subprocess.run(
            [sys.executable, str(SOURCE / "tools" / "cli"), "status", "--stack", stack.name],
            cwd=ROOT,
            env=dict(stack.environment),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            errors="replace",
            timeout=_STATUS_SECONDS,
            check=False,
        ).stdout
    except subprocess.TimeoutExpired:
        return CUT_OFF
