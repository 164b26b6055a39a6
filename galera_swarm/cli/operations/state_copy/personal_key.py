"""Keeps a user's own SSH and API keys out of the copy of the state that `up` stores on the servers."""

import re
import subprocess
from pathlib import Path
from typing import Any

from components.ssh_key import GENERATED
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.workstation.checkout import ROOT

#: The group is a line break, escaped once for each secret that encloses the key. It stays in the key's place.
_KEY = re.compile(r"-----BEGIN OPENSSH PRIVATE KEY-----(\\+n).*?-----END OPENSSH PRIVATE KEY-----\1?")
#: In the section `cloud`, which Pulumi records as JSON text among the inputs of the dynamic provider.
_API_KEY = re.compile(r'(?<=\\"apiKey\\":\\").*?(?=\\"[,}])')
_LEFT_OUT = "galera-swarm: SSH key left out"


def is_personal(file: Path) -> bool:
    """Return whether an SSH key is the user's own, judging by its comment.

    Keys that were generated before release 0.5.0 are recognised only inside the project.
    """
    command = ["ssh-keygen", "-y", "-P", "", "-f", str(file)]
    public = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    is_inside = file.is_relative_to(ROOT) and ".." not in file.parts
    comment = r"( galera-swarm-\S+)?" if is_inside else f" {GENERATED}"
    return not re.fullmatch(rf"\S+ \S+{comment}\s*", public)


def without_keys(sealed: Any, opened: Any, *, ssh: bool) -> Any:
    """Return a state export without the API key and, if `ssh`, with a placeholder for the SSH key.

    `sealed` is the export with encrypted secrets, and `opened` the same export with `--show-secrets`.
    """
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
    """Return a copied state's JSON with the key put back; Pulumi's import encrypts it.

    Raises OperationError.
    """
    if _LEFT_OUT not in state:
        return state
    if file is None or not file.exists():
        message = f"the copy holds no personal SSH key; put a key that the servers accept at {file}"
        raise OperationError(message)
    key = file.read_text()
    return re.sub(rf"{_LEFT_OUT}(\\+n)", lambda found: key.replace("\n", found[1]), state)
