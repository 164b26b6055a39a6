"""Parsers that bring the inputs of SoftLayer's resources into a canonical form.

They accept both what Pulumi delivers (numbers as floats) and what the program wrote, so that two spellings of
the same value never cause a diff.
"""

import re
from collections.abc import Iterable, Mapping
from typing import Any

_CONTROL = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f]")


def integer(value: Any) -> int | None:
    """Return an int; Pulumi delivers floats. Raises ValueError for anything but a whole number."""
    if value is None or value == "":
        return None
    if isinstance(value, bool) or float(value) != int(float(value)):
        message = "has to be a whole number"
        raise ValueError(message)
    return int(float(value))


def flag(value: Any) -> bool:
    """Return a boolean. The API writes 1 and 0; a missing value is false."""
    if value in (None, ""):
        return False
    if value in (True, False):  # 1, 0, 1.0 and 0.0 among them
        return bool(value)
    message = "has to be true or false"
    raise ValueError(message)


def text(value: Any) -> str:
    """Return the text with LF line endings, as XML delivers it. None becomes the empty string."""
    if value is None:
        return ""
    if not isinstance(value, str):
        message = "has to be text"
        raise ValueError(message)
    return value.replace("\r\n", "\n").replace("\r", "\n")


def name(value: Any) -> str | None:
    """Return a stripped name; None if it is empty."""
    return text(value).strip() or None


def names(value: Any) -> tuple[str, ...]:
    """Return a list of names in lower case, in order."""
    return tuple(text(item).strip().lower() for item in _items(value))


def integers(value: Any) -> tuple[int, ...]:
    """Return a list of whole numbers, in order."""
    return tuple(number for item in _items(value) if (number := integer(item)) is not None)


def integer_set(value: Any) -> tuple[int, ...]:
    """Return a set of whole numbers, sorted."""
    return tuple(sorted(set(integers(value))))


def label_set(value: Any) -> tuple[str, ...]:
    """Return a set of tags, sorted. Tags are case-insensitive, and the first spelling is kept."""
    by_key: dict[str, str] = {}
    for item in _items(value):
        label = text(item).strip()
        if label:
            by_key.setdefault(label.casefold(), label)
    return tuple(by_key[key] for key in sorted(by_key))


def has_control_characters(value: str) -> bool:
    """Return whether a text holds characters that XML, and so the API, cannot carry."""
    return bool(_CONTROL.search(value))


def _items(value: Any) -> Iterable[Any]:
    if value is None:
        return ()
    if isinstance(value, str | Mapping) or not isinstance(value, Iterable):
        message = "has to be a list"
        raise ValueError(message)
    return value
