"""The sandbox API's `NodeDriver` for contract tests: it keeps its servers in memory, without Docker."""

import threading
from dataclasses import dataclass, field, replace

from galera_swarm.sandbox.api.driver import NodeError, NodeSpec, PowerAction, PowerState

_AFTER: dict[PowerAction, PowerState] = {
    "on": "RUNNING",
    "off": "HALTED",
    "off-soft": "HALTED",
    "reboot": "RUNNING",
    "reboot-hard": "RUNNING",
    "rescue": "RUNNING",
    "pause": "PAUSED",
    "resume": "RUNNING",
}


@dataclass
class MemoryNode:
    """One server: its spec, its state, how often its OS was installed, and its disks by device."""

    spec: NodeSpec
    state: PowerState = "RUNNING"
    installs: int = 1
    disks: dict[str, int] = field(default_factory=dict)
    in_rescue: bool = False
    ports_off: set[str] = field(default_factory=set)
    """`public` and `private`, where they are switched off."""


class MemoryDriver:
    """Servers that are only dictionary entries. Tests inspect `nodes`, and set `fail` to inject errors."""

    def __init__(self) -> None:
        self.nodes: dict[int, MemoryNode] = {}
        self.images: dict[int, tuple[int, tuple[str, ...]]] = {}
        """By image id: the captured server, and its data disks."""
        self.fail: str | None = None
        """While set, every change raises `NodeError` with this text."""
        self._lock = threading.Lock()

    def _check(self) -> None:
        if self.fail is not None:
            raise NodeError(self.fail)

    def _check_image(self, spec: NodeSpec) -> None:
        if spec.image_id is not None and spec.image_id not in self.images:
            message = (
                f"Guest {spec.guest_id} needs image {spec.image_id}, which is not there; capture it first."
            )
            raise NodeError(message)

    def _node(self, guest_id: int) -> MemoryNode:
        node = self.nodes.get(guest_id)
        if node is None:
            message = f"Guest {guest_id} has no node; order it first."
            raise NodeError(message)
        return node

    def create(self, spec: NodeSpec) -> None:
        """Create the server unless it exists."""
        with self._lock:
            self._check()
            self._check_image(spec)
            self.nodes.setdefault(spec.guest_id, MemoryNode(spec))

    def destroy(self, guest_id: int) -> None:
        """Forget the server."""
        with self._lock:
            self._check()
            self.nodes.pop(guest_id, None)

    def power(self, guest_id: int, action: PowerAction) -> None:
        """Change the power state."""
        with self._lock:
            self._check()
            node = self._node(guest_id)
            node.state = _AFTER[action]
            if action not in ("pause", "resume"):
                node.in_rescue = action == "rescue"

    def switch_port(self, guest_id: int, *, public: bool, up: bool) -> None:
        """Turn a port on or off."""
        with self._lock:
            self._check()
            name, off = "public" if public else "private", self._node(guest_id).ports_off
            if up:
                off.discard(name)
            else:
                off.add(name)

    def power_state(self, guest_id: int) -> PowerState:
        """Read the power state; a server that is not there is halted."""
        with self._lock:
            node = self.nodes.get(guest_id)
            return node.state if node else "HALTED"

    def reload(self, spec: NodeSpec) -> None:
        """Reinstall the OS, keeping the data disks."""
        with self._lock:
            self._check()
            self._check_image(spec)
            node = self.nodes.setdefault(spec.guest_id, MemoryNode(spec, installs=0))
            node.spec = replace(spec)
            node.installs += 1
            node.state = "RUNNING"
            node.in_rescue = False
            node.ports_off.clear()

    def capture(self, guest_id: int, image_id: int, devices: tuple[str, ...]) -> None:
        """Remember the image."""
        with self._lock:
            self._check()
            self._node(guest_id)
            self.images[image_id] = (guest_id, devices)

    def drop_image(self, image_id: int) -> None:
        """Forget the image."""
        with self._lock:
            self._check()
            self.images.pop(image_id, None)

    def add_disk(self, guest_id: int, device: str, size_gb: int) -> None:
        """Attach an empty disk, replacing any existing one."""
        with self._lock:
            self._check()
            self._node(guest_id).disks[device] = size_gb
