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
#: Keys that repeat those of another section have no rows: the row of their own section names them.
_REPEATED = {
    "servers.overrides": "Each of these replaces the key of the same name above, and has its effect",
    "backup.restoreFrom": "These are as in `backup.to`",
}
#: These differ from their namesakes, or have none.
_OWN_ROWS = ("backup.restoreFrom.path", "backup.restoreFrom.password", "backup.restoreFrom.clusterName")


def markdown() -> str:
    """Return a table of the keys of each section, and then a table of what changing them does."""
    lines: list[str] = []
    for key in schema.all_keys():
        if len(key.path) == 1:
            lines += ["", f"### `{key.path[0]}`", "", key.field.description or "", ""]
            lines += ["| Key | Type | Default | Change | Meaning |", "| --- | --- | --- | --- | --- |"]
            continue
        if row_of(key.name) != key.name:
            continue
        cells = (
            f"`{key.name}`",
            _kind(key),
            _default(key),
            effect_of(key.name) or "",
            _meaning(key),
        )
        lines.append("| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |")
    lines += ["", "## Effects of changes", "", "| Keys | Change | Details |", "| --- | --- | --- |"]
    lines += [f"| {_listed(rule.keys)} | {rule.effect} | {rule.text} |" for rule in RULES]
    return "\n".join(lines).strip() + "\n"


def row_of(name: str) -> str:
    """Return the key whose row describes this one."""
    section = next((section for section in _REPEATED if name.startswith(f"{section}.")), name)
    return name if name in _OWN_ROWS else section


def _meaning(key: schema.Key) -> str:
    meaning = " ".join((key.field.description or "").split())
    if key.name not in _REPEATED:
        return meaning
    within = [other for other in schema.all_keys() if row_of(other.name) == key.name != other.name]
    return f"{meaning} {_REPEATED[key.name]}: {', '.join(f'`{other.path[-1]}`' for other in within)}."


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
