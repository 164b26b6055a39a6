"""Faster replacements for the SDK's handling of values, since a deployment has thousands of them.

One output for plain data in place of one for each of its parts, one task for `Output.all` in place of one for
each argument, no work for a resource's property until it is used, and no URN that only a program without an
engine needs.
"""

import asyncio
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache, cached_property
from typing import Any
from unittest import mock

import pulumi
from google.protobuf.struct_pb2 import Struct
from pulumi import _types
from pulumi.output import _OutputData
from pulumi.runtime import _depends_on, resource, rpc

_from_input = pulumi.Output.from_input
_serialize_property = rpc.serialize_property
_resolve_outputs = rpc.resolve_outputs
_resolve_depends_on = _depends_on._resolve_depends_on
_wire_names = cache(_types.resource_py_to_pulumi_names)
_PLAIN = frozenset((str, int, float, bool, type(None)))


@contextmanager
def in_place() -> Iterator[None]:
    """Make the SDK use the faster functions during the block."""
    with (
        mock.patch.object(pulumi.Output, "from_input", _output_of),
        mock.patch.object(pulumi.Output, "all", _all),
        mock.patch.object(_depends_on, "_resolve_depends_on", _resources_in),
        mock.patch.object(rpc, "resolve_outputs", _answered),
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


def _all(*listed: Any, **named: Any) -> pulumi.Output[Any]:
    assert not (listed and named)
    parts = [
        part if type(part) in _PLAIN or isinstance(part, pulumi.Output) else _output_of(part)
        for part in listed or named.values()
    ]

    async def gathered() -> _OutputData[Any]:
        found, values = [], []
        for part in parts:
            if isinstance(part, pulumi.Output):
                data = await part._data
                if not data.is_known or type(data.value) not in _PLAIN:
                    data = await _from_input(part)._data
                found.append(data)
                part = data.value
            values.append(part)
        return _OutputData(
            resources=set().union(*(data.resources for data in found)),
            value=dict(zip(named, values, strict=True)) if named else values,
            is_known=all(data.is_known for data in found),
            is_secret=any(data.is_secret for data in found),
        )

    return pulumi.Output._from_data(gathered())


async def _resources_in(depends_on: Any) -> set[pulumi.Resource]:
    if type(depends_on) is list and all(isinstance(each, pulumi.Resource) for each in depends_on):
        return set(depends_on)
    return await _resolve_depends_on(depends_on)


async def _serialized(value: Any, *how: Any, **more: Any) -> Any:
    if type(value) in _PLAIN and not more:
        return value
    return await _serialize_property(value, *how, **more)


def _transferred(made: pulumi.Resource, properties: Mapping[str, Any], custom: bool) -> dict[str, Any]:
    """Give the resource its outputs. The SDK calls the returned function only if the registration fails."""
    answer = vars(made)["_answer"] = asyncio.get_event_loop().create_future()
    for name in properties:
        if name != "urn" and not (name == "id" and custom):
            vars(made)[name] = _Property(made, name)
    return {"": lambda *outcome: answer.set_result(outcome[-1])}


def _answered(made: pulumi.Resource, *answer: Any, **how: Any) -> None:
    vars(made)["_answer"].set_result((answer, how))


class _Property(pulumi.Output[Any]):
    """An output of a resource, which the SDK takes from the engine's answer once the program uses it."""

    def __init__(self, made: pulumi.Resource, name: str) -> None:
        self._made, self._name = made, name

    @cached_property
    def _data(self) -> asyncio.Future[_OutputData[Any]]:  # type: ignore[override]
        return asyncio.ensure_future(self._resolved())

    async def _resolved(self) -> _OutputData[Any]:
        answer = await vars(self._made)["_answer"]
        if isinstance(answer, Exception):
            raise answer
        (inputs, outputs, dependencies, _, *options), how = answer
        names = {self._name, _wire_names(type(self._made)).get(self._name, self._name)}
        own = [
            Struct(fields={n: whole.fields[n] for n in names if n in whole}) for whole in (inputs, outputs)
        ]
        found: list[Any] = []
        resolvers = {self._name: lambda *outcome: found.extend(outcome)}
        _resolve_outputs(self._made, *own, dependencies, resolvers, *options, **how)
        value, is_known, is_secret, resources, _ = found
        return _OutputData({self._made, *(resources or ())}, value, is_known, is_secret)


class _Unused:
    """Replaces the URN that the SDK builds for aliases and for programs without an engine.

    An engine builds its own.
    """

    def __init__(self, *_of: Any) -> None:
        pass

    async def future(self) -> None:
        """Nobody looks at it."""
