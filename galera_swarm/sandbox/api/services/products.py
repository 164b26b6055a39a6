"""SoftLayer_Product_Order and SoftLayer_Product_Package in the sandbox's API, and a few empty lists.

`@method` registers an API method, and `@finder` the lookup behind `getObject` and the relations' getters.
"""

import re
from typing import Any

from galera_swarm.sandbox.api.catalogue import FLAVORS, PACKAGES
from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.dispatch import Call, finder, method, object_id
from galera_swarm.sandbox.api.errors import (
    or_missing,
    refuse,
    refuse_as,
    refuse_unimplemented,
    unimplemented_message,
)
from galera_swarm.sandbox.api.host_orders import is_for_hosts, place_hosts, verify_hosts
from galera_swarm.sandbox.api.ordering import place, verify
from galera_swarm.sandbox.api.views.catalogue import (
    package_view,
    preset,
)
from galera_swarm.sandbox.api.wanted import as_dict, as_int

_IMAGE = "Virtual_Guest_Block_Device_Template_Group"


@method("Product_Order", "verifyOrder")
def _verify(cloud: Cloud, call: Call) -> dict[str, Any]:
    return verify_hosts(call.arg(0)) if is_for_hosts(call.arg(0)) else verify(cloud, call.arg(0))


@method("Product_Order", "placeOrder")
def _place(cloud: Cloud, call: Call) -> dict[str, Any]:
    if call.arg(1):
        refuse("The sandbox does not implement quotes; place the order itself.")
    if is_for_hosts(call.arg(0)):
        return place_hosts(cloud, call.arg(0))
    return place(cloud, call.arg(0), call.order_faults)


@finder("Product_Package")
def _package(_cloud: Cloud, call: Call) -> dict[str, Any]:
    known = PACKAGES.get(as_int("id", object_id(call)))
    if known is None:
        refuse_as("ObjectNotFound", unimplemented_message(f"the package with id {call.object_id}"))
    return package_view(known)


@method("Product_Package", "getAllObjects", returns="Product_Package[]")
def _packages(_cloud: Cloud, call: Call) -> list[dict[str, Any]]:
    """Return all packages.

    Refuses a filter for an unimplemented one, which the client would call nonexistent.
    """
    names = {known.key_name for known in PACKAGES.values()}
    offered = {price.category for known in PACKAGES.values() for price in known.prices}
    category_filter = as_dict("categories", call.filter.get("categories")).get("categoryCode")
    for condition, known_words in ((call.filter.get("keyName"), names), (category_filter, offered)):
        word = str(as_dict("filter", condition).get("operation") or "").removeprefix("_= ")
        if re.fullmatch(r"\w+", word) and word.lower() not in {each.lower() for each in known_words}:
            refuse_unimplemented(f"the package {word}" if known_words is names else f"a package for {word}")
    return [package_view(known) for known in PACKAGES.values()]


@finder("Product_Package_Preset")
def _preset(_cloud: Cloud, call: Call) -> dict[str, Any]:
    return preset(or_missing(FLAVORS.get(as_int("id", object_id(call))), call.object_id))


@method(_IMAGE, "getVhdImportSoftwareDescriptions", returns="Software_Description[]")
@method("Notification_Occurrence_Event", "getAllObjects", returns="*[]")
def _none(_cloud: Cloud, _call: Call) -> list[Any]:
    return []


@method("Metric_Tracking_Object", "getSummaryData", "getBandwidthData", returns="*[]")
def _metrics(cloud: Cloud, call: Call) -> list[Any]:
    cloud.guest(object_id(call))
    return []
