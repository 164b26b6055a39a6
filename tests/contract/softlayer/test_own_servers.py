"""One server that differs from the others: from the stack's file to what the cloud is asked for."""

import SoftLayer

from components.server_plan import keyless_order
from tests.contract.conftest import RunningCloud
from tests.contract.softlayer.harness import guests
from tests.unit.settings.config import sound, spoil

OWN = {
    "flavor": "B1_8X32X100",
    "disks": [100, 200],
    "datacenter": "tor04",
    "privateVlan": 1200074,
    "privateSubnet": 1300074,
    "postInstallUri": "https://example.com/setup",
}


def test_a_server_gets_its_own_size_place_and_script(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient
) -> None:
    changes = {"cloud.endpoint": cloud.url, "servers.flavor": "B1_2X4X25", "servers.overrides": {"db-2": OWN}}
    settings = sound(spoil(changes))
    for server in settings.servers[:2]:
        guests().create(keyless_order(settings, server).to_props())
    common, own = (node.spec for node in cloud.driver.nodes.values())
    assert (common.cpus, common.disks_gb, common.post_install_uri) == (2, (25, 25), None)
    assert (own.cpus, own.disks_gb, own.post_install_uri) == (8, (100, 200), OWN["postInstallUri"])
    mask = "mask[datacenter[name],primaryBackendNetworkComponent[networkVlan[id]]]"
    shown = client.call("Virtual_Guest", "getObject", id=own.guest_id, mask=mask)
    assert shown["datacenter"]["name"] == "tor04"
    assert shown["primaryBackendNetworkComponent"]["networkVlan"]["id"] == OWN["privateVlan"]
