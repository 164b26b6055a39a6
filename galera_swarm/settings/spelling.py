"""Converts configuration values to the type of their key where that is unambiguous, before validation.

A quoted number becomes a number, `yes` and `off` become booleans, and choices ignore case. A number is not
converted back to text unless it matches a choice, since Pulumi has lost the spelling of `010` or `1.10`.
`schema.inner` returns `("[]", item type)` for a list, and `("<name>", item type)` for a mapping.
"""

import re
from typing import Any, Final, Literal, get_args, get_origin

from galera_swarm.settings import schema
from galera_swarm.settings.model import StackConfig

_TRUTH: Final = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
_WHOLE: Final = re.compile(r"\s*[-+]?[0-9]{1,18}\s*", re.ASCII)


def plain(value: Any, annotation: Any = StackConfig) -> Any:
    """Convert a value to its annotated type, or return it unchanged if that would need a guess."""
    holds = schema.inner(annotation) if isinstance(value, (dict, list)) else None
    if isinstance(value, dict):
        fields = schema.fields_of(annotation) if schema.is_section(annotation) else {}
        inside = {name: schema.bare(fields[name].annotation) for name in value if name in fields}
        below = holds[1] if holds is not None and holds[0] != "[]" else None
        return {name: plain(item, inside.get(name, below)) for name, item in value.items()}
    if isinstance(value, list):
        below = holds[1] if holds is not None and holds[0] == "[]" else None
        return [plain(item, below) for item in value]
    if annotation is int and isinstance(value, float) and value.is_integer():
        return int(value)
    if get_origin(annotation) is Literal and isinstance(value, float):
        return next((choice for choice in get_args(annotation) if choice == str(value)), value)
    return _of_text(value, annotation) if isinstance(value, str) else value


def _of_text(text: str, annotation: Any) -> Any:
    word = text.strip().lower()
    if annotation is int:
        return int(text) if _WHOLE.fullmatch(text) else text
    if annotation is bool:
        return _TRUTH.get(word, text)
    if get_origin(annotation) is Literal:
        return next((choice for choice in get_args(annotation) if str(choice).lower() == word), text)
    return text
