"""Problems of a stack's configuration, and their formatting."""

import json
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from galera_swarm.services.agent_common.failed_check import FailedCheck

#: The namespace of every key in `Pulumi.<stack>.yaml`.
NAMESPACE = "galera-swarm"

#: Longer values are cut in messages.
_SHOWN_CHARACTERS = 80
_WORD = re.compile(r"[\w-]+")


@dataclass(frozen=True, kw_only=True)
class Problem(FailedCheck):
    """One fault of the configuration.

    `key` is the path below the namespace (`servers.count`, `database.users[0].host`), `value` the offending
    value as shown to the user (None: nothing to show, or a secret), `text` says what is allowed.
    """

    key: str
    value: str | None = None

    def __str__(self) -> str:
        shown = "" if self.value is None else f" = {self.value}"
        return f"{NAMESPACE}:{self.key}{shown}: {self.text}"


def show(value: Any) -> str:
    """Format a value for a message. Nested lists and mappings show only their type, as they may hold
    secrets."""
    if isinstance(value, dict):
        return "(a mapping)"
    if isinstance(value, list | tuple):
        if all(isinstance(item, str | int | float | bool) for item in value):
            return _cut(json.dumps(list(value), ensure_ascii=False))
        return "(a list)"
    return _cut(json.dumps(value, ensure_ascii=False, default=str))


def _cut(text: str) -> str:
    return text if len(text) <= _SHOWN_CHARACTERS else f"{text[: _SHOWN_CHARACTERS - 1]}…"


def join(path: Sequence[str | int]) -> str:
    """Format `("database", "users", 0, "host")` as `database.users[0].host`, the form `pulumi config set
    --path` takes.
    """
    key = ""
    for step in path:
        if isinstance(step, int):
            key += f"[{step}]"
        elif _WORD.fullmatch(step):
            key += f".{step}" if key else step
        else:
            key += f"[{json.dumps(step, ensure_ascii=False)}]"
    return key


def covers(ancestor: str, key: str) -> bool:
    """Return True when `key` is `ancestor` itself or lies below it."""
    return key == ancestor or (key.startswith(ancestor) and key[len(ancestor)] in ".[")


def report(stack: str, problems: Iterable[Problem]) -> str:
    """Return the one message that names every problem."""
    lines = [f"  - {problem}" for problem in problems]
    noun = "problem" if len(lines) == 1 else "problems"
    head = f"The configuration of stack {stack} has {len(lines)} {noun}; nothing has been touched."
    return "\n".join([head, *lines])
