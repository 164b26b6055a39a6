"""Generates guest declarations, and the form in which the API returns them."""

from typing import Any

from hypothesis import strategies as st

from providers.softlayer.guest_inputs import GuestInputs
from providers.softlayer.guest_order import complete_order, create_template
from tests.unit.providers.softlayer.fakes import declared

TEXTS = st.text(alphabet=st.characters(exclude_categories=("Cs", "Cc")))
GUESTS = st.builds(
    declared,
    hourly=st.booleans(),
    disks=st.lists(st.integers(1, 2000), min_size=1, max_size=5).map(tuple),
    ssh_key_ids=st.sets(st.integers(1, 2**31 - 1)).map(lambda ids: tuple(sorted(ids))),
    notes=TEXTS,
    user_data=TEXTS,
    public_vlan_id=st.none() | st.integers(1, 2**31 - 1),
)


def live(inputs: GuestInputs) -> dict[str, Any]:
    """Return the guest that the template orders, as the API shows it."""
    template = create_template(inputs)
    order = complete_order({"virtualGuests": [{"hostname": inputs.hostname}]}, inputs)
    speed = template["networkComponents"][0]["maxSpeed"]
    component = {"speed": speed, "maxSpeed": speed}
    return {
        "id": 100,
        "hostname": template["hostname"],
        "domain": template["domain"],
        "datacenter": template["datacenter"],
        "hourlyBillingFlag": int(template["hourlyBillingFlag"]),
        "privateNetworkOnlyFlag": int(template["privateNetworkOnlyFlag"]),
        "maxCpu": template.get("startCpus"),
        "maxMemory": template.get("maxMemory"),
        "localDiskFlag": template.get("localDiskFlag"),
        "blockDevices": [
            *template["blockDevices"],
            {"device": "1", "diskImage": {"capacity": 2, "type": {"keyName": "SWAP"}}},
        ],
        "primaryNetworkComponent": component
        | {"networkVlan": template.get("primaryNetworkComponent", {}).get("networkVlan")},
        "primaryBackendNetworkComponent": component,
        "userData": order["virtualGuests"][0]["userData"],
        "notes": inputs.notes,
        "tagReferences": [{"tag": {"name": tag}} for tag in (*inputs.tags, inputs.mark)],
    }
