"""Reads `Pulumi.<stack>.yaml` as Pulumi's engine does. PyYAML gets the bytes, and decodes them."""

import json
import re
from copy import deepcopy
from functools import lru_cache
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

from galera_swarm.stack_yaml import engine_yaml
from galera_swarm.stack_yaml.limits import LimitError, load_json, read_limited

NAMESPACE = "galera-swarm"
#: A section's key may omit the namespace, or have the legacy form `NAMESPACE:config:NAME`.
_KEY = re.compile(rf"(?:{NAMESPACE}:(?:config:)?)?(?P<name>[^:]*)")

#: Hints for PyYAML's error messages.
_HINTS = {
    "'\\t'": " (indent with spaces, not with tabs)",
    "found another document": " (--- ends the first one, and Pulumi reads no further)",
    "constructor for the tag": " (Pulumi would read the word after it literally)",
    "no-break space": " (replace it with a normal space)",
    "mapping values are not allowed": (
        " (quote a value that contains a colon and a space; check the indentation)"
    ),
}

#: A command reads the same file many times.
_parsed = lru_cache(maxsize=4)(engine_yaml.load)


class StackFileError(Exception):
    """The stack's file cannot be read."""


def read(path: Path) -> dict[str, Any]:
    """Return the sections of a stack file by name, with encrypted values as `{"secure": ...}`.

    Raises `StackFileError` if the file is missing, or if the engine would reject it or ignore a part of it.
    """
    try:
        return _sections(path, deepcopy(_parsed(read_limited(path))) or {})
    except LimitError as error:
        message = f"{path} {error}"
        raise StackFileError(message) from error
    except OSError as error:
        message = (
            f"{path} cannot be read ({error.strerror}); a stack's configuration is in Pulumi.<stack>.yaml"
        )
        raise StackFileError(message) from error
    except engine_yaml.KeyTwiceError as error:
        message = f"{path}: {error}; merge the two, because only one of them would be used"
        raise StackFileError(message) from error
    except yaml.YAMLError as error:
        raise StackFileError(_fault(path, error)) from error


def decoded(path: Path) -> tuple[str, str]:
    """Return the exact text of a file that `read` accepts, and the encoding that PyYAML found."""
    raw = path.read_bytes()
    encoding = yaml.reader.Reader(raw).encoding
    return raw.decode(encoding), encoding


def _fault(path: Path, error: Exception) -> str:
    """Explain why a file is not valid YAML."""
    raw = path.read_bytes()
    if isinstance(error, yaml.reader.ReaderError):
        line = raw.count(b"\n", 0, error.position) + 1
        if error.encoding == "unicode" and error.character:
            return f"{path} has the control character U+{error.character:04X}; remove it"
        return f"{path} is not in UTF-8: line {line} has a character in another encoding; save it as UTF-8"
    problem, mark = getattr(error, "problem", None), getattr(error, "problem_mark", None)
    if not problem or mark is None:
        return f"{path} is not valid YAML: {error}"
    if b":\xc2\xa0" in b"".join(raw.splitlines()[mark.line : mark.line + 1]):
        problem = "found a no-break space after a colon"
    hint = next((hint for words, hint in _HINTS.items() if words in problem), "")
    return f"{path} is not valid YAML in line {mark.line + 1}: {problem}{hint}"


def _sections(path: Path, content: Any) -> dict[str, Any]:
    """Return our sections by name. The engine treats a key without a namespace as the project's."""
    config = content.get("config") or {} if isinstance(content, dict) else None
    if not isinstance(config, dict):
        message = f"{path} has no mapping `config:` at its top"
        raise StackFileError(message)
    found: dict[str, Any] = {}
    spelled: dict[str, str] = {}
    for key, value in config.items():
        match = _KEY.fullmatch(key)
        if match is None:
            if re.fullmatch("[^:]*(:config)?:[^:]*", key) is None:
                message = f"{path}: {key} is not a valid key; it must be {NAMESPACE}:<section>"
                raise StackFileError(message)
            continue
        name = match["name"]
        if name in spelled:
            message = f"{path}: {name} appears twice, as {spelled[name]} and as {key}; merge them"
            raise StackFileError(message)
        spelled[name], found[name] = key, section(value) if isinstance(value, str) else value
    return found


def section(text: str) -> Any:
    """Decode a section from JSON text, as the engine passes it to programs and as users may also set it.

    Raises LimitError.
    """
    try:
        return load_json(text) if text else None
    except json.JSONDecodeError:
        return text
