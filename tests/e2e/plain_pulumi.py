"""Runs plain Pulumi on stacks of one server, in this checkout."""

import json
import shutil
import subprocess
from pathlib import Path
from typing import Any

from galera_swarm.workstation.environment import for_the_engine, stack_environment
from tests.e2e.ledger import ask, endpoints_of
from tests.e2e.stack import ROOT, Stack, dev_config

NOW = ("--yes", "--skip-preview", "--suppress-outputs")


def environment() -> dict[str, str]:
    return for_the_engine(stack_environment("dev")) | {"GALERA_SWARM_BACKEND": "file"}


def run(*command: str, fails: bool | None = False, **variables: str) -> str:
    done = subprocess.run(
        command,
        cwd=ROOT,
        env=environment() | variables,
        input="",
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    assert fails in (None, done.returncode != 0), done.stdout
    return done.stdout


def pulumi(stack: str, *words: str, **options: Any) -> str:
    return run("pulumi", *words, "--stack", stack, **options)


def configure(stack: str, key: str, value: str, *options: str) -> None:
    pulumi(stack, "config", "set", "--path", key, value, *options)


def file_of(stack: str) -> Path:
    return ROOT / f"Pulumi.{stack}.yaml"


def state(stack: str) -> Any:
    return json.loads(pulumi(stack, "stack", "export"))["deployment"]


def objects(stack: str) -> set[tuple[str, str]]:
    """Return the state's resources, except Pulumi's built-in provider, which any run may add or drop."""
    return {
        (resource["urn"], resource.get("id"))
        for resource in state(stack).get("resources") or ()
        if resource["type"] != "pulumi:providers:pulumi"
    }


def sql(stack: str, statement: str) -> Any:
    outputs = json.loads(pulumi(stack, "stack", "output", "--json", "--show-secrets"))
    return ask(endpoints_of(outputs)[0], outputs["databaseRootPassword"], statement)


def has_user(stack: str) -> bool:
    return bool(sql(stack, "SELECT 1 FROM mysql.user WHERE user = 'demo'"))


def deploy_one_server(stack: str, hostname_prefix: str) -> None:
    config = dev_config()
    config["servers"] |= {"count": 1, "hostnamePrefix": hostname_prefix}
    Stack(stack, file_of(stack), config).set("servers.protect", False)
    pulumi(stack, "stack", "init", "--no-select")
    pulumi(stack, "up", *NOW)


def remove(*stacks: str) -> None:
    """Destroy whichever of the stacks exist, and delete their files."""
    for stack in (stack for stack in stacks if file_of(stack).exists()):
        pulumi(stack, "state", "unprotect", "--all", "--yes", fails=None)
        pulumi(stack, "destroy", *NOW, fails=None)
        pulumi(stack, "stack", "rm", "--yes", "--force", fails=None)
    for stack in stacks:
        file_of(stack).unlink(missing_ok=True)
        (ROOT / ".pulumi-state" / "config" / file_of(stack).name).unlink(missing_ok=True)
        shutil.rmtree(ROOT / ".secrets" / stack, ignore_errors=True)
