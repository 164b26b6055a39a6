"""The command `sandbox plain`: servers that the sandbox's API does not know, to test `servers.existing`."""

import json
from pathlib import Path
from types import SimpleNamespace

from galera_swarm.sandbox.cli.lifecycle import exclusive
from galera_swarm.sandbox.nodes import plain
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.docker_driver import DockerDriver
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.host_facts import gather
from galera_swarm.sandbox.nodes.image_sources import SYSTEMD_NODE, release_of
from galera_swarm.sandbox.nodes.images import Images
from galera_swarm.sandbox.nodes.layout import PRIVATE_NETWORK, checkout_layout
from galera_swarm.sandbox.nodes.probe import choose_profile
from galera_swarm.sandbox.nodes.progress import Progress


def add(options: SimpleNamespace) -> int:
    """Create a server, and print it as an item of `servers.existing`."""
    public_key = _public_key(Path(options.key))
    shape = plain.Shape(
        user=options.user,
        port=options.port,
        behind=options.behind,
        one_interface=options.one_interface or options.nat,
        nat=options.nat,
        disk_gb=options.disk,
        docker=options.docker,
        systemd=options.systemd,
        mtu=options.mtu,
        os_code=options.os,
    )
    if shape.systemd and release_of(shape.os_code) != SYSTEMD_NODE.release:
        message = "Only servers with Debian 12 boot systemd; leave out --os or --systemd."
        raise HostError(message)
    driver = _driver(systemd=shape.systemd)
    with exclusive(driver.layout, Progress()):
        known = plain.plain_servers(driver.docker, driver.layout)
        former = known.get(options.name)
        if former and not options.reinstall:
            message = f"There is a plain server {options.name} already; --reinstall replaces it."
            raise HostError(message)
        if shape.behind and shape.behind not in known:
            message = f"There is no plain server {shape.behind}; add the jump host first."
            raise HostError(message)
        if former:
            driver.destroy(former.guest_id)
        number = former.number if former else plain.free_number(known)
        server = plain.PlainServer(name=options.name, number=number, shape=shape)
        plain.start(driver, server, public_key)
    plain.give_shape(driver, server, known.get(shape.behind or ""))
    print(json.dumps(plain.entry(server, known)))
    return 0


def show(_options: SimpleNamespace) -> int:
    """Print all plain servers as the list `servers.existing`."""
    known = plain.plain_servers(Docker(), checkout_layout())
    for server in known.values():
        print(f"- {json.dumps(plain.entry(server, known))}")
    return 0


def remove(options: SimpleNamespace) -> int:
    """Remove servers with their disks. A missing server is not an error."""
    driver = _driver()
    known = plain.plain_servers(driver.docker, driver.layout)
    for name in set(options.name) & set(known):
        driver.destroy(known[name].guest_id)
    return 0


def _public_key(file: Path) -> str:
    text = file.read_text(errors="replace").strip() if file.is_file() else ""
    if not text.startswith(("ssh-", "ecdsa-")):
        message = f"{file} is not a public SSH key; name a file such as ~/.ssh/id_ed25519.pub."
        raise HostError(message)
    return text


def _driver(*, systemd: bool = False) -> DockerDriver:
    layout, docker = checkout_layout(), Docker()
    if docker.inspect("network", PRIVATE_NETWORK) is None:
        message = "The sandbox is not up; start it with 'galera-swarm sandbox up'."
        raise HostError(message)
    images = Images(docker, layout, Progress())
    profile, _ = choose_profile(docker, layout, gather(docker), images.nodes(())[0].tag)
    image = (lambda _os_code: images.ensure(SYSTEMD_NODE)) if systemd else images.node
    return DockerDriver(layout, profile, image, docker)
