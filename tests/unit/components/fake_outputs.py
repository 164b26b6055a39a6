"""Faster replacements for the SDK's handling of values, since a deployment has thousands of them.

One output for plain data in place of one for each of its parts, and one task for `Output.all` in place of one
for each argument.
"""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from unittest import mock

import pulumi
from pulumi.output import _OutputData

from tests.unit.components.fake_wire import PLAIN

_from_input = pulumi.Output.from_input


@contextmanager
def in_place() -> Iterator[None]:
    """Make the SDK use the faster functions during the block."""
    with (
        mock.patch.object(pulumi.Output, "from_input", _output_of),
        mock.patch.object(pulumi.Output, "all", _all),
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
    if kind in PLAIN:
        return value
    if kind is dict and all(type(key) is str for key in value):
        return {key: _copy_of_plain(item) for key, item in value.items()}
    if kind is list:
        return [_copy_of_plain(item) for item in value]
    raise TypeError(kind)


def _all(*listed: Any, **named: Any) -> pulumi.Output[Any]:
    assert not (listed and named)
    parts = [
        part if type(part) in PLAIN or isinstance(part, pulumi.Output) else _output_of(part)
        for part in listed or named.values()
    ]

    async def gathered() -> _OutputData[Any]:
        found, values = [], []
        for part in parts:
            if isinstance(part, pulumi.Output):
                data = await part._data
                if not data.is_known or type(data.value) not in PLAIN:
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
