"""The SDK's registration of resources, without its messages: plain values go to the fake engine and back.

`test_fake_engine.py` shows that the engine learns the same as from the SDK itself.
"""

import asyncio
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache, cached_property
from types import SimpleNamespace
from typing import Any, Protocol
from unittest import mock

import pulumi
from pulumi import _types
from pulumi.output import _OutputData
from pulumi.runtime import _depends_on, resource, rpc
from pulumi.runtime.settings import _get_rpc_manager, get_root_resource

from galera_swarm.settings import deployed
from tests.unit.components.fake_wire import PLAIN, Request, Secret, received

_wire_names = cache(_types.resource_py_to_pulumi_names)
_output_types = cache(_types.resource_types)
_input_names = cache(_types.input_type_py_to_pulumi_names)


class Answer(Protocol):
    @property
    def urn(self) -> str: ...
    @property
    def id(self) -> str: ...
    @property
    def outputs(self) -> dict[str, Any]: ...


class Engine(Protocol):
    preview: bool

    def register(self, request: Request) -> Answer: ...
    def show(self, urn: str, outputs: dict[str, Any]) -> None: ...
    def state(self, stack_name: str) -> dict[str, Any]: ...


@contextmanager
def straight_to(engine: Engine) -> Iterator[None]:
    """Make the SDK talk to this engine directly during the block."""

    def register(made: pulumi.Resource, *how: Any) -> None:
        _, _, custom, _, _, properties, options, typ, _ = how
        declared = _Declared(engine, made, custom, properties, options, typ)
        for name in {*properties, "urn", *["id"] * custom}:
            vars(made)[name] = _Property(declared, name)
        _get_rpc_manager().rpcs.append(declared.task)

    def register_outputs(made: pulumi.Resource, outputs: Mapping[str, Any]) -> None:
        async def show() -> None:
            engine.show(await _urn(made), await _sent(dict(outputs or {}), set()))

        _get_rpc_manager().rpcs.append(asyncio.create_task(show()))

    def invoke(request: Any) -> SimpleNamespace:
        return SimpleNamespace({"return": _Message({"outputs": engine.state(request.args["stackName"])})})

    with (
        mock.patch.object(pulumi.resource, "register_resource", register),
        mock.patch.object(pulumi.resource, "register_resource_outputs", register_outputs),
        mock.patch.object(deployed, "get_monitor", return_value=SimpleNamespace(Invoke=invoke)),
        mock.patch.object(deployed, "deserialize_properties", _deserialized),
    ):
        yield


@dataclass(eq=False)
class _Declared:
    """A resource on its way to the engine. typ: the class of its arguments, if a plugin's SDK has one."""

    engine: Engine
    made: pulumi.Resource
    custom: bool
    properties: Mapping[str, Any]
    options: pulumi.ResourceOptions
    typ: type | None

    def __post_init__(self) -> None:
        self.inputs: dict[str, Any] = {}
        self.task = asyncio.create_task(self._registered())
        # Tasks that await each other cannot be cancelled.
        self.answer = asyncio.shield(self.task)

    async def _registered(self) -> Answer:
        made, options, typ = self.made, self.options, self.typ
        explicit = await _urns(await _awaited(options)) if options.depends_on else frozenset()
        sources = await self._send_inputs()
        parent = options.parent or get_root_resource()
        trigger = await _sent(options.replacement_trigger, set())
        aliases = await resource.prepare_aliases(made, options, supports_alias_specs=True)
        secret_names = resource._translate_additional_secret_outputs(
            made, typ, options.additional_secret_outputs
        )
        request = Request(
            type=made._type,
            name=made._name,
            parent=await _urn(parent) if parent and parent is not made else "",
            custom=self.custom,
            inputs=self.inputs,
            dependencies=explicit.union(*sources.values()),
            property_dependencies=sources,
            provider=await _urn(options.provider) if self.custom and options.provider else "",
            protect=bool(options.protect),
            delete_before_replace=options.delete_before_replace,
            ignore_changes=tuple(resource._translate_ignore_changes(made, typ, options.ignore_changes) or ()),
            replacement_trigger=trigger if isinstance(trigger, str) else "",
            secret_outputs=tuple(secret_names or ()),
            aliases=tuple((alias.spec.parentUrn, alias.spec.name) for alias in aliases),
            before_update=tuple(hook.name for hook in (options.hooks and options.hooks.before_update) or ()),
        )
        return self.engine.register(request)

    async def _send_inputs(self) -> dict[str, frozenset[str]]:
        """Fill `inputs`, and return the URNs that each came from."""
        names = _input_names(self.typ) if self.typ else {}
        sources = {}
        for key, value in self.properties.items():
            origins: set[pulumi.Resource] = set()
            if value is not None and (item := await _sent(value, origins)) is not None:
                name = names.get(key, key)
                self.inputs[name] = item
                sources[name] = await _urns(origins) if origins else frozenset()
        return sources


async def _sent(value: Any, origins: set[pulumi.Resource]) -> Any:
    """Return a value as the engine gets it, and add the resources that it came from to `origins`."""
    if isinstance(value, str):
        return str.__str__(value)
    if type(value) in PLAIN:
        return float(value) if type(value) is int else value
    if isinstance(value, pulumi.Output):
        data = await value._data
        origins |= data.resources
        item = await _sent(data.value, origins) if data.is_known else rpc.UNKNOWN
        return Secret(item) if data.is_secret else item
    if isinstance(value, (list, tuple)):
        return [each if type(each) is str else await _sent(each, origins) for each in value]
    # A plugin's arguments hold only what was set. Anything else that is not a mapping fails here.
    names, given = ({}, value) if isinstance(value, dict) else (_input_names(type(value)), vars(value))
    return {
        names.get(key, key): item
        for key, each in given.items()
        if (item := each if type(each) is str else await _sent(each, origins)) is not None
    }


async def _awaited(options: pulumi.ResourceOptions) -> Iterable[pulumi.Resource]:
    listed: Any = options.depends_on
    if type(listed) is list and all(isinstance(each, pulumi.Resource) for each in listed):
        return listed
    return await _depends_on._resolve_depends_on(options._depends_on_list())


async def _urns(resources: Iterable[pulumi.Resource]) -> frozenset[str]:
    """Await the resources and return their URNs. A component stands for what is in it."""
    left, found = list(resources), []
    while left:
        each = left.pop()
        if isinstance(each, pulumi.ComponentResource):
            left += each._childResources
        else:
            found.append(vars(each)["urn"]._declared.answer)
    return frozenset([(await answer).urn for answer in found])


async def _urn(of: pulumi.Resource) -> str:
    answer: Answer = await vars(of)["urn"]._declared.answer
    return answer.urn


class _Property(pulumi.Output[Any]):
    """An output of a resource, which is taken from the engine's answer once the program uses it."""

    def __init__(self, declared: _Declared, name: str) -> None:
        self._declared, self._name = declared, name

    @cached_property
    def _data(self) -> asyncio.Future[_OutputData[Any]]:  # type: ignore[override]
        return asyncio.create_task(self._resolved())

    async def _resolved(self) -> _OutputData[Any]:
        declared, name = self._declared, self._name
        made, preview, answer = declared.made, declared.engine.preview, await declared.answer
        if name == "urn" or (name == "id" and declared.custom):
            value = getattr(answer, name)
            return _OutputData({made}, value, bool(value), is_secret=False)
        is_typed = declared.typ is not None
        keys = (name, _wire_names(type(made)).get(name, name)) if is_typed else (name,)
        for values in (answer.outputs, {} if preview else declared.inputs):
            for key in keys:
                if values.get(key) is not None:
                    value, is_secret = received(values[key], keep_unknowns=True)
                    if type(value) is not str:
                        typ = _output_types(type(made)).get(key)
                        value = rpc.translate_output_properties(value, str, typ, is_typed)
                    return _OutputData({made}, value, not preview or value is not None, is_secret)
        return _OutputData({made}, None, not preview, is_secret=False)


@dataclass
class _Message:
    """Plain data, which reads like the engine's message as far as `deployed_resources` reads it."""

    string_value: Any

    @property
    def struct_value(self) -> _Message:
        return self

    @property
    def fields(self) -> dict[str, _Message]:
        return {key: _Message(value) for key, value in self.string_value.items()}


def _deserialized(message: _Message, **_how: bool) -> dict[str, Any]:
    found = {key: received(value, keep_unknowns=False) for key, value in message.string_value.items()}
    return {
        key: rpc.wrap_rpc_secret(value) if is_secret else value
        for key, (value, is_secret) in found.items()
        if is_secret or value is not None
    }
