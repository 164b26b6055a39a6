"""`verifyOrder` and `placeOrder` for dedicated hosts, in the sandbox's SoftLayer API.

An order is a dictionary (a container) with prices and host names, or a list of them in `orderContainers`.
"""

from decimal import Decimal
from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.errors import refuse_unimplemented
from galera_swarm.sandbox.api.fees import show_price
from galera_swarm.sandbox.api.hosts import KIND, put_host, read_hosts
from galera_swarm.sandbox.api.ordering import containers_of, price_line, totals
from galera_swarm.sandbox.api.records import Order
from galera_swarm.sandbox.api.requests import HOST_ORDER


def is_for_hosts(order: Any) -> bool:
    """Return whether an order asks for dedicated hosts."""
    return any(container.get("complexType") == HOST_ORDER for container in containers_of(order))


def _only(order: Any) -> dict[str, Any]:
    containers = containers_of(order)
    if len(containers) > 1:
        refuse_unimplemented(
            "orders of dedicated hosts together with anything else: order them by themselves"
        )
    return containers[0]


def verify_hosts(order: Any) -> dict[str, Any]:
    """Return what the hosts would cost."""
    container = _only(order)
    price, made = read_hosts(container)
    fees = {"hourly": price.hourly * len(made), "monthly": price.monthly * len(made)}
    shown = container | {"prices": [show_price(price)]} | totals(fees, hourly=made[0].hourly)
    return {**order, "orderContainers": [shown]} if order.get("orderContainers") else shown


def place_hosts(cloud: Cloud, order: Any) -> dict[str, Any]:
    """Order hosts, which are provisioned at once, and return the receipt."""
    container = _only(order)
    price, made = read_hosts(container)
    with cloud.store.write():
        placed = Order(
            id=cloud.store.next_id("order"),
            kind="host",
            create_date=made[0].create_date,
            status="APPROVED",
            username=cloud.username,
            guest_ids=[],
        )
        for host in made:
            host.id, host.order_id = cloud.store.next_id(KIND), placed.id
            host.lines = [price_line(cloud, price)]
            placed.lines += host.lines
            put_host(cloud, host)
        cloud.store.put_order(placed)
    total = {"orderTotalAmount": str(price.monthly * len(made) if not made[0].hourly else Decimal(0))}
    return {
        "orderId": placed.id,
        "orderDate": placed.create_date,
        "orderDetails": container | {"prices": [show_price(price)]} | total,
        "placedOrder": {"id": placed.id, "status": placed.status, "accountId": 1},
    }
