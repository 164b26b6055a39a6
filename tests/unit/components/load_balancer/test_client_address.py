"""Tests what `loadBalancer.clientAddress` changes in a load balancer's files."""

from components.load_balancer.component import programs
from components.load_balancer.config import BalancerPlan, configuration

OFF = BalancerPlan(members_name="members", members=3)
ON = BalancerPlan(members_name="members", members=3, client_address=True)


def test_a_new_member_gets_no_client_before_its_first_check() -> None:
    assert programs(ON)["discovery.lua"].count("check_force_nolb") == 1
    assert "check_force_nolb" not in programs(OFF)["discovery.lua"]


def test_both_ports_send_the_header_and_prove_their_address_only_with_the_setting() -> None:
    for words in ("send-proxy-v2", "hdr Balancer", "set-src-port", "lua.await_trust"):
        assert (configuration(OFF).count(words), configuration(ON).count(words)) == (0, 2)
