"""Validates types, ranges and unknown keys with pydantic, and words its errors in the configuration's terms.

This is the first step of `settings.parse`. A `Loc` is the path of a value, as in pydantic's errors.
An invalid value is reported and reset to its default, so that later checks still see the rest.
"""

import difflib
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from galera_swarm.settings import schema, spelling
from galera_swarm.settings.model import StackConfig
from galera_swarm.settings.problems import NAMESPACE, Problem, join, show

#: Sections whose other keys are ignored while they are disabled, because earlier releases accepted that.
ONCE_OFF = ("backup",)

_DEFAULTS = StackConfig()

Raw = dict[str, Any]
Loc = tuple[str | int, ...]


@dataclass
class Shape:
    """The result of validating a raw configuration.

    `unsure` are the keys that have their default only because the given value was invalid, or because a
    misspelling of the key was used.
    """

    config: StackConfig
    problems: list[Problem]
    unsure: set[str]


def read_shape(raw: Raw) -> Shape:
    """Validate a raw configuration, resetting each invalid value to its default."""
    shape = Shape(config=_DEFAULTS, problems=[], unsure=set())
    raw = spelling.plain(_without_once_off(json.loads(json.dumps(raw, default=str))))
    while True:
        try:
            shape.config = StackConfig.model_validate_json(json.dumps(raw))
        except ValidationError as error:
            _report_and_reset(raw, error.errors(include_url=False, include_input=False), shape)
        else:
            return shape


def _without_once_off(raw: Raw) -> Raw:
    return {name: value for name, value in raw.items() if name not in ONCE_OFF or not is_off(value)}


def is_off(value: Any) -> bool:
    """Return whether a raw section is explicitly disabled."""
    return value is False or (isinstance(value, dict) and value.get("enabled") is False)


def _report_and_reset(raw: Raw, faults: list[ErrorDetails], shape: Shape) -> None:
    """Report all faults, and only then remove their values, which the messages quote."""
    by_loc = {fault["loc"]: fault for fault in reversed(faults)}
    for loc, fault in sorted(by_loc.items(), key=lambda item: join(item[0])):
        if fault["type"] == "extra_forbidden":
            near = _near_sibling(loc)
            shape.problems.append(Problem(key=join(loc), text=f"there is no such key{_hint(loc, near)}"))
            if near is not None and near not in _holder(raw, loc):
                shape.unsure.add(join((*loc[:-1], near)))
        else:
            shape.problems.append(_problem(raw, loc, fault))
    for loc in by_loc:
        shape.unsure.add(join(_remove(raw, loc)))


def _remove(raw: Raw, loc: Loc) -> Loc:
    """Remove one invalid value without shifting the rest of its list. Returns the path that was removed."""
    holder, last = _holder(raw, loc), loc[-1]
    if isinstance(holder, dict):
        holder.pop(str(last), None)
    elif isinstance(holder, list) and isinstance(last, int):
        if not schema.is_section(schema.annotation_at(loc)):
            return _remove(raw, loc[:-1])
        holder[last] = {}
    return loc


def _holder(raw: Raw, loc: Loc) -> Any:
    """Return the mapping or list that contains the value at `loc`."""
    holder: Any = raw
    for step in loc[:-1]:
        holder = _step(holder, step)
    return holder


def _step(holder: Any, step: str | int) -> Any:
    if isinstance(holder, dict):
        return holder.get(str(step))
    if isinstance(holder, list) and isinstance(step, int) and step < len(holder):
        return holder[step]
    return None


def _problem(raw: Raw, loc: Loc, fault: ErrorDetails) -> Problem:
    annotation, field = schema.annotation_at(loc), schema.field_at(loc)
    value = _step(_holder(raw, loc), loc[-1]) if loc else raw
    if fault["type"] == "value_error":
        return Problem(key=join(loc), text=str(fault["ctx"]["error"]))
    if fault["type"] in _LENGTHS:
        text = _LENGTHS[fault["type"]](fault["ctx"])
    else:
        text = schema.expected(annotation, field)
    if schema.secret_at(loc) or schema.is_section(annotation):
        return Problem(key=join(loc), text=f"must be {text}, not {_kind(value)}")
    return Problem(key=join(loc), value=show(value), text=f"must be {text}")


def _kind(value: Any) -> str:
    kinds: Mapping[type, str] = {
        str: "text",
        bool: "true or false",
        int: "a number",
        float: "a number",
        list: "a list",
    }
    return kinds.get(type(value), "a mapping")


def _items(count: int) -> str:
    return "1 item" if count == 1 else f"{count} items"


_LENGTHS: Mapping[str, Callable[[dict[str, Any]], str]] = {
    "too_short": lambda context: f"a list of at least {_items(context['min_length'])}",
    "too_long": lambda context: f"a list of at most {_items(context['max_length'])}",
}


def _siblings(loc: Loc) -> list[str]:
    return list(schema.fields_of(schema.annotation_at(loc[:-1])))


def _near_sibling(loc: Loc) -> str | None:
    """Return the key of the same section that was most likely meant."""
    folded = {_folded(candidate): candidate for candidate in _siblings(loc)}
    found = difflib.get_close_matches(_folded(str(loc[-1])), list(folded), n=1, cutoff=0.6)
    return folded[found[0]] if found else None


def _folded(name: str) -> str:
    return name.lower().replace("_", "").replace("-", "")


def _hint(loc: Loc, near: str | None) -> str:
    """Return a hint for an unknown key: a similar sibling, its name in another section, or all keys."""
    if near is not None:
        return f"; did you mean {NAMESPACE}:{join((*loc[:-1], near))}?"
    elsewhere = [key.path for key in schema.all_keys() if key.path[-1] == loc[-1] and "[]" not in key.path]
    if elsewhere:
        return f"; did you mean {NAMESPACE}:{join(elsewhere[0])}?"
    known = sorted(_siblings(loc))
    return f"; the valid keys are {', '.join(known)}"
