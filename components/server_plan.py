"""Translates a server's settings into its cloud order and its host preparation plan."""

import hashlib
import json
from collections.abc import Mapping, Sequence
from typing import Any

import pulumi

from components.host import DiskPlan, EnginePlan, ExistingPlan, FirewallPlan, HostPlan, TimePlan
from components.host.images import RegistryAccount
from galera_swarm.settings import Server, Settings, writers
from galera_swarm.settings.held_ports import held_ports
from galera_swarm.settings.model.host import DataDisk
from galera_swarm.settings.ports import client_ports, peer_ports
from providers.softlayer import VirtualGuestArgs, mark_of
from providers.softlayer.guest_inputs import GuestInputs, has_local_disks
from providers.stateless import changed
from providers.topology import ServerIdentity

#: The only time server that a server without a public interface reaches by itself.
IBM_TIME_SERVER = "servertime.service.softlayer.com"


def guest_args(
    settings: Settings,
    server: Server,
    key_id: pulumi.Input[int],
    groups: Mapping[str, pulumi.Input[int]] | None = None,
    security_group: pulumi.Input[int] | None = None,
) -> VirtualGuestArgs:
    """Return the order for one server, marked as this stack's.

    groups: ids of the placement groups that the stack makes, by the names that servers give them.
    security_group: id of the group that it makes for the public interfaces.
    """
    own_group = (groups or {}).get(server.spread_group or "")
    return VirtualGuestArgs(
        endpoint=settings.cloud.endpoint,
        hostname=server.name,
        domain=server.domain,
        datacenter=server.datacenter,
        cpus=server.cpus,
        memory_mb=server.memory_mb,
        flavor=server.flavor,
        os_code=server.os,
        image_id=server.image,
        hourly=server.hourly,
        local_disk=server.local_disk,
        disks=server.disks_gb,
        nic_speed=server.nic_speed,
        private_only=server.private_only,
        public_vlan_id=server.public_vlan,
        private_vlan_id=server.private_vlan,
        ssh_key_ids=[key_id],
        tags=server.tags,
        notes=server.notes,
        user_data=server.user_data,
        public_subnet_id=server.public_subnet,
        private_subnet_id=server.private_subnet,
        placement_group_id=own_group if server.placement_group is None else server.placement_group,
        spread_group=server.spread_group,
        security_group_id=security_group,
        dedicated_host_id=server.dedicated_host,
        transient=server.transient,
        fallback_datacenters=settings.config.servers.fallback_datacenters,
        post_install_uri=server.post_install_uri,
        provision_timeout_minutes=settings.cloud.provision_timeout_minutes,
        mark=mark_of(settings.first_name),
    )


def keyless_order(settings: Settings, server: Server) -> GuestInputs:
    """Return the order for a price query, without SSH key and placement group, which may not exist yet."""
    unmade = {"ssh_key_ids": None, "spread_group": None}
    return GuestInputs.from_props({**vars(guest_args(settings, server, 0)), **unmade})


def host_plan(settings: Settings, server: Server) -> HostPlan:
    """Return a server's preparation plan. Its disk, time servers and ports may differ from the others'."""
    host, held = settings.host, held_ports(settings)
    public = [port for service in settings.services.values() for port in service.public_ports]
    public += [port.port for port in host.public_ports if port.port not in public]
    return HostPlan(
        system_update=host.update_packages,
        time=TimePlan(servers=host.ntp_servers or ((IBM_TIME_SERVER,) if server.private_only else ())),
        disk=_disk_plan(host.data_disk, server),
        engine=EnginePlan(
            log_max_size=host.log_max_size,
            log_max_file=host.log_max_files,
            dns=host.dns,
            dns_search=host.engine_search_domains,
            registry_mirrors=host.registry_mirrors,
            labels=tuple(sorted(host.labels.items())),
        ),
        firewall=FirewallPlan(
            enabled=host.firewall,
            public_ports=tuple(port for port in public if not host.has_sources(port) and port not in held),
            public_sources=tuple(
                (port.port, source)
                for port in host.public_ports
                for source in port.sources
                if port.port not in held
            ),
            restrict_private=bool(host.trusted_subnets),
            trusted_subnets=host.trusted_subnets,
            closed_ports=tuple(str(port) for port in peer_ports(settings.config, server.name)),
        ),
        encrypted_overlay=settings.network.encrypted,
        existing=_existing_plan(settings, server),
    )


def registry_accounts(settings: Settings) -> list[RegistryAccount]:
    """Return the accounts with which servers pull images."""
    return [
        RegistryAccount(
            registry=auth.registry, username=auth.username, password=auth.password.get_secret_value()
        )
        for auth in settings.host.registry_auth
    ]


def _existing_plan(settings: Settings, server: Server) -> ExistingPlan | None:
    if server.existing is None:
        return None
    closed = peer_ports(settings.config, server.name)
    return ExistingPlan(
        user=server.existing.user,
        peer_ports=tuple(str(port) for port in closed),
        client_ports=tuple(client_ports(settings.config, server.name, writers.deployed(settings.deployed))),
    )


def _disk_plan(disk: DataDisk, server: Server) -> DiskPlan:
    if server.existing:
        device = server.existing.data_disk
        # ext4 is in every kernel, and the system of such a server is not known here.
        return (
            DiskPlan(filesystem=disk.filesystem or "ext4", device=device)
            if device
            else DiskPlan(filesystem="none")
        )
    # btrfs used to be the default everywhere, so only a newer default may find a disk with another
    # filesystem.
    filesystem = disk.filesystem_on(server.os)
    is_chosen = disk.filesystem is not None or filesystem == "btrfs"
    return DiskPlan(filesystem=filesystem, device=disk.device, is_chosen=is_chosen)


def instance_type(server: Server) -> str:
    """Return the value of the Docker daemon's label `instance_type`: the flavor, or the kind of guest."""
    return server.flavor or ("local_disk_guest" if server.local_disk else "public_cloud")


def server_identity(server: Server) -> ServerIdentity:
    """Return the server for the topology guard, which refuses changes that would lose a quorum or data.

    `identity` is a digest of the settings that replace the server, and `shape` has those that restart or
    rename it. The SSH key is left out, since it can be changed on a running server.
    """
    facts = {key: getattr(server, key) for key in _REPLACING}
    facts |= {key: value for key in _REPLACING_IF_SET if (value := getattr(server, key))}
    digest = hashlib.sha256(json.dumps(facts, sort_keys=True).encode()).hexdigest()[:16]
    shape = {
        "domain": server.domain,
        "cpus": server.cpus,
        "memory_mb": server.memory_mb,
        "flavor": server.flavor,
        "disks": list(server.disks_gb),
        # Omitted if false, so that records from before this key existed stay equal.
        **({"has_local_disks": True} if has_local_disks(server.local_disk, server.flavor) else {}),
    }
    return {"name": server.name, "datacenter": server.datacenter, "identity": digest, "shape": shape}


def is_unjudged(server: Server, judged: Sequence[Mapping[str, Any]]) -> bool:
    """Return whether a targeted run skips the guard, which has not checked the server as it is now declared.

    judged: the servers in the guard's state, which such a run returns unchanged.
    """
    return all(changed(server_identity(server), identity) for identity in judged)


#: Left out of the digest when unset, so that digests from before these keys existed stay the same.
_REPLACING_IF_SET = ("public_subnet", "private_subnet", "dedicated_host", "transient", "spread_group")
_REPLACING = (
    "name",
    "datacenter",
    "os",
    "image",
    "hourly",
    "local_disk",
    "private_only",
    "public_vlan",
    "private_vlan",
    "placement_group",
    "post_install_uri",
)
