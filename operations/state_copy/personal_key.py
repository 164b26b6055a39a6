"""Keeps a person's own keys out of the copied state: that of `cloud.sshKeyFile`, and `cloud.apiKey`."""

import re
import subprocess
from pathlib import Path
from typing import Any

from operations.errors import OperationError
from tools.checkout import ROOT

#: The group is a line break, escaped once for each secret that encloses the key. It stays in the key's place.
_KEY = re.compile(r"-----BEGIN OPENSSH PRIVATE KEY-----(\\+n).*?-----END OPENSSH PRIVATE KEY-----\1?")
#: In the section `cloud`, which Pulumi records as JSON text among the inputs of the dynamic provider.
_API_KEY = re.compile(r'(?<=\\"apiKey\\":\\").*?(?=\\"[,}])')
_LEFT_OUT = "galera-swarm: SSH key left out"


def is_personal(file: Path) -> bool:
    """Whether a key is outside the project, or has a comment that none of our generated keys has."""
    command = ["ssh-keygen", "-y", "-P", "", "-f", str(file)]
    public = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    is_generated = re.fullmatch(r"\S+ \S+( galera-swarm-\S+)?\s*", public)
    return not (is_generated and file.is_relative_to(ROOT) and ".." not in file.parts)


def without_keys(sealed: Any, opened: Any, *, ssh: bool) -> Any:
    """An export without the API key and, if `ssh`, the SSH key. opened: the same with `--show-secrets`."""
    if isinstance(sealed, list):
        return [without_keys(*pair, ssh=ssh) for pair in zip(sealed, opened, strict=True)]
    if not isinstance(sealed, dict):
        return sealed
    if "ciphertext" not in sealed:
        return {name: without_keys(value, opened.get(name, value), ssh=ssh) for name, value in sealed.items()}
    text = _API_KEY.sub("", opened["plaintext"])
    text = _KEY.sub(rf"{_LEFT_OUT}\1", text) if ssh else text
    return sealed if text == opened["plaintext"] else {**opened, "plaintext": text}


def with_key(state: str, file: Path | None) -> str:
    """A copied state's JSON with the key put back; Pulumi's import encrypts it. Raises OperationError."""
    if _LEFT_OUT not in state:
        return state
    if file is None or not file.exists():
        message = f"the copy holds no personal SSH key; put a key that the servers accept at {file}"
        raise OperationError(message)
    key = file.read_text()
    return re.sub(rf"{_LEFT_OUT}(\\+n)", lambda found: key.replace("\n", found[1]), state)
