"""Checks of section `cloud`, and of plaintext secrets in the stack file.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid.
`context.running` is empty or None unless the stack is deployed. The sandbox is a local imitation of the
cloud.
"""

import os
import re
import shlex
from collections.abc import Iterator
from urllib.parse import SplitResult, urlsplit

from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from pydantic import SecretStr

from galera_swarm.settings.changes import leaves
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.existing import for_ordered_servers
from galera_swarm.settings.model.cloud import LOOPBACK_HOSTS
from galera_swarm.settings.problems import Problem, covers, show

#: Private key formats other than OpenSSH's.
_OTHER_FORM = re.compile(rb"\s*-----BEGIN (?!OPENSSH )([A-Z]+ )?PRIVATE KEY-----")


def endpoint(context: Context) -> Iterator[Problem]:
    """Require a URL of the XML-RPC API, with HTTPS unless it is on loopback."""
    given = context.config.cloud.endpoint
    if not given:
        return
    url = _split(given)
    if url is None or url.scheme not in ("http", "https") or not url.hostname:
        text = "must be a URL such as https://api.softlayer.com/xmlrpc/v3.1"
        yield Problem(key="cloud.endpoint", value=show(given), text=text)
        return
    if url.username or url.password:
        text = "must not contain credentials; put them in cloud.username and cloud.apiKey"
        yield Problem(key="cloud.endpoint", text=text)
        return
    if url.scheme == "http" and not is_loopback(given):
        text = "must be https: http would send the API key in plain text"
        yield Problem(key="cloud.endpoint", value=show(given), text=text)
    if not url.path.startswith("/xmlrpc/v3") or url.query or url.fragment:
        text = "must end in the path of the XML-RPC API, /xmlrpc/v3.1"
        yield Problem(key="cloud.endpoint", value=show(given), text=text)


def _split(url: str) -> SplitResult | None:
    try:
        parts = urlsplit(url)
        _ = parts.port
    except ValueError:
        return None
    return None if any(character.isspace() for character in url) else parts


def is_loopback(url: str) -> bool:
    """Return whether a URL points to this machine, as the sandbox's does."""
    parts = _split(url)
    return parts is not None and parts.hostname in LOOPBACK_HOSTS


def username(context: Context) -> Iterator[Problem]:
    """Reject whitespace and control characters in the user name."""
    given = context.config.cloud.username
    if any(character.isspace() or not character.isprintable() for character in given):
        yield Problem(key="cloud.username", value=show(given), text="must not contain spaces")


def api_key(context: Context) -> Iterator[Problem]:
    """Reject whitespace and control characters in the API key, which is sent verbatim."""
    given = context.config.cloud.api_key.get_secret_value()
    if any(character.isspace() or not character.isprintable() for character in given):
        yield Problem(
            key="cloud.apiKey", text=("must not contain spaces or line breaks (the value is not shown)")
        )


def open_secrets(context: Context) -> Iterator[Problem]:
    """Require encrypted secrets, except with the sandbox. A deployed stack is warned."""
    config = context.config
    if context.secret_keys is None or is_loopback(config.cloud.endpoint):
        return
    for key, value in leaves(config.model_dump(by_alias=True)):
        hidden = any(covers(encrypted, key) for encrypted in context.secret_keys)
        if isinstance(value, SecretStr) and value.get_secret_value() and not hidden:
            command = f"galera-swarm config set '{key}' --secret --stack {context.stack}"
            text = f"is in plain text in the stack file; encrypt it: {command}"
            yield Problem(key=key, text=text, is_warning=bool(context.running))


def ssh_address(context: Context) -> Iterator[Problem]:
    """Require SSH over the private network if the servers have no public interface."""
    if context.config.servers.private_only and context.config.cloud.ssh_over == "public":
        text = "must be private, since servers.privateOnly leaves the servers no public address"
        yield Problem(key="cloud.sshOver", value=show("public"), text=text)


def ssh_key_file(context: Context) -> Iterator[Problem]:
    """If the key file exists, require an OpenSSH private key without a passphrase."""
    given = context.config.cloud.key_file_of(context.stack, context.root)
    path = context.root / given
    if not given.strip() or path.is_dir():
        yield Problem(key="cloud.sshKeyFile", value=show(given), text="must name a file, not a directory")
        return
    if not path.exists():
        return
    try:
        content = path.read_bytes()
    except OSError as error:
        text = f"cannot be read: {error.strerror}"
        yield Problem(key="cloud.sshKeyFile", value=show(given), text=text)
        return
    fault, status = _key_fault(content, given), path.stat()
    if fault is None and status.st_mode & 0o077 and status.st_uid == os.getuid():  # OpenSSH's rule
        from providers.ssh.agent import agent_keys, public_key  # here, since it slows every preview

        with agent_keys(public_key(path)) as held:
            if not held:
                fault = f"is open to other users, so OpenSSH ignores it; run: chmod 600 {shlex.quote(given)}"
    if fault is not None:
        yield Problem(key="cloud.sshKeyFile", value=show(given), text=fault)


def _key_fault(content: bytes, name: str) -> str | None:
    """Return why a key cannot be used; None when it can."""
    rewrite = f"ssh-keygen -p -N '' -f {shlex.quote(name)}"
    try:
        content.decode()
        serialization.load_ssh_private_key(content, password=None)
    except TypeError:
        return f"has a passphrase, which cannot be entered during a run; remove it from a copy: {rewrite}"
    except ValueError, UnsupportedAlgorithm:
        if _OTHER_FORM.match(content):
            return f"is not in OpenSSH format; convert it, without a passphrase: {rewrite}"
        return "must be a private SSH key (RSA, ECDSA or Ed25519) in OpenSSH format, without a passphrase"
    return None


CHECKS = (
    *for_ordered_servers(
        Check(reads=("cloud.endpoint",), find=endpoint),
        Check(reads=("cloud.username",), find=username),
        Check(reads=("cloud.apiKey",), find=api_key),
        Check(reads=("cloud.sshOver", "servers.privateOnly"), find=ssh_address),
        Check(reads=("cloud.sshKeyFile",), find=ssh_key_file),
    ),
    Check(reads=("cloud.endpoint",), find=open_secrets),
)
