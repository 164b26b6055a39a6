"""Generates the tables of docs/reference/configuration.md from the pydantic model, for `make docs`."""

import json
import re
from itertools import groupby

from pydantic import SecretStr

from galera_swarm.settings import schema
from galera_swarm.settings.effects import RULES, effect_of

#: Errors describe a type in a phrase; a table needs only its name.
_TYPES = (
    ("^a |^one of |these: ", ""),
    ("whole number", "integer"),
    (r" from (\d+) to (\d+)", r" \1..\2"),
    ("^true or false", "boolean"),
    ("^secret text", "secret"),
)
#: These keys repeat those of `servers`, so they share one row.
_OVERRIDE = "servers.overrides.<name>."


def markdown() -> str:
    """Return a table of the keys of each section, and then a table of what changing them does."""
    lines: list[str] = []
    for key in schema.all_keys():
        if len(key.path) == 1:
            lines += ["", f"### `{key.path[0]}`", "", key.field.description or "", ""]
            lines += ["| Key | Type | Default | Change | Meaning |", "| --- | --- | --- | --- | --- |"]
            continue
        if key.name.startswith(_OVERRIDE):
            continue
        meaning = " ".join((key.field.description or "").split())
        cells = (
            f"`{key.name}`",
            _kind(key),
            _default(key),
            effect_of(key.name) or "",
            f"{meaning} {_overridable()}" if key.name == "servers.overrides" else meaning,
        )
        lines.append("| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |")
    lines += ["", "## Effects of changes", "", "| Keys | Change | Details |", "| --- | --- | --- |"]
    lines += [f"| {_listed(rule.keys)} | {rule.effect} | {rule.text} |" for rule in RULES]
    return "\n".join(lines).strip() + "\n"


def _overridable() -> str:
    names = [f"`{key.path[-1]}`" for key in schema.all_keys() if key.name.startswith(_OVERRIDE)]
    return f"Each of these replaces the key of the same name above, and has its effect: {', '.join(names)}."


def _listed(keys: tuple[str, ...]) -> str:
    """Format keys as a list. Of the keys of one section, only the first has its whole path."""
    groups = []
    for above, (first, *others) in groupby(keys, lambda key: key.rpartition(".")[0]):
        names = [first, *(key.removeprefix(f"{above}.") for key in others)]
        groups.append(", ".join(f"`{name}`" for name in names))
    return "; ".join(groups)


def _kind(key: schema.Key) -> str:
    kind = (
        "secret text"
        if key.secret
        else schema.expected(key.annotation).removesuffix(" (quote what looks like a number)")
    )
    short = f"{kind}{schema.bounds(key.field)}"
    for phrase, term in _TYPES:
        short = re.sub(phrase, term, short)
    return short


def _default(key: schema.Key) -> str:
    if key.required:
        return "required"
    if key.is_open:
        return ""
    value = key.field.get_default(call_default_factory=True, validated_data={})
    if value is None or isinstance(value, SecretStr) or value in ("", (), {}):
        return ""
    if schema.is_section(key.annotation):
        return ""
    return f"`{json.dumps(value, ensure_ascii=False, default=list)}`"


if __name__ == "__main__":
    print(markdown(), end="")
