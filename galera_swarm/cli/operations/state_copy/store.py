"""After a run has changed a stack, stores a copy of its state on the servers and in the backup repository.

`recover-state` rebuilds a project from that `Bundle`, and its `Version` reveals outdated local states.
"""

import json
import sys
from collections.abc import Iterable, Mapping
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.lineage import (
    REMEMBERED,
    LocalState,
    Version,
    after,
    newest,
    other_keys,
    refuse_outdated,
)
from galera_swarm.cli.operations.deploy.stack_config import effective_config, encryption_of, text_of
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.state_copy import account
from galera_swarm.cli.operations.state_copy.bundle import (
    Bundle,
    read_bundle,
    read_version,
    seal,
    without_api_key,
    write_bundle,
    write_version,
)
from galera_swarm.cli.operations.state_copy.personal_key import is_personal, without_keys
from galera_swarm.cli.operations.state_copy.reach import enter_all
from galera_swarm.workstation.checkout import PROJECT, ROOT, stack_config
from galera_swarm.workstation.environment import passphrase_of
from galera_swarm.workstation.errors import ToolError
from providers.backup_agent import NO_AGENT, ask_agent
from providers.lock.server_lock import operator
from providers.lock.servers import servers_of, stack_outputs
from providers.softlayer.errors import CloudError
from providers.ssh import Session, SshError


def store(name: str, *, everywhere: bool, keep_stack_file: bool) -> None:
    """Store the copy. Raises OperationError or ToolError if no server got it; other failures are warnings.

    everywhere: also store it in the backup repository, and authorize the recovery keys.
    keep_stack_file: the run has not deployed the project's stack file, so that of the last copy stays.
    """
    stack = EngineStack.open(name)
    exported = json.loads(stack.ask("stack", "export", "--stack", name))
    state = LocalState(name, exported["deployment"], stack.environment)
    with ExitStack() as sessions:
        servers, failures = enter_all(servers_of(state.deployment), other_keys(name), sessions)
        versions = []
        for server, session in list(servers.items()):
            try:
                versions.append(read_version(session))
            except SshError as exc:
                failures[server] = str(exc)
                del servers[server]
        refuse_outdated(state, latest := newest(versions))
        bundle = _bundle(stack, state, exported, _next_version(state, latest))
        own_file = bundle.stack_file
        if keep_stack_file:
            bundle = _with_deployed_file(bundle, servers.values())
        digest = state.stack_file if bundle.stack_file == own_file else ""
        state.remember(state.fingerprint)
        for server, session in list(servers.items()):
            try:
                write_bundle(session, bundle)
            except SshError as exc:
                failures[server] = str(exc)
                del servers[server]
        if not servers:
            raise OperationError("; ".join(failures.values()))
        for server, reason in failures.items():
            _warn(f"{server} has no copy of the new state: {reason}")
        if everywhere and all([_authorize(stack, state, servers), _back_up(state, bundle, servers)]):
            for session in servers.values():
                with suppress(SshError):  # the next `up` stores the copy again
                    write_version(session, replace(bundle.version, stack_file=digest))
    print(f"the state is copied to {', '.join(sorted(servers))}", flush=True)


def _next_version(state: LocalState, latest: Version | None) -> Version:
    at, earlier = after(latest), [*latest.earlier] if latest and latest.born == state.born else []
    return Version(
        born=state.born,
        at=at,
        copied=at,
        fingerprint=state.fingerprint,
        earlier=list(dict.fromkeys([*earlier, state.fingerprint]))[-REMEMBERED:],
        written=state.written,
        backend=state.backend,
        stack_file="",
        by=operator(),
    )


def _bundle(stack: EngineStack, state: LocalState, exported: dict[str, object], version: Version) -> Bundle:
    text = text_of(stack_config(stack.name))
    has_passphrase = (state.deployment.get("secrets_providers") or {}).get("type") == "passphrase"
    key_file = generated_key(state)
    if key_file:  # the servers are ordered
        opened = json.loads(stack.ask("stack", "export", "--show-secrets", "--stack", stack.name))
        if is_personal(key_file):
            _warn(f"{key_file} counts as a personal key and is not copied; keep it for `recover-state`")
            key_file = None
        exported = without_keys(exported, opened, ssh=key_file is None)
    return Bundle(
        project=PROJECT,
        stack=stack.name.rpartition("/")[2],
        version=version,
        state=exported,
        stack_file=without_api_key(text),
        encryption=encryption_of(text_of(effective_config(stack.name)) if stack.in_checkout else text),
        passphrase=passphrase_of(stack.environment) if has_passphrase else "",
        ssh_key=key_file.read_text() if key_file else "",
    )


def _with_deployed_file(bundle: Bundle, servers: Iterable[Session]) -> Bundle:
    """Return the bundle with the newest copy's stack file, unless that is encrypted differently."""
    copies = []
    for session in servers:
        with suppress(SshError, OperationError):
            copies.append(read_bundle(session))
    last = max(copies, key=lambda copy: copy.version.order, default=bundle)
    if (last.version.born, last.encryption) == (bundle.version.born, bundle.encryption):
        return replace(bundle, stack_file=last.stack_file)
    return bundle


def generated_key(state: LocalState) -> Path | None:
    """Return the file of the stack's own SSH key; None on existing servers, where users bring theirs."""
    ordered = [server for server in servers_of(state.deployment) if "guestId" in server]
    if not ordered:
        return None
    files: list[Path] = [ROOT / key_file for key_file in filter(None, [ordered[0]["keyFile"]])] or [
        ROOT / key_file for key_file in other_keys(state.stack)
    ]
    return next(filter(Path.exists, files), files[0])


def _authorize(stack: EngineStack, state: LocalState, servers: Mapping[str, Session]) -> bool:
    """Authorize on ordered servers an SSH key that the API key can derive; returns whether that worked."""
    ordered = [
        server
        for server in servers_of(state.deployment)
        if "guestId" in server and server["hostname"] in servers
    ]
    if not ordered:
        return True
    try:
        api = account.account(
            DeployedStack(stack.name, stack.environment).config(stack.config_options())["cloud"]
        )
        for guest in ordered:
            account.authorize(api, int(guest["guestId"]), servers[guest["hostname"]])
    except (CloudError, OperationError, SshError, ToolError) as exc:
        _warn(f"the API key alone will not be enough for `recover-state`: {exc}")
        return False
    return True


def _back_up(state: LocalState, bundle: Bundle, servers: Mapping[str, Session]) -> bool:
    agents = (stack_outputs(state.deployment).get("backup") or {}).get("agents") or ()
    reason = "no backup agent runs" if agents else ""
    for agent in (agent for agent in agents if agent["server"] in servers):
        try:
            done = ask_agent(servers[agent["server"]], "ask", "keep-state", stdin=seal(bundle))
        except SshError as exc:
            reason = str(exc)
            break
        if done.exit_status != NO_AGENT:
            reason = "" if done.ok else done.reason()
            break
    if reason:
        _warn(f"the backup repository has no copy of the new state; the next `up` tries again: {reason}")
    return not reason


def _warn(text: str) -> None:
    print(f"warning: {text}", file=sys.stderr)
