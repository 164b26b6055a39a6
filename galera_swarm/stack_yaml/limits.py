"""Limits on the size and nesting of stack files.

A few nested aliases can stand for billions of values, so a file is measured as if they were written out.
"""

import json
from pathlib import Path
from typing import Any, NamedTuple

import yaml  # type: ignore[import-untyped]

MOST_BYTES = 512 * 1024
MOST_VALUES = 20_000
MOST_LEVELS = 32

_TOO_LARGE = f"is larger than the limit of {MOST_BYTES >> 10} KiB"
_TOO_DEEP = f"is nested deeper than the limit of {MOST_LEVELS} levels"


class LimitError(yaml.YAMLError):  # type: ignore[misc]
    """A document exceeds a limit. The message is a sentence without its subject."""


class _Size(NamedTuple):
    values: int
    characters: int
    levels: int


class LimitedLoader(yaml.SafeLoader):  # type: ignore[misc]
    """PyYAML's safe loader, which raises LimitError as soon as it has read too much."""

    def __init__(self, stream: str | bytes) -> None:
        if len(stream) > MOST_BYTES:
            raise LimitError(_TOO_LARGE)
        super().__init__(stream)
        self._values = self._characters = self._level = self._deepest = 0
        self._sizes: dict[yaml.Node, _Size] = {}

    def fetch_flow_collection_start(self, token_class: type) -> None:
        """Refuse too many brackets at once: the scanner reads ahead, with work for each one that is open."""
        if self.flow_level >= MOST_LEVELS:
            message = f"{_TOO_DEEP}, in line {self.line + 1}"
            raise LimitError(message)
        super().fetch_flow_collection_start(token_class)

    def compose_node(self, parent: yaml.Node | None, index: Any) -> yaml.Node:
        """Compose a node and count it; an alias counts like the node that it names."""
        event = self.peek_event()
        where = f", in line {event.start_mark.line + 1}"
        if isinstance(event, yaml.AliasEvent):
            node = super().compose_node(parent, index)
            # An alias within the node that it names nests without end.
            size = self._sizes.get(node, _Size(0, 0, MOST_LEVELS + 1))
            self._count(size, f"{where}, with its aliases written out")
            return node
        values, characters, deepest = self._values, self._characters, self._deepest
        self._deepest = 0
        self._count(_Size(1, len(getattr(event, "value", "")), 1), where)
        self._level += 1
        node = super().compose_node(parent, index)
        self._level -= 1
        self._sizes[node] = _Size(
            self._values - values, self._characters - characters, self._deepest - self._level
        )
        self._deepest = max(deepest, self._deepest)
        return node

    def construct_object(self, node: yaml.Node, deep: bool = False) -> Any:
        """Report a value such as the date 2026-13-45 like any other error, with its line."""
        try:
            return super().construct_object(node, deep)
        except ValueError as error:
            raise yaml.constructor.ConstructorError(None, None, str(error), node.start_mark) from error

    def _count(self, size: _Size, where: str) -> None:
        self._values += size.values
        self._characters += size.characters
        self._deepest = max(self._deepest, self._level + size.levels)
        if self._values > MOST_VALUES:
            message = f"has more keys and values than the limit of {MOST_VALUES:,}{where}"
            raise LimitError(message)
        if self._characters > MOST_BYTES:
            raise LimitError(_TOO_LARGE + where)
        if self._deepest > MOST_LEVELS:
            raise LimitError(_TOO_DEEP + where)


def read_limited(path: Path) -> bytes:
    """Return a file's content, without reading more than the limit. Raises LimitError and OSError."""
    with path.open("rb") as file:
        content = file.read(MOST_BYTES + 1)
    if len(content) > MOST_BYTES:
        raise LimitError(_TOO_LARGE)
    return content


def load_json(text: str) -> Any:
    """Parse a section that is given as JSON text. Raises LimitError and JSONDecodeError."""
    try:
        content = json.loads(text)
    except RecursionError:
        raise LimitError(_TOO_DEEP) from None
    level, values = [content], 0
    for _ in range(MOST_LEVELS):
        values += len(level)
        nested = (value for value in level if isinstance(value, dict | list))
        level = [item for value in nested for item in (value.values() if isinstance(value, dict) else value)]
    if level:
        raise LimitError(_TOO_DEEP)
    if values > MOST_VALUES:
        message = f"has more values than the limit of {MOST_VALUES:,}"
        raise LimitError(message)
    return content
