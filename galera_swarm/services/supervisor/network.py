"""The container's own addresses, and the lookup of names."""

import fcntl
import socket
import struct
import sys
from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network

from galera_swarm.services.supervisor.kernel import read

_SIOCGIFADDR = 0x8915


@dataclass(frozen=True)
class Route:
    interface: str
    network: IPv4Network


def own_addresses() -> list[str]:
    """A container may join or leave a network at any time."""
    found = []
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        for _, name in socket.if_nameindex():
            with suppress(OSError):  # It has no address.
                answer = fcntl.ioctl(probe, _SIOCGIFADDR, struct.pack("256s", name.encode()))
                found.append(socket.inet_ntoa(answer[20:24]))
    return [address for address in found if not address.startswith("127.")]


def parse_routes(table: str) -> list[Route]:
    """Parse /proc/net/route, whose numbers are in the machine's byte order."""

    def dotted(number: str) -> str:
        return socket.inet_ntoa(int(number, 16).to_bytes(4, sys.byteorder))

    rows = (line.split() for line in table.splitlines()[1:])
    return [Route(row[0], IPv4Network((dotted(row[1]), dotted(row[7])))) for row in rows]


def choose_address(
    own: Sequence[str], routes: Sequence[Route], listed: Collection[str], peers: Collection[str]
) -> str:
    """A member has an address in each of its networks, and peers cannot reach the one in docker_gwbridge.

    The best is the one that the members' name resolves to, then one in a peer's network, then one on an
    interface without the default route.
    """
    gateways = {route.interface for route in routes if not route.network.prefixlen}
    local: Mapping[Route, list[str]] = {
        route: [address for address in own if IPv4Address(address) in route.network]
        for route in routes
        if route.network.prefixlen
    }
    shared = [route for route in local if any(IPv4Address(peer) in route.network for peer in peers)]
    inner = [route for route in local if route.interface not in gateways]
    by_route = [address for route in (*shared, *inner) for address in local[route]]
    return [*(address for address in own if address in listed), *by_route, *own, ""][0]


def own_address(listed: Collection[str], peers: Collection[str] = ()) -> str:
    return choose_address(own_addresses(), parse_routes(read("/proc/net/route").decode()), listed, peers)


class Resolver:
    """A lookup has no timeout of its own, and Docker's DNS may hang. So each name has a thread."""

    def __init__(self, name: str) -> None:
        self._name, self._thread = name, ThreadPoolExecutor(1)

    def addresses(self, seconds: float) -> list[str]:
        with suppress(OSError, RuntimeError):  # The latter, if no thread can start.
            lookup = self._thread.submit(socket.gethostbyname_ex, self._name)
            try:
                return lookup.result(seconds)[2]
            finally:
                lookup.cancel()
        return []
