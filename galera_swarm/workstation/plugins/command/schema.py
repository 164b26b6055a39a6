"""The inputs of Pulumi's plugin `command`, with their types, defaults and secrets, for our substitute.

The published plugin records defaults and marks secrets before it compares, so ours has to do the same for
a state to be clean under both. `tests/unit/workstation/command/test_schema.py` checks the table against the
installed SDK.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from galera_swarm.workstation.plugins.command.values import (
    SIGNATURE,
    UNKNOWN,
    Properties,
    is_asset,
    reveal,
    secret,
)

#: The version whose schema and source this follows.
VERSION = "1.2.1"


@dataclass(frozen=True, kw_only=True)
class Input:
    """One property: the Python type of its JSON value, None for any; `fields` where it is an object."""

    type: type | None = str
    required: bool = False
    secret: bool = False
    default: Any = None
    fields: Mapping[str, Input] = field(default_factory=dict)


_TEXT, _LIST, _MAP, _FLAG = Input(), Input(type=list), Input(type=dict), Input(type=bool)
_KEY, _NEEDED = Input(secret=True), Input(required=True)

_LOGIN = {
    "host": _NEEDED,
    "port": Input(type=float, default=22.0),
    "user": Input(default="root"),
    "password": _KEY,
    "privateKey": _KEY,
    "privateKeyPassword": _KEY,
    "agentSocketPath": _TEXT,
    "hostKey": _TEXT,
    "dialErrorLimit": Input(type=float, default=10.0),
    "perDialTimeout": Input(type=float, default=15.0),
}
#: The defaults of a connection, or of its proxy.
LOGIN_DEFAULTS = {name: field.default for name, field in _LOGIN.items() if field.default is not None}

_CONNECTION = Input(
    type=dict, required=True, secret=True, fields={**_LOGIN, "proxy": Input(type=dict, fields=_LOGIN)}
)
_RUNNING = {"stdin": _TEXT, "logging": _TEXT, "environment": _MAP, "addPreviousOutputInEnv": _FLAG}
_LIFE = {"create": _TEXT, "update": _TEXT, "delete": _TEXT, "triggers": _LIST}
_LOCAL = {**_RUNNING, "interpreter": _LIST, "dir": _TEXT, "assetPaths": _LIST, "archivePaths": _LIST}

INPUTS: dict[str, Mapping[str, Input]] = {
    "command:local:Command": {**_LIFE, **_LOCAL},
    "command:local:run": {**_LOCAL, "command": _NEEDED},
    "command:remote:Command": {**_LIFE, **_RUNNING, "connection": _CONNECTION},
    "command:remote:CopyToRemote": {
        "connection": _CONNECTION,
        "triggers": _LIST,
        "source": Input(type=None, required=True),
        "remotePath": _NEEDED,
    },
    "command:remote:CopyFile": {
        "connection": _CONNECTION,
        "triggers": _LIST,
        "localPath": _NEEDED,
        "remotePath": _NEEDED,
    },
}

#: Types that are never updated in place: any change of an input replaces the resource.
UNCHANGEABLE = frozenset({"command:remote:CopyFile"})


def recorded(token: str, inputs: Properties) -> Properties:
    """Return the inputs of a type as its state has them: with the defaults, and with its secrets marked."""
    return _recorded(inputs, INPUTS[token])


def problems(token: str, inputs: Properties) -> dict[str, str]:
    """Return what is wrong with the inputs of a type, by the path of the property."""
    return dict(_problems("", reveal(inputs), INPUTS[token]))


def _recorded(values: Mapping[str, Any], fields: Mapping[str, Input]) -> Properties:
    given = {name: value for name, value in values.items() if value is not None}
    defaults = {name: field.default for name, field in fields.items() if field.default is not None}
    return defaults | {name: _marked(value, fields.get(name, _TEXT)) for name, value in given.items()}


def _marked(value: Any, field: Input) -> Any:
    if isinstance(value, Mapping):
        if "value" in value and SIGNATURE in value:
            value = {**value, "value": _marked(value["value"], Input(type=field.type, fields=field.fields))}
        elif field.fields:
            value = _recorded(value, field.fields)
    return secret(value) if field.secret else value


def _problems(within: str, values: Mapping[str, Any], fields: Mapping[str, Input]) -> list[tuple[str, str]]:
    found = [
        (within + name, "is not known to this resource") for name in sorted(values.keys() - fields.keys())
    ]
    for name, declared in fields.items():
        value = values.get(name)
        if value is None:
            found += [(within + name, "is missing")] if declared.required else []
        elif value == UNKNOWN or declared.type is None:
            continue
        elif not isinstance(value, declared.type) or is_asset(value):
            found.append((within + name, f"must be {_WORDS[declared.type]}"))
        elif isinstance(value, Mapping) and declared.fields:
            found += _problems(f"{within}{name}.", value, declared.fields)
    return found


_WORDS: dict[type, str] = {
    str: "a text",
    float: "a number",
    bool: "true or false",
    list: "a list",
    dict: "an object",
}
