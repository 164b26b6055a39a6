"""Finds the secrets and the plain values in `Pulumi.<stack>.yaml`, without Pulumi's engine."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from galera_swarm.settings.problems import join
from galera_swarm.stack_yaml.reader import StackFileError, read, section

__all__ = ["StackFileError", "encrypted_keys", "holds", "plain_sections", "read", "section"]


def plain_sections(path: Path) -> dict[str, dict[str, Any]]:
    """Return the sections without their encrypted values, which need the secrets provider.

    Raises `StackFileError`.
    """
    return {name: _plain(section) for name, section in read(path).items()}


def _plain(section: Any) -> dict[str, Any]:
    """Return a section without what is encrypted."""
    given = section if isinstance(section, dict) else {}
    return {key: value for key, value in given.items() if not (isinstance(value, dict) and "secure" in value)}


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
        return len(written) == len(value) and all(map(_matches, written, value, strict=True))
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
