"""Preparation of a server that belongs to somebody else, and what is left alone on every server."""

import shutil
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from components.host import DiskPlan, ExistingPlan, FirewallPlan, HostPlan
from components.host.firewall import firewall
from components.host.scripts import preparation_script
from tests.unit.components.host.bash import RECORD, calls, run_functions
from tests.unit.components.host.fake_containers import LONE, MEMBER, run_container
from tests.unit.components.host.fake_host import PRIVATE, PUBLIC, FakeHost, can_make_namespaces
from tests.unit.components.host.samples import FACTS

EXISTING = ExistingPlan(
    user="deploy", peer_ports=("2377/tcp", "4789/udp"), client_ports=("3307/tcp", "8500/tcp")
)
OWNERS = {25, 8080}
"""A program of the owner, and a port that one of their containers publishes."""
CLIENTS, SWARM = {3307, 8500}, {2377}


def test_name_clock_and_sshd_are_no_part_of_it() -> None:
    plan = HostPlan(disk=DiskPlan(filesystem="none"))
    ordered, existing = (preparation_script(plan, FACTS) for plan in (plan, replace(plan, existing=EXISTING)))
    for words in ("set-hostname", "/etc/hosts", "chrony", "sshd_config"):
        assert words in ordered
        assert words not in existing


@pytest.mark.parametrize(
    ("enabled", "existing", "is_retired"), [(True, None, True), (False, None, False), (True, EXISTING, False)]
)
def test_ufw_and_firewalld_give_way_only_to_the_firewall_of_an_ordered_server(
    enabled: bool, existing: ExistingPlan | None, is_retired: bool, tmp_path: Path
) -> None:
    values = firewall(FirewallPlan(enabled=enabled), FACTS, existing).values
    done = run_functions(
        tmp_path,
        files=["firewall_install"],
        values={**values, "firewall_path": str(tmp_path / "firewall"), "firewall_program": "#!/bin/sh"},
        overrides="runs_systemd() { :; }; engine_runs() { false; }; start_firewall_at_boot() { :; }",
        fakes={"systemctl": RECORD, "ufw": f"{RECORD}; echo 'Status: active'"},
        call="set_up_firewall",
    )
    assert done.returncode == 0, done.stderr
    retiring = {"systemctl disable --now firewalld", "ufw disable"}
    assert retiring & set(calls(tmp_path)) == (retiring if is_retired else set())


@pytest.fixture(scope="module")
def host(tmp_path_factory: pytest.TempPathFactory) -> Iterator[FakeHost]:
    """Provide a fake server.

    10.9.0.9 is another server of the stack; 198.51.100.7 comes in on the private interface through NAT.
    """
    if not can_make_namespaces():
        pytest.skip("needs root, network namespaces and iptables")
    made = FakeHost(tmp_path_factory.mktemp("host"))
    made.run("host", "echo 1 >/proc/sys/net/ipv4/ip_forward; ip route add 198.51.100.7 via 10.9.0.9")
    made.run("office", "ip addr add 198.51.100.7/32 dev eth0")
    run_container(made, "docker_gwbridge", MEMBER)
    run_container(made, "docker0", LONE)
    made.listen("host", [25, 2377, 8500])
    (made.room / "peers").mkdir()
    (made.room / "peers" / "1").write_text("10.9.0.9\n")
    yield made
    made.close()


def apply_only(host: FakeHost, plan: FirewallPlan, tool: str, existing: ExistingPlan = EXISTING) -> None:
    """Leaves one tool's rules. firewalld empties those of iptables, and some servers have no nft."""
    host.apply(plan, existing=existing)
    if tool == "iptables":
        host.run("host", "nft delete table inet galera-swarm || true")
    elif shutil.which("nft"):
        host.run("host", "iptables -F; iptables -X")
    else:
        pytest.skip("needs nft")


@pytest.mark.parametrize("alone", ["iptables", "nft"])
def test_a_containers_published_port_can_be_for_peers_only(host: FakeHost, alone: str) -> None:
    apply_only(host, FirewallPlan(), alone, replace(EXISTING, peer_ports=("3307/tcp",), client_ports=()))
    seen = [host.answers("office", PRIVATE, {3307}, source) for source in ("10.9.0.9", "10.8.0.8")]
    assert seen == [{3307}, set()]


@pytest.mark.parametrize(
    ("plan", "neighbour", "stranger", "internet"),
    [
        (FirewallPlan(), CLIENTS, set(), set()),
        (FirewallPlan(restrict_private=True, trusted_subnets=("198.51.100.0/24",)), set(), CLIENTS, set()),
        (FirewallPlan(public_ports=(3307,)), CLIENTS, {3307}, {3307}),
        (
            FirewallPlan(public_sources=((3307, "198.51.100.7/32"), (8500, "203.0.113.0/24"))),
            CLIENTS,
            {3307},
            {8500},
        ),
        (FirewallPlan(enabled=False), CLIENTS | SWARM, CLIENTS | SWARM, CLIENTS | SWARM),
    ],
    ids=["default", "trusted subnets", "public port", "listed sources", "off"],
)
@pytest.mark.parametrize("alone", ["iptables", "nft"])
def test_only_the_stacks_own_ports_are_closed(
    host: FakeHost,
    plan: FirewallPlan,
    neighbour: set[int],
    stranger: set[int],
    internet: set[int],
    alone: str,
) -> None:
    apply_only(host, plan, alone)
    ports = OWNERS | CLIENTS | SWARM
    assert host.answers("office", PRIVATE, ports, "10.9.0.9") == ports
    assert host.answers("office", PRIVATE, ports, "10.8.0.8") == OWNERS | neighbour
    assert host.answers("office", PRIVATE, ports, "198.51.100.7") == OWNERS | stranger
    assert host.answers("internet", PUBLIC, ports) == OWNERS | internet


@pytest.mark.parametrize("alone", ["iptables", "nft"])
def test_a_member_is_reached_only_through_its_published_port(host: FakeHost, alone: str) -> None:
    apply_only(host, FirewallPlan(), alone)
    host.run("office", f"ip route replace 172.16.0.0/12 via {PRIVATE}")
    assert host.reached("office", [(MEMBER, 3306), (LONE, 3306)]) == {(LONE, 3306)}
    assert host.answers(MEMBER, PRIVATE, SWARM) == SWARM
    host.apply(FirewallPlan(), argument="remove", existing=EXISTING)
    assert host.answers("office", MEMBER, [3306]) == {3306}


def attempt(room: Path, installing: str) -> int:
    """Return the package step, where the file `installed` is dpkg's list. Returns its exit status."""
    (room / "state/before").mkdir(parents=True, exist_ok=True)
    return run_functions(
        room,
        files=["existing"],
        overrides="os_family() { echo debian; }; first_boot_done() { :; }; install_tools() { :; };"
        f" has_engine() {{ grep -q '^installed docker' installed; }}; install_packages() {{ {installing}; }}",
        fakes={"dpkg-query": "cat installed"},
        call="install_noted_packages",
    ).returncode


def test_only_packages_that_the_preparation_added_are_noted(tmp_path: Path) -> None:
    (tmp_path / "installed").write_text("installed bash\nconfig-files docker.io\n")
    added = (
        r"planned=' docker.io libx linux-image-7'; printf 'installed %s\n' docker.io libx:amd64 linux-image-7"
    )
    added += " nginx-installed-meanwhile >>installed"
    assert [attempt(tmp_path, added), attempt(tmp_path, added)] == [0, 0]
    assert (tmp_path / "state/packages.added").read_text() == "docker.io\nlibx:amd64\n"
    assert not (tmp_path / "state/before/engine").exists()


@pytest.mark.parametrize(
    ("owners", "noted"), [("nginx", ["runc", "docker.io"]), ("docker-ce", ["runc"]), ("docker.io", ["runc"])]
)
def test_what_the_owner_installs_after_a_failed_attempt_is_the_owners(
    tmp_path: Path, owners: str, noted: list[str]
) -> None:
    installed = tmp_path / "installed"
    installed.write_text("installed bash\n")
    assert (
        attempt(
            tmp_path, "planned=' runc docker.io'; echo unpacked runc >>installed; fail the mirror is down"
        )
        == 1
    )
    installed.write_text(f"installed bash\ninstalled runc\ninstalled {owners}\n")
    assert attempt(tmp_path, "planned=' docker.io'; echo installed docker.io >>installed") == 0
    assert (tmp_path / "state/packages.added").read_text().split() == noted
    assert (tmp_path / "state/before/engine").exists() == owners.startswith("docker")
