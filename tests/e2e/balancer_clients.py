"""The load balancers as a client sees them: each server's ports, and the member behind a port."""

from typing import Any

from tests.e2e.cluster import Cluster
from tests.e2e.ledger import Endpoint, Ledger, ask, client_ports

REFUSED_LIMIT_SECONDS = 20.0
"""Longest time without an acknowledged write on a busy machine. `make bench` measures the real pause."""


def balancer_ports(outputs: dict[str, Any], port: str) -> list[Endpoint]:
    """Return one port of the load balancers on all servers: "writer", "reader" or "stats"."""
    return [
        Endpoint(endpoint["server"], endpoint["host"], int(endpoint["port"]))
        for endpoint in outputs["loadBalancer"][port]
    ]


def writer_ports(outputs: dict[str, Any]) -> list[Endpoint]:
    """Return every address that leads to the writer. The stack has load balancers."""
    has_one_writer = outputs["database"].get("writers") == "one"
    return balancer_ports(outputs, "writer") + (client_ports(outputs) if has_one_writer else [])


def behind(endpoint: Endpoint, password: str) -> str:
    """Return the name of the member that answers."""
    return str(ask(endpoint, password, "SELECT @@wsrep_node_name")[0][0])


def writers(outputs: dict[str, Any]) -> set[str]:
    """Return the members that the load balancers of all servers send writes to."""
    return {behind(endpoint, outputs["databaseRootPassword"]) for endpoint in writer_ports(outputs)}


def lose_the_writer(outputs: dict[str, Any]) -> None:
    """Kill the member that takes the writes, under a client: another one takes them, and keeps them."""
    cluster, password = Cluster.of(outputs), outputs["databaseRootPassword"]
    (old,) = writers(outputs)
    with Ledger(balancer_ports(outputs, "writer"), password, name="killed") as ledger:
        ledger.await_writes(100)
        cluster.crash(next(member for member in cluster.members if member.name == old))
        ledger.await_writes(100)
    print(f"writer killed: {ledger.longest_pause_seconds:.1f} s without a write")
    (new,) = writers(outputs)
    assert new != old, "the writes went back to the member that returned"
    assert ledger.longest_pause_seconds <= REFUSED_LIMIT_SECONDS
    for endpoint in cluster.endpoints:
        assert ledger.lost_on(endpoint) == set()


def print_result(what: str, ledger: Ledger) -> None:
    """Print the ledger's result in the test's output."""
    print(
        f"{what}: {len(ledger.acknowledged)} writes, {len(ledger.refusals)} refused,"
        f" {ledger.longest_pause_seconds:.1f} s without one at most"
    )
