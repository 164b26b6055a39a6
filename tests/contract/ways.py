"""The three clients of the cloud: the program's provider, the stock package, and its `slcli`.

All order the same server and offer the same operations, so that their results can be compared.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Protocol

import SoftLayer
from SoftLayer.auth import BasicAuthentication
from SoftLayer.transports import XmlRpcTransport

from providers.softlayer.traces import Names, traces_of
from tests.contract.conftest import RunningCloud, slcli_on
from tests.contract.softlayer.harness import MARK, guest_props, guests
from tests.contract.stock import API_KEY, CREATE, USERNAME, ready

# For a machine that is busy with other things.
PATIENCE_SECONDS = 60
_NOT_FOUND = "SoftLayer_Exception_ObjectNotFound"

SERVER = {
    "hostname": "web",
    "domain": "example.com",
    "datacenter": "tor01",
    "flavor": "B1_2X8X25",
    "cpus": 2,
    "memoryMb": 8192,
    "disksGb": [25, 100],
    "publicIp": "10.140.0.10",
    "privateIp": "10.141.0.10",
    "powerState": "RUNNING",
    "tags": [],
    "notes": "",
}
"""The server that each client's order creates, as `left` shows it."""


class Way(Protocol):
    """One client. Every method returns when the cloud is done, and raises the client's own errors."""

    def __init__(self, cloud: RunningCloud, place: Path, api_key: str = API_KEY) -> None: ...

    def order(self, hostname: str = "web", os_code: str = "DEBIAN_12_64") -> int:
        """Order the server; its id."""

    def names(self) -> list[str]:
        """Return the host names of all servers."""

    def shown(self, guest_id: int) -> tuple[str, str, str, str] | None:
        """Return the host name, datacenter, flavor and public address; None when there is no such server."""

    def tag(self, guest_id: int, *names: str) -> None:
        """Give it these tags and no others."""

    def rename(self, guest_id: int, hostname: str) -> None:
        """Change the server's hostname."""

    def resize(self, guest_id: int, flavor: str) -> None:
        """Change the server's flavor."""

    def add_disk(self, guest_id: int, size: int) -> None:
        """Add a disk, with its size in GB."""

    def cancel(self, guest_id: int) -> None:
        """Cancel it."""


class Program:
    """The provider, driven as Pulumi drives it."""

    def __init__(self, cloud: RunningCloud, place: Path, api_key: str = API_KEY) -> None:
        self._cloud = cloud
        self._guests = guests(apiKey=api_key, timeoutSeconds=PATIENCE_SECONDS)
        self._props: dict[int, dict[str, Any]] = {}

    def order(self, hostname: str = "web", os_code: str = "DEBIAN_12_64") -> int:
        props = guest_props(
            self._cloud,
            hostname=hostname,
            os_code=os_code,
            flavor="B1_2X8X25",
            disks=[25.0, 100.0],
            tags=[],
            notes="",
        )
        created = self._guests.create(props)
        self._props[int(created.id)] = {**props, **created.outs}
        return int(created.id)

    def names(self) -> list[str]:
        api = self._guests.connect(guest_props(self._cloud), "the stack")
        found = traces_of(api, MARK, Names(prefix="web", domain="example.com"), ())
        return [str(guest["hostname"]) for guest in found.marked]

    def shown(self, guest_id: int) -> tuple[str, str, str, str] | None:
        read = self._guests.read(str(guest_id), self._props.get(guest_id, guest_props(self._cloud)))
        if not read.id:
            return None
        outs = read.outs
        return outs["hostname"], outs["datacenter_name"], outs["flavor"], outs["public_ip"]

    def tag(self, guest_id: int, *names: str) -> None:
        self._update(guest_id, tags=list(names))

    def rename(self, guest_id: int, hostname: str) -> None:
        self._update(guest_id, hostname=hostname)

    def resize(self, guest_id: int, flavor: str) -> None:
        self._update(guest_id, flavor=flavor)

    def add_disk(self, guest_id: int, size: int) -> None:
        self._update(guest_id, disks=[*self._props[guest_id]["disks"], float(size)])

    def cancel(self, guest_id: int) -> None:
        self._guests.delete(str(guest_id), self._props[guest_id])

    def _update(self, guest_id: int, **changes: Any) -> None:
        olds = self._props[guest_id]
        updated = self._guests.update(str(guest_id), olds, {**olds, **changes})
        self._props[guest_id] = {**olds, **changes, **updated.outs}


class Manager:
    """`SoftLayer.VSManager`."""

    def __init__(self, cloud: RunningCloud, place: Path, api_key: str = API_KEY) -> None:
        transport = XmlRpcTransport(endpoint_url=cloud.url, timeout=PATIENCE_SECONDS)
        auth = BasicAuthentication(USERNAME, api_key)
        self._client = SoftLayer.API.BaseClient(auth=auth, transport=transport, config_file="/dev/null")
        self._servers = SoftLayer.VSManager(self._client)

    def order(self, hostname: str = "web", os_code: str = "DEBIAN_12_64") -> int:
        order = {
            "hostname": hostname,
            "domain": "example.com",
            "flavor": "B1_2X8X25",
            "os_code": os_code,
            "datacenter": "tor01",
            "hourly": True,
            "local_disk": None,
            "disks": ["25", "100"],
            "nic_speed": 1000,
        }
        receipt = self._servers.order_guest(order)
        guest_id = int(receipt["orderDetails"]["virtualGuests"][0]["id"])
        assert self._servers.wait_for_ready(guest_id, PATIENCE_SECONDS, delay=0.02, pending=True)
        return guest_id

    def names(self) -> list[str]:
        return [guest["hostname"] for guest in self._servers.list_instances()]

    def shown(self, guest_id: int) -> tuple[str, str, str, str] | None:
        try:
            guest = self._servers.get_instance(guest_id)
        except SoftLayer.SoftLayerAPIError as refusal:
            if refusal.faultCode != _NOT_FOUND:
                raise
            return None
        flavor = guest["billingItem"]["orderItem"]["preset"]["keyName"]
        return guest["hostname"], guest["datacenter"]["name"], flavor, guest["primaryIpAddress"]

    def tag(self, guest_id: int, *names: str) -> None:
        assert self._servers.edit(guest_id, tags=",".join(names))

    def rename(self, guest_id: int, hostname: str) -> None:
        assert self._servers.edit(guest_id, hostname=hostname)

    def resize(self, guest_id: int, flavor: str) -> None:
        assert self._servers.upgrade(guest_id, preset=flavor)
        ready(self._client, guest_id)

    def add_disk(self, guest_id: int, size: int) -> None:
        assert self._servers.upgrade(guest_id, disk=[{"capacity": size, "number": -1}])
        ready(self._client, guest_id)

    def cancel(self, guest_id: int) -> None:
        assert self._servers.cancel_instance(guest_id)

    def power(self, guest_id: int, action: str) -> None:
        """Make the API call behind one of `slcli`'s power commands."""
        methods = {"power-off": "powerOffSoft", "power-on": "powerOn", "reboot": "rebootDefault"}
        assert self._client.call("Virtual_Guest", methods[action], id=guest_id)


class Slcli:
    """The stock command line."""

    def __init__(self, cloud: RunningCloud, place: Path, api_key: str = API_KEY) -> None:
        self._run: Callable[..., Any] = slcli_on(cloud, place, api_key)
        self._client = cloud.client(timeout=PATIENCE_SECONDS)

    def order(self, hostname: str = "web", os_code: str = "DEBIAN_12_64") -> int:
        before = {guest["id"] for guest in self._run("vs", "list")}
        words = CREATE.replace("--hostname web", f"--hostname {hostname}").replace("DEBIAN_12_64", os_code)
        self._run(*words.split())
        (guest_id,) = {guest["id"] for guest in self._run("vs", "list")} - before
        assert "READY" in str(self._run("vs", "ready", str(guest_id), "--wait", str(PATIENCE_SECONDS)))
        return int(guest_id)

    def names(self) -> list[str]:
        return [guest["hostname"] for guest in self._run("vs", "list")]

    def shown(self, guest_id: int) -> tuple[str, str, str, str] | None:
        try:
            detail = self._run("vs", "detail", str(guest_id))
        except SoftLayer.SoftLayerAPIError as refusal:
            if refusal.faultCode != _NOT_FOUND:
                raise
            return None
        return detail["hostname"], detail["datacenter"], detail["preset"], detail["public_ip"]

    def tag(self, guest_id: int, *names: str) -> None:
        self._run("vs", "edit", str(guest_id), *(word for name in names for word in ("--tag", name)))

    def rename(self, guest_id: int, hostname: str) -> None:
        self._run("vs", "edit", str(guest_id), "--hostname", hostname)

    def resize(self, guest_id: int, flavor: str) -> None:
        self._run("vs", "upgrade", str(guest_id), "--flavor", flavor)
        ready(self._client, guest_id)

    def add_disk(self, guest_id: int, size: int) -> None:
        self._run("vs", "upgrade", str(guest_id), "--add-disk", str(size))
        ready(self._client, guest_id)

    def cancel(self, guest_id: int) -> None:
        self._run("vs", "cancel", str(guest_id))

    def power(self, guest_id: int, action: str) -> None:
        """Power the server off or on, or reboot it."""
        self._run("vs", action, str(guest_id))


WAYS: tuple[type[Way], ...] = (Program, Manager, Slcli)


def left(cloud: RunningCloud) -> list[dict[str, Any]]:
    """Return the servers of a cloud without what differs at each order, and without the program's mark."""
    return [
        {name: guest[name] for name in SERVER} | {"tags": [tag for tag in guest["tags"] if tag != MARK]}
        for guest in cloud.control("GET", "guests")
    ]
