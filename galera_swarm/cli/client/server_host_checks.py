"""The checks of a server's disks, memory, firewall and boot. Each returns its finding, or an empty text.

server_checks.py gives each check its severity and remedy. `server.seen` is the server's survey: `facts` has
the lines of components/host/shell/survey.sh, and `root` is Docker's directory.
"""

import json
from collections.abc import Iterator

from galera_swarm.cli.client.server_findings import Server
from galera_swarm.cli.client.server_survey import Filesystem, Survey

#: Members count a disk with less free space as full (room_left in services/supervisor/volume.py).
FULL_BELOW_KIB = 65536
#: Free shares below which a warning is given. The alerts have the same limits.
LOW_DISK, LOW_MEMORY = 0.1, 0.05
#: A small filesystem, such as /run, is full only if its free share is below this as well.
_FULL_SHARE = 0.02
_FULL_BELOW_INODES = 100
_FIREWALL_JUMPS = {"INPUT GALERA-SWARM-INPUT", "FORWARD DOCKER-USER", "DOCKER-USER GALERA-SWARM-DOCKER"}
_STAYS_OFF = ("disabled", "masked", "enabled-runtime")


def awaited_mount(server: Server) -> str:
    """Report that Docker waits for a mount.

    A data disk that is not encrypted needs no unlocking, and is left to `unusable_disk`.
    """
    seen = server.seen
    is_locked = seen.awaited_mounts and (seen.facts.one("encrypted") or not seen.disk)
    return f"Docker waits for {seen.awaited_mounts}" if is_locked else ""


def unusable_disk(server: Server) -> str:
    return server.seen.disk and f"the disk of {server.seen.root} {server.seen.disk}"


def read_only_system(server: Server) -> str:
    paths = ", ".join(server.seen.facts.all("read-only"))
    return paths and f"the filesystem of {paths} is read-only"


def _exhaustion(disk: Filesystem) -> str:
    if disk.free_kib < FULL_BELOW_KIB and disk.space_left < (1 if disk.holds == "data" else _FULL_SHARE):
        return f"the disk of {disk.mount} is full"
    if disk.free_inodes < _FULL_BELOW_INODES and disk.inodes_left < LOW_DISK:
        return f"the disk of {disk.mount} has no inodes left"
    return ""


def exhausted(seen: Survey, *holds: str) -> str:
    """Describe the filesystems without space or inodes. holds: any of "data", "system" and "backups"."""
    return ", and ".join(
        filter(None, (_exhaustion(disk) for disk in seen.filesystems if disk.holds in holds))
    )


def full_disk(server: Server) -> str:
    return exhausted(server.seen, "data", "system")


def full_backup_disk(server: Server) -> str:
    return exhausted(server.seen, "backups")


def filling_disk(server: Server) -> str:
    return ", and ".join(
        f"the disk of {disk.mount} has {int(100 * left)} % of its {what} left"
        for disk in server.seen.filesystems
        for what, left in (("space", disk.space_left), ("inodes", disk.inodes_left))
        if left < LOW_DISK and not _exhaustion(disk)
    )


def low_memory(server: Server) -> str:
    available, total = map(server.seen.facts.number, ("available", "memory"))
    return f"only {available} of its {total} MB of memory are available" * (available < LOW_MEMORY * total)


def _jumps(seen: Survey) -> set[str] | None:
    """Return the rules of iptables that lead to Docker's chains or the stack's, as "FROM TO".

    The result is None if unknown.
    """
    return None if "the rules of iptables" in seen.facts.all("unknown") else set(seen.facts.all("jump"))


def open_firewall(server: Server) -> str:
    """Report missing firewall rules.

    The fact `closes` means that the stack's firewall closes ports here. `table` means that its nftables table
    is loaded, which closes them without iptables, as on an existing server.
    """
    seen, jumps = server.seen, _jumps(server.seen)
    if jumps is None or not seen.facts.one("closes") or seen.facts.one("table"):
        return ""
    is_open = not jumps >= _FIREWALL_JUMPS or seen.facts.one("open-ipv6")
    return "the stack's firewall rules are gone, so its ports may be open to everybody" if is_open else ""


def missing_chains(server: Server) -> str:
    """Report that Docker's iptables chains are missing.

    Docker creates them only when it starts. Since release 28, FORWARD leads to DOCKER-FORWARD.
    """
    seen, jumps = server.seen, _jumps(server.seen)
    if jumps is None or not seen.local or not seen.facts.one("needs-chains"):
        return ""
    if "PREROUTING DOCKER" in jumps and jumps & {"FORWARD DOCKER", "FORWARD DOCKER-FORWARD"}:
        return ""
    return "Docker's iptables chains are gone, so containers with a published port fail or cannot restart"


def no_forwarding(server: Server) -> str:
    """Report that IP forwarding is off. Docker enables forwarding only when it starts."""
    is_off = server.seen.local and server.seen.facts.one("ip-forward") == "0"
    return "net.ipv4.ip_forward is 0, so no client reaches a container" if is_off else ""


def forwarding_at_risk(server: Server) -> str:
    files = ", ".join(server.seen.facts.all("stops-forwarding"))
    return files and f"reloading {files} can switch net.ipv4.ip_forward off, and cut off all clients"


def lost_mount(server: Server) -> str:
    paths = ", ".join(server.seen.facts.all("awaited")) if server.seen.local and not server.seen.disk else ""
    return paths and f"{paths} is not mounted, so Docker would not start after a reboot"


def no_return(server: Server) -> str:
    """Report why the server would not come back by itself after a reboot."""
    reasons = "; ".join(
        (*_unit_faults(server.seen), *_mount_faults(server.seen), *_docker_faults(server.seen))
    )
    return reasons and f"it would not return by itself after a reboot: {reasons}"


def _unit_faults(seen: Survey) -> Iterator[str]:
    """Yield the faults of systemd's units that would show at the next boot.

    Docker starts the units that it requires, unless they are masked.
    """
    states = {unit: state for unit, state, *_ in map(str.split, seen.facts.all("unit"))}
    ssh = {state for unit, state in states.items() if unit.startswith("ssh")} - {"alias"}
    for unit, state in states.items():
        if (state in _STAYS_OFF and unit == "docker.service") or (state == "masked" and "ssh" not in unit):
            yield f"{unit} is {state}"
    if ssh and ssh <= {*_STAYS_OFF}:
        yield "its SSH daemon is disabled"
    if (target := seen.facts.one("target").rpartition("/")[2]) in ("rescue.target", "emergency.target"):
        yield f"it boots into {target}"
    if program := seen.facts.one("lacks-program"):
        yield f"Docker requires {program}, which is missing or not executable"


def _mount_faults(seen: Survey) -> Iterator[str]:
    for device in seen.facts.all("missing-device"):
        yield f"/etc/fstab requires the missing device {device}"
    if seen.facts.one("not-in-fstab"):
        yield f"/etc/fstab lacks the data disk at {seen.root}"


def _docker_faults(seen: Survey) -> Iterator[str]:
    if seen.facts.one("autolock"):
        yield "the swarm has autolock on"
    if key := seen.facts.one("refused-key"):
        yield f"/etc/docker/daemon.json sets {key}, which Docker refuses in a swarm"
    try:
        json.loads(seen.facts.one("daemon-json") or "{}")
    except json.JSONDecodeError:
        yield "/etc/docker/daemon.json is not valid JSON"
    else:
        if seen.facts.one("invalid-settings"):
            yield "`dockerd --validate` refuses /etc/docker/daemon.json"


def stopped_watchdog(server: Server) -> str:
    """Report that the service which keeps the firewall closed and kills a thrashing server does not run."""
    effect = "nothing restores a flushed firewall or kills a database server that thrashes"
    return server.seen.facts.one("watchdog") and f"galera-swarm-priority is stopped, so {effect}"


def unknown(server: Server) -> str:
    """Report the facts that the survey could not read."""
    subjects = " and ".join(server.seen.facts.all("unknown"))
    return subjects and f"{subjects} could not be read"
