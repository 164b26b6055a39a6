"""The swarm's ports on an ordered server: the firewall program with the list that `SwarmPeers` keeps."""

from collections.abc import Iterator
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from components.host import FirewallPlan
from components.host.firewall import PROGRAM_PATH
from components.host.script import STATE_DIR
from providers.swarm import SwarmPeersProvider, peers_provider
from tests.unit.components.host.fake_containers import MEMBER, SITE, run_container
from tests.unit.components.host.fake_host import PRIVATE, PUBLIC, FakeHost, can_make_namespaces

pytestmark = pytest.mark.skipif(
    not can_make_namespaces(), reason="needs root, network namespaces and iptables"
)

PORTS, CLIENTS = {2377, 3306}, {3306}
PLAN = FirewallPlan(closed_ports=("2377/tcp", "4789/udp"))
ONE, OTHER = "10.9.0.9", "10.8.0.8"
SSH = {"host": "h", "port": 22, "user": "root", "hostKey": "k", "privateKey": "p"}


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeHost]:
    """Yield a prepared host, on which the provider's commands run."""
    made = FakeHost(tmp_path)

    def must(command: str, **_: object) -> None:
        made.run(
            "host", command.replace(STATE_DIR, str(tmp_path)).replace(PROGRAM_PATH, f"sh {tmp_path}/program")
        )

    monkeypatch.setattr(peers_provider, "connect", lambda *_, **__: nullcontext(SimpleNamespace(must=must)))
    made.listen("host", PORTS)
    made.apply(PLAN)
    yield made
    made.close()


def props(name: str = "a", **peers: str) -> dict[str, Any]:
    return {"name": name, "ssh": SSH, "prepared": "1", "peers": {"a": PRIVATE, **peers}, "others": [SSH]}


def answering(host: FakeHost) -> list[set[int]]:
    return [host.answers("office", PRIVATE, PORTS, source) for source in (ONE, OTHER)]


def test_a_node_keeps_its_peers_until_they_are_listed_and_then_has_only_those(host: FakeHost) -> None:
    assert answering(host) == [PORTS, PORTS]
    SwarmPeersProvider().create(props(b=ONE))
    assert answering(host) == [PORTS, CLIENTS]
    assert host.answers("host", PRIVATE, PORTS) == PORTS
    for command in ("iptables", "ip6tables"):
        assert "-A GALERA-SWARM-INPUT -p udp -m udp --dport 4789 -j GALERA-SWARM-PEERS" in host.rules(command)


def test_a_peers_address_is_not_admitted_on_the_public_interface(host: FakeHost) -> None:
    SwarmPeersProvider().create(props(b="203.0.113.99"))
    assert host.answers("internet", PUBLIC, PORTS) == set()


def test_a_replaced_server_takes_the_place_of_the_old_one(host: FakeHost) -> None:
    SwarmPeersProvider().create(props(b=ONE))
    SwarmPeersProvider().update("a", props(b=ONE), props(b=OTHER))
    assert answering(host) == [CLIENTS, PORTS]


def test_a_removed_server_is_admitted_until_its_own_resource_is_deleted(host: FakeHost) -> None:
    SwarmPeersProvider().create(props(b=ONE))
    SwarmPeersProvider().update("a", props(b=ONE), props(c=OTHER))
    assert answering(host) == [PORTS, PORTS]
    SwarmPeersProvider().delete("b", props("b", b=ONE))
    assert answering(host) == [CLIENTS, PORTS]


def test_a_reloaded_server_gets_its_list_again(host: FakeHost) -> None:
    SwarmPeersProvider().update("a", props(b=ONE), props(b=ONE) | {"prepared": "2"})
    assert answering(host) == [PORTS, CLIENTS]


def test_without_the_firewall_everybody_is_admitted(host: FakeHost) -> None:
    SwarmPeersProvider().create(props(b=ONE))
    host.apply(FirewallPlan(enabled=False, closed_ports=PLAN.closed_ports))
    assert answering(host) == [PORTS, PORTS]


def test_a_containers_published_port_can_be_closed_in_the_same_way(host: FakeHost) -> None:
    host.run("host", "echo 1 >/proc/sys/net/ipv4/ip_forward")
    run_container(host, "docker_gwbridge", MEMBER)
    run_container(host, "br-0123456789ab", SITE)
    host.apply(FirewallPlan(closed_ports=("3307/tcp",)))
    SwarmPeersProvider().create(props(b=ONE))
    seen = [host.answers("office", PRIVATE, {443, 3307}, source) for source in (ONE, OTHER)]
    assert seen == [{443, 3307}, {443}]
    assert host.answers(SITE, PRIVATE, {3307}) == {3307}
