"""Summarises a Pulumi preview for `galera-swarm preview` and `up`: what changes, restarts, costs or is lost.

The input is the output of `pulumi preview --json`, whose steps have `op`, `urn`, `oldState` and `newState`.
An item is what the user knows, such as a server, member or service. It consists of many resources; one of
them represents it, and the rest are only counted. This module does no I/O.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import groupby
from typing import Any

from galera_swarm.workstation.terminal.layout import Part, Table

#: Pulumi's marker for a value that is not known yet.
UNKNOWN = "04da6b54-80e4-46f7-96ec-b56ff0331ba9"
_REPLACING = frozenset({"replace", "create-replacement", "delete-replaced", "import-replacement"})
_QUIET = frozenset({"same", "read", "refresh", "discard", "discard-replaced", "read-discard"})
_MARKS = {"create": "+", "update": "~", "replace": "±", "delete": "-"}
_WORDS = {"create": "new", "update": "changed", "replace": "replaced", "delete": "deleted"}
#: What each operation means for an existing server, which is the user's own machine.
_OF_EXISTING = {
    "create": "prepared",
    "update": "its login, ports, peers or recorded facts change",
    "replace": "cleaned up, and prepared again as a new server",
    "delete": "cleaned up; its data stays",
}
#: A server's inputs that the cloud changes with a reboot.
_REBOOTING = frozenset({"cpus", "memory_mb", "flavor", "disks"})
#: A warning of the program about data that the run deletes or strands (`components/data_guard.py`).
_LOSS = re.compile(r"affects stored data: (.+)")
_PRICE = re.compile(r"(?P<name>\S+) would be (?:ordered|ordered again|resized|cancelled): (?P<price>.+)")


@dataclass(frozen=True)
class Kind:
    """A kind of item.

    title: what users call it.
    suffix: set for a readiness check, whose resource is named after the item with this suffix.
    """

    title: str
    suffix: str = ""


#: The resource types that represent an item, in display order.
KINDS: Mapping[str, Kind] = {
    "softlayer:VirtualGuest": Kind("server"),
    "existing:ExistingServer": Kind("existing server"),
    "swarm:SwarmPeers": Kind("firewall", "-peers"),
    "docker:index/network:Network": Kind("network"),
    "galera:SyncedMember": Kind("member", "-synced"),
    "galera:Database": Kind("database"),
    "galera:DatabaseUser": Kind("user"),
    "secrets:RandomPassword": Kind("generated password"),
    "consul:WorkingConsul": Kind("key-value store"),
    "etcd:EtcdMember": Kind("etcd member", "-member"),
    "consul:WorkingAgent": Kind("Consul agent", "-working"),
    "aerospike:JoinedNode": Kind("Aerospike node", "-joined"),
    "load-balancer:ServingBalancer": Kind("load balancer", "-serving"),
    "load-balancer:VirtualIp": Kind("virtual IP"),
    "docker:index/service:Service": Kind("service"),
    "docker:index/serviceConfig:ServiceConfig": Kind("file"),
    "docker:index/secret:Secret": Kind("secret file"),
}
#: Files of containers, which are shown only when their content changes.
_PARTS = frozenset({"file", "secret file"})
#: Shown only when they are deleted.
_IRRECOVERABLE = frozenset({"generated password", "key-value store"})


@dataclass(frozen=True, kw_only=True)
class Change:
    """What happens to one item. how: a key of `_MARKS`. description: the same in words."""

    title: str
    name: str
    how: str
    description: str


def screen(preview: Mapping[str, Any], *, has_repairs: bool = False) -> list[Part]:
    """Return the text of a successful preview."""
    steps = list(_by_resource(preview.get("steps") or ()))
    prices, sums = _prices(preview.get("diagnostics") or ())
    if not steps:
        verdict = "make only these repairs" if has_repairs else "change nothing"
        return [f"`galera-swarm up` would {verdict}", *sums]
    changes = list(_changes(steps, prices))
    table = Table("CHANGE", "OF", "NAMES", "HOW", wrapped="HOW", has_heading=False)
    for mark, *cells in _rows(changes):
        table.add_row(f"  {mark}", *cells)
    rest = len(steps) - len(changes)
    behind = [f"and {rest} supporting resources; to list them: galera-swarm preview --raw"] if rest else []
    return ["`galera-swarm up` would change:", "", table, "", *sums, *behind]


def losses(preview: Mapping[str, Any]) -> list[str]:
    """Return the servers, data and accounts that the previewed run would destroy, a sentence for each."""
    messages = "\n".join(
        str(diagnostic.get("message") or "") for diagnostic in preview.get("diagnostics") or ()
    )
    found = list(dict.fromkeys(_LOSS.findall(messages)))
    for step in _by_resource(preview.get("steps") or ()):
        title, old = _kind(step).title, {**step, "newState": None}
        if title == "user" and step["op"] == "update" and (undone := _undone(step)):
            found.append(f"user {_name(old)}: {undone}")
        if step["op"] not in ("delete", "replace"):
            continue
        if title == "server":
            found.append(f"server {_name(old)} is cancelled, with all data on it")
        elif title == "existing server":
            found.append(f"the machine of server {_name(old)} leaves the cluster and is cleaned up")
        elif title == "database" and _inputs(old).get("allow_drop"):
            found.append(f"database {_name(old)} is dropped, with all its tables")
        elif title in {"user", *_IRRECOVERABLE} and step["op"] == "delete":
            found.append(f"{title} {_name(old)} is deleted")
    return found


def resets(user: Mapping[str, Any]) -> str:
    """Describe what the next `up` undoes of a database user's changes by SQL; empty if nothing.

    `user` is the resource in the state. A refresh lists such changes in its output `to_reset`.
    """
    words = {"password": "its password is reset", "grants": "its undeclared privileges are revoked"}
    return ", and ".join(words[key] for key in (user.get("outputs") or {}).get("to_reset") or ())


def _undone(step: Mapping[str, Any]) -> str:
    """Describe what an update step resets or revokes from a database user; empty if nothing.

    The grants are also compared, because release 0.5.0's refresh recorded extra grants without `to_reset`.
    """
    from providers.galera.grants import ALL, as_declared, beyond, declared  # the providers are slow to load
    from providers.galera.user_provider import OWN_USERS

    marks = [*((step.get("oldState") or {}).get("outputs") or {}).get("to_reset", ())]
    old, new = (_inputs(variant).get("grants") or [] for variant in ({**step, "newState": None}, step))
    narrowed: list[str] = []
    with suppress(TypeError, ValueError):  # the preview has a placeholder for a secret or unknown value
        if _inputs(step).get("user") not in OWN_USERS and (lost := beyond(declared(old), declared(new))):
            marks.append("grants")
            narrowed = [grant["on"] for grant in as_declared(lost) if ALL in grant["privileges"]]
    detail = f"; it no longer has ALL on {', '.join(narrowed)}" if narrowed else ""
    return resets({"outputs": {"to_reset": dict.fromkeys(marks)}}) + detail


def _by_resource(steps: Iterable[Mapping[str, Any]]) -> Iterator[Mapping[str, Any]]:
    """Yield one step for each changed custom resource. Pulumi reports a replacement as several."""
    found: dict[str, dict[str, Any]] = {}
    for step in steps:
        state = step.get("newState") or step.get("oldState") or {}
        if step["op"] in _QUIET or not state.get("custom"):
            continue
        how = "replace" if step["op"] in _REPLACING else step["op"]
        found.setdefault(step["urn"], {}).update({**step, "op": how})
    yield from found.values()


def _changes(steps: Sequence[Mapping[str, Any]], prices: Mapping[str, str]) -> Iterator[Change]:
    """Yield the change of each item. A service is left out if its readiness check represents it."""
    covered_names = {_name(step) for step in steps if _kind(step).suffix}
    covered_names |= {str(_inputs(step).get("service")) for step in steps if _kind(step).suffix}
    for step in steps:
        kind, name, how = _kind(step), _name(step), step["op"]
        if not kind.title or (kind.title == "service" and name in covered_names):
            continue
        if kind.title in _PARTS and how not in ("update", "replace"):
            continue
        if kind.title in _IRRECOVERABLE and how != "delete":
            continue
        description = _WORDS.get(how, how)
        if kind.title == "server":
            description = _of_server(step, prices)
        elif kind.title == "existing server":
            description = _of_existing(step)
        elif kind.title == "firewall":
            if how != "create":
                continue
            description = "swarm ports answer only the stack's servers"
        elif kind.title == "user" and how == "update":
            description = _undone(step) or description
        elif kind.suffix and how == "update":
            # A readiness check's other inputs only say how to connect, and restart nothing.
            if not _differs(step, "triggers"):
                continue
            description = "restarts"
        elif kind.title == "service" and how == "update" and _differs(step, "taskSpec"):
            description = "restarts"
        elif kind.title in _PARTS:
            how, description = "update", "new content"
        yield Change(title=kind.title, name=name, how=how, description=description)


def _of_server(step: Mapping[str, Any], prices: Mapping[str, str]) -> str:
    new = _inputs(step)
    price = prices.get(f"{new.get('hostname')}.{new.get('domain')}", "")
    how = {"create": "ordered", "replace": "cancelled and ordered again", "delete": "cancelled"}.get(
        step["op"]
    )
    if how:
        return f"{how}, {price}" if price else how
    old = (step.get("oldState") or {}).get("inputs") or {}
    differing = sorted(key for key in {*old, *new} - {"__provider"} if old.get(key) != new.get(key))
    description = ", ".join(
        f"{_camel(key)} {_short(old.get(key))} → {_short(new.get(key))}" for key in differing
    )
    description = ("reboots: " if _REBOOTING & {*differing} else "") + (description or "changed")
    return f"{description}, {price}" if price else description


def _of_existing(step: Mapping[str, Any]) -> str:
    records = (_inputs({**step, "newState": None}).get("record"), _inputs(step).get("record"))
    old, new = (record.get("diskGb") if isinstance(record, Mapping) else None for record in records)
    if step["op"] == "update" and old and new and new > old:
        return f"its data disk has grown from {old} to {new} GiB; the filesystem is extended"
    return _OF_EXISTING.get(step["op"], str(step["op"]))


def _differs(step: Mapping[str, Any], key: str) -> bool:
    old = (step.get("oldState") or {}).get("inputs") or {}
    return bool(old.get(key) != _inputs(step).get(key))


def _rows(changes: Sequence[Change]) -> Iterator[tuple[str, str, str, str]]:
    """Yield one row for all items of a kind that have the same change."""
    order = [kind.title for kind in KINDS.values()]
    ranked = sorted(
        changes,
        key=lambda change: (order.index(change.title), change.how, change.description, _natural(change.name)),
    )
    for (title, how, description), alike in groupby(
        ranked, key=lambda change: (change.title, change.how, change.description)
    ):
        names = [change.name for change in alike]
        counted = title if len(names) == 1 else f"{len(names)} {_plural(title)}"
        each = " each" if len(names) > 1 and " per " in description else ""
        yield _MARKS.get(how, "?"), counted, _listed(names), description + each


def _prices(diagnostics: Iterable[Mapping[str, Any]]) -> tuple[dict[str, str], list[str]]:
    """Return each server's price, and the program's other messages."""
    prices: dict[str, str] = {}
    others: list[str] = []
    for diagnostic in diagnostics:
        line = str(diagnostic.get("message") or "").strip()
        found = _PRICE.fullmatch(line)
        if found:
            prices[found["name"]] = found["price"]
        elif line and not line.endswith(" restarts"):  # the rows say that
            others.append(line)
    return prices, others


def _kind(step: Mapping[str, Any]) -> Kind:
    type_ = str(step["urn"]).split("::")[2].rpartition("$")[2]
    return KINDS.get(type_.removeprefix("pulumi-python:dynamic/"), Kind(""))


def _name(step: Mapping[str, Any]) -> str:
    """Return the name by which the user knows the item."""
    inputs, kind = _inputs(step), _kind(step)
    if kind.title == "database":
        return str(inputs.get("database"))
    if kind.title == "user":
        return f"{inputs.get('user')}@{inputs.get('host')}"
    return str(step["urn"]).rpartition("::")[2].removesuffix(kind.suffix)


def _inputs(step: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the resource's new inputs, or its old inputs if the step has no `newState`."""
    return (step.get("newState") or step.get("oldState") or {}).get("inputs") or {}


def _listed(names: Sequence[str]) -> str:
    """Return all names. More than three that are numbered without a gap are given as a range."""
    stem, _, first = names[0].rpartition("-")
    numbered = [f"{stem}-{int(first) + at}" for at in range(len(names))] if first.isdecimal() else []
    return f"{names[0]} … {names[-1]}" if len(names) > 3 and list(names) == numbered else ", ".join(names)


def _natural(name: str) -> list[tuple[int, str]]:
    """Return a sort key that puts db-2 before db-10."""
    return [(int(part), "") if part.isdigit() else (-1, part) for part in re.split(r"(\d+)", name)]


def _plural(title: str) -> str:
    return title.removesuffix("y") + "ies" if title.endswith("y") else f"{title}s"


def _camel(key: str) -> str:
    """Return the key as it is written in the stack file."""
    first, *rest = key.split("_")
    return first + "".join(part.capitalize() for part in rest)


def _short(value: Any) -> str:
    if value is None:
        return "none"
    return "?" if value == UNKNOWN else str(value) if len(str(value)) <= 40 else "(see --raw)"
