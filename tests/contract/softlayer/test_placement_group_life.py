"""A placement group's life against the sandbox: made once, filled by orders, gone after its guests."""

import json
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
import SoftLayer

from galera_swarm.settings.spread import GUEST, deployed
from providers.softlayer.errors import CloudError, RefusedError
from providers.softlayer.placement_group_provider import PlacementGroupProvider
from tests.contract.conftest import RunningCloud
from tests.contract.softlayer.harness import guest_props, guests, quick


def props(cloud: RunningCloud, **more: Any) -> dict[str, Any]:
    """Return a group's inputs as Pulumi delivers them."""
    return {"endpoint": cloud.url, "group_name": "stack-tor01-1", "datacenter": "tor01", **more}


def shown(client: SoftLayer.API.BaseClient) -> list[dict[str, Any]]:
    """Return the account's groups."""
    found: list[dict[str, Any]] = SoftLayer.PlacementManager(client).list()
    return found


def test_made_read_renamed_and_removed(cloud: RunningCloud, client: SoftLayer.API.BaseClient) -> None:
    provider = quick(PlacementGroupProvider)
    created = provider.create(props(cloud))
    (group,) = shown(client)
    assert (group["id"], group["backendRouter"]["hostname"]) == (int(created.id), "bcr01a.tor01")
    read = provider.read(created.id, created.outs)
    assert read.inputs == props(cloud)
    assert provider.diff(created.id, read.outs, props(cloud)).changes is False
    other = props(cloud, group_name="other")
    assert provider.diff(created.id, read.outs, other).replaces == []
    provider.update(created.id, read.outs, other)
    assert shown(client)[0]["name"] == "other"
    assert provider.diff(created.id, provider.read(created.id, read.outs).outs, props(cloud)).changes is True
    provider.delete(created.id, created.outs)
    provider.delete(created.id, created.outs)
    assert shown(client) == []
    assert provider.read(created.id, created.outs).id == ""


FAULTS: list[dict[str, Any]] = [
    {"method": "createObject", "kind": "drop", "when": "after"},
    {"method": "createObject", "kind": "drop", "when": "before"},
    {"method": "createObject", "kind": "rate-limit", "times": 2},
]


@pytest.mark.parametrize("script", FAULTS, ids=[json.dumps(script) for script in FAULTS])
def test_made_once_whatever_fails(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient, script: dict[str, Any]
) -> None:
    cloud.fault(**script)
    created = quick(PlacementGroupProvider).create(props(cloud))
    again = quick(PlacementGroupProvider).create(props(cloud))
    assert [group["id"] for group in shown(client)] == [int(created.id)] == [int(again.id)]


@pytest.mark.parametrize("vlan", [1200071.0, 1200072.0], ids=["public", "private"])
def test_a_group_lies_behind_the_router_of_its_servers_vlan(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient, vlan: float
) -> None:
    quick(PlacementGroupProvider).create(props(cloud, vlan_id=vlan))
    assert shown(client)[0]["backendRouter"]["hostname"] == "bcr01a.tor01"


def test_a_place_without_groups_is_refused_before_anything_is_ordered(cloud: RunningCloud) -> None:
    with pytest.raises(RefusedError, match=r"for VLAN 1200071 in tor04.*servers\.spread: false"):
        quick(PlacementGroupProvider).create(props(cloud, datacenter="tor04", vlan_id=1200071.0))


def test_a_datacenter_that_has_none_now_is_a_refusal(cloud: RunningCloud) -> None:
    message = (
        "Backend router bcr01a.tor01 is not available for use by this placement group because of a service."
    )
    cloud.fault(method="createObject", kind="fault", code="SoftLayer_Exception", message=message, times=0)
    with pytest.raises(RefusedError, match=r"bcr01a\.tor01 is not available.*servers\.spread: false"):
        quick(PlacementGroupProvider).create(props(cloud))


def test_new_guests_wait_for_the_places_of_cancelled_ones(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient
) -> None:
    group = quick(PlacementGroupProvider).create(props(cloud))
    member = {"placement_group_id": float(group.id), "spread_group": "tor01-1"}
    names = [f"db-{number}" for number in range(1, 5)]
    made = [guests().create(guest_props(cloud, hostname=name, **member)) for name in names]
    cloud.driver.fail = "The hypervisor is busy."
    for old in made[:3]:
        client.call("Virtual_Guest", "deleteObject", id=int(old.id))
    reclaimed = threading.Timer(1.0, setattr, (cloud.driver, "fail", None))
    reclaimed.start()
    with ThreadPoolExecutor() as pool:
        replacements = [guest_props(cloud, hostname=name, **member) for name in names[:3]]
        ids = {guest.id for guest in pool.map(guests().create, replacements)}
    reclaimed.join()
    assert not ids & {old.id for old in made}
    assert shown(client)[0]["guestCount"] == 4


def test_guests_are_ordered_into_it_and_it_goes_after_them(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient, capsys: pytest.CaptureFixture[str]
) -> None:
    provider = quick(PlacementGroupProvider)
    created = provider.create(props(cloud))
    member = guest_props(cloud, placement_group_id=float(created.id), spread_group="tor01-1")
    guest = guests().create(member)
    seen = guests().read(guest.id, guest.outs)
    assert seen.inputs["placement_group_id"] == int(created.id)
    assert guests().diff(guest.id, seen.outs, member).changes is False
    assert shown(client)[0]["guestCount"] == 1
    provider.delete(created.id, created.outs)
    assert "stays in the account, at no cost: db-1.example.com runs in it" in capsys.readouterr().err
    assert provider.create(props(cloud)).id == created.id
    client.call("Virtual_Guest", "deleteObject", id=int(guest.id))
    provider.delete(created.id, created.outs)
    assert shown(client) == []


def test_the_state_shows_which_guests_are_in_a_group(cloud: RunningCloud) -> None:
    group = quick(PlacementGroupProvider).create(props(cloud))
    inside = guests().create(guest_props(cloud, placement_group_id=float(group.id), spread_group="tor01-1"))
    outside = guests().create(guest_props(cloud, hostname="db-2"))
    state = [
        {"urn": f"urn::{name}", "type": GUEST, "outputs": guests().read(guest.id, guest.outs).outs}
        for name, guest in (("db-1", inside), ("db-2", outside))
    ]
    assert deployed(state) == {"db-1": True, "db-2": False}


def test_a_guest_enters_a_group_by_a_new_order_alone(cloud: RunningCloud) -> None:
    provider, plain = guests(), guest_props(cloud)
    created = provider.create(plain)
    group = quick(PlacementGroupProvider).create(props(cloud))
    spread = {**plain, "spread_group": "tor01-1", "placement_group_id": float(group.id)}
    outs = {key: value for key, value in created.outs.items() if value is not None}
    assert provider.diff(created.id, outs, spread).replaces == ["spread_group"]


def test_a_server_that_was_ordered_without_the_group_is_not_taken_for_one_of_it(
    cloud: Any, client: Any
) -> None:
    """A run was killed before Pulumi recorded the order, and then the group was added to the config."""
    guests().create(guest_props(cloud))
    group = quick(PlacementGroupProvider).create(props(cloud))
    spread = {"placement_group_id": float(group.id), "spread_group": "tor01-1"}
    with pytest.raises(CloudError, match=f"placement group none instead of {group.id}"):
        guests().create(guest_props(cloud, **spread))
