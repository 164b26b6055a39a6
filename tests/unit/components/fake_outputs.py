"""Faster replacements for the SDK's handling of values, since a deployment has thousands of them.

One output for plain data in place of one for each of its parts, one future for each property of a resource in
place of four, and no URN that only a program without an engine needs.
"""

import asyncio
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any
from unittest import mock

import pulumi
from pulumi.output import _OutputData
from pulumi.runtime import resource, rpc

_from_input = pulumi.Output.from_input
_serialize_property = rpc.serialize_property
_PLAIN = frozenset((str, int, float, bool, type(None)))


@contextmanager
def in_place() -> Iterator[None]:
    """Make the SDK use the faster functions during the block."""
    with (
        mock.patch.object(pulumi.Output, "from_input", _output_of),
        mock.patch.object(rpc, "serialize_property", _serialized),
        mock.patch.object(rpc, "transfer_properties", _transferred),
        mock.patch.object(resource, "create_urn", _Unused),
    ):
        yield


def _output_of(value: Any) -> pulumi.Output[Any]:
    """Wrap a value in an output.

    Data without an output, a future or an unknown value in it is known, no secret, and of no resource.
    """
    if type(value) not in (dict, list):
        return _from_input(value)
    try:
        copy = _copy_of_plain(value)
    except TypeError:
        return _from_input(value)
    known: asyncio.Future[Any] = asyncio.get_event_loop().create_future()
    known.set_result(_OutputData(resources=set(), value=copy, is_known=True, is_secret=False))
    return pulumi.Output._from_data(known)


def _copy_of_plain(value: Any) -> Any:
    """Raises TypeError for whatever is not made of dicts, lists, text, numbers and None alone."""
    kind = type(value)
    if kind in _PLAIN:
        return value
    if kind is dict and all(type(key) is str for key in value):
        return {key: _copy_of_plain(item) for key, item in value.items()}
    if kind is list:
        return [_copy_of_plain(item) for item in value]
    raise TypeError(kind)


async def _serialized(value: Any, *how: Any, **more: Any) -> Any:
    if type(value) in _PLAIN and not more:
        return value
    return await _serialize_property(value, *how, **more)


def _transferred(made: pulumi.Resource, properties: Mapping[str, Any], custom: bool) -> dict[str, Any]:
    """Gives the resource its outputs, and the functions that resolve them."""
    resolvers = {}
    for name in properties:
        if name != "urn" and not (name == "id" and custom):
            future = asyncio.get_event_loop().create_future()
            made.__dict__[name] = pulumi.Output._from_data(future)
            resolvers[name] = partial(_resolve, made, future)
    return resolvers


def _resolve(
    made: pulumi.Resource,
    future: asyncio.Future[Any],
    value: Any,
    is_known: bool,
    is_secret: bool,
    dependencies: set[pulumi.Resource] | None,
    failed: Exception | None,
) -> None:
    if failed is not None:
        future.set_exception(failed)
    else:
        resources = {made, *(dependencies or ())}
        data = _OutputData(resources=resources, value=value, is_known=is_known, is_secret=is_secret)
        future.set_result(data)


class _Unused:
    """Replaces the URN that the SDK builds for aliases and for programs without an engine.

    An engine builds its own.
    """

    def __init__(self, *_of: Any) -> None:
        pass

    async def future(self) -> None:
        """Nobody looks at it."""
