"""What `cluster-checks` tells the members about a repair. It is a row of a replicated table."""

import json
from dataclasses import asdict, dataclass, field

CHECKS_TABLE, ORDERS_ROW = "mysql.galera_swarm_checks", "orders"


@dataclass(frozen=True, kw_only=True)
class Orders:
    """The members that differ from the one that answered the client, and the one that must take an SST.

    cluster: the state UUID, since a restore or a standby may bring the row to members with the same names.
    resync: that member's Galera UUID, which changes with its restart, so the order is followed once.
    """

    cluster: str = ""
    different: list[str] = field(default_factory=list)
    resync: str = ""
    donor: str = ""

    def as_json(self) -> str:
        return json.dumps(asdict(self))


def parse_orders(text: str | None, cluster: str) -> Orders:
    """Return the orders for this cluster, without the keys of later releases."""
    stored = json.loads(text or "{}")
    known = {key: stored[key] for key in asdict(Orders()) if key in stored}
    return Orders(**known) if stored.get("cluster") == cluster else Orders()
