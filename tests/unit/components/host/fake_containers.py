"""Network namespaces that are connected to a fake server as Docker connects containers."""

from tests.unit.components.host.fake_host import FakeHost

MEMBER, SITE, LONE = "172.18.0.3", "172.20.0.2", "172.17.0.2"
INSIDE = (3306, 4567, 8443)
PUBLISHED = {443: (SITE, 8443), 3307: (MEMBER, 3306), 8080: (LONE, 8443)}


def run_container(host: FakeHost, bridge: str, address: str) -> None:
    """Create a container's namespace, with Docker's rules for outgoing traffic and published ports."""
    gateway, cable = f"{address.rpartition('.')[0]}.1", f"veth-{address[4:6]}"
    host.connect(address, cable, "0.0.0.0/32", f"{address}/16")
    host.run(address, f"ip route add default via {gateway}")
    host.run(
        "host",
        f"ip link add {bridge} type bridge; ip addr add {gateway}/16 dev {bridge}; ip link set {bridge} up;"
        f"ip link set {cable} master {bridge};"
        f"iptables -t nat -A POSTROUTING -s {address}/16 ! -o {bridge} -j MASQUERADE",
    )
    for port, (container, inside) in PUBLISHED.items():
        if container == address:
            host.run(
                "host",
                f"iptables -t nat -A PREROUTING -m addrtype --dst-type LOCAL ! -i {bridge} -p tcp"
                f" --dport {port} -j DNAT --to-destination {container}:{inside}",
            )
    host.listen(address, INSIDE)
