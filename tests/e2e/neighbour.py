"""Another machine on both networks of the sandbox, with a route to every container behind every server."""

import subprocess
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from ipaddress import ip_network
from typing import Any

from galera_swarm.sandbox.nodes.networks import PLANS
from tests.e2e.cloud import alone, on_node
from tests.namespaces import Namespaces

NAME = "neighbour"

# Lines `inside NAME ADDRESS PORT` of the containers that have a network of their own, and of the server
# `published PORT` and `listening PORT`; loopback addresses apart.
_LISTENING = r"""
ports() { awk '$4 !~ /^(127\.|\[::1\])/ { sub(/.*:/, "", $4); print $4 }' | sort -u; }
addresses() { awk '{ sub("/.*", "", $4); print $4 }'; }
docker inspect -f '{{.State.Pid}} {{.HostConfig.NetworkMode}} {{.Name}}' $(docker ps -q) | grep -v ' host ' |
while read -r pid _ name; do
  for address in $(nsenter -t "$pid" -n ip -4 -o addr show scope global | addresses); do
    nsenter -t "$pid" -n ss -Hltn | ports | sed "s|^|inside $name $address |"
  done
done
ss -Hltnp | grep docker-proxy | ports | sed 's/^/published /'
ss -Hltn | ports | sed 's/^/listening /'
"""


def listening_ports(hostname: str) -> tuple[set[int], set[int]]:
    """Return the TCP and UDP ports of a server and of its containers.

    Left out are Docker's resolver, and the ephemeral UDP ports at which clients of DNS and NTP get answers.
    """
    pids = "$(docker inspect -f '{{.State.Pid}}' $(docker ps -q))"

    def ports(command: str) -> set[int]:
        lines = [
            line.split() for line in on_node(hostname, command).splitlines() if "127.0.0.11:" not in line
        ]
        found = {(line[0], int(line[4].rpartition(":")[2])) for line in lines}
        return {port for protocol, port in found if protocol == "tcp" or port < 32768}

    return ports("ss -Hltun"), ports(f"for pid in {pids}; do nsenter -t $pid -n ss -Hltun; done")


@contextmanager
def _neighbour() -> Iterator[Namespaces]:
    """Run the neighbouring machine. It has the last address of each network, which no server is given."""
    network = Namespaces()
    with alone():
        try:
            process = network.add(NAME)
            for plan in PLANS:
                cable, subnet = f"{plan.bridge}-test", ip_network(plan.subnet)
                on_this_machine = (
                    f"ip link add {cable} type veth peer name {plan.bridge} netns {process};"
                    f"ip link set {cable} master {plan.bridge} up"
                )
                subprocess.run(["sh", "-ec", on_this_machine], check=True)
                address = f"{subnet[-2]}/{subnet.prefixlen}"
                network.run(NAME, f"ip addr add {address} dev {plan.bridge}; ip link set {plan.bridge} up")
            yield network
        finally:
            network.close()


def only_published_ports_answer(
    outputs: dict[str, Any], *, public: Collection[int] = (), closed: Collection[int] = ()
) -> set[str]:
    """Probes every port of every container and server, from both networks. Returns what runs in the
    containers, such as `galera` for `galera-1`.

    public: the published ports that also answer on the public network. closed: those that answer only peers.
    """
    services: set[str] = set()
    with _neighbour() as network:
        for server in outputs["servers"]:
            lines = [line.split() for line in on_node(server["hostname"], _LISTENING).splitlines()]
            names = {line[1].strip("/").partition(".")[0] for line in lines if line[0] == "inside"}
            services |= {name.rstrip("-0123456789") for name in names}
            inside = {(line[2], int(line[3])) for line in lines if line[0] == "inside"}
            published = {int(line[1]) for line in lines if line[0] == "published"}
            listening = {int(line[1]) for line in lines if line[0] == "listening"}
            for address in (server["privateIp"], server["publicIp"]):
                where = f"{server['hostname']}, asked by way of {address}"
                routes = {f"ip route replace {container} via {address}" for container, _ in inside}
                network.run(NAME, ";".join(routes))
                answering = network.reached(NAME, inside | {(address, port) for port in listening})
                assert not answering & inside, where
                ports = {port for _, port in answering}
                if address == server["publicIp"]:
                    assert ports == {22, *public}, where
                else:
                    assert ports & published == published - set(closed), where
    return services
