"""The faults. Each calls `strikes` at the moment at which it takes effect, and lasts until `undo`."""

import io
import os
import signal
from argparse import Namespace
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import redirect_stderr, suppress

from galera_swarm.sandbox.cli import faults
from galera_swarm.sandbox.nodes.disks import Disks
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import PRIVATE_GATEWAY, PRIVATE_SUBNET, checkout_layout
from galera_swarm.sandbox.nodes.power import Power
from tests.faults.soak import sickness
from tests.faults.soak.site import MEMBER, Server, processes

DATABASE_SERVER = r"^\S*mariadbd "
_FILLER = "/var/lib/docker/filler"
#: Without a data disk it would fill this machine's. Allocated blocks take no room in the disk's sparse file.
_FILL = f"""
[ "$(findmnt -no SOURCE /var/lib/docker | tail -n 1)" = /dev/xvdc ] && mkdir -p {_FILLER} || exit 1
for size in 1G 64M 4M 256K; do while fallocate -l $size {_FILLER}/$((n += 1)); do :; done; done
! dd if=/dev/urandom of={_FILLER}/rest bs=4K count=65536 conv=fsync
"""
#: In the table `raw`, which the stack's firewall leaves alone. Clients still reach the server.
_ISOLATE = " && ".join(
    f"iptables -w -t raw -A {chain} {peer} -j {verdict}"
    for chain in ("PREROUTING -i eth0 -s", "OUTPUT -o eth0 -d")
    for peer, verdict in ((PRIVATE_GATEWAY, "ACCEPT"), (PRIVATE_SUBNET, "DROP"))
)
Strikes = Callable[[], None]


def _together(servers: list[Server], action: Callable[[Server], object]) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(action, servers))


def kill(victims: list[Server], strikes: Strikes) -> None:
    if found := processes(victims, DATABASE_SERVER):
        strikes()
    for pid in found:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def freeze(victims: list[Server], strikes: Strikes) -> None:
    _together(
        victims, lambda victim: faults.NODE_ACTIONS["freeze"](Docker(), checkout_layout(), victim.guest_id)
    )
    strikes()


def power_cut(victims: list[Server], strikes: Strikes) -> None:
    freeze(victims, strikes)
    with redirect_stderr(io.StringIO()) as output:
        faults.node(Namespace(nodes=[str(victim.guest_id) for victim in victims], action="crash"))
    if "keeps its unsynced writes" in output.getvalue():
        raise RuntimeError(output.getvalue())


def partition(victims: list[Server], strikes: Strikes) -> None:
    _together(victims, lambda victim: victim.run(_ISOLATE))
    strikes()


def full_disk(victims: list[Server], strikes: Strikes) -> None:
    strikes()  # the first allocations take nearly all the space, and may already end the activity
    _together(victims, lambda victim: victim.run(_FILL))


def hung_disk(victims: list[Server], strikes: Strikes) -> None:
    strikes()
    _together(victims, sickness.hang_disk)


def _shortage(limit: Callable[[Server, int], None]) -> Callable[[list[Server], Strikes], None]:
    def fault(victims: list[Server], strikes: Strikes) -> None:
        found = {server: pid for pid, server in processes(victims, MEMBER).items()}

        def strike(server: Server) -> None:
            try:
                limit(server, found[server])
            except OSError, AssertionError:
                if sickness.is_running(found[server]):  # otherwise the activity or the fault has ended it
                    raise

        if found:
            strikes()
        _together(list(found), strike)

    return fault


def undo(servers: list[Server]) -> None:
    """End every fault, also one that a killed run has left."""
    layout = checkout_layout()
    power = Power(layout, Docker(), Disks(layout.disks))
    reconnect = _ISOLATE.replace(" -A ", " -D ")
    _together(servers, sickness.cure)
    _together(servers, lambda server: power.change(server.guest_id, "on"))
    _together(servers, lambda server: server.run(f"{reconnect}; rm -rf {_FILLER}"))


SHORTAGES = {
    "low-memory": _shortage(sickness.limit_memory),
    "no-descriptors": _shortage(sickness.limit_descriptors),
    "no-processes": _shortage(sickness.limit_processes),
}
FAULTS = {
    "kill": kill,
    "power-cut": power_cut,
    "freeze": freeze,
    "partition": partition,
    "full-disk": full_disk,
    "hung-disk": hung_disk,
    **SHORTAGES,
}
