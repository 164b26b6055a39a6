"""The copy of Pulumi's state that `up` stores on each server, and from which `recover-state` restores.

A server has three files: `copy`, the encrypted bundle; `key`, which decrypts it; and `version`, in plain
text, from which a workstation sees whether its own state is outdated.

The copy in the backup repository is sealed with the state's passphrase, since other stacks read that
repository with the backup password.
"""

import base64
import gzip
import hashlib
import json
import re
import secrets
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import asdict, dataclass, field, fields, replace
from typing import Any

import yaml  # type: ignore[import-untyped]
from cryptography.fernet import Fernet, InvalidToken

from galera_swarm.cli.operations.deploy.lineage import Version, parse_version
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.stack_yaml import engine_yaml
from providers.lock.server_lock import COPY_DIRECTORY
from providers.ssh import Session

#: `cloud.apiKey` in a stack file. It opens the whole account, so it stays off the servers.
API_KEY = re.compile(r"""(?<=apiKey:)(?:\s|#.*\n)*(?:\{[^}]*\}|secure:\s*\S+)|(?<=apiKey":)\s*\{[^}]*\}""")
NO_API_KEY = ' ""'


@dataclass(frozen=True, kw_only=True)
class Bundle:
    """Everything that a new workstation needs.

    state: the output of `pulumi stack export`. encryption: the stack file's lines about its secrets provider.
    passphrase: empty with another secrets provider. ssh_key: the stack's own; empty on existing servers.
    """

    project: str
    stack: str
    version: Version
    state: dict[str, Any] = field(repr=False)
    stack_file: str = field(repr=False)
    encryption: str
    passphrase: str = field(repr=False)
    ssh_key: str = field(repr=False)

    @property
    def text(self) -> str:
        """Return the bundle as plain text."""
        return json.dumps({**asdict(self), "version": self.version.text})


def without_api_key(stack_file: str) -> str:
    """Return the stack file without an encrypted `cloud.apiKey`. Raises OperationError if it remains."""
    text = API_KEY.sub(NO_API_KEY, stack_file)
    try:
        sections = engine_yaml.load(text)["config"].values()
        remains = any(
            isinstance(section, dict) and isinstance(section.get("apiKey"), dict) for section in sections
        )
    except yaml.YAMLError, AttributeError, KeyError, TypeError:
        remains = text != stack_file
    if remains:
        message = (
            "cloud.apiKey cannot be left out of the copy as it is written; write it as"
            " `apiKey: {secure: …}` on one line, or set SL_API_KEY instead"
        )
        raise OperationError(message)
    return text


def parse_bundle(text: str | bytes) -> Bundle:
    """Parse the result of `Bundle.text`. Raises OperationError."""
    try:
        found = json.loads(text)
        if version := parse_version(found["version"]):
            found["version"] = version
            return Bundle(**{field.name: found[field.name] for field in fields(Bundle)})
    except ValueError, KeyError, TypeError:
        pass
    message = "it is not a complete copy of a state"
    raise OperationError(message)


def seal(bundle: Bundle) -> str:
    """Return the text for the backup repository.

    Without a passphrase, another provider encrypts the state's secrets. The SSH key is not among them.
    """
    if not bundle.passphrase:
        return replace(bundle, ssh_key="").text
    salt = secrets.token_hex(16)
    token = _cipher(bundle.passphrase, salt).encrypt(gzip.compress(bundle.text.encode(), 6))
    return json.dumps({"salt": salt, "sealed": token.decode()})


def unseal(text: bytes, passphrases: Iterable[str]) -> Bundle:
    """Open the result of `seal`, or the plain copy of a release before 0.8.0. Raises OperationError."""
    try:
        found = json.loads(text)
        salt, token = str(found["salt"]), str(found["sealed"])
    except ValueError, KeyError, TypeError:
        return parse_bundle(text)
    for passphrase in passphrases:
        with suppress(InvalidToken, ValueError):
            return parse_bundle(gzip.decompress(_cipher(passphrase, salt).decrypt(token)))
    message = "it needs the passphrase that the state had then; export that as PULUMI_CONFIG_PASSPHRASE"
    raise OperationError(message)


def _cipher(passphrase: str, salt: str) -> Fernet:
    key = hashlib.scrypt(
        passphrase.encode(), salt=salt.encode(), n=1 << 16, r=8, p=2, maxmem=1 << 27, dklen=32
    )
    return Fernet(base64.urlsafe_b64encode(key))


def read_version(server: Session) -> Version | None:
    """Return the version of the server's copy. Raises SshError."""
    return parse_version(_read(server, "version"))


def read_bundle(server: Session) -> Bundle:
    """Read a server's copy of the state.

    Raises SshError, and OperationError if the copy is missing or damaged.
    """
    key, sealed = _read(server, "key"), _read(server, "copy")
    if not sealed:
        message = "it has no copy of a state; `galera-swarm up` of this release or a later one stores it"
        raise OperationError(message)
    try:
        return parse_bundle(gzip.decompress(Fernet(key).decrypt(sealed)))
    except (InvalidToken, ValueError) as exc:
        message = "its copy of the state is damaged"
        raise OperationError(message) from exc


def write_bundle(server: Session, bundle: Bundle) -> None:
    """Replace the server's copy. Raises SshError."""
    key = _read(server, "key")
    if not re.fullmatch(r"[\w-]{43}=", key):
        _write(server, "key", key := Fernet.generate_key().decode())
    _write(server, "copy", Fernet(key).encrypt(gzip.compress(bundle.text.encode(), 6)).decode())
    write_version(server, bundle.version)


def write_version(server: Session, version: Version) -> None:
    """Replace only the server's `version` file. Raises SshError."""
    _write(server, "version", version.text)


def _read(server: Session, name: str) -> str:
    file = f"{COPY_DIRECTORY}/{name}"
    return server.must(f"[ ! -e {file} ] || cat {file}", doing="reading the state's copy").strip()


def _write(server: Session, name: str, text: str) -> None:
    """Write atomically. Fails without the parent directory: the server is not prepared, or was released."""
    file = f"{COPY_DIRECTORY}/{name}"
    script = (
        f"set -e; umask 077; [ -d {COPY_DIRECTORY} ] || mkdir {COPY_DIRECTORY}; cat >{file}.new;"
        f" [ $(wc -c <{file}.new) -eq {len(text.encode())} ]; sync {file}.new; mv {file}.new {file}"
    )
    server.must(script, doing="writing the state's copy", stdin=text)
