"""The arguments of a swarm service, and their translation into the Docker provider's spec.

Docker's defaults are spelled out in the form that the provider reads back. Anything omitted, or written in
another form, shows as a permanent diff or replaces the service.
"""

import hashlib
import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import pulumi
import pulumi_docker as docker

from components.container_parts import (
    Health,
    Volume,
    bind,
    config,
    healthcheck,
    mount,
    secret,
)
from components.swarm_file import SwarmFile
from providers.ssh import SshInputs
from providers.swarm import (
    ReadinessCheck,
)

#: The label that SwarmNode puts on each node it has verified.
SERVER_LABEL = "galera-swarm.server"
RESTART_POLICY: dict[str, Any] = {"condition": "any", "delay": "1s", "max_attempts": 0, "window": "0s"}


@dataclass(frozen=True, kw_only=True)
class Port:
    """A port of the container, opened on the server that runs it (host mode: no ingress mesh in between)."""

    target: int
    published: int
    protocol: str = "tcp"


@dataclass(frozen=True, kw_only=True)
class LabelledNodes:
    """The servers that a service may run on, with at most one task on each.

    label: the node label that marks them. The resource that sets it also scales the service.
    managers: SSH to the swarm's managers, which are asked for the number of tasks before a change.
    """

    label: str
    managers: Sequence[SshInputs]


@dataclass(frozen=True, kw_only=True)
class SwarmServiceArgs:
    """The container of a service, its placement, and its files, volumes and ports.

    service_name: the name in the swarm and in its DNS.
    server: hostname of the one server it is pinned to; None lets the swarm choose.
    avoids: hostname of a server that the swarm must not choose.
    labelled_nodes: the servers it may run on, which another resource labels; `replicas` is then ignored.
    everywhere: one task on every server, also on those that join later; `replicas` is then ignored.
    network_id: id of the overlay network (never its name: that replaces the service after a refresh).
    extra_network_ids: further overlay networks, on which it has only its own name.
    command: in place of the image's entrypoint. arguments: in place of the image's command.
    hostname: the containers' hostname; None for Docker's default.
    user: the user that runs the command; None for the image's default.
    aliases: further DNS names on that network, shared with other services that have the same alias.
    search_domains: in place of those of the server's Docker daemon.
    remounts: replace the service, instead of updating it, when the names of its volumes with driver options
        (such as NFS) change. The provider's update would leave an empty, invalid mount.
    binds: files of the server, each with its path in the container, which cannot change them.
    memory_mb: limit for the container in MiB; None for no limit.
    sysctls: kernel settings. Only a new service gets them, since the provider would replace a running one.
    capabilities: Linux capabilities beyond Docker's defaults.
    health: the container's health check; None for the image's own check.
    stop_grace: how long a stop may take before the kill, in the provider's form ("1m", never "1m0s"). A
        container that needs all of it makes `destroy` fail, so the process inside must end well before.
    readiness: the check to wait for; None if another resource checks the containers.
    before_repair: runs before a repair, and raises to refuse it. A repair restarts the tasks without a
        change of `spec_digest`, as when `up` reverts a `docker service update`. The resources that guard
        other restarts miss it, because only that digest triggers them.
    """

    service_name: str
    image: pulumi.Input[str]
    network_id: pulumi.Input[str]
    extra_network_ids: Sequence[pulumi.Input[str]] = ()
    command: Sequence[str] = ()
    arguments: Sequence[str] = ()
    hostname: str | None = None
    user: str | None = None
    env: Mapping[str, pulumi.Input[str]] = field(default_factory=dict)
    server: str | None = None
    avoids: str | None = None
    labelled_nodes: LabelledNodes | None = None
    everywhere: bool = False
    replicas: int = 1
    aliases: Sequence[str] = ()
    search_domains: Sequence[str] = ()
    files: Sequence[SwarmFile] = ()
    ports: Sequence[Port] = ()
    volumes: Sequence[Volume] = ()
    remounts: bool = False
    binds: Mapping[str, str] = field(default_factory=dict)
    labels: Mapping[str, str] = field(default_factory=dict)
    health: Health | None = None
    memory_mb: int | None = None
    sysctls: Mapping[str, str] = field(default_factory=dict)
    capabilities: Sequence[str] = ()
    stop_grace: str = "1m"
    readiness: ReadinessCheck | None = None
    before_repair: Callable[[], None] | None = None


def endpoint_spec(args: SwarmServiceArgs) -> docker.ServiceEndpointSpecArgs:
    """Return the published ports, with DNS round robin."""
    return docker.ServiceEndpointSpecArgs(
        mode="dnsrr",
        ports=[
            docker.ServiceEndpointSpecPortArgs(
                target_port=port.target,
                published_port=port.published,
                protocol=port.protocol,
                publish_mode="host",
            )
            for port in args.ports
        ],
    )


def task_spec(args: SwarmServiceArgs) -> docker.ServiceTaskSpecArgs:
    """Return the container with its networks, placement and limits."""
    constraints = [f"node.labels.{SERVER_LABEL}=={args.server}"] if args.server else []
    if args.avoids:
        constraints.append(f"node.labels.{SERVER_LABEL}!={args.avoids}")
    if args.labelled_nodes:
        constraints.append(f"node.labels.{args.labelled_nodes.label}==yes")
    return docker.ServiceTaskSpecArgs(
        container_spec=_container_spec(args),
        networks_advanceds=[
            docker.ServiceTaskSpecNetworksAdvancedArgs(id=args.network_id, aliases=list(args.aliases)),
            *(
                docker.ServiceTaskSpecNetworksAdvancedArgs(id=network_id, aliases=[])
                for network_id in args.extra_network_ids
            ),
        ],
        placement=docker.ServiceTaskSpecPlacementArgs(
            constraints=constraints, max_replicas=1 if args.labelled_nodes else None
        ),
        resources=docker.ServiceTaskSpecResourcesArgs(
            limits=docker.ServiceTaskSpecResourcesLimitsArgs(memory_bytes=args.memory_mb * 1024 * 1024)
        )
        if args.memory_mb
        else None,
        restart_policy=docker.ServiceTaskSpecRestartPolicyArgs(**RESTART_POLICY),
        force_update=0,
        runtime="container",
    )


def _container_spec(args: SwarmServiceArgs) -> docker.ServiceTaskSpecContainerSpecArgs:
    return docker.ServiceTaskSpecContainerSpecArgs(
        image=args.image,
        commands=list(args.command) or None,
        args=list(args.arguments) or None,
        hostname=args.hostname,
        user=args.user,
        env=_environment(args) or None,
        configs=[config(file) for file in args.files if not file.is_secret],
        secrets=[secret(file) for file in args.files if file.is_secret],
        mounts=[*map(mount, args.volumes), *(bind(*paths) for paths in args.binds.items())],
        healthcheck=healthcheck(args.health) if args.health else None,
        stop_grace_period=args.stop_grace,
        sysctl=dict(args.sysctls) or None,
        cap_adds=list(args.capabilities) or None,
    )


def _environment(args: SwarmServiceArgs) -> dict[str, pulumi.Input[str]]:
    """Return the environment, with the search domains as LOCALDOMAIN (resolv.conf(5)).

    The provider can never remove a service's DNS config once it is set.
    """
    return {**args.env, **({"LOCALDOMAIN": " ".join(args.search_domains)} if args.search_domains else {})}


def spec_digest(args: SwarmServiceArgs) -> pulumi.Output[str]:
    """Return a digest of the parts of the spec whose change makes Swarm recreate the tasks.

    For checks that run before the service changes. Checks that run afterwards use `SwarmService.spec_digest`.
    `fixed` has the plain values, and `moving` those that may be Outputs.
    """
    fixed: dict[str, object] = {
        "command": list(args.command),
        "server": args.server,
        **({"avoids": args.avoids} if args.avoids else {}),
        "aliases": list(args.aliases),
        "ports": [vars(port) for port in args.ports],
        "volumes": [
            {key: value for key, value in vars(volume).items() if value and key != "disposable"}
            for volume in args.volumes
        ],
        "health": vars(args.health) | {"command": list(args.health.command)} if args.health else None,
        "memory_mb": args.memory_mb,
        "stop_grace": args.stop_grace,
        "files": [(file.path, file.mode, file.owner) for file in args.files],
    }
    # Only if set, so that the digests of services without them stay the same.
    if args.arguments:
        fixed["arguments"] = list(args.arguments)
    if args.hostname:
        fixed["hostname"] = args.hostname
    if args.user:
        fixed["user"] = args.user
    if args.binds:
        fixed["binds"] = dict(args.binds)
    if args.capabilities:
        fixed["capabilities"] = list(args.capabilities)
    moving = pulumi.Output.all(
        args.image,
        args.network_id,
        _environment(args),
        [file.object_name for file in args.files],
        *args.extra_network_ids,
    )
    return moving.apply(
        lambda parts: hashlib.sha256(json.dumps([fixed, *parts], sort_keys=True).encode()).hexdigest()[:16]
    )
