"""Resizes a running SoftLayer guest (a virtual server): cpus, memory, flavor, disks and maximum speed.

An upgrade is an order too, and could also be bought twice. So it is sent once, after reading the guest's
size, and its outcome is read from the guest. It reboots the guest. Memory is in GB here, and in MB elsewhere.
"""

from collections.abc import Collection, Mapping
from typing import Any

from providers.softlayer.client import PATIENCE, Api
from providers.softlayer.clock import backoff_pauses, jittered
from providers.softlayer.errors import OrderDoubtError, RefusedError
from providers.softlayer.faults import Fault, Kind
from providers.softlayer.guest_inputs import GuestInputs, has_local_disks
from providers.softlayer.guest_wire import observe
from providers.softlayer.ordering import read_guest
from providers.softlayer.progress import Progress
from providers.softlayer.readiness import transaction_of, wait_until_idle

_PRICE_MASK = "id,locationGroupId,categories[name,id,categoryCode],item[description,capacity,units]"
# How an item's description marks the kind of disk. A disk of the wrong kind would be added beside the guest's
# own, unused (bosh-softlayer-cpi-release#294).
_LOCAL, _SAN = "(LOCAL)", "(SAN)"
_DEDICATED_UNITS = ("PRIVATE_CORE", "DEDICATED_CORE")
# How long an accepted upgrade may take until its transaction shows.
APPEAR_SECONDS = 600.0


def needed(guest: Mapping[str, Any], wanted: GuestInputs, fields: Collection[str]) -> dict[str, Any]:
    """Return the upgrade from the real size to the wanted size, as values by option in the catalogue's units.

    Only `fields` are compared, so that money is spent on what the plan announced, never on drift.
    """
    real = observe(guest, wanted)
    options: dict[str, Any] = {}
    if "flavor" in fields and wanted.flavor != real.flavor:
        options["flavor"] = wanted.flavor
    if "cpus" in fields and wanted.cpus is not None and wanted.cpus != real.cpus:
        options["guest_core"] = wanted.cpus
    if "memory_mb" in fields and wanted.memory_mb is not None and wanted.memory_mb != real.memory_mb:
        options["ram"] = wanted.memory_mb // 1024
    if "disks" in fields:
        for position, size in enumerate(wanted.disks[len(real.disks) :], len(real.disks)):
            options[f"guest_disk{position}"] = size
    limit = max_speed(guest)
    if "nic_speed" in fields and limit is not None and wanted.nic_speed > limit:
        options["port_speed"] = wanted.nic_speed
    return options


def upgrade(api: Api, guest: Mapping[str, Any], wanted: GuestInputs, fields: Collection[str]) -> None:
    """Order the wanted sizes of the inputs named in `fields`, and wait until the guest has them.

    Raises RefusedError when the catalogue has no such size, OrderDoubtError when the outcome stays unknown.
    """
    options = needed(guest, wanted, fields)
    order = _order(api, guest, options, wanted)
    begun = api.clock.monotonic()
    for pause in backoff_pauses(1.0, 2.0, 30.0):
        _, fault = api.once("Product_Order", "placeOrder", order)
        if fault is None or fault.kind is Kind.BROKEN:
            break
        wait = jittered(pause)
        if api.clock.monotonic() - begun + wait > PATIENCE.get(fault.kind, 0.0):
            raise fault.error(api.subject, f"ordering {_describe(options)}", api.endpoint) from fault.cause
        api.clock.sleep(wait)
    _await_upgrade(api, int(guest["id"]), wanted, fields, fault)


def _await_upgrade(
    api: Api, guest_id: int, wanted: GuestInputs, fields: Collection[str], fault: Fault | None
) -> None:
    """Wait for the upgrade's transaction to start and finish, then check the guest."""
    progress = Progress(api.clock, api.subject)
    patience = APPEAR_SECONDS if fault is None else api.doubt_seconds
    for pause in backoff_pauses(0.3, 1.3, 10.0):
        guest = read_guest(api, guest_id)
        if guest is None:
            return
        if guest.get("activeTransaction"):
            progress.report(f"waiting for {transaction_of(guest)} to end")
            wait_until_idle(api, guest_id, timeout_minutes=wanted.provision_timeout_minutes)
            continue
        options = needed(guest, wanted, fields)
        if not options:
            return
        if progress.elapsed_seconds + pause > patience:
            cause = "was accepted" if fault is None else f"was cut off ({fault.text})"
            message = (
                f"{api.subject}: the order of {_describe(options)} {cause}, and after {patience:.0f} s the "
                "guest neither has it nor works on it: check `slcli account orders`, then run again, which "
                "orders only what is still missing"
            )
            raise OrderDoubtError(message)
        progress.report(f"waiting for the upgrade to {_describe(options)}")
        api.clock.sleep(pause)


def max_speed(guest: Mapping[str, Any]) -> int | None:
    """Return the maximum speed of the guest's interfaces in Mbps, if the API reports it."""
    component = guest.get("primaryNetworkComponent") or guest.get("primaryBackendNetworkComponent") or {}
    return int(component["maxSpeed"]) if component.get("maxSpeed") else None


def _order(
    api: Api, guest: Mapping[str, Any], options: Mapping[str, Any], wanted: GuestInputs
) -> dict[str, Any]:
    """Return the upgrade's order container."""
    order: dict[str, Any] = {
        "complexType": "SoftLayer_Container_Product_Order_Virtual_Guest_Upgrade",
        "properties": [
            {"name": "MAINTENANCE_WINDOW", "value": api.clock.utc_now().strftime("%Y-%m-%d %H:%M:%S%z")}
        ],
        "virtualGuests": [{"id": int(guest["id"])}],
    }
    single = {option: value for option, value in options.items() if option != "flavor"}
    if single:
        offers = api.call(
            "reading upgrade prices",
            "Virtual_Guest",
            "getUpgradeItemPrices",
            True,
            id=int(guest["id"]),
            mask=_PRICE_MASK,
        )
        # Location-specific prices are listed beside the standard ones; an order uses the standard ones.
        everywhere_first = sorted(offers or [], key=lambda offer: bool(offer.get("locationGroupId")))
        order["prices"] = [
            _price(api, everywhere_first, option, value, wanted) for option, value in single.items()
        ]
    # A guest with a flavor keeps it only if each order names it, one for a disk too (IBM's own example).
    if wanted.flavor:
        order["presetId"] = _preset_id(api, guest, str(options.get("flavor") or wanted.flavor))
    return order


def _price(
    api: Api, offers: list[dict[str, Any]], option: str, value: Any, wanted: GuestInputs
) -> dict[str, Any]:
    """Return the offer for one option; a disk's price also says which disk it is for."""
    for offer in offers:
        item = offer.get("item") or {}
        categories = [entry for entry in offer.get("categories") or [] if entry.get("categoryCode") == option]
        fits = categories and str(item.get("capacity")) == str(value) and _is_of_kind(item, option, wanted)
        if not fits:
            continue
        price: dict[str, Any] = {"id": offer["id"]}
        if option.startswith("guest_disk"):
            price["categories"] = [{"id": categories[0].get("id"), "categoryCode": option}]
        return price
    message = (
        f"{api.subject}: the cloud offers no upgrade to {option} {value}: choose a size that `slcli vs "
        "create-options` lists, or replace the server"
    )
    raise RefusedError(message)


def _is_of_kind(item: Mapping[str, Any], option: str, wanted: GuestInputs) -> bool:
    """Return whether an item suits this guest; several items can have the same size."""
    description = str(item.get("description"))
    if option == "guest_core":
        is_dedicated = wanted.dedicated or wanted.dedicated_host_id is not None
        return (item.get("units") in _DEDICATED_UNITS) == is_dedicated
    if option == "port_speed":
        return ("Public" in description) != wanted.private_only
    if option.startswith("guest_disk"):
        return (_SAN if has_local_disks(wanted.local_disk, wanted.flavor) else _LOCAL) not in description
    return True


def _preset_id(api: Api, guest: Mapping[str, Any], flavor: str) -> int:
    """Return the id of a flavor in the guest's package."""
    package = (((guest.get("billingItem") or {}).get("package")) or {}).get("id")
    for method in ("getActivePresets", "getAccountRestrictedActivePresets"):
        for preset in (
            api.call("reading flavors", "Product_Package", method, id=package, mask="id,keyName") or []
        ):
            if preset.get("keyName") == flavor:
                return int(preset["id"])
    message = (
        f"{api.subject}: the cloud offers no flavor {flavor}: choose one that `slcli vs create-options` lists"
    )
    raise RefusedError(message)


def _describe(options: Mapping[str, Any]) -> str:
    return ", ".join(f"{option} {value}" for option, value in options.items())
