"""The interface between the sandbox's SoftLayer API and the driver that runs its servers (guests).

The API decides names, addresses and disks, and keeps them in SQLite; a driver only turns a `NodeSpec` into a
running server. It holds no state that the API depends on: after a crash of either side, the API calls again.
"""

from dataclasses import dataclass, field
from typing import Literal, Protocol

PowerAction = Literal["on", "off", "off-soft", "reboot", "reboot-hard", "rescue", "pause", "resume"]
PowerState = Literal["RUNNING", "HALTED", "PAUSED"]


class NodeError(Exception):
    """A driver operation failed. The message names the guest, the cause and the remedy.

    The API retries the transaction, and shows the message in `/control/health`. Any other exception of a
    driver is treated the same way, but is logged with its traceback.
    """


@dataclass(frozen=True, kw_only=True)
class NodeSpec:
    """One server as it was ordered. Sizes are in the unit of the field's name."""

    guest_id: int
    hostname: str
    domain: str
    public_ip: str | None
    """None for a guest with a private network only."""
    public_ipv6: str | None = None
    private_ip: str
    memory_mb: int
    cpus: int
    disks_gb: tuple[int, ...]
    """Disk 0 holds the OS; each further one is its own device: /dev/xvdc, /dev/xvde, /dev/xvdf, /dev/xvdg."""
    ssh_public_keys: tuple[str, ...]
    user_data: str = field(repr=False)
    os_code: str
    image_id: int | None = None
    """The captured image to create it from, if any. The image's data disks are copied too."""
    post_install_uri: str | None


class NodeDriver(Protocol):
    """Creates, changes and removes servers.

    Called from many threads, but never twice at once for one guest (except `power_state`).
    """

    def create(self, spec: NodeSpec) -> None:
        """Create and start the server; returns when it answers.

        Idempotent: it is called again for the same guest after a crash of the API.
        """

    def destroy(self, guest_id: int) -> None:
        """Remove the server with its disks. Idempotent: a guest that is not there is a success."""

    def power(self, guest_id: int, action: PowerAction) -> None:
        """Change the power state. An action that changes nothing (`on` when running) succeeds.

        `rescue` restarts the server with only SSH running; the next start is a normal one.
        """

    def switch_port(self, guest_id: int, *, public: bool, up: bool) -> None:
        """Turn the public or the private port on or off, until the next `reload`. Idempotent."""

    def power_state(self, guest_id: int) -> PowerState:
        """Read the power state now. Cheap: it is called for each guest of a listing."""

    def reload(self, spec: NodeSpec) -> None:
        """Wipe disk 0 and reinstall the OS, keeping the other disks. Idempotent like `create`."""

    def capture(self, guest_id: int, image_id: int, devices: tuple[str, ...]) -> None:
        """Capture an image of the system and these data disks, while the server is down. Idempotent."""

    def drop_image(self, image_id: int) -> None:
        """Delete an image; servers made from it stay. Idempotent."""

    def add_disk(self, guest_id: int, device: str, size_gb: int) -> None:
        """Attach an empty data disk as `device`, a full path such as /dev/xvdc.

        An existing disk of another size is replaced and its content lost. That may halt the server, so the
        caller reboots it afterwards. Idempotent for one device and size.
        """
