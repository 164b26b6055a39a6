"""Power control for the containers that act as the sandbox's servers, used by docker_driver.py.

A server that was powered off on purpose has a marker file, so that all others can be restarted after the
machine or Docker went down.
"""

import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from galera_swarm.sandbox.api.driver import PowerAction, PowerState
from galera_swarm.sandbox.nodes.disks import Disks
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.guest import RESCUE_FILE, disk_files, hand_over
from galera_swarm.sandbox.nodes.layout import GUEST_LABEL, Layout

STOP_SECONDS = 60
"""The grace period of a shutdown; the Docker inside needs up to ten seconds for its own containers."""
LISTING_SECONDS = 0.5
"""How long a listing of power states is cached."""

_STATES: dict[str, PowerState] = {"running": "RUNNING", "paused": "PAUSED"}


class Power:
    """Switches servers by id. As with the driver, only one call at a time per server."""

    def __init__(self, layout: Layout, docker: Docker, disks: Disks) -> None:
        self._layout = layout
        self._docker = docker
        self._disks = disks
        self._listing: tuple[float, dict[str, str]] = (0.0, {})
        self._listing_lock = threading.Lock()

    def change(self, guest_id: int, action: PowerAction) -> None:
        """Do what the action needs in the present state. Raises HostError, also without such a server."""
        if self.container_state(guest_id) is None:
            message = f"Server {guest_id} has no container; create it before its power is switched."
            raise HostError(message)
        steps: dict[PowerAction, Callable[[int], None]] = {
            "on": self._on,
            "off": self._off,
            "off-soft": self._off_soft,
            "reboot": self._reboot,
            "reboot-hard": self._reboot_hard,
            "rescue": self._rescue,
            "pause": self._pause,
            "resume": self._resume,
        }
        try:
            steps[action](guest_id)
        finally:
            self._forget_listing()

    def listed(self, guest_id: int) -> PowerState:
        """Return the power state, at most half a second old; a server that is not there is halted."""
        return _STATES.get(self._container_states().get(str(guest_id), ""), "HALTED")

    def container_state(self, guest_id: int) -> str | None:
        """Return Docker's current status of the container; None if there is no container."""
        record = self._docker.inspect("container", self._layout.container(guest_id))
        return str(record["State"]["Status"]) if record else None

    def start(self, guest_id: int) -> None:
        """Attach the disks, copy their current device numbers in for the server's init, and start it."""
        hand_over(self._docker, self._layout, guest_id, disk_files(self._disks.attach(guest_id)))
        self._run("start", guest_id)
        self._forget_listing()

    def stop(self, guest_id: int) -> None:
        """Shut the server down gracefully, without marking it as powered off."""
        self._resume(guest_id)
        self._run("stop", guest_id, f"--time={STOP_SECONDS}", timeout_seconds=STOP_SECONDS + 60.0)

    def recover(self) -> list[int]:
        """Start the servers that are down but not powered off, and return their ids. Raises HostError."""
        down = sorted(
            int(guest_id)
            for guest_id, state in self._container_states(fresh=True).items()
            if state not in ("running", "paused", "created") and not self.is_off_on_purpose(int(guest_id))
        )
        with ThreadPoolExecutor(max_workers=8) as pool:
            list(pool.map(self.start, down))
        return down

    def is_off_on_purpose(self, guest_id: int) -> bool:
        return (self._layout.halted / str(guest_id)).exists()

    def forget(self, guest_id: int) -> None:
        """Remove the marker that the server was powered off on purpose."""
        (self._layout.halted / str(guest_id)).unlink(missing_ok=True)
        self._forget_listing()

    def _mark_halted(self, guest_id: int) -> None:
        self._layout.halted.mkdir(parents=True, exist_ok=True)
        (self._layout.halted / str(guest_id)).touch()

    def _run(self, verb: str, guest_id: int, *options: str, timeout_seconds: float = 120.0) -> None:
        self._docker.run(
            verb,
            *options,
            self._layout.container(guest_id),
            purpose=f"{verb} server {guest_id}",
            timeout_seconds=timeout_seconds,
        )

    def _on(self, guest_id: int) -> None:
        self.forget(guest_id)
        match self.container_state(guest_id):
            case "running":
                return
            case "paused":
                self._run("unpause", guest_id)
            case _:
                self.start(guest_id)

    def _off(self, guest_id: int) -> None:
        self._mark_halted(guest_id)
        self._kill(guest_id)

    def _kill(self, guest_id: int) -> None:
        if self.container_state(guest_id) in ("running", "paused"):
            self._run("kill", guest_id)
            self._run("wait", guest_id)

    def _off_soft(self, guest_id: int) -> None:
        self._mark_halted(guest_id)
        self.stop(guest_id)

    def _reboot(self, guest_id: int) -> None:
        self.stop(guest_id)
        self._on(guest_id)

    def _reboot_hard(self, guest_id: int) -> None:
        self._kill(guest_id)
        self._on(guest_id)

    def _rescue(self, guest_id: int) -> None:
        self._kill(guest_id)
        hand_over(self._docker, self._layout, guest_id, {RESCUE_FILE: (0o644, "yes\n")})
        self._on(guest_id)

    def _pause(self, guest_id: int) -> None:
        if self.container_state(guest_id) == "running":
            self._run("pause", guest_id)

    def _resume(self, guest_id: int) -> None:
        if self.container_state(guest_id) == "paused":
            self._run("unpause", guest_id)

    def _container_states(self, *, fresh: bool = False) -> dict[str, str]:
        """Return Docker's status of each server's container, by guest id."""
        with self._listing_lock:
            taken, states = self._listing
            if not fresh and time.monotonic() - taken < LISTING_SECONDS:
                return states
            lines = self._docker.listed(
                "ps",
                "--all",
                f"--filter=label={self._layout.label}",
                f"--filter=label={GUEST_LABEL}",
                f'--format={{{{.Label "{GUEST_LABEL}"}}}} {{{{.State}}}}',
                purpose="list the servers",
            )
            states = dict(line.split(maxsplit=1) for line in lines)
            self._listing = (time.monotonic(), states)
            return states

    def _forget_listing(self) -> None:
        with self._listing_lock:
            self._listing = (0.0, {})
