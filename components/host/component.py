"""The Pulumi components that prepare a server over SSH, each with one script to save round trips.

The "engine" is the Docker daemon. A new `server_id` means a replaced server, and runs each script again.
"""

import shlex
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass

import pulumi
from pulumi_command import remote

from components.host.images import RegistryAccount
from components.host.plan import HostEntry, HostFacts, HostPlan
from components.host.scripts import (
    engine_settings_script,
    kept_directory_script,
    neighbours_script,
    prefetch_script,
    preparation_script,
    settings_for,
)
from galera_swarm.settings.stored import script_answer
from providers.ssh.remote_command import command_line

DIAL_ERROR_LIMIT = 30
"""How often an SSH connection may fail before the run does;  a rebooting server needs a minute or two."""

PER_DIAL_TIMEOUT = 15
"""Seconds for one attempt to reach SSH."""


def connection_to(
    *,
    host: pulumi.Input[str],
    private_key: pulumi.Input[str],
    host_key: pulumi.Input[str] | None = None,
    user: pulumi.Input[str] = "root",
    port: pulumi.Input[float] = 22,
) -> remote.ConnectionArgs:
    """Return the SSH connection to a host.

    Only the key is marked secret: a connection that is secret as a whole makes Pulumi plan replacements.
    """
    return remote.ConnectionArgs(
        host=host,
        port=port,
        user=user,
        host_key=host_key,
        private_key=pulumi.Output.secret(private_key),
        dial_error_limit=DIAL_ERROR_LIMIT,
        per_dial_timeout=PER_DIAL_TIMEOUT,
    )


@dataclass(frozen=True, kw_only=True)
class HostArgs:
    """One server to prepare.

    `hostname` is the short name. `public_ip` is None on a private-only server. `disks_gb` are the ordered
    sizes, the system's disk first.
    """

    connection: pulumi.Input[remote.ConnectionArgs]
    server_id: pulumi.Input[str]
    hostname: pulumi.Input[str]
    domain: pulumi.Input[str]
    private_ip: pulumi.Input[str]
    public_ip: pulumi.Input[str | None]
    datacenter: pulumi.Input[str]
    instance_type: pulumi.Input[str]
    plan: HostPlan
    disks_gb: pulumi.Input[Sequence[pulumi.Input[int]]] = ()


class Host(pulumi.ComponentResource):
    """Prepares one server: packages, names, time, data disk, firewall, engine.

    The preparation runs again, in place, when its plan or the size of a data disk changes, and never restarts
    a running engine; a changed daemon.json is applied by `EngineSettings`. Deleting a host does nothing on
    it: the server itself is cancelled.
    """

    prepared: pulumi.Output[str]
    """The id of the preparation: stable over later runs, new on a new or reloaded server."""

    def __init__(self, name: str, args: HostArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:host:Host", name, None, opts)
        script = _facts(args).apply(lambda facts: preparation_script(args.plan, facts))
        preparation = _run(
            f"{name}-preparation",
            connection=args.connection,
            server_id=args.server_id,
            script=script,
            command=pulumi.Output.all(args.datacenter, args.instance_type).apply(
                lambda place: _first_settings(args.plan, datacenter=place[0], instance_type=place[1])
            ),
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.prepared = preparation.stdout.apply(script_answer)
        self.register_outputs({"prepared": self.prepared})


@dataclass(frozen=True, kw_only=True)
class EngineSettingsArgs:
    """The host whose daemon.json is kept up to date.

    restart_key: a value that is new for each restart, even if the settings return to earlier ones. If None,
    the hash of the settings is used.
    before_restart: awaited when it is the host's turn; it raises to refuse the restart.
    """

    connection: pulumi.Input[remote.ConnectionArgs]
    server_id: pulumi.Input[str]
    hostname: pulumi.Input[str]
    datacenter: pulumi.Input[str]
    instance_type: pulumi.Input[str]
    plan: HostPlan
    restart_key: pulumi.Input[str] | None = None
    before_restart: Callable[[], Awaitable[None]] | None = None


class EngineSettings(pulumi.ComponentResource):
    """Applies daemon.json on a prepared host: by a reload if that is enough, else by restarting Docker.

    A no-op right after the first preparation. A restart stops the host's containers, so the caller must use
    `depends_on` to make each host wait for the previous one, and for its member to be Synced again.
    """

    restart_key: pulumi.Output[str]
    """Changes only when the engine was restarted for new settings."""

    def __init__(
        self, name: str, args: EngineSettingsArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("galera-swarm:host:EngineSettings", name, None, opts)
        script = pulumi.Output.all(args.hostname, args.datacenter, args.instance_type).apply(
            lambda known: engine_settings_script(
                args.plan, known[0], settings_for(args.plan, datacenter=known[1], instance_type=known[2])
            )
        )
        allowed: pulumi.Output[list[pulumi.Resource]] | None = None
        if args.before_restart:
            allowed = pulumi.Output.from_input(self._in_turn(args.before_restart))
        command = _run(
            f"{name}-settings",
            connection=args.connection,
            server_id=args.server_id,
            script=script,
            command=_shell("engine-settings"),
            opts=pulumi.ResourceOptions(parent=self, depends_on=allowed),
        )
        self.restart_key = pulumi.Output.all(command.stdout, args.restart_key).apply(
            lambda known: str(known[1] or script_answer(known[0])).strip()
        )
        self.register_outputs({"restart_key": self.restart_key})

    async def _in_turn(self, check: Callable[[], Awaitable[None]]) -> list[pulumi.Resource]:
        """Run the check, as a value for `depends_on`. A component gets its URN after all its dependencies."""
        await self.urn.future()
        await check()
        return []


@dataclass(frozen=True, kw_only=True)
class NeighboursArgs:
    """The host, and the stack's servers as `address`, `hostname`, `domain`; its own may be among them."""

    connection: pulumi.Input[remote.ConnectionArgs]
    server_id: pulumi.Input[str]
    hostname: pulumi.Input[str]
    servers: pulumi.Input[Sequence[Mapping[str, str]]]


class Neighbours(pulumi.ComponentResource):
    """Writes the stack's servers into one prepared host's /etc/hosts.

    Separate from `Host`, because it has to wait for the last server's address and preparation must not.
    """

    def __init__(self, name: str, args: NeighboursArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:host:Neighbours", name, None, opts)
        _run(
            f"{name}-neighbours",
            connection=args.connection,
            server_id=args.server_id,
            script=pulumi.Output.all(args.hostname, args.servers).apply(
                lambda known: neighbours_script(known[0], [HostEntry(**entry) for entry in known[1]])
            ),
            command=_shell("neighbours"),
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.register_outputs({})


@dataclass(frozen=True, kw_only=True)
class ImagePrefetchArgs:
    """The images to pull on one host."""

    connection: pulumi.Input[remote.ConnectionArgs]
    server_id: pulumi.Input[str]
    hostname: pulumi.Input[str]
    images: pulumi.Input[Sequence[str]]
    accounts: Sequence[RegistryAccount] = ()


class ImagePrefetch(pulumi.ComponentResource):
    """Pulls images on one prepared host, in parallel with other resources; nothing has to wait for it."""

    def __init__(
        self, name: str, args: ImagePrefetchArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("galera-swarm:host:ImagePrefetch", name, None, opts)
        script = pulumi.Output.all(args.hostname, args.images).apply(
            lambda known: prefetch_script(known[0], known[1], args.accounts)
        )
        self.command = _run(
            f"{name}-images",
            connection=args.connection,
            server_id=args.server_id,
            script=pulumi.Output.secret(script) if args.accounts else script,
            command=_shell("images"),
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.register_outputs({})


@dataclass(frozen=True, kw_only=True)
class KeptDirectoryArgs:
    """A service on one host, and the volume that it is about to get for a directory of its container."""

    connection: pulumi.Input[remote.ConnectionArgs]
    server_id: pulumi.Input[str]
    hostname: str
    service: str
    directory: str
    volume: str


class KeptDirectory(pulumi.ComponentResource):
    """Copies a directory of a running container to its new volume, before the service starts to mount it."""

    def __init__(
        self, name: str, args: KeptDirectoryArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("galera-swarm:host:KeptDirectory", name, None, opts)
        _run(
            f"{name}-kept",
            connection=args.connection,
            server_id=args.server_id,
            script=kept_directory_script(args.hostname, args.service, args.directory, args.volume),
            command=_shell("kept-directory"),
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.register_outputs({})


def _facts(args: HostArgs) -> pulumi.Output[HostFacts]:
    return pulumi.Output.all(
        hostname=args.hostname,
        domain=args.domain,
        private_ip=args.private_ip,
        public_ip=args.public_ip,
        datacenter=args.datacenter,
        instance_type=args.instance_type,
        disks_gb=args.disks_gb,
    ).apply(
        lambda known: HostFacts(
            hostname=known["hostname"],
            domain=known["domain"],
            private_ip=known["private_ip"],
            public_ip=known["public_ip"] or None,
            datacenter=known["datacenter"],
            instance_type=known["instance_type"],
            disks_gb=tuple(int(size) for size in known["disks_gb"]),
        )
    )


def _shell(purpose: str, *arguments: str) -> str:
    """Return the command line that runs a script from stdin as root. `purpose` labels it in errors."""
    words = " ".join(shlex.quote(word) for word in ("bash", "-s", "--", *arguments))
    command = f': galera-swarm {purpose}; [ "$(id -u)" -eq 0 ] || exec sudo -n {words}; exec {words}'
    return command_line(command, marks=False)


def _first_settings(plan: HostPlan, *, datacenter: str, instance_type: str) -> str:
    """Return the preparation's command line, whose arguments are daemon.json and its restart key."""
    settings = settings_for(plan, datacenter=datacenter, instance_type=instance_type)
    return _shell("preparation", settings.without_driver, settings.restart_key)


def _run(
    name: str,
    *,
    connection: pulumi.Input[remote.ConnectionArgs],
    server_id: pulumi.Input[str],
    script: pulumi.Input[str],
    command: pulumi.Input[str],
    opts: pulumi.ResourceOptions,
) -> remote.Command:
    """Run one script on one host. Its stderr is shown as progress, and its stdout ends with the result.

    A deployed resource keeps its command line, since a change would run the script again. The preparation's
    arguments matter only at the first start; EngineSettings applies later changes.
    """
    return remote.Command(
        name,
        connection=connection,
        create=command,
        stdin=script,
        triggers=[server_id],
        logging=remote.Logging.STDERR,
        add_previous_output_in_env=False,
        opts=pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(ignore_changes=["create"])),
    )
