"""Declares the servers ("guests") that a stack orders from SoftLayer, and records their SSH host keys.

The orders wait for the topology guard, which refuses changes that would lose a quorum or data.
"""

import functools
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import pulumi

from components.host import connection_to
from components.machine import Fleet, Machine, Source
from components.placement_groups import placement_groups
from components.security_group import security_group
from components.server_plan import guest_args, instance_type, is_unjudged, keyless_order, server_identity
from components.ssh_key import SshKeyPair, key_pair
from galera_swarm.settings import Settings
from providers.softlayer import SshKey, SshKeyArgs, VirtualGuest, VirtualGuestArgs
from providers.ssh import HostKey, HostKeyArgs
from providers.topology import TopologyGuard

_NO_USER_FILES = ("-F", "/dev/null", "-o", "GlobalKnownHostsFile=/dev/null")


def ordered_fleet(settings: Settings, deployed: pulumi.StackReference) -> Fleet:
    """Return the stack's guests. Its SSH key is made here if there is none."""
    pair = key_pair(settings.ssh_key_path, f"galera-swarm-{settings.first_name}")
    return Fleet(
        identities=[server_identity(server) for server in settings.servers],
        orders=[keyless_order(settings, server).to_props() for server in settings.servers],
        sources=functools.partial(_sources, settings, pair, deployed),
        key_file=str(_relative(pair.path, settings.root)),
        mtu=settings.network.mtu,
    )


def _sources(
    settings: Settings, pair: SshKeyPair, deployed: pulumi.StackReference, guard: TopologyGuard
) -> list[Source]:
    after_guard = pulumi.ResourceOptions(depends_on=[guard])
    key = SshKey(
        "ssh-key",
        SshKeyArgs(
            endpoint=settings.cloud.endpoint,
            label=f"galera-swarm-{settings.first_name}-{settings.servers[0].fqdn}",
            public_key=pair.public,
            notes=f"galera-swarm, stack {settings.first_name}",
        ),
        after_guard,
    )
    groups, security_group_id = placement_groups(settings, after_guard), security_group(settings, after_guard)
    sources = []
    for server in settings.servers:
        order = guest_args(settings, server, key.key_id, groups, security_group_id)
        unjudged = guard.servers.apply(functools.partial(is_unjudged, server))
        sources.append(
            Source(
                obtain=functools.partial(_order, settings, pair, deployed, order, unjudged),
                shape=f"{order.cpus} {order.memory_mb} {order.flavor} {order.disks}",
                instance_type=instance_type(server),
            )
        )
    return sources


def _order(
    settings: Settings,
    pair: SshKeyPair,
    deployed: pulumi.StackReference,
    order: VirtualGuestArgs,
    unjudged: pulumi.Input[bool],
    opts: pulumi.ResourceOptions,
) -> Machine:
    """Order a guest. unjudged: whether a targeted run skips the guard, which has not checked this change."""
    name, recorded = str(order.hostname), deployed.get_output("servers")
    guest = VirtualGuest(name, order, opts, unjudged=unjudged)
    public_ip = _address(guest, guest.public_ip, recorded, "publicIp")
    private_ip = _address(guest, guest.private_ip, recorded, "privateIp")
    address = private_ip if settings.cloud.ssh_over == "private" else public_ip
    host_key = HostKey(
        f"{name}-host-key",
        HostKeyArgs(server_id=guest.id, host=address, port=22, user="root", private_key=pair.private),
        pulumi.ResourceOptions(parent=opts.parent, protect=False),  # `--replace` records a changed key
    ).host_key
    return Machine(
        server_id=guest.id,
        number=guest.guest_id,
        public_ip=public_ip,
        private_ip=private_ip,
        ssh={
            "host": address,
            "port": 22,
            "user": "root",
            "hostKey": host_key,
            "privateKey": pulumi.Output.secret(pair.private),
        },
        connection=connection_to(host=address, private_key=pair.private, host_key=host_key),
        access=pulumi.Output.all(address=address, hostKey=host_key),
        docker_host=address.apply(lambda host: f"ssh://root@{host}"),
        docker_options=lambda alone: pulumi.Output.all(host_key, alone).apply(
            lambda known: _ssh_options(known[0], pair.path, settings.root, alone=known[1])
        ),
        disks_gb=order.disks,
    )


def _address(
    guest: VirtualGuest,
    current: pulumi.Output[str],
    recorded: pulumi.Input[Sequence[Mapping[str, Any]] | None],
    field: str,
) -> pulumi.Output[str]:
    """Return the guest's address; in a preview, the one recorded for the same guest.

    A dynamic provider cannot declare which outputs an update keeps, so a preview treats them all as unknown,
    and with them everything on the server. An address never changes without the guest's ID.
    """
    if not pulumi.runtime.is_dry_run():
        return current

    def known(pair: Sequence[Any]) -> pulumi.Output[str]:
        identity, servers = pair
        for server in servers or ():
            if str(int(server["id"])) == str(identity) and server.get(field):
                return pulumi.Output.from_input(str(server[field]))
        return current

    return pulumi.Output.all(guest.id, recorded).apply(known)


def _ssh_options(host_key: str, key: Path, root: Path, *, alone: bool) -> list[str]:
    """Return OpenSSH options that verify the server by its recorded host key, without a known_hosts file.

    They are inputs of the Docker provider in running stacks, so any edit would show as a change of it.
    alone: also ignore the user's and the system's SSH configuration.
    """
    options = (
        *("IdentitiesOnly=yes", "BatchMode=yes", "ConnectTimeout=15", "ServerAliveInterval=15"),
        *("StrictHostKeyChecking=yes", "UserKnownHostsFile=/dev/null"),
        f"KnownHostsCommand=/bin/echo * {host_key}",
    )
    arguments = [argument for option in options for argument in ("-o", option)]
    return ["-i", str(_relative(key, root) if alone else key), *arguments, *(_NO_USER_FILES if alone else ())]


def _relative(path: Path, root: Path) -> Path:
    """Return the path relative to the project if it is inside: Pulumi starts plugins there, so a project can
    be moved.
    """
    return path.relative_to(root) if path.is_relative_to(root) else path
