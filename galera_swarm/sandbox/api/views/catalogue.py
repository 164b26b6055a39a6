"""The objects that the sandbox's SoftLayer API returns for packages, items, prices and presets.

A value that is a function is evaluated only if the request's object mask or filter needs that property.
"""

from typing import Any

from galera_swarm.sandbox.api.catalogue import PACKAGES, Flavor, Item, Package, Price
from galera_swarm.sandbox.api.fees import fee
from galera_swarm.sandbox.api.offers import CATEGORIES, CATEGORY_IDS, REQUIRED
from galera_swarm.sandbox.api.places import DATACENTERS
from galera_swarm.sandbox.api.views.network import location, region


def category(code: str) -> dict[str, Any]:
    """Return the SoftLayer_Product_Item_Category."""
    return {"id": CATEGORY_IDS[code], "name": CATEGORIES[code], "categoryCode": code, "quantityLimit": 0}


def item(known: Item, package: Package) -> dict[str, Any]:
    """Return the SoftLayer_Product_Item as one package offers it."""
    prices = [each for each in package.prices if each.item.id == known.id]
    shown: dict[str, Any] = {
        "id": known.id,
        "keyName": known.key_name,
        "description": known.description,
        "longDescription": f"{known.description} (invented price)",
        "capacity": str(known.capacity),
        "units": known.units,
        "itemCategory": lambda: category(known.category),
        "categories": lambda: [category(each.category) for each in prices],
        "prices": lambda: [price(each) for each in prices],
        "packages": lambda: [package_view(package)],
        "attributes": [],
        "bundleItems": [
            {"keyName": key_name, "capacity": str(capacity), "categories": [category(code)]}
            for key_name, code, capacity in known.bundle
        ],
    }
    if known.reference_code:
        shown["softwareDescription"] = lambda: software_description(known)
    return shown


def software_description(known: Item) -> dict[str, Any]:
    """Return the SoftLayer_Software_Description of an operating system."""
    product, _, version = str(known.reference_code).partition("_")
    return {
        "id": known.id,
        "name": known.vendor or product,
        "version": f"{version.split('_')[0]}-64 Minimal for VSI",
        "manufacturer": known.vendor or product,
        "referenceCode": known.reference_code,
        "longDescription": known.description,
        "operatingSystem": 1,
        "requiredUser": "root",
    }


def price(known: Price) -> dict[str, Any]:
    """Return the SoftLayer_Product_Item_Price."""
    package = PACKAGES[known.package_id]
    return {
        "id": known.id,
        "itemId": known.item.id,
        "locationGroupId": None,
        "hourlyRecurringFee": fee(known.hourly),
        "recurringFee": fee(known.monthly),
        "setupFee": "0",
        "oneTimeFee": "0",
        "laborFee": "0",
        "item": lambda: item(known.item, package),
        "categories": lambda: [category(known.category)],
        "packages": lambda: [package_view(package)],
        "packageReferences": lambda: [{"package": {"id": package.id, "keyName": package.key_name}}],
    }


def preset(flavor: Flavor) -> dict[str, Any]:
    """Return the SoftLayer_Product_Package_Preset."""
    return {
        "id": flavor.id,
        "name": flavor.name,
        "keyName": flavor.name,
        "description": f"{flavor.name} (invented price)",
        "isActive": "1",
        "packageId": flavor.prices[0].package_id,
        "prices": lambda: [price(each) for each in flavor.prices],
        "locations": [],
        "package": lambda: package_view(PACKAGES[flavor.prices[0].package_id]),
        "totalMinimumHourlyFee": fee(sum(each.hourly for each in flavor.prices)),
        "totalMinimumRecurringFee": fee(sum(each.monthly for each in flavor.prices)),
    }


def package_view(package: Package) -> dict[str, Any]:
    """Return the SoftLayer_Product_Package."""
    codes = list(dict.fromkeys(each.category for each in package.prices))
    return {
        "id": package.id,
        "name": package.name,
        "keyName": package.key_name,
        "description": "All prices of this sandbox are invented.",
        "isActive": 1,
        "type": {"id": 11, "name": "Virtual Server Instance", "keyName": package.type_key},
        "items": lambda: [item(each, package) for each in package.items],
        "itemPrices": lambda: [price(each) for each in package.prices],
        "activePresets": lambda: [preset(flavor) for flavor in package.flavors],
        "accountRestrictedActivePresets": [],
        "regions": lambda: [region(place) for place in DATACENTERS],
        "locations": lambda: [location(place) for place in DATACENTERS],
        "categories": lambda: [category(code) for code in codes],
        "configuration": lambda: [
            {
                "id": package.id * 1000 + CATEGORY_IDS[code],
                "isRequired": int(code in REQUIRED),
                "itemCategoryId": CATEGORY_IDS[code],
                "packageId": package.id,
                "itemCategory": category(code),
            }
            for code in codes
        ],
    }
