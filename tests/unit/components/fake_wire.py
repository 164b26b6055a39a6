"""Values on their way between the program and the fake engine.

A secret stays visible as a `Secret`, an unknown value as `UNKNOWN`.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from google.protobuf import struct_pb2
from pulumi.output import Unknown
from pulumi.runtime import is_dry_run
from pulumi.runtime.rpc import UNKNOWN

PLAIN = frozenset((str, int, float, bool, type(None)))
_SIGNATURE = "4dabf18193072939515e22adb298388d"
_SECRET_SIGNATURE = "1b47061264138c4ac30d75fd1eb44270"


@dataclass(frozen=True)
class Secret:
    """A value that travels as a secret."""

    value: Any


@dataclass(kw_only=True)
class Request:
    """One resource as the program declared it.

    inputs: with `Secret` where a value travels as one. aliases: its former parents and names, if others.
    property_dependencies: input to the URNs that its value came from. before_update: names of hooks.
    """

    type: str
    name: str
    parent: str
    custom: bool
    inputs: dict[str, Any]
    dependencies: frozenset[str]
    property_dependencies: dict[str, frozenset[str]]
    provider: str
    protect: bool
    delete_before_replace: bool | None
    ignore_changes: tuple[str, ...]
    replacement_trigger: str
    secret_outputs: tuple[str, ...]
    aliases: tuple[tuple[str, str], ...]
    before_update: tuple[str, ...]


def request_of(message: Any) -> Request:
    """Read the SDK's `RegisterResourceRequest`."""
    return Request(
        type=message.type,
        name=message.name,
        parent=message.parent,
        custom=message.custom,
        inputs=decoded(message.object),
        dependencies=frozenset(message.dependencies),
        property_dependencies={
            key: frozenset(value.urns) for key, value in message.propertyDependencies.items()
        },
        provider=message.provider.rpartition("::")[0],
        protect=message.protect,
        delete_before_replace=message.deleteBeforeReplace if message.deleteBeforeReplaceDefined else None,
        ignore_changes=tuple(message.ignoreChanges),
        replacement_trigger=message.replacement_trigger.string_value,
        secret_outputs=tuple(message.additionalSecretOutputs),
        aliases=tuple((alias.spec.parentUrn, alias.spec.name) for alias in message.aliases),
        before_update=tuple(message.hooks.before_update),
    )


def opened(value: Any) -> Any:
    """Return the same with every secret's value in its place."""
    if isinstance(value, dict):
        return {key: item if type(item) in PLAIN else opened(item) for key, item in value.items()}
    if isinstance(value, list):
        return [item if type(item) in PLAIN else opened(item) for item in value]
    return opened(value.value) if isinstance(value, Secret) else value


def received(value: Any, *, keep_unknowns: bool) -> tuple[Any, bool]:
    """Return what the SDK would make of a value from the engine, and whether any of it is secret."""
    is_secret = False

    def read(part: Any) -> Any:
        nonlocal is_secret
        if isinstance(part, str):
            if part != UNKNOWN:
                return str.__str__(part)
            return Unknown() if keep_unknowns or is_dry_run() else None
        if isinstance(part, dict):
            return {key: found for key, item in part.items() if (found := read(item)) is not None}
        if isinstance(part, (list, tuple)):
            return [read(item) for item in part]
        if isinstance(part, Secret):
            is_secret = True
            return read(part.value)
        return part if part is None or isinstance(part, bool) else float(part)

    return read(value), is_secret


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
        return {
            key: item if type(part := pattern.get(key)) in PLAIN else marked(item, part)
            for key, item in value.items()
        }
    if isinstance(value, list) and isinstance(pattern, list) and len(value) == len(pattern):
        return [marked(item, part) for item, part in zip(value, pattern, strict=True)]
    return value
