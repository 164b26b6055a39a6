"""Records the configuration keys of a deployment, so that the next preview can say which of them change.

The record is JSON of the form `{"servers.count": [DIGEST, SHOWN_VALUE]}`, and is kept in Pulumi's state.
"""

import hashlib
import json
import operator
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Any

from pydantic import SecretStr

from galera_swarm.settings.problems import covers, join
from galera_swarm.settings.schema import Path

#: The type of the component whose secret output `given` is the record.
RECORD = "galera-swarm:stack:Settings"


def leaves(value: Any, path: Path = ()) -> Iterator[tuple[str, Any]]:
    """Yield each key of a dumped configuration, with its value. A list of plain values is one value."""
    if isinstance(value, Mapping):
        for name, item in value.items():
            yield from leaves(item, (*path, name))
    elif isinstance(value, list | tuple) and any(isinstance(item, Mapping) for item in value):
        for index, item in enumerate(value):
            yield from leaves(item, (*path, index))
    elif value is not None:
        yield join(path), value


def record(dumped: Mapping[str, Any], encrypted: Collection[str]) -> str:
    """Return the record of a dumped configuration. It shows no value of a key in `encrypted`.

    The cloud credentials are left out, because they differ between users.
    """
    found = {}
    for key, value in leaves(dumped):
        is_secret = isinstance(value, SecretStr)
        text = json.dumps(value.get_secret_value() if is_secret else value, default=str, ensure_ascii=False)
        is_hidden = is_secret or any(covers(path, key) or covers(key, path) for path in encrypted)
        if key not in ("cloud.username", "cloud.apiKey"):
            found[key] = [
                hashlib.sha256(text.encode()).hexdigest()[:16],
                "[secret]" if is_hidden else text,
            ]
    return json.dumps(found, sort_keys=True)


def recorded(resources: Sequence[Mapping[str, Any]]) -> str:
    """Return the record of the last complete deployment; empty without one."""
    return next(
        (resource["outputs"].get("given", "") for resource in resources if resource["type"] == RECORD), ""
    )


def differences(before: str, after: str) -> list[str]:
    """Return a line for each key that differs between two records."""
    if not before:
        return []
    old, new, unset = json.loads(before), json.loads(after), ["", "(not set)"]
    pairs = {key: (old.get(key, unset), new.get(key, unset)) for key in sorted({*old, *new})}
    return [f"{key}: {_change(was[1], now[1])}" for key, (was, now) in pairs.items() if was[0] != now[0]]


def _change(was: str, now: str) -> str:
    """Describe a change. Of a long value, such as `database.myCnf`, show where it begins to differ."""
    if now == "[secret]" and was != "(not set)":
        was = now
    same = takewhile(bool, map(operator.eq, was, now, strict=False))
    start = max(0, sum(same) - 40)
    end = start + 120
    return " → ".join(
        "…" * (start > 0) + version[start:end] + "…" * (len(version) > end) for version in (was, now)
    )
