"""The types through which `deploy` gets its servers, whether they are ordered or exist already.

ordered_servers.py and existing_servers.py each return a `Fleet`. It has a `Source` for each server, which
yields a `Machine`. The topology guard is the resource that refuses changes which would lose a quorum or data.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import pulumi
from pulumi_command import remote

from galera_swarm.settings.sizing import Hardware
from providers.ssh import SshInputs
from providers.topology import ServerIdentity, TopologyGuard


@dataclass(frozen=True, kw_only=True)
class Machine:
    """A server that answers SSH, and on which nothing has been prepared yet.

    server_id: unknown only while the server is being replaced. number: the same as a number, for outputs.
    ssh, connection: how to reach it, for our providers and for pulumi-command.
    access: the same without secrets, as the keys of its entry in the output `access.hosts`.
    docker_host, docker_options: `host` and `ssh_opts` of a Docker provider. The function's argument says
        whether the provider ignores the user's SSH config (`components/swarm_api.py`).
    disks_gb: the sizes of its disks, the system's first. The filesystem follows a data disk that grows.
    """

    server_id: pulumi.Output[str]
    number: pulumi.Output[int]
    public_ip: pulumi.Output[str]
    private_ip: pulumi.Output[str]
    ssh: SshInputs
    connection: pulumi.Input[remote.ConnectionArgs]
    access: pulumi.Output[Mapping[str, Any]]
    docker_host: pulumi.Output[str]
    docker_options: Callable[[pulumi.Output[bool]], pulumi.Output[list[str]]]
    disks_gb: pulumi.Input[Sequence[pulumi.Input[int]]] = ()


@dataclass(frozen=True, kw_only=True)
class Source:
    """Where one server comes from.

    obtain: declares what makes the machine available, with these options.
    shape: changes with whatever makes its provider reboot it.
    instance_type: becomes the Docker daemon's label of that name.
    """

    obtain: Callable[[pulumi.ResourceOptions], Machine]
    shape: str = ""
    instance_type: str = ""


@dataclass(frozen=True, kw_only=True)
class Fleet:
    """All servers of a stack, from one origin.

    identities: each server for the topology guard, in order. orders: the cloud orders that it verifies.
    sources: declares what the servers share, after the guard, and returns each server's source, in order.
    key_file: the SSH key of all servers, if they share one.
    mtu: of the network between them; None for Docker's default.
    newer_joiners: whether some of them have Docker 28 or newer, but not the first.
    hardware: by server name, if it is measured.
    joint_firewall: whether every server's firewall must admit a new server before it can join.
    lost: servers that the swarm and the database have already given up.
    """

    identities: Sequence[ServerIdentity]
    sources: Callable[[TopologyGuard], Sequence[Source]]
    orders: Sequence[Mapping[str, Any]] = ()
    key_file: str | None = None
    mtu: pulumi.Input[int] | None = None
    newer_joiners: pulumi.Input[bool] | None = None
    hardware: pulumi.Output[Mapping[str, Hardware]] | None = None
    joint_firewall: bool = False
    lost: pulumi.Input[Sequence[str]] = ()
