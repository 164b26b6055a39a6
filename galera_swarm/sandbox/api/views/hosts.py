"""The objects that the sandbox's SoftLayer API returns for dedicated hosts.

A value that is a function is evaluated only if the request's object mask or filter needs that property.
"""

from decimal import Decimal
from typing import Any

from galera_swarm.sandbox.api.cloud import ACCOUNT_ID, Cloud
from galera_swarm.sandbox.api.hosts import guests_on, used_capacity
from galera_swarm.sandbox.api.places import BY_NAME
from galera_swarm.sandbox.api.records import Host
from galera_swarm.sandbox.api.views.billing import billing_order
from galera_swarm.sandbox.api.views.catalogue import category
from galera_swarm.sandbox.api.views.guests import guest_view
from galera_swarm.sandbox.api.views.network import location, router


def host_view(cloud: Cloud, host: Host) -> dict[str, Any]:
    """Return the SoftLayer_Virtual_DedicatedHost."""
    return {
        "id": host.id,
        "accountId": ACCOUNT_ID,
        "name": host.name,
        "notes": "",
        "createDate": host.create_date,
        "modifyDate": host.modify_date,
        "cpuCount": host.cpus,
        "memoryCapacity": host.memory_gb,
        "diskCapacity": host.disk_gb,
        "datacenter": lambda: location(BY_NAME[host.datacenter]),
        "backendRouter": lambda: router(BY_NAME[host.datacenter], public=False),
        "guests": lambda: [guest_view(cloud, guest) for guest in guests_on(cloud, host.id)],
        "allocationStatus": lambda: _allocation(cloud, host),
        "billingItem": lambda: host_billing_item(cloud, host),
        "tagReferences": [],
    }


def _allocation(cloud: Cloud, host: Host) -> dict[str, Any]:
    cpus, memory, disk = used_capacity(cloud, host)
    return {
        "cpuAllocated": cpus,
        "cpuAvailable": host.cpus - cpus,
        "cpuCount": host.cpus,
        "memoryAllocated": memory,
        "memoryAvailable": host.memory_gb - memory,
        "memoryCapacity": host.memory_gb,
        "diskAllocated": disk,
        "diskAvailable": host.disk_gb - disk,
        "diskCapacity": host.disk_gb,
        "guestCount": len(guests_on(cloud, host.id)),
    }


def host_billing_item(cloud: Cloud, host: Host) -> dict[str, Any]:
    """Return the SoftLayer_Billing_Item of a host.

    The client adds its amount to others, so it is a number.
    """
    line = host.lines[0]
    amount = float(Decimal(line.hourly if host.hourly else line.monthly))
    order = cloud.store.order(host.order_id)
    return {
        "id": line.billing_item_id,
        "createDate": host.create_date,
        "cancellationDate": host.cancel_date,
        "categoryCode": line.category,
        "description": line.description,
        "hostName": host.name,
        "domainName": host.domain,
        "hourlyRecurringFee": line.hourly,
        "recurringFee": line.monthly,
        "nextInvoiceTotalRecurringAmount": amount,
        "hourlyFlag": host.hourly,
        "children": [],
        "location": lambda: location(BY_NAME[host.datacenter]),
        "category": lambda: category(line.category),
        "orderItem": lambda: {
            "id": line.order_item_id,
            "order": billing_order(cloud, order) if order else None,
        },
    }
