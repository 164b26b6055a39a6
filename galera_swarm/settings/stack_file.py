"""Reads `Pulumi.<stack>.yaml` directly, to validate it without Pulumi's engine and find its secrets."""

import codecs
import json
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

from galera_swarm.services.yaml_limits import LimitError, load_json, read_limited
from galera_swarm.settings import engine_yaml
from galera_swarm.settings.problems import NAMESPACE, join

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


class StackFileError(Exception):
    """The stack's file cannot be read."""


def read(path: Path) -> dict[str, Any]:
    """Return the sections of a stack file by name, with encrypted values as `{"secure": ...}`.

    Raises `StackFileError` if the file is missing, or if the engine would reject it or ignore a part of it.
    """
    try:
        return _sections(path, engine_yaml.load(read_limited(path)))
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
    except (yaml.YAMLError, UnicodeDecodeError) as error:
        raise StackFileError(_fault(path, error)) from error


def plain_sections(path: Path) -> dict[str, dict[str, Any]]:
    """Return the sections without their encrypted values, which need the secrets provider.

    Raises `StackFileError`.
    """
    return {name: _plain(section) for name, section in read(path).items()}


def _plain(section: Any) -> dict[str, Any]:
    """Return a section, which may be JSON text to the engine, without what is encrypted."""
    try:
        given = json.loads(section) if isinstance(section, str) else section
    except json.JSONDecodeError:
        given = None
    if not isinstance(given, dict):
        return {}
    return {key: value for key, value in given.items() if not (isinstance(value, dict) and "secure" in value)}


def _fault(path: Path, error: Exception) -> str:
    """Explain why a file is not valid YAML, including a wrong encoding."""
    text = path.read_bytes()
    if b"\0" in text:
        return f"{path} is UTF-16 without a byte order mark, or not text: save it as UTF-8"
    try:
        text.decode()
    except UnicodeDecodeError as wrong:
        if not text.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
            line = text.count(b"\n", 0, wrong.start) + 1
            return (
                f"{path} is not in UTF-8: line {line} has a character in another encoding; save it as UTF-8"
            )
    problem, mark = getattr(error, "problem", None), getattr(error, "problem_mark", None)
    if not problem or mark is None:
        return f"{path} is not valid YAML: {error}"
    if b":\xc2\xa0" in text.split(b"\n")[mark.line]:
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


def holds(path: Path, sections: Mapping[str, Any]) -> bool:
    """Return whether a file has exactly these sections. An encrypted value may be anything."""
    try:
        return _matches(read(path), sections)
    except StackFileError:
        return False


def _matches(written: Any, value: Any) -> bool:
    if isinstance(written, dict) and set(written) == {"secure"}:
        return value is not None
    if isinstance(written, dict) and isinstance(value, dict):
        return all(_matches(written.get(key), value.get(key)) for key in {*written, *value})
    if isinstance(written, list) and isinstance(value, list):
        return len(written) == len(value) and all(map(_matches, written, value))
    return written == value or (written, value) == (None, "")


def encrypted_keys(path: Path) -> frozenset[str]:
    """Return the keys that are encrypted in a stack file; empty if there is no such file.

    Raises `StackFileError` like `read`: if only the engine accepts a file, it has ignored a part of it.
    """
    return frozenset(_encrypted((), read(path))) if path.exists() else frozenset()


def _encrypted(path: tuple[str | int, ...], value: Any) -> Iterator[str]:
    if isinstance(value, dict):
        if set(value) == {"secure"}:
            yield join(path)
            return
        for name, item in value.items():
            yield from _encrypted((*path, str(name)), item)
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _encrypted((*path, index), item)
