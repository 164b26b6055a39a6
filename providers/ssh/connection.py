"""Opens SSH sessions: retries while a server is starting, and verifies its host key."""

import io
import logging
import random
import socket
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from providers.ssh.agent import DEFAULT_KEYS, agent_keys, read_key
from providers.ssh.errors import AccessDeniedError, HostKeyChangedError, SshError, UnreachableError
from providers.ssh.session import Session
from providers.ssh.target import Target
from providers.ssh.tunnel import TunnelRefusedError, open_tunnel

if TYPE_CHECKING:
    import paramiko

#: Seconds for the TCP connection, the banner, and the authentication of one attempt.
ATTEMPT_SECONDS = 10.0
#: Seconds during which a refused key is tried again: a new server may get its keys after sshd starts.
DENIED_PATIENCE_SECONDS = 20.0
_KEEPALIVE_SECONDS = 15
#: A peer that disappears silently is dropped after this time; the kernel's default is 15 min.
_SILENT_PEER_SECONDS = 60
#: Paramiko logs every refused channel here, although the caller already gets an exception.
_LOG = "providers.ssh.paramiko"
_SILENCE = logging.NullHandler()
_PAUSES = (0.2, 0.4, 0.8, 1.5, 2.0)


@contextmanager
def connect(
    target: Target, *, deadline_seconds: float, denied_seconds: float | None = None
) -> Iterator[Session]:
    """Yield a session to the target, closed at the end of the block.

    Refused connections, timeouts and broken handshakes are retried with jitter until the deadline, and a
    refused key for `denied_seconds`. Raises HostKeyChangedError at once on a host key mismatch,
    AccessDeniedError if the key is refused, and UnreachableError at the deadline.
    """
    denied = min(deadline_seconds, DENIED_PATIENCE_SECONDS if denied_seconds is None else denied_seconds)
    with ExitStack() as stack:
        try:
            transport = _log_in(target, stack, deadline_seconds, denied)
        except TunnelRefusedError:
            transport = _log_in(replace(target, tunnel=()), stack, deadline_seconds, denied)
        session = Session(transport, str(target), sudo=target.user != "root")
        stack.callback(session.close)
        yield session


def _log_in(target: Target, stack: ExitStack, seconds: float, denied: float) -> paramiko.Transport:
    jump = None
    if target.jump and not target.tunnel:
        jump = stack.enter_context(connect(target.jump, deadline_seconds=seconds, denied_seconds=denied))
    with offered_keys(target) as keys:
        if not keys:
            message = f"no SSH agent holds the key for {target.user}@{target}: add it with `ssh-add`"
            raise AccessDeniedError(message)
        return _dial(target, keys, jump, seconds, denied)


def presented_host_key(session: Session) -> str:
    """Return the host key of the server at the other end, as "<type> <base64>"."""
    return _format_key(session._transport.get_remote_server_key())


def _format_key(key: paramiko.PKey) -> str:
    return f"{key.get_name()} {key.get_base64()}"


@contextmanager
def offered_keys(target: Target) -> Iterator[Sequence[paramiko.PKey]]:
    """Yield the keys to log in with, in order.

    Raises AccessDeniedError for a private key that cannot be read.
    """
    if target.private_key:
        yield [_load_key(target)]
        return
    with agent_keys(target.agent_key) as keys:
        found = list(keys)
        for file in () if target.agent_key else DEFAULT_KEYS:
            with suppress(AccessDeniedError):
                key = _load_key(replace(target, private_key=read_key(Path(file).expanduser())[0]))
                found += [key] * (key.asbytes() not in {key.asbytes() for key in found})
        yield found


def _dial(
    target: Target,
    keys: Sequence[paramiko.PKey],
    jump: Session | None,
    deadline_seconds: float,
    denied_seconds: float,
) -> paramiko.Transport:
    from paramiko import AuthenticationException, SSHException

    started = time.monotonic()
    attempt = 0
    while True:
        try:
            left = deadline_seconds - (time.monotonic() - started)
            return _attempt(target, keys, jump, min(ATTEMPT_SECONDS, max(1.0, left)))
        except AuthenticationException as exc:
            patience = denied_seconds
            failure: SshError = AccessDeniedError(
                f"{target} does not accept the SSH key for user {target.user}: order the server with this"
                " key, or put its public part into authorized_keys"
            )
            cause: Exception = exc
        except (OSError, EOFError, SSHException, UnreachableError) as exc:
            patience = deadline_seconds
            failure = UnreachableError(
                f"no SSH session to {target} within {deadline_seconds:.0f} s ({exc or type(exc).__name__}):"
                f" is the server up, and does its firewall let port {target.port} through?"
            )
            cause = exc
        pause = _PAUSES[min(attempt, len(_PAUSES) - 1)] * random.uniform(0.7, 1.3)  # noqa: S311
        attempt += 1
        if time.monotonic() - started + pause > patience:
            raise failure from cause
        time.sleep(pause)


def _attempt(
    target: Target, keys: Sequence[paramiko.PKey], jump: Session | None, seconds: float
) -> paramiko.Transport:
    import paramiko

    logging.getLogger(_LOG).addHandler(_SILENCE)
    sock = jump.open_channel(target.host, target.port) if jump else _socket(target, seconds)
    transport = None
    try:
        transport = paramiko.Transport(sock)
        transport.set_log_channel(_LOG)
        transport.banner_timeout = transport.handshake_timeout = transport.auth_timeout = seconds
        if target.host_key:
            # Other types come last, so that a server without a key of this type presents the one it has.
            options, wanted = transport.get_security_options(), _signatures(target.host_key.split()[0])
            options.key_types = (
                *wanted,
                *(key_type for key_type in options.key_types if key_type not in wanted),
            )
        transport.start_client(timeout=seconds)
        _verify(target, transport)
        _authenticate(transport, target.user, keys)
    except BaseException:
        if transport is not None:
            transport.close()
        sock.close()
        raise
    transport.set_keepalive(_KEEPALIVE_SECONDS)
    return transport


def _socket(target: Target, seconds: float) -> socket.socket:
    if target.tunnel:
        return open_tunnel(target.tunnel)
    sock = socket.create_connection((target.host, target.port), timeout=seconds)
    # Each command is several small packets, and Nagle's algorithm would hold each for a delayed ACK.
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if hasattr(socket, "TCP_USER_TIMEOUT"):  # only Linux has it
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, _SILENT_PEER_SECONDS * 1000)
    return sock


def _authenticate(transport: paramiko.Transport, user: str, keys: Sequence[paramiko.PKey]) -> None:
    from paramiko import AuthenticationException

    for key in keys[:-1]:
        try:
            transport.auth_publickey(user, key)
        except AuthenticationException:
            if not transport.is_active():  # sshd hangs up after MaxAuthTries keys
                raise
        else:
            return
    transport.auth_publickey(user, keys[-1])


def _verify(target: Target, transport: paramiko.Transport) -> None:
    presented = _format_key(transport.get_remote_server_key())
    if target.host_key is not None and presented.split() != target.host_key.split()[:2]:
        raise HostKeyChangedError(_key_changed_message(target), presented)


def _key_changed_message(target: Target) -> str:
    return (
        f"{target} answers with another SSH host key than the one recorded at first contact: either the"
        " server was reinstalled, or somebody else answers at its address; if it was reinstalled on purpose,"
        " record the new key with `pulumi up --replace <urn of its HostKey>` (or as its hostKey in"
        " servers.existing), otherwise look at the server from its console before anything connects to it"
    )


def _signatures(kind: str) -> tuple[str, ...]:
    """Return the signature algorithms that go with a type of host key."""
    return ("rsa-sha2-512", "rsa-sha2-256") if kind == "ssh-rsa" else (kind,)


def _load_key(target: Target) -> paramiko.PKey:
    import paramiko

    classes: tuple[type[paramiko.PKey], ...] = (paramiko.Ed25519Key, paramiko.ECDSAKey, paramiko.RSAKey)
    for kind in classes:
        try:
            return kind.from_private_key(io.StringIO(target.private_key))
        except paramiko.PasswordRequiredException as exc:
            message = f"the SSH private key for {target} is protected by a passphrase: give one without"
            raise AccessDeniedError(message) from exc
        except paramiko.SSHException, ValueError, IndexError:
            continue
    message = (
        f"the SSH private key for {target} cannot be read: give an OpenSSH or PEM key (ed25519, ECDSA or RSA)"
    )
    raise AccessDeniedError(message)
