"""A swarm service without drift: after `up`, and after `refresh`, a preview shows no change.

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

from components.container_parts import NO_HEALTH_CHECK as NO_HEALTH_CHECK
from components.container_parts import Health as Health
from components.container_parts import Volume as Volume
from components.container_parts import bind, config, healthcheck, mount, secret
from components.swarm_file import SwarmFile
from providers.revisions import Revisions
from providers.ssh import SshInputs
from providers.swarm import Proof as Proof
from providers.swarm import ReadinessCheck as ReadinessCheck
from providers.swarm import RunningService, RunningServiceArgs, TaskCount, TaskCountArgs

#: The label that SwarmNode puts on each node it has verified.
SERVER_LABEL = "galera-swarm.server"
_ROLLING: dict[str, Any] = {
    "parallelism": 1,
    "delay": "0s",
    "failure_action": "pause",
    "monitor": "5s",
    "max_failure_ratio": "0.0",
    "order": "stop-first",
}
_RESTARTING: dict[str, Any] = {"condition": "any", "delay": "1s", "max_attempts": 0, "window": "0s"}


@dataclass(frozen=True, kw_only=True)
class Port:
    """A port of the container, opened on the server that runs it (host mode: no ingress mesh in between)."""

    target: int
    published: int
    protocol: str = "tcp"


@dataclass(frozen=True, kw_only=True)
class Seats:
    """The servers that a service may run on, with at most one task on each.

    label: the node label that marks them. The resource that sets it also scales the service.
    managers: SSH to the swarm's managers, which are asked for the number of tasks before a change.
    """

    label: str
    managers: Sequence[SshInputs]


@dataclass(frozen=True, kw_only=True)
class SwarmServiceArgs:
    """What runs, where, and with what around it.

    service_name: the name in the swarm and in its DNS.
    server: hostname of the one server it is pinned to; None lets the swarm choose.
    avoids: hostname of a server that the swarm must not choose.
    seats: the servers it may run on, where somebody else gives them out; `replicas` is not looked at then.
    everywhere: one task on every server, also on those that join later; `replicas` is not looked at then.
    network_id: id of the overlay network (never its name: that replaces the service after a refresh).
    extra_network_ids: further overlay networks, on which it has only its own name.
    command: in place of the image's entrypoint. arguments: in place of the image's command.
    hostname: the containers' own; None for Docker's.
    user: as whom the command starts; None for the image's own choice.
    aliases: further DNS names on that network, shared with other services if they carry the same.
    search_domains: in the place of those of the server's engine.
    remounts: replace it when its volumes with options change; an update leaves an empty, invalid mount.
    binds: files of the server, each with its path in the container, which cannot change them.
    memory_mb: limit for the container in MiB; None for no limit.
    sysctls: kernel settings. Only a new service gets them, since the provider would replace a running one.
    capabilities: Linux capabilities beyond Docker's defaults.
    health: how the swarm finds out whether a container is well; None for the image's own check.
    stop_grace: how long a stop may take before the kill, in the provider's form ("1m", never "1m0s"). A
        container that needs all of it makes `destroy` fail, so the process inside must end well before.
    readiness: the check to wait for; None if another resource checks the containers.
    before_repair: runs before a restart that leaves the spec's digest as it is, such as one that reverts a
        change by hand, and raises to refuse it. The resources that guard other restarts cannot see it.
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
    seats: Seats | None = None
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
    proof: ReadinessCheck | None = None  # The former name of `readiness`.
    before_repair: Callable[[], None] | None = None


class SwarmService(pulumi.ComponentResource):
    """One service, pinned or replicated, with DNS round robin in place of a virtual address.

    A virtual address drops idle database connections after 900 s, and needs a kernel with IPVS.
    """

    service_id: pulumi.Output[str]
    """Id of the service in the swarm."""
    spec_digest: pulumi.Output[str]
    """Changes exactly when the containers are recreated, including when a change is reverted. Use it to
    trigger a readiness check."""
    restarts: pulumi.Output[bool | None]
    """True in a run that changes the service, also for a difference that only the docker plugin sees."""

    def __init__(self, name: str, args: SwarmServiceArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        self.args = args  # for the safeguards, which the next line calls
        super().__init__("galera-swarm:swarm:Service", name, None, opts)
        digest = spec_digest(args)
        replicas = self._replicas(name, args, digest)
        # With seats, a refresh finds a different number of replicas although no setting has changed.
        counted = {} if args.seats else {"replicas": replicas}
        self._is_changed = self._is_revised = False
        revised = self._hook(f"{name}-revised", self._note_revision) if args.before_repair else None
        revisions = Revisions(
            f"{name}-revisions",
            {"spec": digest, **counted},
            pulumi.ResourceOptions(parent=self, hooks=revised),
        )
        self.spec_digest = revisions.of("spec")
        mounted = " ".join(volume.name for volume in args.volumes if volume.options)
        self._service = docker.Service(
            name,
            name=args.service_name,
            task_spec=_task_spec(args),
            mode=docker.ServiceModeArgs(global_=True)
            if args.everywhere
            else docker.ServiceModeArgs(replicated=docker.ServiceModeReplicatedArgs(replicas=replicas)),
            labels=[
                docker.ServiceLabelArgs(label=key, value=args.labels[key]) for key in sorted(args.labels)
            ],
            endpoint_spec=docker.ServiceEndpointSpecArgs(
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
            ),
            update_config=docker.ServiceUpdateConfigArgs(**_ROLLING),
            # The provider looks up the image's platforms in the registry and records them itself.
            opts=pulumi.ResourceOptions(
                parent=self,
                depends_on=[revisions],
                replacement_trigger=f"volumes: {mounted}" if args.remounts else None,
                delete_before_replace=args.remounts or None,
                ignore_changes=["taskSpec.placement.platforms", "taskSpec.containerSpec.sysctl"],
                hooks=self._hook(f"{name}-changes", self._change_hook(name)),
            ),
        )
        self.service_id = self._service.id
        self.restarts = self.service_id.apply(lambda _: self._is_changed or None)
        if readiness := args.readiness or args.proof:
            triggers = [
                self.service_id,
                self.spec_digest,
                revisions.of("replicas") if counted else replicas,
            ]
            RunningService(
                f"{name}-running",
                RunningServiceArgs(service=args.service_name, triggers=triggers, **vars(readiness)),
                pulumi.ResourceOptions(parent=self, depends_on=[self._service]),
            )
        self.register_outputs({"service_id": self.service_id, "spec_digest": self.spec_digest})

    @staticmethod
    def _hook(name: str, call: Callable[[pulumi.ResourceHookArgs], None]) -> pulumi.ResourceHookBinding:
        hook = pulumi.ResourceHook(name, call, pulumi.ResourceHookOptions(on_dry_run=True))
        return pulumi.ResourceHookBinding(before_update=[hook])

    def _note_revision(self, _: pulumi.ResourceHookArgs) -> None:
        self._is_revised = True

    def _change_hook(self, name: str) -> Callable[[pulumi.ResourceHookArgs], None]:
        is_preview = pulumi.runtime.is_dry_run()

        def note(update: pulumi.ResourceHookArgs) -> None:
            self._is_changed = True
            old, new = ((inputs or {}).get("taskSpec") for inputs in (update.old_inputs, update.new_inputs))
            if old != new and self.args.before_repair and not self._is_revised:
                self.args.before_repair()
            if old != new and is_preview:
                pulumi.log.info(f"{name} restarts")

        return note

    def _replicas(self, name: str, args: SwarmServiceArgs, digest: pulumi.Output[str]) -> pulumi.Input[int]:
        """Return the number of replicas.

        With seats it is read from the swarm, since the state predates them.
        """
        if args.seats is None:
            return args.replicas
        rest = json.dumps([dict(args.labels), _ROLLING, _RESTARTING], sort_keys=True)
        spec = digest.apply(lambda known: hashlib.sha256((known + rest).encode()).hexdigest()[:16])
        count = TaskCount(
            f"{name}-tasks",
            TaskCountArgs(service=args.service_name, managers=args.seats.managers, spec=spec),
            pulumi.ResourceOptions(parent=self),
        )
        return count.tasks.apply(int)


def _task_spec(args: SwarmServiceArgs) -> docker.ServiceTaskSpecArgs:
    constraints = [f"node.labels.{SERVER_LABEL}=={args.server}"] if args.server else []
    if args.avoids:
        constraints.append(f"node.labels.{SERVER_LABEL}!={args.avoids}")
    if args.seats:
        constraints.append(f"node.labels.{args.seats.label}==yes")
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
            constraints=constraints, max_replicas=1 if args.seats else None
        ),
        resources=docker.ServiceTaskSpecResourcesArgs(
            limits=docker.ServiceTaskSpecResourcesLimitsArgs(memory_bytes=args.memory_mb * 1024 * 1024)
        )
        if args.memory_mb
        else None,
        restart_policy=docker.ServiceTaskSpecRestartPolicyArgs(**_RESTARTING),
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
    """Return the environment, with search domains as LOCALDOMAIN (resolv.conf(5)): the provider can never
    remove a service's DNS config once it is set.
    """
    return {**args.env, **({"LOCALDOMAIN": " ".join(args.search_domains)} if args.search_domains else {})}


def spec_digest(args: SwarmServiceArgs) -> pulumi.Output[str]:
    """Return a digest of the parts of the spec whose change makes Swarm recreate the tasks.

    For checks that run before the service changes. Checks that run afterwards use `SwarmService.spec_digest`.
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
