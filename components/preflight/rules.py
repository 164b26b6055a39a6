"""Preflight checks of a single server's facts. They are pure functions, and contact nothing.

`facts` are the lines that components/host/shell/facts.sh printed on the server. A server `is_new`
until the stack has claimed it, by a file there (`facts.claim`). A record is what the last deployment stored
of a server. A finding whose last argument is true is only a warning.
"""

from collections.abc import Iterator, Mapping, Sequence
from ipaddress import IPv4Network, ip_address
from typing import Any

from components.host import DiskPlan
from components.host.features import REMEDIES
from components.host.plan import DATA_ROOT, Feature
from components.preflight.contact import SUPPORTED_SYSTEMS, Contact
from galera_swarm.settings import Settings
from galera_swarm.settings.memory import SYSTEM_MB
from galera_swarm.settings.ports import OpenPort
from providers.existing import UNINSTALL
from providers.existing.mounts import ENCRYPTED_MOUNTS, HOW_TO_MOUNT
from providers.server_checks import Finding

#: Seconds. Certificates depend on this workstation's clock, point-in-time recovery on the servers'.
CLOCK_WARNING, CLOCK_LIMIT = 2, 60
#: MB for a member beside its buffer pool.
MEMBER_MB = 256
#: Free MB for Docker: the images and an empty member need the first.
DISK_LIMIT, DISK_WARNING = 3 * 1024, 10 * 1024


def system(server: Contact, *, is_new: bool) -> Iterator[Finding]:
    """Check the operating system, tools, SSH forwarding and clock.

    Deployed servers' clocks only have to agree.
    """
    name, facts = server.name, server.facts
    if facts.one("family") not in ("debian", "redhat"):
        yield Finding(
            name, "OS", f"{facts.one('system') or 'its system'} is not supported", SUPPORTED_SYSTEMS
        )
    elif lacking := [tool for tool in facts.all("lacks") if tool != "ping"]:
        yield Finding(name, "OS", f"it lacks {', '.join(lacking)}", "install iproute2 and util-linux")
    for feature in map(Feature, facts.all("kernel-lacks")):
        yield Finding(name, "OS", f"its kernel has no {feature}", REMEDIES[feature])
    if not server.forwards_tcp:
        fix = "set AllowTcpForwarding in sshd_config, and do not restrict the key in authorized_keys"
        yield Finding(name, "login", "its SSH daemon forbids TCP forwarding, which SQL checks need", fix)
    fix = "enable time synchronization on both, for example with `timedatectl set-ntp true`"
    if server.clock_offset > CLOCK_WARNING:
        problem = f"its clock differs from this workstation's by {server.clock_offset:.0f} s"
        yield Finding(name, "clock", problem, fix, is_warning=not is_new or server.clock_offset < CLOCK_LIMIT)
    elif facts.one("synchronized") == "no":
        yield Finding(
            name, "clock", "its clock is not synchronized", "run chrony or systemd-timesyncd", is_warning=True
        )


def memory(server: Contact, pool_mb: int, settings: Settings, *, is_new: bool) -> Iterator[Finding]:
    """Check that the server has enough memory for its members."""
    members = sum(member.server.name == server.name for member in settings.members)
    needed = members * (settings.database.memory_mb or pool_mb + MEMBER_MB)
    total, available = server.facts.number("memory"), server.facts.number("available")
    fix = "lower database.bufferPoolMb (and database.memoryMb, if set), or use a larger server"
    if needed + SYSTEM_MB > total:
        problem = f"it has {total} MB and needs {needed + SYSTEM_MB} MB"
        yield Finding(server.name, "memory", problem, fix, is_warning=not is_new)
    elif is_new and needed > available:
        problem = f"other programs leave {available} MB, and the database needs {needed} MB"
        yield Finding(server.name, "memory", problem, fix, is_warning=True)


def _free_space(server: Contact, *, gets_disk: bool) -> Iterator[Finding]:
    """Check the free space for Docker's data and for containerd's, which is never on a data disk."""
    facts = server.facts
    places = {} if gets_disk else {"Docker's data": facts.number("free")}
    if facts.one("free-for-containerd") and "containerd.snapshotter" in str(facts.info.get("DriverStatus")):
        places["Docker's images in /var/lib/containerd"] = facts.number("free-for-containerd")
    what, free = min(places.items(), key=lambda place: place[1], default=("", DISK_WARNING))
    if free < DISK_WARNING:
        problem = f"only {free / 1024:.1f} GB are free for {what}"
        yield Finding(server.name, "disk", problem, "free space or add a disk", is_warning=free >= DISK_LIMIT)


def data_disk(server: Contact, plan: DiskPlan) -> Iterator[Finding]:
    """Check that the named disk is empty or ours, and hides nothing once it is mounted.

    The fact `disk` is mounted, missing, used, blank, `ours FILESYSTEM`, interrupted (our formatting did not
    finish), undecided (an LVM volume, without LVM's tools), or else what the disk holds.
    """
    name, facts, device = server.name, server.facts, plan.device
    found = facts.one("disk")
    gets_disk = plan.filesystem != "none" and found != "mounted"
    yield from _free_space(server, gets_disk=gets_disk)
    if not gets_disk:
        return
    if found == "missing":
        yield Finding(
            name, "disk", f"dataDisk {device} is not a disk there", "correct it; `lsblk` lists the disks"
        )
    elif found == "used":
        yield Finding(name, "disk", f"dataDisk {device} is in use", "name an empty disk, or remove dataDisk")
    elif found.startswith("ours") and found != f"ours {plan.filesystem}":
        problem = f"dataDisk {device} holds data of an earlier deployment on {found.split()[1]}"
        yield Finding(name, "disk", problem, f"set host.dataDisk.filesystem to {found.split()[1]}")
    elif "crypto_LUKS" in found:
        fix = "unlock it, and name the opened device, /dev/mapper/NAME"
        yield Finding(name, "disk", f"dataDisk {device} holds a LUKS container", fix)
    elif found.split(" ")[0] not in ("blank", "ours", "interrupted", "undecided"):
        fix = f"name another disk, or erase it with `wipefs -a {device}` if nothing on it is needed"
        yield Finding(name, "disk", f"dataDisk {device} holds {found.removeprefix('foreign ')}", fix)
    if facts.one("would-hide"):
        problem = f"dataDisk would be mounted over Docker's containers and volumes in {DATA_ROOT}"
        yield Finding(name, "disk", problem, "remove dataDisk, or move Docker's data to that disk yourself")
    elif facts.info.get("DockerRootDir", DATA_ROOT) != DATA_ROOT:
        problem = f"Docker keeps its data in {facts.info['DockerRootDir']}, so dataDisk would stay unused"
        yield Finding(name, "disk", problem, "remove dataDisk")


def host_keys(server: Contact, *, is_new: bool) -> Iterator[Finding]:
    """Report RSA host keys.

    Pulumi's command plugin verifies an RSA key only with SHA-1, which OpenSSH 8.8 and newer refuse.
    """
    for login in (server.login, server.login.jump):
        if login and (login.host_key or "").startswith("ssh-rsa "):
            problem = f"{login} is known by an RSA host key, with which servers cannot be prepared"
            fix = "enable an Ed25519 or ECDSA host key there" + ", and set hostKey to it" * (
                login is server.login
            )
            yield Finding(server.name, "host key", problem, fix, is_warning=not is_new)


def locked_disk(server: Contact) -> Finding | None:
    """Report an encrypted filesystem that Docker is waiting for, since every call to Docker would hang."""
    facts = server.facts
    awaited = ", ".join(facts.all("awaited"))
    if not awaited or not (facts.all("encrypted-mount") or facts.one("encrypted")):
        return None
    if facts.info:
        problem = f"{awaited} is not mounted, so Docker would not start after a reboot"
        return Finding(server.name, "disk", problem, f"mount it, or delete its line from {ENCRYPTED_MOUNTS}")
    return Finding(server.name, "disk", f"Docker waits for {awaited}", HOW_TO_MOUNT)


def unmounted(server: Contact, plan: DiskPlan) -> Iterator[Finding]:
    """Report a path above a new server's data that is in fstab but not mounted.

    Docker's directory is exempt if a data disk will replace its line in fstab.
    """
    for path in server.facts.all("unmounted"):
        if path != DATA_ROOT or plan.filesystem == "none":
            problem = f"{path} is in /etc/fstab but not mounted, so Docker would write to the disk below"
            yield Finding(server.name, "disk", problem, "stop Docker and mount it, or delete that line")


def unguarded(server: Contact) -> Iterator[Finding]:
    """Report encrypted filesystems that Docker would not wait for at the next boot."""
    if paths := ", ".join(server.facts.all("unguarded-mount")):
        problem = f"after a reboot Docker would not wait properly for {paths}"
        yield Finding(server.name, "disk", problem, "run `galera-swarm up`")


def ports(server: Contact, wanted: Sequence[OpenPort]) -> Iterator[Finding]:
    """Check that no other program listens on the ports that the stack is about to open."""
    in_swarm = _swarm_state(server) != "inactive"
    for port in wanted:
        user = server.facts.user_of(port.number, port.protocol)
        if user and (port.for_clients or not in_swarm):
            fix = f"set {port.key} to a free port, or stop {user}" if port.key else f"stop {user}"
            yield Finding(server.name, "ports", f"{port} is used by {user}", fix)


def ownership(server: Contact, stack: str) -> Iterator[Finding]:
    """Check that a new server belongs to no other stack and to no swarm."""
    claim = server.facts.claim
    release = f"if that stack no longer exists, run `sudo {UNINSTALL}` there"
    if claim and (claim.get("stack"), claim.get("name")) != (stack, server.name):
        problem = f"it is in use as {claim.get('name')} of stack {claim.get('stack')}"
        yield Finding(server.name, "swarm", problem, f"remove it from that stack first; {release}")
    elif _swarm_state(server) != "inactive" and claim:
        problem = f"it runs a stack {stack} that this Pulumi state does not know"
        yield Finding(
            server.name, "swarm", problem, f"run `galera-swarm recover-state --stack {stack}`; {release}"
        )
    elif _swarm_state(server) != "inactive":
        fix = "use another server, or run `docker swarm leave --force` there if that swarm is not needed"
        yield Finding(server.name, "swarm", "it is a node of another swarm", fix)


def routes(server: Contact, settings: Settings) -> Iterator[Finding]:
    """Check that the swarm's subnets overlap none of the server's addresses and routes."""
    ours = {"network.subnet": settings.network.subnet, "swarm.addressPool": settings.swarm.address_pool}
    for line in server.facts.all("route"):
        if not line[0].isdigit():
            continue
        route = IPv4Network(line.split()[0])
        for key, cidr in ours.items():
            network = IPv4Network(cidr)
            if route.overlaps(network):
                # A wide route through a gateway, such as a VPN's, need not have a host in our part of it.
                is_wide = " via " in line and route.prefixlen < network.prefixlen
                problem = f"{key} {cidr} overlaps its route to {route}"
                yield Finding(
                    server.name, "routes", problem, f"set {key} to an unused range", is_warning=is_wide
                )


def public_by_default(server: Contact, chosen: str, settings: Settings) -> Iterator[Finding]:
    """Check that a new server without privateIp would not use a public address although it has a private one.

    A stack that already runs on public addresses is exempt.
    """
    private = [address.ip for address in server.facts.addresses if not ip_address(address.ip).is_global]
    is_usual = any(ip_address(record["privateIp"]).is_global for record in settings.records.values())
    if chosen and ip_address(chosen).is_global and private and not is_usual:
        problem = (
            f"the cluster would use the public address {chosen}, and drop clients of the private network"
        )
        fix = f"set privateIp to {' or '.join(private)}, or to {chosen} if that is intended"
        yield Finding(server.name, "address", problem, fix)


def suitability(server: Contact, private_ip: str, settings: Settings) -> Iterator[Finding]:
    """Check that a new server meets the requirements that follow from the stack's settings."""
    name, facts = server.name, server.facts
    if settings.database.mode == "homogeneous" and facts.one("hostname") != name:
        problem = f"mode homogeneous names members after the host name, which is {facts.one('hostname')}"
        yield Finding(name, "name", problem, "use the host name as its name, or database.mode ordered")
    if private_ip and ip_address(private_ip).is_global and not settings.network.encrypted:
        problem = f"the cluster would replicate over the public address {private_ip}"
        yield Finding(name, "address", problem, "set privateIp, or network.encrypted", is_warning=True)
    if _swarm_state(server) != "inactive":
        return  # its data is in use, and `ownership` refuses it
    volume = f"{settings.database.cluster_name}-data"
    has_passwords = settings.database.root_password and settings.database.monitor_password
    if volume in facts.all("galera-volume") and not settings.records and not has_passwords:
        problem = f"the volume {volume} holds a database of an earlier deployment, with its own passwords"
        fix = (
            "to start from it, set database.rootPassword and database.monitorPassword as `galera-swarm down`"
            f" stored them; otherwise delete the Docker volume {volume} there"
        )
        yield Finding(name, "data", problem, fix)
    elif volume in facts.all("galera-volume") or facts.one("disk").startswith("ours"):
        problem = "it holds data of an earlier deployment, which its member will start from"
        yield Finding(
            name, "data", problem, f"to start empty, delete the Docker volume {volume} there", is_warning=True
        )


def unchanged(server: Contact, record: Mapping[str, Any], disk: DiskPlan) -> Iterator[Finding]:
    """Check that settings that cannot change on a prepared server are unchanged."""
    was = record.get("dataDisk")
    if server.facts.one("prepared") and bool(was) != (disk.filesystem != "none"):
        fix = f"set dataDisk back to {was}" if was else "remove dataDisk again"
        yield Finding(
            server.name, "disk", "its data cannot be moved to another disk", f"{fix}, or replace the server"
        )


def members_account(server: Contact) -> Iterator[Finding]:
    """Refuse a login account with the ids of MariaDB's image, which could read the data through /proc.

    System accounts often have this uid, but no shell, so the facts do not list them.
    """
    for ids, _, name in (line.partition(" ") for line in server.facts.all("host-account")):
        if ids == "999:999":
            problem = f"the account {name} has the members' uid and gid ({ids}), and could read their data"
            yield Finding(server.name, "users", problem, f"give {name} another uid")


def shared_users(server: Contact) -> Iterator[Finding]:
    """Warn of users on the server that share a container's uid and gid.

    A process can read the files of a container through /proc if both have the same uid and gid.
    """
    in_containers = {line.partition(" ")[0] for line in server.facts.all("container-user")}
    for kind in ("account", "process"):
        for ids, _, name in (line.partition(" ") for line in server.facts.all(f"host-{kind}")):
            if ids in in_containers:
                problem = f"the {kind} {name} has a container's uid and gid ({ids}), and can read its secrets"
                yield Finding(server.name, "users", problem, f"give {name} another uid", is_warning=True)


def _swarm_state(server: Contact) -> str:
    return str((server.facts.info.get("Swarm") or {}).get("LocalNodeState") or "inactive")
