"""Implements `galera-swarm down`, which destroys a stack.

The sandbox is the local imitation of SoftLayer, and `stack.local` means that the stack runs there. It is
removed with its last stack. Existing servers are the user's own machines, which are only cleaned up.
"""

import shutil
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.client.state_file import state_directory
from galera_swarm.cli.operations.deploy import swarm_runs
from galera_swarm.cli.operations.deploy.docker_objects import NO_SUCH_OBJECT
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.recovery import stacks_with_resources
from galera_swarm.cli.operations.deploy.sandbox import has_plain_servers, sandbox
from galera_swarm.cli.operations.deploy.stack_config import DIRECTORY
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.guests.left import WHAT_TO_DO, left
from galera_swarm.cli.operations.lifecycle import kept_data, protection
from galera_swarm.cli.operations.lifecycle.exclusive import changing
from galera_swarm.cli.operations.lifecycle.other_services import name_other_services
from galera_swarm.cli.operations.lifecycle.teardown import remove_services_at_once
from galera_swarm.workstation.checkout import IS_OWN_PROGRAM, ROOT, stack_config
from galera_swarm.workstation.environment import checkout_backend, is_local
from galera_swarm.workstation.errors import PartlyDoneError, ToolError
from galera_swarm.workstation.progress import print_message

#: The Docker provider's error when a container needs its whole grace period. The service is gone by then.
_SLOW_CONTAINER = "error on wait for container"
#: Resource types that are slow to read and delete nothing, so a destroy needs no refresh of them.
CHECKS = ("galera:SyncedMember", "swarm:RunningService", "load-balancer:ServingBalancer")

#: The resources of a Pulumi state, as in `pulumi stack export`.
Resources = Sequence[Mapping[str, Any]]


def take_down(
    name: str,
    *,
    confirm: Callable[[], None],
    force: bool,
    kept: bool,
    verbose: bool,
    delete_data: bool = False,
) -> None:
    """Destroy the stack, then the sandbox if no other stack uses it. Raises ToolError.

    confirm: called after all checks have passed; raises ToolError to cancel.
    force: abandon a sandbox stack's state without destroying its resources.
    kept: the user has stored the backups' password elsewhere.
    delete_data: also delete the volumes and the backup repository on existing servers.
    """
    stack, volumes, missing = EngineStack.open(name), list[str](), list[str]()
    if not _is_known(stack):
        print_message(f"stack {name} was not up")
    elif stack.local and force:
        stack.recover()
        if not kept:
            _refuse_to_forget(name, stack.resources())
        _remove(stack, "--force")
        print_message(f"stack {name} is abandoned")
    else:
        with changing(stack, "down") as announce, tempfile.NamedTemporaryFile("r") as left_behind:
            resources = stack.resources()
            if not kept:
                _refuse_to_forget(name, resources)
            volumes = kept_data.volumes_of(resources)
            stack.environment[kept_data.DELETE_VOLUMES] = " ".join(volumes if delete_data else ())
            repository = kept_data.repository_of(resources) if delete_data else ""
            stack.environment[kept_data.DELETE_REPOSITORY] = repository
            # The provider of existing servers lists in this file what it could not clean up.
            stack.environment[kept_data.LEFT_BEHIND] = left_behind.name
            keeps_data = bool(volumes) and not delete_data
            if keeps_data and IS_OWN_PROGRAM:
                refuse_other_providers(name, resources)
            _destroy(stack, resources, confirm, announce, keeps_data=keeps_data, verbose=verbose)
            missing += sorted(set(left_behind.read().splitlines()))
            print_message(f"stack {name} is destroyed")
            if volumes and not delete_data:
                print_message(f"its data stays on the servers, in the Docker volumes {', '.join(volumes)}")
    if delete_data and not volumes and stack.has_existing_servers:
        missing.append("no volume was deleted: the state names none; use `docker volume rm` on the servers")
    if stack.local and (ROOT / ".sandbox").exists():
        _release_sandbox(name, force=force)
    if missing:
        done = f"stack {name} is down"
        raise PartlyDoneError(done, missing)


def _release_sandbox(name: str, *, force: bool) -> None:
    directory = state_directory(checkout_backend())
    deployed = [other for other in (stacks_with_resources(directory) if directory else []) if other != name]
    if others := [other for other in deployed if is_local(other)]:
        left = ", and still holds the abandoned servers" if force else ""
        print_message(f"the sandbox stays up for {', '.join(others)}{left}")
        print_message(f"it is removed with the last stack: galera-swarm down --stack {others[0]}")
    elif unknown := [other for other in deployed if not stack_config(other).exists()]:
        # Only its stack file says where a stack runs. It may be on another branch, or in `--config-file`.
        print_message(
            f"the sandbox stays up, since no stack file says whether {', '.join(unknown)} runs there"
        )
        print_message("to delete it with all its servers: galera-swarm sandbox down")
    elif has_plain_servers():
        print_message(
            "the sandbox stays up for its plain servers; to delete them too: galera-swarm sandbox down"
        )
    else:
        sandbox("down")


def _is_known(stack: EngineStack) -> bool:
    """Return whether the backend knows the stack.

    An unknown stack outside the sandbox raises ToolError, because its servers may still be running.
    """
    is_known = shutil.which("pulumi", path=stack.environment["PATH"]) is not None and stack.exists()
    if not stack.local and not is_known:
        backend = stack.environment.get("PULUMI_BACKEND_URL") or "the backend you are logged in to"
        message = (
            f"{backend} knows no stack {stack.name}; if it was created with another login or in another"
            f" project, its servers are up{'' if stack.has_existing_servers else ' and billed'}"
        )
        raise ToolError(
            message,
            f"pulumi login to where it was created, or galera-swarm recover-state --stack {stack.name}",
        )
    return is_known


def _refuse_to_forget(name: str, resources: Resources) -> None:
    """Refuse if backups in a bucket would outlive the only copy of their generated password."""
    root = next((resource for resource in resources if resource.get("type") == "pulumi:pulumi:Stack"), {})
    backup = (root.get("outputs") or {}).get("backup") or {}
    if backup.get("kind") != "s3" or not backup.get("ownPassword", True):  # missing in older stacks
        return
    if backup.get("passwordStored"):
        return
    message = (
        f"the backups in the bucket {backup['place']} stay, but the only password that decrypts them would be"
        " destroyed with the stack; nothing was changed"
    )
    shown = f"galera-swarm output backupPassword --show-secrets --stack {name}"
    raise ToolError(message, f"{shown}, and store it; then galera-swarm down --kept --stack {name}")


def refuse_other_providers(name: str, resources: Resources) -> None:
    """Refuse if the state has resources of other providers.

    `down` cannot keep the data if the user's program also created the servers or their disks.
    """
    packages = {resource["type"].partition(":")[0] for resource in resources if resource.get("custom")}
    if others := sorted(packages - {"pulumi", "pulumi-python", "docker", "command"}):
        message = (
            f"stack {name} also has resources of {', '.join(others)}, which may be the servers with its data;"
            " nothing was changed"
        )
        remedy = (
            f"review them with `pulumi destroy --stack {name}`, or add --delete-data to delete everything"
        )
        raise ToolError(message, remedy)


def _destroy(
    stack: EngineStack,
    resources: Resources,
    confirm: Callable[[], None],
    announce: Callable[[], None],
    *,
    keeps_data: bool,
    verbose: bool,
) -> None:
    """Check that the stack may be destroyed, get the user's confirmation, and run Pulumi.

    announce: marks other workstations' states as outdated; must be called before the first change.
    """
    if protected := [resource["urn"] for resource in resources if resource.get("protect")]:
        config = DeployedStack(stack.name, stack.environment).config(stack.config_options())
        protection.refuse_deletion(stack.name, protected, config.get("servers", {}))
    if resources:
        if stack.local:
            # The servers must run to leave the swarm gracefully, and after a reboot they do not.
            sandbox("up")
        with _offering_to_abandon(stack):
            swarm_runs.await_leader(resources)
        name_other_services(stack.name, resources)
        if keeps_data and not kept_data.can_start_again(resources):
            print_message(
                "warning: a server was removed, so a later `up` may be unable to start from the kept data;"
                " make a dump or a backup first (docs/how-to/existing-servers.md)"
            )
        confirm()
        announce()
        if protected:
            stack.ask("state", "unprotect", "--all", "--yes", "--stack", stack.name)
        if keeps_data:
            kept_data.keep_passwords(stack)
        print_message(f"Destroying stack {stack.name}")
        with _offering_to_abandon(stack):
            had_its_services = remove_services_at_once(stack, resources)
            _refresh_and_destroy(stack, resources, verbose=verbose, skips_refresh=had_its_services)
    if stack.local and stack.in_checkout:
        _remove(stack)
    elif not stack.local and not stack.has_existing_servers:
        _refuse_leftovers(stack)


@contextmanager
def _offering_to_abandon(stack: EngineStack) -> Iterator[None]:
    """For a sandbox stack, replace the remedy of a ToolError with the advice to use `down --force`."""
    try:
        yield
    except ToolError as exc:
        if not stack.local:
            raise
        remedy = f"run down again, or abandon the stack: galera-swarm down --force --stack {stack.name}"
        raise ToolError(exc.problem, remedy) from exc


def _refuse_leftovers(stack: EngineStack) -> None:
    """Raise ToolError if the cloud account still has servers of the stack, or cannot be checked."""
    message = f"the state of stack {stack.name} is empty, but some of its servers may still exist:"
    try:
        found = left(stack.name, stack.config_options(), stack.environment)
    except (OperationError, ToolError) as exc:
        found = [str(exc)]
    if found:
        raise ToolError("\n  ".join([message, *found]) + WHAT_TO_DO)


def _refresh_and_destroy(
    stack: EngineStack, resources: Resources, *, verbose: bool, skips_refresh: bool = False, retries: int = 2
) -> None:
    """Run `pulumi destroy`. Only known errors are retried, since Ctrl-C also ends it with an error."""
    try:
        if not skips_refresh:
            swarm_runs.refresh(stack, *(f"--exclude=**/{check}::*" for check in CHECKS), verbose=verbose)
        stack.change("destroy", verbose=verbose)
    except ToolError as exc:
        if retries and _SLOW_CONTAINER in exc.problem:
            print_message("a container was slow to stop; continuing")
        elif skips_refresh and NO_SUCH_OBJECT.search(exc.problem):
            print_message("a Docker object was already gone; continuing")
        elif not (retries and swarm_runs.await_leader(resources)):
            raise
        _refresh_and_destroy(stack, resources, verbose=verbose, retries=retries - 1)


def _remove(stack: EngineStack, *words: str) -> None:
    """Remove a sandbox stack from the backend, but keep its stack file."""
    stack.ask("stack", "rm", stack.name, "--yes", "--preserve-config", *words)
    (DIRECTORY / f"Pulumi.{stack.name}.yaml").unlink(missing_ok=True)
