"""Finds the host names that a call of the sandbox's SoftLayer API refers to.

answers.py logs them, and matches them against the fault scripts that apply only to certain servers.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.dispatch import Call


def hostnames(cloud: Cloud, call: Call) -> set[str]:
    """Return the host names that a call refers to: in its arguments, in its filter, or by a guest's id."""
    names = set(_named(call.args)) | set(_named(call.filter))
    ids = set(_guest_ids(call.args))
    if call.service == "Virtual_Guest" and call.object_id is not None:
        ids.add(str(call.object_id))
    for number in ids:
        guest = cloud.store.guest(int(number)) if number.isdigit() else None
        if guest is not None:
            names.add(guest.hostname)
    return names


def _named(value: Any) -> Iterator[str]:
    """Yield every `hostname` in nested data, also from a filter such as `{"operation": "_= db-1"}`."""
    if isinstance(value, Mapping):
        for name, below in value.items():
            if name == "hostname" and isinstance(below, str):
                yield below
            elif name == "hostname" and isinstance(below, Mapping):
                yield str(below.get("operation", "")).rpartition(" ")[2]
            else:
                yield from _named(below)
    elif isinstance(value, list | tuple):
        for each in value:
            yield from _named(each)


def _guest_ids(value: Any) -> Iterator[str]:
    """Yield the ids under `virtualGuests`, as upgrade orders give them."""
    if isinstance(value, Mapping):
        for name, below in value.items():
            if name == "virtualGuests" and isinstance(below, list):
                yield from (str(each["id"]) for each in below if isinstance(each, Mapping) and "id" in each)
            else:
                yield from _guest_ids(below)
    elif isinstance(value, list | tuple):
        for each in value:
            yield from _guest_ids(each)
