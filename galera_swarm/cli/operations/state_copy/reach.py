"""Logs in to a stack's servers to store or recover the state's copy, trying each SSH key that might work."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import replace

from galera_swarm.workstation.checkout import ROOT
from providers.lock.server_lock import AT_ONCE
from providers.lock.servers import Server
from providers.ssh import AccessDeniedError, Login, Session, SshError, Target, connect

_SECONDS = 8.0


def enter(login: Login, keys: Sequence[str], sessions: ExitStack, private_key: str = "") -> Session:
    """Log in with `private_key`, the login's own key, one of the files `keys`, or the user's default keys.

    Raises SshError.
    """
    failure: SshError | None = None
    for target in _targets(login, keys, private_key):
        try:
            return sessions.enter_context(connect(target, deadline_seconds=_SECONDS, denied_seconds=0))
        except AccessDeniedError as exc:
            failure = failure or exc
    raise failure or AccessDeniedError(f"there is no SSH key for {login}")


def enter_all(
    servers: Sequence[Server], keys: Sequence[str], sessions: ExitStack, private_key: str = ""
) -> tuple[dict[str, Session], dict[str, str]]:
    """Return the sessions, and why the other servers have none, both by server name."""
    opened, failures = {}, {}
    with ThreadPoolExecutor(AT_ONCE) as pool:
        futures = [
            pool.submit(enter, Login.from_output(server), keys, sessions, private_key) for server in servers
        ]
    for server, future in zip(servers, futures, strict=True):
        try:
            opened[server["hostname"]] = future.result()
        except SshError as exc:
            failures[server["hostname"]] = str(exc)
    return opened, failures


def _targets(login: Login, keys: Sequence[str], private_key: str) -> list[Target]:
    found = (
        [replace(replace(login, key_file=None).target(ROOT), private_key=private_key)] if private_key else []
    )
    for key_file in dict.fromkeys([login.key_file, *keys, None]):
        jumps = (
            [replace(login.jump, key_file=key_file) for key_file in (login.jump.key_file, key_file, None)]
            if login.jump
            else []
        )
        for jump in dict.fromkeys(jumps) or [None]:
            with suppress(AccessDeniedError):  # this workstation has no such file
                found.append(replace(login, key_file=key_file, jump=jump).target(ROOT))
    return found
