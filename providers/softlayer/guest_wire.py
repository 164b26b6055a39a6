"""SoftLayer's representation of a guest (a virtual server), and its conversion to inputs and outputs.

`guest` is always the API's object, with the fields that GUEST_MASK selects. `mark` is the ownership tag.
"""

import dataclasses
from collections.abc import Mapping
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Any

from providers.softlayer.guest_inputs import GuestInputs
from providers.softlayer.mark import is_tagged, tag_names, unsign, user_data_of

_COMPONENT = "id,speed,maxSpeed,networkVlan[id]"
GUEST_MASK = ",".join(
    (
        "id,accountId,globalIdentifier,hostname,domain,fullyQualifiedDomainName,createDate,provisionDate",
        "status[keyName],powerState[keyName]",
        "activeTransaction[id,elapsedSeconds,transactionStatus[name,friendlyName]]",
        "startCpus,maxCpu,maxMemory,localDiskFlag,hourlyBillingFlag,privateNetworkOnlyFlag",
        "placementGroupId,datacenter[id,name],primaryIpAddress,primaryBackendIpAddress",
        f"primaryNetworkComponent[{_COMPONENT},securityGroupBindings[securityGroup[id]]]",
        f"primaryBackendNetworkComponent[{_COMPONENT}]",
        "blockDevices[device,diskImage[capacity,units,type[keyName]]]",
        "sshKeys[id],userData[value],notes,tagReferences[tag[name]]",
        "billingItem[id,cancellationDate,hourlyRecurringFee,recurringFee,package[id]",
        "activeChildren[hourlyRecurringFee,recurringFee],orderItem[order[id],preset[keyName]]]",
    )
)
# Device 1 is the swap partition, and 7 holds the metadata. Numbers may be skipped after the fourth disk.
_NO_DISKS = ("1", "7")
# A cancellation takes effect within the paid hour, unless it was scheduled for a later day.
_AT_ONCE = timedelta(hours=1)


def observe(guest: Mapping[str, Any], declared: GuestInputs) -> GuestInputs:
    """Return the inputs that describe the live guest.

    Fields that the API reports unreliably stay as declared.
    """
    preset = _preset(guest)
    text, _ = unsign(user_data_of(guest))
    changes: dict[str, Any] = {
        "hostname": str(guest.get("hostname") or declared.hostname).lower(),
        "domain": str(guest.get("domain") or declared.domain).lower(),
        "datacenter": _datacenter(guest, declared),
        "hourly": _flag(guest.get("hourlyBillingFlag"), declared.hourly),
        "private_only": _flag(guest.get("privateNetworkOnlyFlag"), declared.private_only),
        "disks": _disks(guest, declared),
        "nic_speed": _nic_speed(guest, declared),
        "tags": _tags(guest, declared),
        "notes": str(guest.get("notes") or ""),
        "user_data": text,
    }
    if declared.flavor is not None:
        changes["flavor"] = preset or declared.flavor
    else:
        changes["cpus"] = int(guest.get("maxCpu") or guest.get("startCpus") or declared.cpus or 0)
        changes["memory_mb"] = int(guest.get("maxMemory") or declared.memory_mb or 0)
        changes["local_disk"] = _flag(guest.get("localDiskFlag"), declared.local_disk)
    if declared.security_group_id is not None and declared.security_group_id not in security_groups(guest):
        changes["security_group_id"] = None
    if declared.placement_group_id is not None and guest.get("placementGroupId"):
        changes["placement_group_id"] = int(guest["placementGroupId"])
    for field, component in _VLANS.items():
        real = ((guest.get(component) or {}).get("networkVlan") or {}).get("id")
        if getattr(declared, field) is not None and real is not None:
            changes[field] = int(real)
    return dataclasses.replace(declared, **changes)


def security_groups(guest: Mapping[str, Any]) -> tuple[int, ...]:
    """Return the ids of the security groups of the guest's public interface."""
    bindings = (guest.get("primaryNetworkComponent") or {}).get("securityGroupBindings") or []
    return tuple(
        int(group["id"]) for binding in bindings if (group := binding.get("securityGroup") or {}).get("id")
    )


_VLANS = {"public_vlan_id": "primaryNetworkComponent", "private_vlan_id": "primaryBackendNetworkComponent"}


def outputs(guest: Mapping[str, Any], mark: str, order_id: int | None) -> dict[str, Any]:
    """Return a guest's outputs. Fees are decimal text, hourly or monthly according to its billing.

    `tagged` lets the next diff restore the ownership tag if it was removed.
    """
    billing = guest.get("billingItem") or {}
    order = ((billing.get("orderItem") or {}).get("order") or {}).get("id") or order_id
    hourly = bool(guest.get("hourlyBillingFlag"))
    return {
        "guest_id": int(guest["id"]),
        "account_id": int(guest["accountId"]) if guest.get("accountId") else None,
        "public_ip": guest.get("primaryIpAddress") or "",
        "private_ip": guest.get("primaryBackendIpAddress") or "",
        "fqdn": guest.get("fullyQualifiedDomainName") or f"{guest.get('hostname')}.{guest.get('domain')}",
        "datacenter_name": (guest.get("datacenter") or {}).get("name") or "",
        "status": str((guest.get("status") or {}).get("keyName") or ""),
        "order_id": int(order) if order else None,
        "hourly_fee": _fee(billing, "hourlyRecurringFee") if hourly else None,
        "monthly_fee": None if hourly else _fee(billing, "recurringFee"),
        "tagged": is_tagged(guest, mark),
    }


def is_cancelled(guest: Mapping[str, Any]) -> bool:
    """Return whether a listed guest is cancelled, even for a later day. Its name is then free again.

    A missing billing item means nothing, because some users may not see any. If it counted as cancelled,
    every run would buy their guests again.
    """
    return bool(_cancellation(guest)) or _is_reclaimed(guest)


def is_going(guest: Mapping[str, Any], now: datetime) -> bool:
    """Return whether a cancelled guest is about to go. A guest cancelled for a later day runs until then."""
    date = _date(_cancellation(guest))
    later = date is not None and date > now + _AT_ONCE
    return _is_reclaimed(guest) or (is_cancelled(guest) and not later)


def _cancellation(guest: Mapping[str, Any]) -> Any:
    return (guest.get("billingItem") or {}).get("cancellationDate")


def _is_reclaimed(guest: Mapping[str, Any]) -> bool:
    transaction = (guest.get("activeTransaction") or {}).get("transactionStatus") or {}
    return "RECLAIM" in str(transaction.get("name") or "").upper()


def created_at(record: Mapping[str, Any]) -> datetime | None:
    """Return the createDate of a guest or order, or None if the API omits it."""
    return _date(record.get("createDate"))


def _date(raw: Any) -> datetime | None:
    if not raw:
        return None
    try:
        parsed = datetime.fromisoformat(str(raw))
    except ValueError:
        return None
    return parsed if parsed.tzinfo else None


def _preset(guest: Mapping[str, Any]) -> str | None:
    item = (guest.get("billingItem") or {}).get("orderItem") or {}
    return (item.get("preset") or {}).get("keyName") or None


def _datacenter(guest: Mapping[str, Any], declared: GuestInputs) -> str:
    """Return the guest's datacenter; the declared one if the guest is in a fallback datacenter."""
    real = str((guest.get("datacenter") or {}).get("name") or declared.datacenter)
    return declared.datacenter if real in declared.fallback_datacenters else real


def _flag(raw: Any, declared: bool) -> bool:
    return declared if raw is None else bool(raw)


def _disks(guest: Mapping[str, Any], declared: GuestInputs) -> tuple[int, ...]:
    """Return the sizes of the disks in device order, without swap and metadata, capped at the declaration.

    A disk that was grown or attached by hand satisfies the declaration. Treated as a change, it would replace
    the guest and destroy its data.
    """
    sizes: dict[int, int] = {}
    for block in guest.get("blockDevices") or []:
        image = block.get("diskImage") or {}
        kind = str((image.get("type") or {}).get("keyName") or "").upper()
        device = str(block.get("device") or "")
        is_disk = device.isdigit() and device not in _NO_DISKS and kind not in ("SWAP", "METADATA")
        if is_disk and image.get("capacity"):
            sizes[int(device)] = int(image["capacity"])
    if not sizes:
        return declared.disks
    real = (sizes[device] for device in sorted(sizes))
    return tuple(min(has, wanted) for has, wanted in zip(real, declared.disks, strict=False))


def _nic_speed(guest: Mapping[str, Any], declared: GuestInputs) -> int:
    """Return the current speed. If only one interface differs from the declaration, return its speed."""
    parts = ["primaryBackendNetworkComponent"] + (
        [] if declared.private_only else ["primaryNetworkComponent"]
    )
    speeds = [_speed(guest.get(part) or {}) for part in parts]
    return (
        next((speed for speed in speeds if speed not in (None, declared.nic_speed)), None)
        or declared.nic_speed
    )


def _speed(component: Mapping[str, Any]) -> int | None:
    raw = component.get("speed") if component.get("speed") is not None else component.get("maxSpeed")
    return None if raw is None else int(raw)


def _tags(guest: Mapping[str, Any], declared: GuestInputs) -> tuple[str, ...]:
    """Return the real tags without the mark, in the declared spelling where only the case differs."""
    spelling = {tag.casefold(): tag for tag in declared.tags}
    real = {name.casefold(): name for name in tag_names(guest)}
    real.pop(declared.mark.casefold(), None)
    return tuple(spelling.get(key, real[key]) for key in sorted(real))


def _fee(billing: Mapping[str, Any], key: str) -> str:
    """Return the sum of the item's own fee and its children's."""
    parts = [billing, *(billing.get("activeChildren") or [])]
    return str(sum((Decimal(str(part.get(key) or 0)) for part in parts), Decimal(0)))
