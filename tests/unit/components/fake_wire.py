"""Values on their way between the program and the fake engine.

A secret stays visible as a `Secret`, an unknown value as `UNKNOWN`.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from google.protobuf import struct_pb2

_SIGNATURE = "4dabf18193072939515e22adb298388d"
_SECRET_SIGNATURE = "1b47061264138c4ac30d75fd1eb44270"


@dataclass(frozen=True)
class Secret:
    """A value that travels as a secret."""

    value: Any


def opened(value: Any) -> Any:
    """Return the same with every secret's value in its place."""
    if isinstance(value, Secret):
        return opened(value.value)
    if isinstance(value, dict):
        return {key: opened(item) for key, item in value.items()}
    if isinstance(value, list):
        return [opened(item) for item in value]
    return value


def decoded(struct: struct_pb2.Struct) -> Any:
    """Return the plain value of a message. Its fields are read directly, since `Struct.items` is slow."""
    fields = struct.fields
    # None does not travel.
    plain = {key: item for key in fields if (item := _read(fields[key])) is not None}
    return Secret(plain.get("value")) if plain.get(_SIGNATURE) == _SECRET_SIGNATURE else plain


def _read(value: struct_pb2.Value) -> Any:
    match value.WhichOneof("kind"):
        case "struct_value":
            return decoded(value.struct_value)
        case "list_value":
            return [_read(item) for item in value.list_value.values]
        case "null_value":
            return None
        case kind:
            return getattr(value, kind)


def encoded(value: Mapping[str, Any]) -> struct_pb2.Struct:
    made = struct_pb2.Value()
    _write(made, dict(value))
    return made.struct_value


def _write(into: struct_pb2.Value, value: Any) -> None:
    match value:
        case str():
            into.string_value = value
        case {}:
            into.struct_value.SetInParent()
            fields = into.struct_value.fields
            for key, item in value.items():
                _write(fields[key], item)
        case bool():
            into.bool_value = value
        case [*items]:
            into.list_value.SetInParent()
            for item in items:
                _write(into.list_value.values.add(), item)
        case Secret():
            _write(into, {_SIGNATURE: _SECRET_SIGNATURE, "value": value.value})
        case None:
            into.null_value = struct_pb2.NULL_VALUE
        case _:
            into.number_value = value


def marked(value: Any, pattern: Any) -> Any:
    """Mark outputs as secret if the inputs of the same name were, as the engine does."""
    if isinstance(pattern, Secret):
        return Secret(value)
    if isinstance(value, dict) and isinstance(pattern, dict):
        return {key: marked(item, pattern.get(key)) for key, item in value.items()}
    if isinstance(value, list) and isinstance(pattern, list) and len(value) == len(pattern):
        return [marked(item, part) for item, part in zip(value, pattern, strict=True)]
    return value
