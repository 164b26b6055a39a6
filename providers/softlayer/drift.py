"""Handles drift of a SoftLayer guest (a virtual server) that only a replacement or restart could correct.

It comes from manual changes in the portal, or from the API reporting a value differently. A refresh must
never lead to destroying a running server, nor to restarting all at once: the topology guard checks only
declarations. So the guest's provider keeps the declared value in the state, and the real one in an output.
"""

import dataclasses
from collections.abc import Mapping
from typing import Any

from providers.softlayer.guest_diff import DRIFT, SIZES, Effect, compare, fields_with
from providers.softlayer.guest_inputs import GuestInputs


def split_drift(real: GuestInputs, declared: GuestInputs) -> tuple[GuestInputs, dict[str, Any]]:
    """Splits the real guest into the inputs for the state, and the real values of the drifted fields."""
    effects, _ = compare(real.to_props(), declared.to_props())
    fields = [
        *fields_with(effects, Effect.REPLACE),
        *(size for size in SIZES if effects.get(size) is Effect.UPDATE),
    ]
    kept = dataclasses.replace(real, **{field: getattr(declared, field) for field in fields})
    return kept, {field: getattr(real, field) for field in fields}


def drift_outputs(drift: Mapping[str, Any]) -> dict[str, Any]:
    """Return the drift as outputs, for the next diff; empty if there is none."""
    return {DRIFT: dict(drift)} if drift else {}


def warnings(declared: GuestInputs, drift: Mapping[str, Any]) -> list[str]:
    """Return one sentence for each property: the server, both values, and what can be done."""
    return [
        f"{declared.subject}: {field} is {value} in the cloud, but was declared as"
        f" {getattr(declared, field)}; the server is left as it is: change it back there, or declare {value}"
        " for this server, which changes nothing; any other value would replace or restart it"
        for field, value in drift.items()
    ]
