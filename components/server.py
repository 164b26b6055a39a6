"""The component for one server: it orders or claims the machine, and prepares it as a Docker host."""

import functools
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

import pulumi

from components.host import (
    EngineSettingsArgs,
    Host,
    HostArgs,
    HostPlan,
    ImagePrefetch,
    ImagePrefetchArgs,
    settings_for,
)
from components.host.images import RegistryAccount
from components.machine import Machine, Source
from providers.revisions import Revisions
from providers.ssh import SshInputs


@dataclass(frozen=True, kw_only=True)
class ServerArgs:
    """Where the server comes from, and how it is prepared.

    plan: what host preparation makes of it.
    images: pulled as soon as the engine runs, beside everything else. accounts: at their registries.
    restart_guard: awaited, with the server's login, before Docker restarts for new settings.
    """

    source: Source
    domain: str
    datacenter: str
    plan: HostPlan
    images: Sequence[str] = ()
    accounts: Sequence[RegistryAccount] = ()
    restart_guard: Callable[[SshInputs], Awaitable[None]] | None = None


class Server(pulumi.ComponentResource):
    """A prepared server, with Docker running and nothing on it yet."""

    hostname: str
    """Its name in the stack. An existing server may have another host name."""
    machine: Machine
    guest_id: pulumi.Output[int]
    public_ip: pulumi.Output[str]
    private_ip: pulumi.Output[str]
    datacenter: str
    shape: pulumi.Output[str]
    """Changes with an in-place resize. That reboots the guest, so every readiness check of a service on the
    server has it among its triggers."""
    server_id: pulumi.Output[str]
    """Unknown only while the server is being replaced: the trigger of everything done on it."""
    ssh: SshInputs
    """How to reach it, in the form of `providers.ssh`."""
    host: Host
    """The preparation without the images, for what can begin while they are still being pulled."""
    prepared: pulumi.Output[str]
    """Changes when the host is prepared again."""
    ready: list[pulumi.Resource]
    """What a service on it depends on. Depending on the server itself also waits for its Docker settings,
    which come after the database on a server without a member."""
    engine: EngineSettingsArgs
    """The Docker daemon's settings. The owner of its containers applies them, in a safe order."""

    def __init__(self, name: str, args: ServerArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:server:Server", name, None, opts)
        self.hostname, self.datacenter = name, args.datacenter
        restarting = self._restarting(name, args)
        self.shape, self._restart_key = restarting.of("shape"), restarting.of("engine")
        self.machine = machine = args.source.obtain(
            pulumi.ResourceOptions(parent=self, depends_on=[restarting])
        )
        self.guest_id, self.server_id, self.ssh = machine.number, machine.server_id, machine.ssh
        self.public_ip, self.private_ip = machine.public_ip, machine.private_ip
        self._prepare(name, args)
        self.prepared = self.host.prepared
        self.register_outputs({"guest_id": self.guest_id, "prepared": self.prepared})

    def _restarting(self, name: str, args: ServerArgs) -> Revisions:
        """Record the server's size and Docker's settings. A change of either restarts all containers."""
        engine = settings_for(args.plan, datacenter=self.datacenter, instance_type=args.source.instance_type)
        now = {"shape": args.source.shape, "engine": engine.restart_key}
        # The protected machine depends on it, which keeps it. Protecting it too only lengthens the diff.
        return Revisions(f"{name}-revisions", now, pulumi.ResourceOptions(parent=self, protect=False))

    def _prepare(self, name: str, args: ServerArgs) -> None:
        """Prepare the host over SSH. Docker's settings are only described here; see `engine`."""
        connection = self.machine.connection
        self.host = Host(
            name,
            HostArgs(
                connection=connection,
                server_id=self.server_id,
                hostname=self.hostname,
                domain=args.domain,
                private_ip=self.private_ip,
                public_ip=self.public_ip,
                datacenter=self.datacenter,
                instance_type=args.source.instance_type,
                plan=args.plan,
                disks_gb=self.machine.disks_gb,
            ),
            pulumi.ResourceOptions(parent=self),
        )
        self.ready = [self.host]
        if args.images:
            prefetch = ImagePrefetch(
                name,
                ImagePrefetchArgs(
                    connection=connection,
                    server_id=self.server_id,
                    hostname=self.hostname,
                    images=list(args.images),
                    accounts=args.accounts,
                ),
                pulumi.ResourceOptions(parent=self, depends_on=[self.host]),
            )
            self.ready.append(prefetch)
        self.engine = EngineSettingsArgs(
            connection=connection,
            server_id=self.server_id,
            hostname=self.hostname,
            datacenter=self.datacenter,
            instance_type=args.source.instance_type,
            plan=args.plan,
            restart_key=self._restart_key,
            before_restart=functools.partial(args.restart_guard, self.ssh) if args.restart_guard else None,
        )
