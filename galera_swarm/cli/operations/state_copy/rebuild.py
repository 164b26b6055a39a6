"""Lets `recover-state` restore a project from a `Bundle`, the servers' copy of its state and stack file.

Whatever is replaced is kept in `.pulumi-state/replaced/`.
"""

import json
import time
from pathlib import Path

from galera_swarm.cli.client.pulumi import pulumi
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.lineage import LocalState, local_state
from galera_swarm.cli.operations.deploy.stack_config import (
    DIRECTORY,
    encryption_of,
    save,
    text_of,
    with_encryption_of,
)
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.state_copy.bundle import API_KEY, NO_API_KEY, Bundle
from galera_swarm.cli.operations.state_copy.personal_key import with_key
from galera_swarm.cli.operations.state_copy.store import generated_key
from galera_swarm.workstation.checkout import ROOT, STATE, stack_config
from galera_swarm.workstation.environment import passphrase_of, stack_passphrase_file


def restore_secrets(stack: EngineStack, bundle: Bundle) -> None:
    """Restore the passphrase, and the stack's own SSH key."""
    if bundle.passphrase and bundle.passphrase != passphrase_of(stack.environment):
        _put(stack_passphrase_file(stack.name), bundle.passphrase)
        if bundle.passphrase != passphrase_of(EngineStack.open(stack.name).environment):
            message = "the state has another passphrase: unset PULUMI_CONFIG_PASSPHRASE(_FILE), and try again"
            raise OperationError(message)
    key = generated_key(LocalState(stack.name, bundle.state["deployment"], stack.environment))
    # During `rotate-key` the file is ahead of the state.
    if key and bundle.ssh_key and not key.with_name(f"{key.name}.previous").exists():
        if not key.resolve().is_relative_to(ROOT) and key.exists() and key.read_text() != bundle.ssh_key:
            message = f"{key} is outside the project, and is not the stack's SSH key; move it away first"
            raise OperationError(message)
        _put(key, bundle.ssh_key)


def rebuild(name: str, bundle: Bundle) -> None:
    """Restore the stack file and the state. It can be repeated. Raises OperationError or ToolError."""
    state = with_key(
        json.dumps(bundle.state), generated_key(LocalState(name, bundle.state["deployment"], {}))
    )
    restore_stack_file(EngineStack.open(name), bundle)
    stack = EngineStack.open(name)  # with the stack file, the backend may be another
    if stack.in_checkout:
        _put(DIRECTORY / f"Pulumi.{name}.yaml", bundle.encryption, keep=False)
    if stack.exists():
        stack.recover()
        _keep(f"{name}.json", stack.ask("stack", "export", "--stack", name))
    else:
        stack.create()
    pulumi(stack.environment, "stack", "import", "--stack", name, stdin=state)
    # Both fail if a secret cannot be decrypted.
    stack.ask("stack", "output", "--show-secrets", "--stack", name)
    stack.ask("config", "--show-secrets", "--stack", name, *stack.config_options())
    if local_state(stack).fingerprint != bundle.version.fingerprint:
        message = "the imported state differs from its copy; please report this"
        raise OperationError(message)


def restore_stack_file(stack: EngineStack, bundle: Bundle) -> None:
    """Restore the deployed stack file, since with an older one the next `up` would undo others' changes."""
    file, (own, deployed) = stack_config(stack.name), _stack_files(stack, bundle)
    if own == deployed:
        return
    if own:
        print(f"{file.name} differed from the deployed file; yours is now {_keep(file.name, own)}")
    file.touch()
    save(stack.name, deployed)


def has_deployed_file(stack: EngineStack, bundle: Bundle) -> bool:
    """Return whether the project's stack file is that of the copy."""
    own, deployed = _stack_files(stack, bundle)
    return own == deployed


def _stack_files(stack: EngineStack, bundle: Bundle) -> tuple[str, str]:
    """Return the project's stack file, and that of the copy with the project's API key."""
    file, deployed = stack_config(stack.name), bundle.stack_file
    own = text_of(file) if file.exists() else ""
    if not stack.in_checkout:
        deployed = with_encryption_of(bundle.encryption, deployed)
    if (api_key := API_KEY.search(own)) and encryption_of(own) == encryption_of(deployed):
        deployed = deployed.replace(f"apiKey:{NO_API_KEY}", f"apiKey:{api_key[0]}")
        deployed = deployed.replace(f'apiKey":{NO_API_KEY}', f'apiKey":{api_key[0]}')
    return own, deployed


def _put(file: Path, text: str, *, keep: bool = True) -> None:
    if keep and file.exists() and (before := file.read_text("utf-8")) != text:
        print(f"the former {file.name} is now {_keep(file.name, before)}")
    for directory in reversed(file.parents):
        directory.mkdir(mode=0o700, exist_ok=True)
    unfinished = file.with_name(f"{file.name}.recovered")
    unfinished.touch(mode=0o600)
    unfinished.write_text(text, "utf-8")
    unfinished.replace(file)


def _keep(name: str, text: str) -> Path:
    """Save a text that is about to be replaced, and return its path."""
    file = STATE / "replaced" / f"{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}-{name}"
    _put(file, text, keep=False)
    return file.relative_to(ROOT)
