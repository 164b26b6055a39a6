"""The keys in the user's SSH agent, and what a key file reveals without its passphrase."""

import base64
import binascii
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from providers.ssh.errors import AccessDeniedError

if TYPE_CHECKING:
    import paramiko

#: The files that OpenSSH tries where none is named.
DEFAULT_KEYS = ("~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa")
_OPENSSH_MAGIC = b"openssh-key-v1\0"


@contextmanager
def agent_keys(only: str | None = None) -> Iterator[Sequence[paramiko.PKey]]:
    """Yield the keys of the agent at SSH_AUTH_SOCK, usable inside the block; none without an agent.

    only: a public key as "<type> <base64>", to leave out all others.
    """
    import paramiko

    with closing(paramiko.Agent()) as agent:
        yield [key for key in agent.get_keys() if only is None or key.get_base64() == only.split()[1]]


def read_key(path: Path) -> tuple[str, str | None]:
    """Return a key file's text and None; or "" and its public key, if it needs the agent.

    Raises AccessDeniedError.
    """
    try:
        text = path.read_text(errors="replace")
        return ("", public_key(path)) if needs_agent(text) else (text, None)
    except OSError as exc:
        message = (
            f"the SSH key {path} cannot be read ({exc.strerror}); put your key there, or, if the stack has"
            " generated it, run `galera-swarm recover-state`"
        )
        raise AccessDeniedError(message) from exc


def needs_agent(text: str) -> bool:
    """Return whether a key file needs an agent, because it is encrypted or is a public key."""
    fields = _openssh_fields(text)
    if fields:
        return fields[0] != b"none"
    return "ENCRYPTED" in text or _public_line(text) is not None


def public_key(path: Path) -> str | None:
    """Return the public key of a key file as "<type> <base64>".

    The result is None if neither it nor its `.pub` file has it.
    """
    text = path.read_text(errors="replace")
    fields = _openssh_fields(text)
    if fields:
        return f"{_strings(fields[1], 1)[0].decode()} {base64.b64encode(fields[1]).decode()}"
    pub_file = path.with_name(f"{path.name}.pub")
    return _public_line(text) or (_public_line(pub_file.read_text()) if pub_file.is_file() else None)


def _public_line(text: str) -> str | None:
    words = text.split()
    return " ".join(words[:2]) if len(words) > 1 and words[0].startswith(("ssh-", "ecdsa-", "sk-")) else None


def _openssh_fields(text: str) -> tuple[bytes, bytes] | None:
    """Return the cipher and public key of an OpenSSH private key, whose format stores both unencrypted."""
    try:
        raw = base64.b64decode("".join(line for line in text.splitlines() if "-----" not in line))
    except binascii.Error, ValueError:
        return None
    if not raw.startswith(_OPENSSH_MAGIC):
        return None
    head = _strings(raw[len(_OPENSSH_MAGIC) :], 3)
    key_offset = len(_OPENSSH_MAGIC) + sum(4 + len(field) for field in head) + 4
    return head[0], _strings(raw[key_offset:], 1)[0]


def _strings(raw: bytes, count: int) -> list[bytes]:
    """Return the first `count` length-prefixed strings in SSH's wire format."""
    found = []
    for _ in range(count):
        end = 4 + int.from_bytes(raw[:4])
        found.append(raw[4:end])
        raw = raw[end:]
    return found


def is_known_host(address: str, port: int, host_key: str) -> bool:
    """Return whether the user's ~/.ssh/known_hosts lists this key for the host."""
    import paramiko

    file = Path.home() / ".ssh" / "known_hosts"
    name = address if port == 22 else f"[{address}]:{port}"
    lines = file.read_text(errors="replace").splitlines() if file.is_file() else []
    for words in map(str.split, lines):
        if words[1:3] != host_key.split():
            continue
        is_hashed = words[0].startswith("|1|")
        if (paramiko.HostKeys.hash_host(name, words[0]) if is_hashed else name) in words[0].split(","):
            return True
    return False
