"""The command `sandbox fault`: injects faults into API calls, and into servers without the API's knowledge.

A fault script is a rule that makes matching calls of the sandbox's SoftLayer API fail. The servers are
containers, so their faults are Docker commands. parser.py calls the public functions.
"""

import json
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from types import SimpleNamespace
from typing import Any

from galera_swarm.sandbox.cli.control import control
from galera_swarm.sandbox.cli.directory import find
from galera_swarm.sandbox.cli.lifecycle import exclusive
from galera_swarm.sandbox.nodes.disks import Disks
from galera_swarm.sandbox.nodes.docker_cli import Docker, last_line
from galera_swarm.sandbox.nodes.docker_driver import DockerDriver
from galera_swarm.sandbox.nodes.errors import DockerError
from galera_swarm.sandbox.nodes.host_facts import gather
from galera_swarm.sandbox.nodes.images import Images
from galera_swarm.sandbox.nodes.interfaces import switch
from galera_swarm.sandbox.nodes.layout import Layout, checkout_layout
from galera_swarm.sandbox.nodes.power import Power
from galera_swarm.sandbox.nodes.power_cut import WritesKeptError, await_unmounted, drop_unsynced_writes
from galera_swarm.sandbox.nodes.probe import choose_profile
from galera_swarm.sandbox.nodes.progress import Progress
from galera_swarm.workstation.terminal.layout import Table
from galera_swarm.workstation.terminal.layout import show as show_table

#: Seconds to retry `docker pause`, which gives up quickly if a server keeps starting new processes.
FREEZE_SECONDS = 60.0
_FREEZE_FAILED = "unable to freeze"

#: The options of `fault add`, which are the fields of a fault script.
FIELDS = (
    "kind",
    "service",
    "method",
    "hostname",
    "when",
    "nth",
    "times",
    "per_second",
    "delay",
    "seconds",
    "status",
    "code",
    "message",
    "body",
)


def add(options: SimpleNamespace) -> int:
    """Activate a fault script and show it."""
    script = {name: value for name in FIELDS if (value := getattr(options, name)) is not None}
    _print(control("POST", "faults", script))
    return 0


def show(_: SimpleNamespace) -> int:
    """Show the fault scripts."""
    table = Table("id", "kind", "call", "server", "when", "from", "times", "matched", "fired")
    for each in control("GET", "faults"):
        call = f"{each['service'] or '*'}::{each['method'] or '*'}"
        table.add_row(
            str(each["id"]),
            each["kind"],
            call,
            each["hostname"] or "*",
            each["when"],
            str(each["nth"]),
            str(each["times"] or "forever"),
            str(each["seen"]),
            str(each["fired"]),
        )
    show_table(table)
    return 0


def clear(options: SimpleNamespace) -> int:
    """Remove one fault script or all."""
    path = "faults" if options.id is None else f"faults/{options.id}"
    _print(control("DELETE", path))
    return 0


def release(_: SimpleNamespace) -> int:
    """Resume the provisioning that a `provision-hold` fault holds."""
    _print(control("POST", "release"))
    return 0


def calls(_: SimpleNamespace) -> int:
    """Show the counters of calls."""
    _print(control("GET", "calls"))
    return 0


def orders(_: SimpleNamespace) -> int:
    """Show every order that was committed."""
    _print(control("GET", "orders"))
    return 0


def node(options: SimpleNamespace) -> int:
    """Inject a fault into servers, or undo it."""
    layout, docker = checkout_layout(), Docker()
    servers = dict.fromkeys(find(docker, layout, name) for name in options.nodes)
    if options.action == "crash":
        _freeze_together(docker, layout, [server.guest_id for server in servers])
    for server in servers:
        NODE_ACTIONS[options.action](docker, layout, server.guest_id)
        Progress().show(f"{server.fqdn}: {options.action}")
    return 0


def _freeze_together(docker: Docker, layout: Layout, guest_ids: list[int]) -> None:
    """Freeze the servers before a power cut: no process may see its disk fail, or another server go first."""
    power = Power(layout, docker, Disks(layout.disks))
    states = {guest_id: power.container_state(guest_id) for guest_id in guest_ids}
    if off := [guest_id for guest_id, state in states.items() if state not in ("running", "paused")]:
        message = f"Cannot crash server {off[0]}: it is not running."
        raise DockerError(message)
    running = [guest_id for guest_id, state in states.items() if state == "running"]
    with ThreadPoolExecutor(len(guest_ids)) as pool:
        list(pool.map(partial(_freeze, docker, layout), running))


def _crash(docker: Docker, layout: Layout, guest_id: int) -> None:
    """Cut the power of a frozen server. Unlike after the API's powerOff, `up` brings the server back."""
    disk = None
    try:
        disk = drop_unsynced_writes(docker, layout, guest_id)
    except WritesKeptError as error:
        Progress().show(f"server {guest_id} keeps its unsynced writes: {error}")
    for verb in ("kill", "wait"):
        docker.run(verb, layout.container(guest_id), purpose=f"crash server {guest_id}")
    if disk:
        await_unmounted(disk)


def _boot(docker: Docker, layout: Layout, guest_id: int) -> None:
    images = Images(docker, layout, Progress())
    with exclusive(layout, Progress()):
        profile, _ = choose_profile(docker, layout, gather(docker), images.nodes(())[0].tag)
        DockerDriver(layout, profile, images.node, docker).power(guest_id, "on")


def _freeze(docker: Docker, layout: Layout, guest_id: int) -> None:
    purpose, deadline = f"freeze server {guest_id}", time.monotonic() + FREEZE_SECONDS
    while (done := docker.attempt("pause", layout.container(guest_id), purpose=purpose)).returncode != 0:
        error = last_line(done.stderr)
        if _FREEZE_FAILED not in error or time.monotonic() > deadline:
            message = f"Cannot {purpose}: {error}"
            raise DockerError(message)
        time.sleep(0.2)


def _thaw(docker: Docker, layout: Layout, guest_id: int) -> None:
    docker.run("unpause", layout.container(guest_id), purpose=f"thaw server {guest_id}")


def _cut(docker: Docker, layout: Layout, guest_id: int) -> None:
    switch(docker, layout, guest_id, public=False, up=False)


def _reconnect(docker: Docker, layout: Layout, guest_id: int) -> None:
    switch(docker, layout, guest_id, public=False, up=True)


def _hide(docker: Docker, layout: Layout, guest_id: int) -> None:
    switch(docker, layout, guest_id, public=True, up=False)


def _unhide(docker: Docker, layout: Layout, guest_id: int) -> None:
    switch(docker, layout, guest_id, public=True, up=True)


NODE_ACTIONS: dict[str, Callable[[Docker, Layout, int], None]] = {
    "crash": _crash,
    "boot": _boot,
    "freeze": _freeze,
    "thaw": _thaw,
    "cut": _cut,
    "mend": _reconnect,
    "hide": _hide,
    "unhide": _unhide,
}
NODE_ACTIONS_HELP = (
    "crash, boot: power off or on; freeze, thaw: pause or resume every process; cut, mend: disconnect or"
    " reconnect the private network; hide, unhide: the same for the public network and SSH"
)


def _print(value: Any) -> None:
    print(json.dumps(value, indent=2))
