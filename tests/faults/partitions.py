"""Cuts one server of a stack off from the others."""

from collections.abc import Iterator
from contextlib import contextmanager

from tests.e2e.cluster import Cluster, Member


@contextmanager
def apart(cluster: Cluster, lonely: Member, once: str = "true") -> Iterator[None]:
    """Drop all packets between one server and the others during the block. This machine still reaches all.

    once: the shell command on that server that has to succeed first.
    """
    cluster.on(lonely, f"for turn in $(seq 1200); do {once} && exit; sleep 0.05; done; exit 1")
    others = [member for member in cluster.members if member is not lonely]
    rules = [
        f"{chain} {side} {m.endpoint.host} -j DROP"
        for m in others
        for chain, side in (("INPUT", "-s"), ("OUTPUT", "-d"))
    ]
    cluster.on(lonely, " && ".join(f"iptables -w -I {rule}" for rule in rules))
    try:
        yield
    finally:
        cluster.on(lonely, "; ".join(f"iptables -w -D {rule}" for rule in rules))
