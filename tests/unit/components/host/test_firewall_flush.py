"""The firewall's rules return after another tool has removed them, in a network namespace."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from components.host import ExistingPlan, FirewallPlan
from tests.unit.components.host.fake_host import PUBLIC, FakeHost, can_make_namespaces

EXISTING = ExistingPlan(user="root", peer_ports=("2377/tcp",), client_ports=("3306/tcp",))
EMPTY_TABLE = r"printf '*filter\nCOMMIT\n' | iptables-restore"

pytestmark = pytest.mark.skipif(
    not can_make_namespaces(), reason="needs root, network namespaces and iptables"
)


@pytest.fixture
def host(tmp_path: Path) -> Iterator[FakeHost]:
    made = FakeHost(tmp_path)
    made.listen("host", [3306])
    yield made
    made.close()


def settled(host: FakeHost) -> str:
    return host.keep(host.keep("").stdout).stdout


def all_rules(host: FakeHost) -> list[list[str]]:
    return [sorted(host.rules(command)) for command in ("iptables", "ip6tables")]


@pytest.mark.parametrize("existing", [None, EXISTING], ids=["ordered", "existing"])
@pytest.mark.parametrize(
    "flush",
    [
        "iptables -F; iptables -X",
        "iptables -F INPUT",
        "iptables -F FORWARD",
        "iptables -F DOCKER-USER",
        "iptables -F GALERA-SWARM-INPUT",
        "ip6tables -F",
        EMPTY_TABLE,
        "nft flush ruleset",
    ],
)
def test_flushed_rules_are_loaded_again(host: FakeHost, flush: str, existing: ExistingPlan | None) -> None:
    if not shutil.which(flush.split(maxsplit=1)[0]):
        pytest.skip("needs nft")
    host.apply(FirewallPlan(), existing=existing)
    checksum, before = settled(host), all_rules(host)
    host.run("host", flush)
    assert all_rules(host) != before
    assert "loading them again" in host.keep(checksum).stderr
    assert all_rules(host) == before
    assert not host.answers("internet", PUBLIC, [3306])


def test_rules_that_were_saved_before_a_port_was_closed_are_replaced(host: FakeHost) -> None:
    host.apply(FirewallPlan(public_ports=(3306,)))
    host.run("host", f"iptables-save >{host.room}/saved")
    host.apply(FirewallPlan(public_ports=(443,)))
    checksum = settled(host)
    host.run("host", f"iptables-restore <{host.room}/saved")
    assert host.answers("internet", PUBLIC, [3306])
    host.keep(checksum)
    assert not host.answers("internet", PUBLIC, [3306])


def test_a_flush_just_after_a_load_is_not_taken_for_the_right_rules(host: FakeHost) -> None:
    host.apply(FirewallPlan())
    before = all_rules(host)
    (host.room / "fake-bin").mkdir()
    fake = host.room / "fake-bin/ip6tables-restore"
    fake.write_text(f'#!/bin/sh\n{shutil.which("ip6tables-restore")} "$@"; iptables -F; rm "$0"\n')
    fake.chmod(0o755)
    checksum = host.keep("").stdout
    assert all_rules(host) != before
    host.keep(checksum)
    assert all_rules(host) == before


def test_the_rules_of_others_cause_no_load(host: FakeHost) -> None:
    host.apply(FirewallPlan())
    checksum = settled(host)
    host.run("host", "iptables -I INPUT -p tcp --dport 9 -j DROP")
    before, done = host.rules(), host.keep(checksum)
    assert (host.rules(), done.stdout, done.stderr) == (before, checksum, "")


@pytest.mark.parametrize(
    ("plan", "argument"), [(FirewallPlan(enabled=False), ""), (FirewallPlan(), "remove")]
)
def test_rules_that_were_switched_off_stay_off_until_the_next_start(
    host: FakeHost, plan: FirewallPlan, argument: str
) -> None:
    host.apply(FirewallPlan())
    checksum = settled(host)
    host.apply(plan, argument=argument)
    host.keep(checksum)
    assert host.answers("internet", PUBLIC, [3306])
    host.apply(FirewallPlan())
    host.run("host", "iptables -F")
    host.keep(checksum)
    assert not host.answers("internet", PUBLIC, [3306])


def test_the_rules_return_although_no_file_can_be_written(host: FakeHost) -> None:
    host.apply(FirewallPlan())
    host.run("host", f"iptables -F; ulimit -f 0; sh {host.room}/program keep")
    assert not host.answers("internet", PUBLIC, [3306])
