"""A YAML loader that agrees with the Pulumi engine's (Go's yaml.v3) on plain scalars and on what is invalid.

It reads `Pulumi.<stack>.yaml` outside Pulumi.
Unlike in PyYAML, `on`, `off`, `yes`, `no`, `12:30` and dates are strings, and `1e3` is the number 1000.
"""

import math
import re
from typing import Any, Final

import yaml  # type: ignore[import-untyped]

from galera_swarm.stack_yaml.limits import LimitedLoader

_TAG: Final = "tag:yaml.org,2002:"
_WORDS: Final[dict[str, str]] = {
    **dict.fromkeys(("true", "True", "TRUE", "false", "False", "FALSE"), "bool"),
    **dict.fromkeys(("", "~", "null", "Null", "NULL"), "null"),
    "<<": "merge",
}
_BASES: Final = {"0x": 16, "0o": 8, "0b": 2, "0": 8}
_WHOLE: Final = re.compile(
    r"(?P<sign>[-+]?)(?:(?P<base>0[xX]|0[oO]|0[bB]|0)(?=[0-9a-fA-F]))?(?P<digits>[0-9a-fA-F]+)"
)
_FLOAT: Final = re.compile(r"[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?")
#: From this value on, the engine serializes whole numbers with an exponent.
_LARGEST_WHOLE: Final = 1e21


class KeyTwiceError(yaml.YAMLError):  # type: ignore[misc]
    """A mapping has `key` twice, in the lines `first` and `second`."""

    def __init__(self, key: str, first: int, second: int) -> None:
        super().__init__(f"{key} appears twice, in lines {first} and {second}")
        self.key, self.first, self.second = key, first, second


def number(text: str) -> int | float | None:
    """Return the number that a plain scalar stands for, as the engine passes it on.

    The result is None if it is not a number.
    """
    if not re.match(r"[-+]?\.?[0-9]", text):
        return None
    plain = text if text.startswith(".") else text.replace("_", "")
    whole = _whole(plain)
    if whole is not None:
        return whole
    if _FLOAT.fullmatch(plain) is None:
        return None
    value = float(plain)
    if math.isinf(value):
        return None
    return int(value) if value.is_integer() and abs(value) < _LARGEST_WHOLE else value


def _whole(plain: str) -> int | None:
    match = _WHOLE.fullmatch(plain)
    if match is None:
        return None
    try:
        value = int(match["digits"], _BASES[match["base"].lower()] if match["base"] else 10)
    except ValueError:
        return None
    return -value if match["sign"] == "-" else value


class Loader(LimitedLoader):
    """PyYAML's safe loader with the engine's rules for plain scalars."""

    def scan_to_next_token(self) -> None:
        """Skip spaces, comments and line breaks, and also tabs that separate tokens within a line."""
        super().scan_to_next_token()
        while self.peek() == "\t" and (self.flow_level or not self.allow_simple_key):
            self.forward()
            super().scan_to_next_token()

    def resolve(self, kind: type[yaml.Node], value: str | None, implicit: Any) -> str:
        """Return the tag of an untagged node."""
        if kind is yaml.ScalarNode and implicit[0] and value is not None:
            if value in _WORDS:
                return _TAG + _WORDS[value]
            return _TAG + ("str" if number(value) is None else "float")
        return str(super().resolve(kind, value, implicit))

    def compose_mapping_node(self, anchor: str | None) -> yaml.MappingNode:
        """Compose a mapping with unique string keys. Raises KeyTwiceError."""
        node = super().compose_mapping_node(anchor)
        lines: dict[str, int] = {}
        for key, _ in node.value:
            if not isinstance(key, yaml.ScalarNode):
                continue
            if key.value in lines:
                raise KeyTwiceError(key.value, lines[key.value], key.start_mark.line + 1)
            lines[key.value] = key.start_mark.line + 1
            if key.tag != f"{_TAG}merge":
                key.tag = f"{_TAG}str"
        return node

    def compose_scalar_node(self, anchor: str | None) -> yaml.ScalarNode:
        """Compose a scalar, but reject `key: value` with a no-break space, which would be read as one
        string."""
        node = super().compose_scalar_node(anchor)
        if node.style is None and ":\u00a0" in node.value:
            raise yaml.composer.ComposerError(
                None, None, "found a no-break space after a colon", node.start_mark
            )
        return node

    def _construct_number(self, node: yaml.ScalarNode) -> int | float | str:
        value = number(node.value)
        return node.value if value is None else value


Loader.add_constructor(f"{_TAG}int", Loader._construct_number)
Loader.add_constructor(f"{_TAG}float", Loader._construct_number)


def load(text: str | bytes) -> Any:
    """Parse a YAML document. Raises `yaml.YAMLError`, also past a limit."""
    return yaml.load(text, Loader=Loader)  # noqa: S506 -- it is a SafeLoader
