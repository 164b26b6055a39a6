"""The SSH key for ordered servers: a file in the project, whose public half is uploaded to the cloud."""

import os
import subprocess
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from cryptography.hazmat.primitives import serialization

#: The comment in a generated key's file, which distinguishes it from a person's own key.
GENERATED = "galera-swarm-generated"


@dataclass(frozen=True, kw_only=True)
class SshKeyPair:
    """Both keys in OpenSSH's format. path: the private key's file."""

    path: Path
    public: str
    private: str


class SshKeyFileError(Exception):
    """The key file cannot be created or used."""


def key_pair(path: Path, comment: str) -> SshKeyPair:
    """Read the key pair, or create it with mode 0600. It is an RSA key if the file's name contains `rsa`.

    Raises SshKeyFileError when the file is not a private key in OpenSSH's form without a passphrase.
    """
    generate(path)
    text = path.read_text()
    try:
        private = serialization.load_ssh_private_key(text.encode(), password=None)
    except (ValueError, TypeError) as fault:
        message = (
            f"SSH key {path}: not a private key in OpenSSH form without a passphrase ({fault}); "
            "name another file in cloud.sshKeyFile, or remove this one to have a new key generated"
        )
        raise SshKeyFileError(message) from fault
    public = private.public_key().public_bytes(
        serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH
    )
    return SshKeyPair(path=path, public=f"{public.decode()} {comment}", private=text)


def generate(path: Path) -> None:
    """Generate the key if there is none; of two concurrent runs the first wins. Raises SshKeyFileError."""
    if path.exists():
        return
    path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
    kind = ["rsa", "-b", "3072"] if "rsa" in path.name.lower() else ["ed25519"]
    with tempfile.TemporaryDirectory(dir=path.parent) as drafts, suppress(FileExistsError):
        command = ["ssh-keygen", "-q", "-t", *kind, "-N", "", "-C", GENERATED, "-f", f"{drafts}/key"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            message = f"cannot create a new SSH key at {path}: {done.stderr.strip() or done.stdout.strip()}"
            raise SshKeyFileError(message)
        os.link(f"{drafts}/key", path)
