"""Property values in our substitute for Pulumi's plugin `command`. Secrets and assets are tagged dicts.

`pulumi.provider.experimental` is not used for this: its values drop the hash of an asset (so that a changed
file would never be copied again) and do not know Pulumi's marker for a value that is not known yet.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from google.protobuf import json_format, struct_pb2  # type: ignore[import-untyped]

# Constants of Pulumi's protocol: the key that holds a dict's tag, the tags, and the unknown-value marker.
SIGNATURE = "4dabf18193072939515e22adb298388d"
SECRET = "1b47061264138c4ac30d75fd1eb44270"  # noqa: S105 - the tag of a secret, not one
OUTPUT = "d0e6a833031e9bbcd3f4e8bde6ca49a4"
ASSET = "c44067f5952c0a294b673a41bacd8c17"
ARCHIVE = "0def7320c3a5731c473e5ecbe6d01bc7"
UNKNOWN = "04da6b54-80e4-46f7-96ec-b56ff0331ba9"

Properties = dict[str, Any]


def decode(struct: struct_pb2.Struct) -> Properties:
    """Convert Pulumi's struct to a tree. Null properties count as absent, and are left out."""
    tree: Properties = json_format.MessageToDict(struct)
    return {key: value for key, value in tree.items() if value is not None}


def encode(properties: Mapping[str, Any]) -> struct_pb2.Struct:
    """Return the tree as a struct for Pulumi."""
    struct = struct_pb2.Struct()
    struct.update({key: value for key, value in properties.items() if value is not None})
    return struct


def secret(value: Any) -> Any:
    """Return the value tagged as a secret, unless it already is."""
    return value if is_secret(value) else {SIGNATURE: SECRET, "value": value}


def is_secret(value: Any) -> bool:
    """Return whether the value itself carries the tag of a secret."""
    if not isinstance(value, Mapping):
        return False
    tag = value.get(SIGNATURE)
    return tag == SECRET or (tag == OUTPUT and bool(value.get("secret")))


def reveal(value: Any) -> Any:
    """Return the value without its secret and output wrappers, at every depth."""
    if isinstance(value, Mapping):
        tag = value.get(SIGNATURE)
        if tag == SECRET:
            return reveal(value.get("value"))
        if tag == OUTPUT:
            return reveal(value.get("value", UNKNOWN))
        return {key: reveal(item) for key, item in value.items()}
    if isinstance(value, list):
        return [reveal(item) for item in value]
    return value


def has_secret(value: Any) -> bool:
    """Return whether the value or any part of it is a secret."""
    if is_secret(value):
        return True
    if isinstance(value, Mapping):
        return any(has_secret(item) for item in value.values())
    return isinstance(value, list) and any(has_secret(item) for item in value)


def secret_texts(value: Any, inside: bool = False) -> Iterator[str]:
    """Yield every string within a secret part of the value, both whole and line by line."""
    if isinstance(value, Mapping):
        within = inside or is_secret(value)
        for key, item in value.items():
            if key != SIGNATURE:
                yield from secret_texts(item, within)
    elif isinstance(value, list):
        for item in value:
            yield from secret_texts(item, inside)
    elif inside and isinstance(value, str):
        yield value
        yield from (line.strip() for line in value.splitlines())


def is_asset(value: Any) -> bool:
    """Return whether the value is an asset or an archive."""
    return isinstance(value, Mapping) and value.get(SIGNATURE) in {ASSET, ARCHIVE}
