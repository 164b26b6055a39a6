"""Maintains the config file that Pulumi gets for a stack whose state is in the project directory.

Pulumi writes the stack's encryption salt into the config file. The stack file (`Pulumi.<stack>.yaml`, the
"shared" file) is shared by everybody, but the passphrase is not. So Pulumi works on a copy beside the state,
which is regenerated from the shared file for each run and keeps only its own salt.
"""

import os
import re
from pathlib import Path

from galera_swarm.cli.client.state_file import checkpoint_file
from galera_swarm.stack_yaml import reader
from galera_swarm.workstation.checkout import DEV_STACK, ROOT, STATE, stack_config
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.progress import print_message

DIRECTORY = STATE / "config"
_ENCRYPTION = re.compile(r"^(encryptionsalt|encryptedkey|secretsprovider):[^\n]*\n?", re.MULTILINE)
_SALT = re.compile(r"^encryptionsalt:[^\n]*\n?", re.MULTILINE)

#: What may precede a file's YAML document. A line inserted above its `---` would be a separate document, and
#: Pulumi reads only the first.
_BEFORE_CONTENT = re.compile(r"(?:[ \t]*(?:[#%][^\n]*)?\n)*---[ \t]*(?:#[^\n]*)?\n")


def effective_config(stack: str) -> Path:
    """Return Pulumi's copy of a stack's config, brought up to date.

    Raises ToolError when the stack has none.
    """
    shared, copy = stack_config(stack), DIRECTORY / f"Pulumi.{stack}.yaml"
    if not shared.exists():
        message = f"the stack {stack} has no config: there is no {shared.name}"
        raise ToolError(message, f"cp Pulumi.prod.yaml.example {shared.name}, then fill it in")
    text = text_of(shared)
    # Only for dev: another stack's salt may belong to a state in a backend that is not logged in now.
    if stack == DEV_STACK and _salt_of_others(text) and checkpoint_file(STATE / ".pulumi", stack) is None:
        text = _SALT.sub("", text)
        _write(shared, text)
        print_message(f"removed the unused encryption salt of another passphrase from {shared.name}")
    text = with_encryption_of(copy.read_text("utf-8") if copy.exists() else "", text)
    project_directory()
    _write(copy, text)
    return copy


def without_unused_encryption(edited: str, stack: str) -> str:
    """Return an edited copy's text for the shared file, without the salt unless that file needs or has it."""
    is_needed = "secure:" in edited or _ENCRYPTION.search(text_of(stack_config(stack)))
    return edited if is_needed else _ENCRYPTION.sub("", edited)


def save(stack: str, text: str) -> None:
    """Replace the shared file atomically, and keep its encoding, line endings and permissions."""
    shared = stack_config(stack).resolve()
    unfinished = shared.with_suffix(f".{os.getpid()}")
    unfinished.touch(mode=0o600)
    old, encoding = reader.decoded(shared)
    mark = "\ufeff" * old.startswith("\ufeff")
    unfinished.write_text(mark + text, encoding, newline="\r\n" if "\r\n" in old else "\n")
    unfinished.chmod(shared.stat().st_mode)
    unfinished.replace(shared)


def project_directory() -> Path:
    """Return the directory of the copies.

    Pulumi treats it as the project directory, so a stack that is created here writes no salt into the shared
    files.
    """
    DIRECTORY.mkdir(parents=True, exist_ok=True)
    _write(DIRECTORY / "Pulumi.yaml", (ROOT / "Pulumi.yaml").read_text())
    return DIRECTORY


def with_encryption_of(before: str, shared: str) -> str:
    """Return the shared config with the previous copy's encryption lines, unless it has its own."""
    if _ENCRYPTION.search(shared):
        return shared
    start = _BEFORE_CONTENT.match(shared)
    head = start.end() if start else 0
    return shared[:head] + encryption_of(before) + shared[head:]


def encryption_of(text: str) -> str:
    """Return the lines of a config that describe its secrets provider."""
    return "".join(found.group(0).rstrip("\n") + "\n" for found in _ENCRYPTION.finditer(text))


def _salt_of_others(text: str) -> bool:
    """Return whether a config has a salt, but nothing that is encrypted with it.

    `pulumi new` leaves such a salt, and so does creating a stack without `tools/run`. Pulumi would reject it
    under the checkout's passphrase.
    """
    return bool(_SALT.search(text)) and "secure:" not in text


def text_of(shared: Path) -> str:
    """Return the text of a config file, with Unix line endings. Raises ToolError if it is broken."""
    try:
        reader.read(shared)
    except reader.StackFileError as error:
        raise ToolError(str(error)) from error
    return re.sub(r"\r\n?", "\n", reader.decoded(shared)[0].removeprefix("\ufeff"))


def _write(file: Path, text: str) -> None:
    if not file.exists() or file.read_text("utf-8") != text:
        unfinished = file.with_suffix(f".{os.getpid()}")
        unfinished.write_text(text, "utf-8")
        unfinished.replace(file)
