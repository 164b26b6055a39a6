"""The driver with which the sandbox's API runs each ordered server (guest) as a local Docker container.

It keeps no records: containers are found by their names, disks by their file names.
"""

import contextlib
import socket
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from galera_swarm.sandbox.api.driver import NodeSpec, PowerAction, PowerState
from galera_swarm.sandbox.nodes import apt, https_registry
from galera_swarm.sandbox.nodes.disks import COPY_SECONDS, Disks
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.guest import (
    GuestProfile,
    create_command,
    device_names,
    disk_files,
    first_boot_files,
    hand_over,
    port_file,
    resolver,
)
from galera_swarm.sandbox.nodes.image_sources import release_of
from galera_swarm.sandbox.nodes.interfaces import NAME_OPTION, PUBLIC_INTERFACE, switch
from galera_swarm.sandbox.nodes.layout import PUBLIC_NETWORK, Layout
from galera_swarm.sandbox.nodes.power import Power

SSH_SECONDS = 60.0
"""Seconds from a server's start until sshd must answer; it usually takes well under a second."""


@dataclass
class DockerDriver:
    """Implements `NodeDriver`; every method may be called from many threads, one at a time for each guest."""

    layout: Layout
    profile: GuestProfile
    node_image: Callable[[str], str]
    """The image of a server, by the code of its operating system."""
    docker: Docker = field(default_factory=Docker)

    def __post_init__(self) -> None:
        self._disks = Disks(self.layout.disks)
        self._power = Power(self.layout, self.docker, self._disks)

    def create(self, spec: NodeSpec, options: Sequence[str] = ()) -> None:
        """Create and start the server, and wait until its sshd answers. Raises HostError.

        options: extra options for `docker create`.
        """
        state = self._power.container_state(spec.guest_id)
        if state == "created":
            self._remove_container(spec.guest_id)
            state = None
        for disk, size_gb in device_names(spec.disks_gb).items():
            self._disks.ensure(spec.guest_id, disk, size_gb, spec.image_id)
        if state is None:
            self._make_container(spec, options)
        if state != "running":
            self._power.start(spec.guest_id)
        _await_ssh(spec)

    def destroy(self, guest_id: int) -> None:
        """Remove the container, its volume, its disks and its power-off marker. Raises HostError."""
        self._remove_container(guest_id)
        self._disks.remove(guest_id)
        self._power.forget(guest_id)

    def reload(self, spec: NodeSpec) -> None:
        """Recreate the container with a new system and host keys; keep the data disks. Raises HostError."""
        self._remove_container(spec.guest_id)
        self._power.forget(spec.guest_id)
        self.create(spec)

    def power(self, guest_id: int, action: PowerAction) -> None:
        """Change the power state. Raises HostError, also when there is no such server."""
        self._power.change(guest_id, action)

    def power_state(self, guest_id: int) -> PowerState:
        """Return the power state, at most half a second old; a server that is not there is halted."""
        return self._power.listed(guest_id)

    def recover(self) -> list[int]:
        """Start every server that is down but was not powered off on purpose, and return their ids.

        For `up`, after a reboot of the machine or a crash of Docker. Raises HostError.
        """
        return self._power.recover()

    def switch_port(self, guest_id: int, *, public: bool, up: bool) -> None:
        """Turn the public or the private port on or off, now and at every later start. Raises HostError."""
        hand_over(self.docker, self.layout, guest_id, port_file(public=public, up=up))
        if self._power.container_state(guest_id) == "running":
            switch(self.docker, self.layout, guest_id, public=public, up=up)

    def capture(self, guest_id: int, image_id: int, devices: tuple[str, ...]) -> None:
        """Capture an image of the server while it is down. Raises HostError.

        The image inherits the server's labels, so `down` removes it with the sandbox.
        """
        self._power.stop(guest_id)
        try:
            for device in devices:
                self._disks.capture(guest_id, device.removeprefix("/dev/"), image_id)
            self.docker.run(
                "commit",
                self.layout.container(guest_id),
                self.layout.image(image_id),
                purpose=f"make an image of server {guest_id}",
                timeout_seconds=COPY_SECONDS,
            )
        finally:
            if not self._power.is_off_on_purpose(guest_id):
                self._power.start(guest_id)

    def drop_image(self, image_id: int) -> None:
        """Delete an image with its disks. Raises HostError."""
        name = self.layout.image(image_id)
        if self.docker.inspect("image", name) is not None:
            self.docker.run("rmi", "--force", name, purpose=f"delete the image {name}")
        self._disks.drop(image_id)

    def add_disk(self, guest_id: int, device: str, size_gb: int) -> None:
        """Attach a data disk, also to a running server. Raises HostError.

        To replace a disk of another size, the server is halted.
        """
        wanted = device.removeprefix("/dev/")
        if self._disks.is_other(guest_id, wanted, size_gb):
            self._power.stop(guest_id)
            self._disks.discard(guest_id, wanted)
        self._disks.ensure(guest_id, wanted, size_gb)
        attached = self._disks.attach(guest_id)
        if self._power.container_state(guest_id) != "running":
            return
        hand_over(self.docker, self.layout, guest_id, disk_files(attached))
        disk = next(disk for disk in attached if disk.name == wanted)
        make = f"[ -b {device} ] || mknod -m 0660 {device} b {disk.major} {disk.minor}"
        inside = ("exec", self.layout.container(guest_id), "sh", "-c")
        self.docker.run(*inside, make, purpose=f"attach {device} to server {guest_id}")

    def _make_container(self, spec: NodeSpec, options: Sequence[str]) -> None:
        name = self.layout.container(spec.guest_id)
        what = f"server {spec.guest_id} ({spec.hostname})"
        modules = Path("/lib/modules").is_dir()
        image = self.node_image(spec.os_code) if spec.image_id is None else self.layout.image(spec.image_id)
        command = create_command(spec, layout=self.layout, profile=self.profile, image=image, modules=modules)
        self.docker.run(*command[:-1], *options, command[-1], purpose=f"make {what}")
        if spec.public_ip:
            self.docker.run(
                "network",
                "connect",
                f"--ip={spec.public_ip}",
                f"--driver-opt={NAME_OPTION}={PUBLIC_INTERFACE}",
                PUBLIC_NETWORK,
                name,
                purpose=f"connect {what} to the public network",
            )
        resolv_conf = resolver(Path("/etc/resolv.conf").read_text())
        proxy = {"etc/sandbox/apt.conf": (0o644, apt.settings_on_server(release_of(spec.os_code)))}
        files = first_boot_files(spec, resolv_conf) | proxy | https_registry.first_boot_files(self.layout)
        hand_over(self.docker, self.layout, spec.guest_id, files)

    def _remove_container(self, guest_id: int) -> None:
        name = self.layout.container(guest_id)
        if self._power.container_state(guest_id) is not None:
            self.docker.run(
                "rm", "--force", "--volumes", name, purpose=f"remove {name}", timeout_seconds=120.0
            )


def _await_ssh(spec: NodeSpec) -> None:
    """Wait until sshd sends its banner, at the server's public address if it has one."""
    address = spec.public_ip or spec.private_ip
    deadline = time.monotonic() + SSH_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError), socket.create_connection((address, 22), timeout=2.0) as connection:
            if connection.recv(4) == b"SSH-":
                return
        time.sleep(0.02)
    message = (
        f"Server {spec.guest_id} ({spec.hostname}) was started, but sshd does not answer at {address}:22 "
        f"after {SSH_SECONDS:.0f} s; see 'galera-swarm sandbox logs {spec.hostname}'."
    )
    raise HostError(message)
