"""Assigns the 4096 partitions to the nodes of the sandbox's fake Aerospike, and counts the migrations.

cluster.py calls these pure functions. A set of partitions is an integer with one bit for each.
"""

import hashlib
from collections.abc import Collection, Mapping
from functools import lru_cache

PARTITIONS = 4096
ALL = (1 << PARTITIONS) - 1


@lru_cache(maxsize=32)
def assigned(nodes: tuple[int, ...], quiesced: frozenset[int], copies: int) -> dict[int, int]:
    """Return each node's partitions. A partition goes to the `copies` nodes with the lowest hash for it.

    Quiesced nodes, which are about to leave, come last for every partition, as in the real server.
    """
    carried: dict[int, list[int]] = {node: [] for node in nodes}
    last = 1 << 64
    columns = [[weight + last * (node in quiesced) for weight in _weights(node)] for node in nodes]
    for partition, weights in enumerate(zip(*columns, strict=True)):
        for _, node in sorted(zip(weights, nodes, strict=True))[:copies]:
            carried[node].append(partition)
    return {node: _bits(own) for node, own in carried.items()}


def incoming(wanted: int, held: int, elsewhere: Collection[int]) -> int:
    """Return the partitions that a node lacks and another node holds."""
    there = 0
    for copies in elsewhere:
        there |= copies
    return wanted & ~held & there


def outgoing(node: int, held: Mapping[int, int], wanted: Mapping[int, int]) -> int:
    """Return how many copies this node must send: those that others lack and no higher id holds."""
    higher = 0
    for other, copies in held.items():
        if other > node:
            higher |= copies
    mine = held.get(node, 0) & ~higher
    return sum((wanted.get(other, 0) & ~held.get(other, 0) & mine).bit_count() for other in wanted)


def first(partitions: int, count: int) -> int:
    """Return the lowest `count` of a set of partitions."""
    if partitions.bit_count() <= count:
        return partitions
    taken = 0
    for _ in range(count):
        lowest = partitions & -partitions
        taken |= lowest
        partitions ^= lowest
    return taken


@lru_cache(maxsize=64)
def _weights(node: int) -> tuple[int, ...]:
    """Return the node's 64-bit hash for each partition."""
    digests = (hashlib.blake2b(f"{node:x}/{one}".encode(), digest_size=8) for one in range(PARTITIONS))
    return tuple(int.from_bytes(digest.digest(), "big") for digest in digests)


def _bits(chosen: Collection[int]) -> int:
    mask = bytearray(PARTITIONS // 8)
    for partition in chosen:
        mask[partition // 8] |= 1 << partition % 8
    return int.from_bytes(mask, "little")
