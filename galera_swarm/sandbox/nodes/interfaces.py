"""Switches a sandbox server's two network interfaces, for the API's port speeds and `sandbox fault`."""

from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import PUBLIC_GATEWAY, Layout

PRIVATE_INTERFACE = "eth0"
PUBLIC_INTERFACE = "eth1"
#: Names an interface. Docker 28 and later number them at random without it; earlier releases ignore it.
NAME_OPTION = "com.docker.network.endpoint.ifname"


def switch(docker: Docker, layout: Layout, guest_id: int, *, public: bool, up: bool) -> None:
    """Set an interface of a running server up or down. Raises DockerError."""
    name, state = PUBLIC_INTERFACE if public else PRIVATE_INTERFACE, "up" if up else "down"
    inside = ("exec", layout.container(guest_id), "ip")
    docker.run(*inside, "link", "set", name, state, purpose=f"set {name} of server {guest_id} {state}")
    if public and up:
        # The kernel forgets the routes of an interface that goes down.
        route = ("route", "replace", "default", "via", PUBLIC_GATEWAY)
        docker.run(*inside, *route, purpose=f"give server {guest_id} its route back")
