"""Dispatches a call of the sandbox's SoftLayer API, and applies its filter, limit and mask to the result.

A service's methods are functions registered with `@method`. A type's relations need no function: `getXyz` of
a service returns the relation `xyz` of the object that the call names, as the real API does.
A relation is a property that is sent only on request, and a mask names the properties that a client wants.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.errors import refuse, refuse_unimplemented
from galera_swarm.sandbox.api.filters import apply
from galera_swarm.sandbox.api.masks import Selection, check, parse, project
from galera_swarm.sandbox.api.objects import read
from galera_swarm.sandbox.api.ordering import OrderFaults
from galera_swarm.sandbox.api.schema import SCHEMA

_PREFIX = "SoftLayer_"


@dataclass(frozen=True, kw_only=True)
class Call:
    """One request, decoded. `service` has no `SoftLayer_` prefix."""

    service: str
    method: str
    args: tuple[Any, ...] = ()
    object_id: object = None
    mask: str = ""
    filter: Mapping[str, Any] = field(default_factory=dict)
    limit: int = 0
    offset: int = 0
    order_faults: OrderFaults = field(default_factory=OrderFaults)

    def arg(self, index: int, default: Any = None) -> Any:
        """Return a positional argument; absent and nil are the same."""
        given = self.args[index] if index < len(self.args) else None
        return default if given is None else given


@dataclass(frozen=True)
class Answer:
    """A call's result; `total` is the length of a list before its limit was applied."""

    value: Any
    total: int | None = None


Handler = Callable[[Cloud, Call], Any]
Finder = Callable[[Cloud, Call], Any]


@dataclass(frozen=True)
class _Method:
    handler: Handler
    returns: str
    root: str


_METHODS: dict[tuple[str, str], _Method] = {}
_FINDERS: dict[str, Finder] = {}


def method(service: str, *names: str, returns: str = "", root: str = "") -> Callable[[Handler], Handler]:
    """Register a method. `returns` is its type, with `[]` for a list; without it no mask applies.

    `root` is the name that filters of this list begin with; without it they begin at the objects' own
    properties.
    """

    def register(handler: Handler) -> Handler:
        for name in names:
            _METHODS[(service, name)] = _Method(handler, returns, root)
        return handler

    return register


def finder(service: str) -> Callable[[Finder], Finder]:
    """Register how a service finds the object that a call names; it serves `getObject` and every relation."""

    def register(find: Finder) -> Finder:
        _FINDERS[service] = find
        return find

    return register


def dispatch(cloud: Cloud, call: Call) -> Answer:
    """Answer a call; raises `ApiError` for every refusal."""
    known = _METHODS.get((call.service, call.method))
    if known is None:
        known = _relation(call)
    kind = known.returns.removesuffix("[]")
    selection = parse(call.mask) if call.mask else Selection()
    check(selection, kind)
    value = known.handler(cloud, call)
    if not known.returns.endswith("[]"):
        if call.filter:
            refuse_unimplemented(f"filters of {_named(call)}, which does not answer with a list")
        return Answer(project(value, kind, selection) if kind and value is not None else value)
    items = apply(list(value or []), _rooted(call, known.root, kind), kind)
    total = len(items)
    if call.limit:
        items = items[call.offset : call.offset + call.limit]
    return Answer(project(items, kind, selection), total)


def _relation(call: Call) -> _Method:
    """Return `getObject`, or the getter of a relation."""
    find = _FINDERS.get(call.service)
    if find is None and all(service != call.service for service, _ in _METHODS):
        refuse_unimplemented(f"the service {_PREFIX}{call.service}")
    if find is None or not call.method.startswith("get"):
        refuse_unimplemented(_named(call))
    if call.method == "getObject":
        return _Method(find, call.service, "")
    name = call.method[3].lower() + call.method[4:] if len(call.method) > 3 else ""
    relation = SCHEMA[call.service].relations.get(name)
    if relation is None:
        refuse_unimplemented(_named(call))

    def handler(cloud: Cloud, call: Call) -> Any:
        return read(find(cloud, call), name)

    return _Method(handler, (relation.kind or "*") + ("[]" if relation.many else ""), name)


def _named(call: Call) -> str:
    return f"the method {_PREFIX}{call.service}::{call.method}"


def _rooted(call: Call, root: str, kind: str) -> Mapping[str, Any]:
    """Return the part of a filter that applies to the listed objects.

    The root `virtualGuests` also filters hourly and monthly guests, and the client's paging puts its
    `orderBy` on `id` beside the root. Clients also send one filter with the roots of several lists.
    """
    if not root:
        return call.filter
    owner = SCHEMA.get(call.service)
    roots = {root}
    if root in ("hourlyVirtualGuests", "monthlyVirtualGuests"):
        roots.add("virtualGuests")
    merged: dict[str, Any] = {}
    for name, below in call.filter.items():
        if name in roots and isinstance(below, Mapping):
            if "operation" not in below:
                merged.update(below)
        elif name == "id" and kind in SCHEMA and isinstance(below, Mapping):
            merged.setdefault("id", below)
        elif owner is not None and not owner.has(name):
            refuse_unimplemented(f"the property '{name}' of {_PREFIX}{call.service} to filter by")
    return merged


def plain_name(service: str) -> str:
    """Return a service's name without its prefix."""
    return service.removeprefix(_PREFIX)


def object_id(call: Call) -> object:
    """Return the id that the call names; refuses a call without one."""
    if call.object_id in (None, ""):
        where = f"SoftLayer_{call.service}::{call.method}"
        refuse(f"Object does not exist to execute method on. ({where})")
    return call.object_id
