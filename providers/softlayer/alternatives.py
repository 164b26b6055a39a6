"""Suggests alternatives when SoftLayer refuses the order of a guest (a virtual server), for price.py.

Operating systems are withdrawn, datacenters close, and flavors are replacing separate cores and memory. So
the alternatives come from the account, not from a list in our code. A flavor is a preset size, such as
B1_2X4X25: 2 cores, 4 GB of memory and a boot disk of 25 GB.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from providers.softlayer.errors import CloudError
from providers.softlayer.guest_inputs import FLAVOR, GuestInputs, has_local_disks

_MB_PER_GB = 1024


def alternatives(call: Callable[..., Any], inputs: GuestInputs) -> str:
    """Return a suffix for the error message: what the account offers in place of each unavailable choice.

    call: the API client's `call`. Empty if all choices are available, or the options cannot be read.
    """
    try:
        options = call("reading what the account offers", "Virtual_Guest", "getCreateObjectOptions")
    except CloudError:
        return ""
    hints = [*_unavailable(options or {}, inputs), *_flavor_instead(options or {}, inputs)]
    return "".join(f"; {hint}" for hint in hints)


def _unavailable(options: Mapping[str, Any], inputs: GuestInputs) -> Iterator[str]:
    datacenters = {
        str(template["datacenter"].get("name"))
        for template in _templates(options, "datacenters", "datacenter")
    }
    if datacenters and inputs.datacenter not in datacenters:
        yield f"the account offers no datacenter {inputs.datacenter}, but {_listed(datacenters)}"
    key = "operatingSystemReferenceCode"
    systems = {str(template[key]) for template in _templates(options, "operatingSystems", key)}
    code = inputs.os_code
    if systems and code and code not in systems and "LATEST" not in code:
        related = {system for system in systems if system.split("_")[0] == code.split("_")[0]}
        yield f"the account offers no operating system {code}, but {_listed(related or systems)}"


def _flavor_instead(options: Mapping[str, Any], inputs: GuestInputs) -> Iterator[str]:
    """Suggest the smallest sufficient flavor, for separate cores and memory or a withdrawn flavor."""
    key = "supplementalCreateObjectOptions"
    offered = {str(template[key].get("flavorKeyName")) for template in _templates(options, "flavors", key)}
    if inputs.flavor in offered:
        return
    found = nearest(offered, inputs)
    if found and inputs.flavor:
        yield f"the account offers no flavor {inputs.flavor}, but {found}"
    elif found:
        yield f"the cloud may no longer accept separate cores and memory: order them as flavor {found}"


def nearest(flavors: Iterable[str], inputs: GuestInputs) -> str | None:
    """Return the smallest of the flavors in which the guest would fit, with the same kind of disk."""
    wanted = FLAVOR.fullmatch(inputs.flavor or "")
    cpus = int(wanted["cpus"]) if wanted else inputs.cpus or 1
    memory = int(wanted["memory"]) if wanted else (inputs.memory_mb or _MB_PER_GB) // _MB_PER_GB
    is_local = has_local_disks(inputs.local_disk, inputs.flavor)
    fitting = []
    for name in flavors:
        shape = FLAVOR.fullmatch(name)
        if shape and has_local_disks(False, name) == is_local:
            has = int(shape["cpus"]), int(shape["memory"])
            boot = int(shape["disk"])
            if has[0] >= cpus and has[1] >= memory and boot >= inputs.disks[0]:
                fitting.append((*has, boot, name))
    return min(fitting)[-1] if fitting else None


def _templates(options: Mapping[str, Any], kind: str, key: str) -> Iterator[Mapping[str, Any]]:
    """Yield the templates of one kind of option that have a value for `key`."""
    for option in options.get(kind) or []:
        template = option.get("template") or {}
        if template.get(key):
            yield template


def _listed(names: Iterable[str]) -> str:
    return ", ".join(sorted(names))
