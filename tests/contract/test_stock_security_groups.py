"""Security groups on the sandbox, asked by the stock client and its command line."""

from collections.abc import Callable
from typing import Any

import pytest
import SoftLayer

from tests.contract.stock import CREATE, gone, place, ready, until

SSH = {"direction": "ingress", "protocol": "tcp", "portRangeMin": 22, "portRangeMax": 22}


def components(client: SoftLayer.API.BaseClient, guest: int) -> dict[int, int]:
    """Return the ids of a guest's network components by their port, 0 for the private one."""
    found = client.call("Virtual_Guest", "getNetworkComponents", id=guest, mask="mask[id,port]")
    return {component["port"]: component["id"] for component in found}


def test_slcli_makes_fills_attaches_and_deletes_a_group(
    slcli: Callable[..., Any], client: SoftLayer.API.BaseClient
) -> None:
    slcli("securitygroup", "create", "--name", "ingress", "--description", "ours")
    (group,) = slcli("securitygroup", "list")
    number = str(group["id"])
    ports = ("--port-min", "22", "--port-max", "22")
    slcli("securitygroup", "rule-add", number, "-d", "ingress", "-p", "tcp", *ports)
    (rule,) = slcli("securitygroup", "rule-list", number)
    assert (rule["protocol"], rule["portRangeMin"], rule["ethertype"]) == ("tcp", 22, "IPv4")
    slcli("securitygroup", "rule-edit", number, str(rule["id"]), "--port-max", "23")
    slcli(*CREATE.split(), "--public-security-group", number)
    guest = client.call("Account", "getVirtualGuests", mask="mask[id]")[0]["id"]
    ready(client, guest)
    assert [row["interface"] for row in slcli("securitygroup", "interface-list", number)] == ["PUBLIC"]
    assert "ingress" in str(slcli("vs", "detail", str(guest)))
    slcli("securitygroup", "interface-add", number, "-s", str(guest), "-i", "private")
    assert len(slcli("securitygroup", "detail", number)["servers"]) == 2
    for interface in ("private", "public"):
        slcli("securitygroup", "interface-remove", number, "-s", str(guest), "-i", interface)
    slcli("securitygroup", "rule-remove", number, str(rule["id"]))
    slcli("securitygroup", "edit", number, "--name", "other")
    slcli("securitygroup", "delete", number)
    assert slcli("securitygroup", "list") in ([], "")


REFUSED: list[tuple[dict[str, Any], str]] = [
    ({**SSH, "direction": "inward"}, "ingress or egress"),
    ({**SSH, "protocol": "ospf"}, "icmp, tcp, udp, vrrp"),
    ({**SSH, "portRangeMin": 23}, "a first and a last"),
    ({**SSH, "protocol": None}, "Ports need a protocol"),
    ({**SSH, "remoteIp": "10.0.0.0/8", "remoteGroupId": 1}, "does not go with"),
    ({**SSH, "remoteIp": "10.0.0.0/8", "ethertype": "IPv6"}, "the one of remoteIp"),
    ({**SSH, "remoteGroupId": 1}, "Unable to find object"),
]


@pytest.mark.parametrize(("rule", "words"), REFUSED, ids=[case[1] for case in REFUSED])
def test_a_wrong_rule_is_refused(client: SoftLayer.API.BaseClient, rule: dict[str, Any], words: str) -> None:
    manager = SoftLayer.NetworkManager(client)
    group = manager.create_securitygroup("ingress", "")["id"]
    with pytest.raises(SoftLayer.SoftLayerAPIError, match=words):
        manager.add_securitygroup_rules(group, [SSH, rule])
    assert manager.list_securitygroup_rules(group) == []


def test_a_group_takes_fifty_rules_and_an_interface_five_groups(client: SoftLayer.API.BaseClient) -> None:
    manager = SoftLayer.NetworkManager(client)
    groups = [manager.create_securitygroup(f"ingress-{number}", "")["id"] for number in range(6)]
    manager.add_securitygroup_rules(groups[0], [SSH] * 50)
    with pytest.raises(SoftLayer.SoftLayerAPIError, match="takes 50 rules"):
        manager.add_securitygroup_rules(groups[0], [SSH])
    guest = place(client)
    ready(client, guest)
    public = components(client, guest)[1]
    for group in groups[:5]:
        manager.attach_securitygroup_component(group, public)
    with pytest.raises(SoftLayer.SoftLayerAPIError, match="as many security groups as it can"):
        manager.attach_securitygroup_component(groups[5], public)


def test_a_group_filters_a_running_guest_after_its_restart(client: SoftLayer.API.BaseClient) -> None:
    manager = SoftLayer.NetworkManager(client)
    group = manager.create_securitygroup("ingress", "")["id"]
    guest = place(client)
    ready(client, guest)
    public = components(client, guest)[1]
    manager.attach_securitygroup_component(group, public)
    service = "Virtual_Guest_Network_Component"
    assert client.call(service, "securityGroupsReady", id=public) is False
    client.call("Virtual_Guest", "rebootSoft", id=guest)
    assert client.call(service, "securityGroupsReady", id=public) is True


def test_a_group_in_use_stays(client: SoftLayer.API.BaseClient) -> None:
    manager = SoftLayer.NetworkManager(client)
    group, other = (manager.create_securitygroup(name, "")["id"] for name in ("ingress", "other"))
    manager.add_securitygroup_rules(other, [{"direction": "ingress", "remoteGroupId": group}])
    with pytest.raises(SoftLayer.SoftLayerAPIError, match="rules of other groups name it"):
        manager.delete_securitygroup(group)
    manager.delete_securitygroup(other)
    guest = place(
        client, primaryNetworkComponent={"securityGroupBindings": [{"securityGroup": {"id": group}}]}
    )
    ready(client, guest)
    with pytest.raises(SoftLayer.SoftLayerAPIError, match="components are attached"):
        manager.delete_securitygroup(group)
    client.call("Virtual_Guest", "deleteObject", id=guest)
    until(lambda: gone(client, guest))
    assert manager.delete_securitygroup(group) is True
