"""SoftLayer_Search in the sandbox's API: finds the account's guests and VLANs by words and by properties.

A query is a list of terms: `_objectType:SoftLayer_X` chooses the type, `property.path: text` matches one
property, and a bare word matches any of the properties in _NAMES. `*` is a wildcard; without it, a property
has to equal the text.
"""

import re
from collections.abc import Callable, Iterator
from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.dispatch import Call, method, plain_name
from galera_swarm.sandbox.api.errors import refuse_unimplemented
from galera_swarm.sandbox.api.filters import values
from galera_swarm.sandbox.api.objects import Object, type_key
from galera_swarm.sandbox.api.places import VLANS
from galera_swarm.sandbox.api.schema import SCHEMA
from galera_swarm.sandbox.api.views.guests import guest_view
from galera_swarm.sandbox.api.views.network import vlan

_TERM = re.compile(r'(?:([A-Za-z_][\w.]*):\s*)?("[^"]*"|\S+)')
_TYPE = "_objectType"
_NAMES = (
    "hostname",
    "domain",
    "fullyQualifiedDomainName",
    "primaryIpAddress",
    "primaryBackendIpAddress",
    "notes",
    "name",
    "note",
    "vlanNumber",
    "fullyQualifiedName",
    "tagReferences.tag.name",
)

_KINDS: dict[str, Callable[[Cloud], list[Object]]] = {
    "Virtual_Guest": lambda cloud: [guest_view(cloud, each) for each in cloud.visible_guests()],
    "Network_Vlan": lambda cloud: [vlan(cloud, each) for each in VLANS.values()],
}


@method("Search", "advancedSearch", "search", returns="Container_Search_Result[]")
def _search(cloud: Cloud, call: Call) -> list[dict[str, Any]]:
    terms = [(name, text.strip('"')) for name, text in _TERM.findall(str(call.arg(0, "")))]
    requested_kinds = {plain_name(text) for name, text in terms if name == _TYPE}
    conditions = [(name, text) for name, text in terms if name != _TYPE]
    kinds = [kind for kind in _KINDS if kind in requested_kinds or not requested_kinds]
    for name in {name for name, _ in conditions if name}:
        kinds_with_field = [kind for kind in kinds if _has(kind, name)]
        if kinds and not kinds_with_field:
            refuse_unimplemented(f"the property '{name}' to search by")
        kinds = kinds_with_field
    return [
        {
            "relevanceScore": "1",
            "resourceType": f"SoftLayer_{kind}",
            "matchedTerms": [],
            "resource": {**resource, type_key: kind},
        }
        for kind in kinds
        for resource in _KINDS[kind](cloud)
        if all(_holds(resource, kind, name, text) for name, text in conditions)
    ]


def _holds(resource: Object, kind: str, name: str, text: str) -> bool:
    if name:
        return any(_is_like(value, text) for value in values(resource, tuple(name.split("."))))
    return any(_is_like(value, f"*{text}*") for each in _names(kind) for value in values(resource, each))


def _names(kind: str) -> Iterator[tuple[str, ...]]:
    return (tuple(name.split(".")) for name in _NAMES if SCHEMA[kind].has(name.split(".")[0]))


def _has(kind: str, name: str) -> bool:
    """Return whether objects of this type have the property, which may be a dotted path through relations."""
    for part in name.split("."):
        described = SCHEMA.get(kind)
        if described is not None and not described.has(part):
            return False
        relation = described.relations.get(part) if described else None
        kind = relation.kind if relation else "*"
    return True


def _is_like(value: Any, text: str) -> bool:
    pattern = ".*".join(re.escape(part) for part in text.split("*"))
    return value is not None and bool(re.fullmatch(pattern, str(value), re.IGNORECASE | re.DOTALL))


@method("Search", "getObjectTypes", returns="*[]")
def _types(_cloud: Cloud, _call: Call) -> list[dict[str, Any]]:
    return [
        {
            "name": f"SoftLayer_{kind}",
            "properties": [{"name": name, "sortableFlag": True} for name in sorted(SCHEMA[kind].local)],
        }
        for kind in _KINDS
    ]
