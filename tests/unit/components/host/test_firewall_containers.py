"""The firewall in front of containers, where Docker's own rules would let everything pass."""

from collections.abc import Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import pytest

from components.host import FirewallPlan, HostFacts
from tests.namespaces import Target
from tests.unit.components.host.fake_containers import INSIDE, LONE, MEMBER, PUBLISHED, SITE, run_container
from tests.unit.components.host.fake_host import PRIVATE, PUBLIC, FakeHost, can_make_namespaces
from tests.unit.components.host.samples import FACTS, PRIVATE_FACTS

"""A task of the swarm, a container on a network that a user made, and one on Docker's default network."""
VPN = "192.168.77.1"
"""What each container listens on."""

pytestmark = pytest.mark.skipif(
    not can_make_namespaces(), reason="needs root, network namespaces and iptables"
)


@pytest.fixture(scope="module")
def host(tmp_path_factory: pytest.TempPathFactory) -> Iterator[FakeHost]:
    """Yield a server with containers, and neighbours who have a route to each of them."""
    made = FakeHost(tmp_path_factory.mktemp("host"))
    made.connect("vpn", "wg0", f"{VPN}/24", "192.168.77.9/24")
    made.run(
        "host", "echo 1 >/proc/sys/net/ipv4/ip_forward; iptables -t nat -A POSTROUTING -o pub0 -j MASQUERADE"
    )
    for bridge, address in (("docker_gwbridge", MEMBER), ("br-0123456789ab", SITE), ("docker0", LONE)):
        run_container(made, bridge, address)
    for neighbour, server in (("internet", PUBLIC), ("office", PRIVATE), ("vpn", VPN)):
        made.run(neighbour, f"ip route add 172.16.0.0/12 via {server}")
        made.listen(neighbour, [9999])
    made.run("office", f"ip route add 203.0.113.99 via {PRIVATE}")
    yield made
    made.close()


class Case(NamedTuple):
    """Which of the published ports answers at the server's own addresses, for whom."""

    plan: FirewallPlan
    facts: HostFacts = FACTS
    internet: Collection[int] = ()
    office: Collection[int] = PUBLISHED
    stranger: Collection[int] = PUBLISHED
    vpn: Collection[int] = PUBLISHED


CASES = {
    "as a stack has it": Case(FirewallPlan()),
    "with public ports": Case(FirewallPlan(public_ports=(443, 8443)), internet=[443]),
    "with listed sources": Case(
        FirewallPlan(public_sources=((443, "203.0.113.99/32"), (3307, "198.51.100.0/24"))), internet=[443]
    ),
    "with trusted networks": Case(
        FirewallPlan(restrict_private=True, trusted_subnets=("10.0.0.0/26", "10.9.0.0/16")), stranger=()
    ),
    "without a public address": Case(FirewallPlan(), PRIVATE_FACTS, internet=PUBLISHED),
}
CONTAINERS = {(address, port) for address in (MEMBER, SITE, LONE) for port in INSIDE}


def seen(host: FakeHost) -> dict[str, set[Target]]:
    """Return everything that answers each neighbour."""
    neighbours = {
        "internet": ("internet", PUBLIC, ""),
        "office": ("office", PRIVATE, "10.9.0.9"),
        "stranger": ("office", PRIVATE, "10.8.0.8"),
        "vpn": ("vpn", VPN, ""),
    }

    def reachable_from(neighbour: str) -> set[Target]:
        where, server, source = neighbours[neighbour]
        return host.reached(where, [*CONTAINERS, *((server, port) for port in PUBLISHED)], source)

    with ThreadPoolExecutor() as pool:
        return dict(zip(neighbours, pool.map(reachable_from, neighbours), strict=True))


def test_without_the_firewall_containers_answer_whoever_has_a_route(host: FakeHost) -> None:
    host.apply(FirewallPlan(enabled=False))
    assert all(answers >= CONTAINERS for answers in seen(host).values())


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_containers_answer_at_their_published_ports_alone(host: FakeHost, case: Case) -> None:
    host.apply(case.plan, case.facts)
    assert seen(host) == {
        "internet": {(PUBLIC, port) for port in case.internet},
        "office": {(PRIVATE, port) for port in case.office},
        "stranger": {(PRIVATE, port) for port in case.stranger},
        "vpn": {(VPN, port) for port in case.vpn},
    }


def test_what_is_no_way_to_a_container_stays(host: FakeHost) -> None:
    host.apply(FirewallPlan())
    outside = {("203.0.113.99", 9999), ("10.9.0.9", 9999), ("192.168.77.9", 9999)}
    assert host.reached(MEMBER, outside) == outside, "a container asks, and hears the answer"
    assert host.answers("office", "203.0.113.99", [9999]) == {9999}, "the server routes for its neighbours"
    assert host.answers(LONE, MEMBER, INSIDE) == set(INSIDE), "between containers Docker's own rules decide"
    assert host.answers("host", MEMBER, INSIDE) == set(INSIDE), "the server itself reaches its containers"


# Tells after each line that it is given whether what it sent has arrived.
HOLD = """
import fcntl, socket, sys, termios, time
line = socket.create_connection((sys.argv[1], int(sys.argv[2])), timeout=1)
print("ready", flush=True)
for _ in sys.stdin:
    line.send(b"x")
    end = time.monotonic() + 0.3
    left = True
    while left and time.monotonic() < end:
        time.sleep(0.01)
        left = any(fcntl.ioctl(line, termios.TIOCOUTQ, b"0000"))
    print("lost" if left else "arrived", flush=True)
"""


def test_a_connection_past_the_published_port_ends_when_the_rules_come(host: FakeHost) -> None:
    host.apply(FirewallPlan(), argument="remove")
    held = {
        address: host.start("office", HOLD, address, port)
        for address, port in ((MEMBER, 4567), (PRIVATE, 3307))
    }
    answers = {}
    for plan in (FirewallPlan(enabled=False), FirewallPlan()):
        host.apply(plan)
        for address, line in held.items():
            assert line.stdin
            assert line.stdout
            print("x", file=line.stdin, flush=True)
            answers[address, plan.enabled] = line.stdout.readline().strip()
    assert answers == {
        (MEMBER, False): "arrived",
        (PRIVATE, False): "arrived",
        (MEMBER, True): "lost",
        (PRIVATE, True): "arrived",
    }
