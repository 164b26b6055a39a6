"""Decides whether a changed SoftLayer guest (a virtual server) needs nothing, an update or a replacement.

The guest's provider and the topology guard call `compare`. An unknown value alone never causes a replacement,
so that a preview does not announce the loss of a server without knowing.
"""

from collections.abc import Callable, Mapping
from enum import Enum
from typing import Any

from providers.softlayer.guest_inputs import FLAVOR, PARSERS, GuestInputs, has_local_disks
from providers.stateless import holds_unknown

#: The output that holds real values which differ from the state (providers.softlayer.drift).
DRIFT = "drift"


class Effect(Enum):
    """What the change of one field requires."""

    NOTHING = "nothing"
    UPDATE = "update"
    REPLACE = "replace"


def _flavor_effect(old: str | None, new: str | None) -> Effect:
    """Return the effect of changing the flavor: an update within its family, if the boot disk stays."""
    shapes = [FLAVOR.fullmatch(value or "") for value in (old, new)]
    if not shapes[0] or not shapes[1]:
        return Effect.REPLACE
    same = all(shapes[0][part] == shapes[1][part] for part in ("family", "disk"))
    return Effect.UPDATE if same else Effect.REPLACE


def _disks_effect(old: tuple[int, ...], new: tuple[int, ...]) -> Effect:
    """Return the effect of changing the disks.

    Disks can only be added. Ordering a larger one replaces the old disk with an empty one
    (softlayer.github.io#127), and the cloud never shrinks or removes a disk.
    """
    return Effect.UPDATE if new[: len(old)] == old else Effect.REPLACE


def _size_effect(old: int | None, new: int | None) -> Effect:
    """Return the effect of changing the size.

    Cores and memory change in place. A change to or from a flavor is decided by `_flavor_effect`.
    """
    return Effect.NOTHING if old is None or new is None else Effect.UPDATE


def _always(effect: Effect) -> Callable[[Any, Any], Effect]:
    return lambda _old, _new: effect


#: What changes in place, by a restart of the server.
SIZES = ("cpus", "memory_mb", "flavor")
_IN_PLACE = (
    "endpoint",
    "mark",
    "hostname",
    "domain",
    "notes",
    "tags",
    "user_data",
    "nic_speed",
    "security_group_id",
)
EFFECTS: Mapping[str, Callable[[Any, Any], Effect]] = {
    **{field: _always(Effect.REPLACE) for field in PARSERS},
    **{field: _always(Effect.UPDATE) for field in _IN_PLACE},
    "cpus": _size_effect,
    "memory_mb": _size_effect,
    "flavor": _flavor_effect,
    "disks": _disks_effect,
    # Only how long to wait: never a reason to touch a guest.
    "provision_timeout_minutes": _always(Effect.NOTHING),
    # Used only when ordering: a running guest gets a new key over SSH (`galera-swarm rotate-key`).
    "ssh_key_ids": _always(Effect.NOTHING),
    # Used only when ordering.
    "fallback_datacenters": _always(Effect.NOTHING),
}

# The values of fields that are left out.
_DEFAULTS: Mapping[str, Any] = {
    name: field.default for name, field in GuestInputs.__dataclass_fields__.items() if name in PARSERS
}


def compare(old: Mapping[str, Any], new: Mapping[str, Any]) -> tuple[dict[str, Effect], bool]:
    """Compare two sets of properties. Return each changed field's effect, and whether any is unknown.

    A drifted field has no effect while its declaration is unchanged. A new declaration is compared with the
    real value; if they are equal, only the state is updated.
    """
    effects: dict[str, Effect] = {}
    unknown = False
    drift = old.get(DRIFT) or {}
    for field, parse in PARSERS.items():
        # The id of the stack's own group is unknown until it exists; `spread_group` identifies it instead.
        if field == "ssh_key_ids" or (field == "placement_group_id" and new.get("spread_group")):
            continue
        if holds_unknown(old.get(field)) or holds_unknown(new.get(field)):
            unknown = True
            continue
        before, after = (_canonical(field, parse, props) for props in (old, new))
        if before != after:
            found = parse(drift[field]) if field in drift else before
            effect = EFFECTS[field](found, after) if found != after else Effect.UPDATE
            if effect is not Effect.NOTHING:
                effects[field] = effect
    # IBM's guide to resizing: with local disks, another size may cost a guest its second disk.
    if has_local_disks(bool(old.get("local_disk")), old.get("flavor")):
        effects |= {field: Effect.REPLACE for field in SIZES if field in effects}
    if old.get("tagged") is False:
        effects.setdefault("mark", Effect.UPDATE)
    return effects, unknown


def _canonical(field: str, parse: Callable[[Any], Any], props: Mapping[str, Any]) -> Any:
    """Return a field's comparable form: its default if it is left out, and tags without their case."""
    raw = props.get(field)
    value = parse(raw) if raw is not None else _DEFAULTS[field]
    return tuple(tag.casefold() for tag in value) if field == "tags" else value


def fields_with(effects: Mapping[str, Effect], effect: Effect) -> list[str]:
    """Return the fields of one effect, in the order of declaration."""
    return [field for field, found in effects.items() if found is effect]
