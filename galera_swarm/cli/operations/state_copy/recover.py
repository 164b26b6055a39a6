"""`recover-state`: finds the newest copy, and rebuilds the local state from it.

Each `up` stores a copy of Pulumi's state, the stack file and their secrets (a bundle) on the servers. A
"plain" run is one of Pulumi without `galera-swarm`: it marks that copy as outdated, but stores no new one.
"""

import base64
import hashlib
import os
import sys
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path

from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.lineage import LocalState, Version, local_state, newest, other_keys
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.state_copy.bundle import Bundle, read_bundle, read_version, unseal
from galera_swarm.cli.operations.state_copy.first_contact import candidates
from galera_swarm.cli.operations.state_copy.reach import enter, enter_all
from galera_swarm.cli.operations.state_copy.rebuild import (
    has_deployed_file,
    rebuild,
    restore_secrets,
    restore_stack_file,
)
from galera_swarm.cli.operations.state_copy.store import generated_key
from galera_swarm.workstation.checkout import PROJECT, ROOT
from galera_swarm.workstation.environment import passphrase_of
from galera_swarm.workstation.errors import PartlyDoneError, ToolError
from providers.lock.server_lock import ServerLock
from providers.lock.servers import servers_of
from providers.ssh import SshError, presented_host_key


@dataclass(frozen=True)
class Found:
    """A copy, and where it is from. latest: the newest version, which may announce a run after it.

    doubts: a sentence for each server that could not be asked for a newer copy.
    """

    bundle: Bundle
    latest: Version
    source: str
    doubts: tuple[str, ...] = ()


def recover_state(name: str, *, server: str, file: Path | None, confirm: Callable[[str], bool]) -> None:
    """Recover from `file` or the servers. On OperationError or ToolError, an existing state is unchanged.

    Raises PartlyDoneError after it has used a copy that may be outdated.
    """
    stack = EngineStack.open(name)
    if file:
        _apply(stack, _from_file(stack, file), confirm)
        return
    with ExitStack() as sessions:
        first = _from_any_server(name, server, sessions)
        servers = servers_of(first.bundle.state["deployment"])
        with ServerLock(name, "recover-state", servers, other_keys(name), ROOT):
            _apply(stack, _newest(first, sessions), confirm)


def _from_file(stack: EngineStack, file: Path) -> Found:
    passphrases = map(passphrase_of, (stack.environment, os.environ))  # in the project, Pulumi gets only ours
    try:
        bundle = _ours(unseal(file.read_bytes(), passphrases), stack.name)
    except (OSError, OperationError) as exc:
        message = f"{file} cannot be used: {exc.strerror if isinstance(exc, OSError) else exc}"
        raise OperationError(message) from exc
    return Found(bundle, bundle.version, str(file))


def _from_any_server(name: str, server: str, sessions: ExitStack) -> Found:
    reasons = []
    for login, private_key in candidates(name, server):
        try:
            session = enter(login, other_keys(name), sessions, private_key)
            bundle, host_key = _ours(read_bundle(session), name), presented_host_key(session)
            latest = newest([bundle.version, read_version(session)]) or bundle.version
        except (SshError, OperationError) as exc:
            reasons.append(f"\n  {login}: {exc}")
            continue
        digest = base64.b64encode(hashlib.sha256(base64.b64decode(host_key.split()[1])).digest()).decode()
        return Found(bundle, latest, f"{login} (host key SHA256:{digest.rstrip('=')})")
    message = (
        f"no copy of the state of stack {name} was found{''.join(reasons) or ': no server of it is known'}"
    )
    raise ToolError(message, f"galera-swarm recover-state --stack {name} --server USER@HOST")


def _newest(first: Found, sessions: ExitStack) -> Found:
    """Return the newest copy of the state.

    The first server may have been down during the last runs, so every server that its copy lists is queried.
    """
    name, best, latest = first.bundle.stack, first, first.latest
    servers = servers_of(first.bundle.state["deployment"])
    opened, failures = enter_all(servers, other_keys(name), sessions, first.bundle.ssh_key)
    for server, session in opened.items():
        try:
            version = read_version(session)
            latest = newest([latest, version]) or latest
            if version and version.order > best.bundle.version.order:
                bundle = _ours(read_bundle(session), name)
                if bundle.version.order > best.bundle.version.order:
                    best = Found(bundle, version, f"{server}, through {first.source}")
        except (SshError, OperationError) as exc:
            failures[server] = str(exc)
    doubts = tuple(f"{server} may have a newer copy: {reason}" for server, reason in failures.items())
    if (best.bundle.version.born, best.bundle.version.at) < (latest.born, latest.copied):
        message = f"the newest copy, by {latest}, cannot be read, and the others are outdated"
        raise ToolError("\n  ".join([message, *doubts]), "run `galera-swarm up` there, which stores it again")
    return Found(best.bundle, latest, best.source, doubts)


def _ours(bundle: Bundle, name: str) -> Bundle:
    if (bundle.project, bundle.stack) != (PROJECT, name.rpartition("/")[2]):
        message = (
            f"its copy is of stack {bundle.stack} in project {bundle.project} (`name` in Pulumi.yaml),"
            f" not of stack {name} in {PROJECT}; after a rename, `galera-swarm up` with the renamed state"
            " renews the copy"
        )
        raise OperationError(message)
    return bundle


def _apply(stack: EngineStack, found: Found, confirm: Callable[[str], bool]) -> None:
    """Restore the secrets, and the state too if the local one is missing or outdated. Asks first."""
    bundle, local = found.bundle, local_state(stack)
    copied = LocalState(stack.name, bundle.state["deployment"], stack.environment)
    is_same = local.fingerprint == copied.fingerprint
    has_servers = bool(servers_of(local.deployment))
    is_current = has_servers and not local.is_outdated_by(found.latest)
    print(f"{found.source} has the state of stack {stack.name}, stored by {bundle.version}")
    if has_servers and not is_same and not is_current and not local.is_included_in(bundle.version):
        _restore_lost_secrets(stack, local, bundle)
        message = "your state has changes that this copy lacks, and is not overwritten"
        raise ToolError(message, "see “Two states have diverged” in docs/runbooks/deployment.md")
    if is_current and not is_same and not local.backend:
        _restore_lost_secrets(stack, local, bundle)
        message = "your state is newer than this copy, and is not overwritten"
        raise ToolError(message, f"galera-swarm up --stack {stack.name}, which renews the copy")
    doubts = list(found.doubts)
    if found.latest.at > bundle.version.at and not is_current:
        run = (
            "is outdated: it lacks the changes of a"
            if found.latest.is_plain
            else "lacks the changes of an unfinished"
        )
        doubts.append(f"the copy {run} run by {found.latest}")
    for doubt in doubts:
        print(f"warning: {doubt}", file=sys.stderr)
    if not confirm("use this copy"):
        message = "nothing was changed"
        raise OperationError(message)
    restore_secrets(stack, bundle)
    if is_same:
        restore_stack_file(stack, bundle)
    elif is_current and not has_deployed_file(stack, bundle):
        print(
            "warning: your stack file differs from that of the copy, and stays because the state has changed"
            f" since; before `up`, read: galera-swarm preview --stack {stack.name}",
            file=sys.stderr,
        )
    if is_same or is_current:
        verdict = "that of the copy" if found.latest.is_plain and not is_current else "up to date"
        print(f"your state is {verdict}, and its passphrase and keys are in place")
    else:
        rebuild(stack.name, bundle)
        if generated_key(copied):
            print("until the next `up`, `refresh` and `down` need the API key as SL_API_KEY")
        print(f"the state is recovered; to check it: galera-swarm preview --stack {stack.name}")
    local.remember(found.latest.fingerprint)
    local.remember(str(found.latest.at))  # a plain run leaves the fingerprint as it is
    if doubts:
        done, remedy = "the copy is in place", f"before `up`, read: galera-swarm preview --stack {stack.name}"
        raise PartlyDoneError(done, doubts, remedy)


def _restore_lost_secrets(stack: EngineStack, local: LocalState, bundle: Bundle) -> None:
    """Restore the lost secrets of a state that is kept.

    An existing SSH key stays too: it may be newer than that of the copy.
    """
    copied = LocalState(stack.name, bundle.state["deployment"], stack.environment)
    if local.deployment.get("secrets_providers") == copied.deployment.get("secrets_providers"):
        key = generated_key(copied)
        restore_secrets(stack, replace(bundle, ssh_key="") if key and key.exists() else bundle)
