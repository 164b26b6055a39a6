"""The infrastructure that every service runs on: servers, swarm, overlay network and pinned images."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

import pulumi

from components.certificate_authority import CertificateAuthority, CertificateAuthorityArgs
from components.host import EngineSettingsArgs, ImagePrefetch, ImagePrefetchArgs
from components.host.images import client_config
from components.overlay_network import OverlayNetwork
from components.server import Server
from components.server_plan import registry_accounts
from components.swarm import Swarm
from galera_swarm.settings import Settings
from galera_swarm.settings.sizing import Hardware
from providers.ssh import SshInputs
from providers.swarm import PinnedImage, PinnedImageArgs


@dataclass(frozen=True, kw_only=True)
class ServiceHost:
    """A server that runs containers of a service.

    hostname: the name by which containers are pinned to it. number: stays the same for the server's life.
    server_id: the cloud's ID. node_id: its swarm node; changes when containers start on a new server.
    shape: its size; a change means a reboot.
    engine: its Docker daemon's settings. Changing them can restart the daemon and its containers.
    private_ip: where clients reach it. public_ip: empty if it has none.
    ready: the resources that a service on it must depend on.
    """

    hostname: str
    number: int
    ssh: SshInputs
    server_id: pulumi.Output[str]
    node_id: pulumi.Output[str]
    shape: pulumi.Input[str]
    engine: EngineSettingsArgs
    private_ip: pulumi.Output[str]
    public_ip: pulumi.Output[str]
    ready: Sequence[pulumi.Resource]

    def browser_addresses(self, *more: str) -> pulumi.Output[list[str]]:
        """Return the addresses at which a browser may reach the server, also through a tunnel, and `more`."""
        own = pulumi.Output.all(self.private_ip, self.public_ip)
        return own.apply(lambda known: [*dict.fromkeys(filter(None, (*known, "127.0.0.1", *more)))])


@dataclass(frozen=True, kw_only=True)
class Infrastructure:
    """The servers, swarm and network, as passed to each `declare_…` function.

    `deploy` returns it as a `Deployment`.

    servers: in the order of the configuration, like `swarm.nodes`.
    on_swarm: resource options with the Docker provider, for every Docker object.
    hardware: by server name, if it is measured.
    """

    settings: Settings
    servers: Sequence[Server]
    swarm: Swarm
    network: OverlayNetwork
    on_swarm: pulumi.ResourceOptions
    hardware: pulumi.Output[Mapping[str, Hardware]] | None = None

    @property
    def managers(self) -> list[SshInputs]:
        """Return the SSH inputs of the swarm's managers."""
        return [server.ssh for server in self.servers[: len(self.settings.managers)]]

    @property
    def search_domains(self) -> Sequence[str]:
        """Return the DNS search domains that each service has to be given."""
        return self.settings.host.service_search_domains

    @property
    def has_guarded_restarts(self) -> bool:
        """Return whether this run restarts Docker under etcd, Consul or Aerospike."""
        return any(server.engine.before_restart for server in self.servers)

    def on_swarm_after(self, resources: Sequence[pulumi.Resource]) -> pulumi.ResourceOptions:
        """Return `on_swarm` for a resource that waits for these."""
        return pulumi.ResourceOptions.merge(self.on_swarm, pulumi.ResourceOptions(depends_on=[*resources]))

    @cached_property
    def hosts(self) -> Mapping[str, ServiceHost]:
        """Return every server by name, in order."""
        return {
            server.hostname: ServiceHost(
                hostname=server.hostname,
                number=planned.number,
                ssh=server.ssh,
                server_id=server.server_id,
                node_id=node.node_id,
                shape=server.shape,
                engine=server.engine,
                private_ip=server.private_ip,
                public_ip=server.public_ip,
                ready=[server, node],
            )
            for planned, server, node in zip(
                self.settings.servers, self.servers, self.swarm.nodes, strict=True
            )
        }

    @cached_property
    def authority(self) -> CertificateAuthority:
        """Return the stack's CA, created on first use."""
        return CertificateAuthority(
            "authority", CertificateAuthorityArgs(stack_name=self.settings.first_name)
        )

    @property
    def used_authority(self) -> CertificateAuthority | None:
        """Return the stack's CA if a service has needed it so far."""
        return vars(self).get("authority")

    @cached_property
    def other_ends(self) -> dict[str, pulumi.Input[str]]:
        """Return the dict to which callers add the ISO 8601 expiry of certificates from other CAs."""
        return {}

    @property
    def certificate_ends(self) -> dict[str, pulumi.Input[str]]:
        """Return the expiry of every certificate declared so far. Reading it does not create the CA."""
        authority = self.used_authority
        return {**self.other_ends, **(authority.ends if authority else {})}

    def pinned(self, name: str, image: str) -> pulumi.Output[str]:
        """Resolve an image to its digest once, so that every server runs the same one.

        name: derived from the config key, such as `aerospike-agent` for `aerospike.agentImage`. Later runs
        use it to find the running image if the configuration names none (`settings/running.py`).
        """
        if name not in self._pinned:
            # The servers have pulled the stack's own images already.
            needs_account = client_config(image, registry_accounts(self.settings))
            is_private = needs_account and image not in self.settings.images
            self._pinned[name] = self._pin_private(name, image) if is_private else self._pin(name, image)
        return self._pinned[name]

    def _pin(self, name: str, image: str, *after: pulumi.Resource) -> pulumi.Output[str]:
        return PinnedImage(
            f"{name}-image",
            PinnedImageArgs(image=image, servers=[server.ssh for server in self.servers]),
            pulumi.ResourceOptions(depends_on=[self.servers[0], *after]),
        ).reference

    def _pin_private(self, name: str, image: str) -> pulumi.Output[str]:
        """Pin an image of a private registry.

        The swarm has no account, so each server pulls the image first: by digest, since tags move.
        """
        reference = self._pin(name, image, self._pull(f"{name}-tag", image, self.servers[0]))
        pulls = [self._pull(f"{name}-{server.hostname}", reference, server) for server in self.servers]
        # A URN waits for its resource. Unlike an ID, it is known in the preview that adds a server.
        return pulumi.Output.all(reference, *[pull.urn for pull in pulls]).apply(lambda known: str(known[0]))

    def _pull(self, name: str, image: pulumi.Input[str], server: Server) -> pulumi.Resource:
        args = ImagePrefetchArgs(
            connection=server.engine.connection,
            server_id=server.server_id,
            hostname=server.hostname,
            images=pulumi.Output.all(image),
            accounts=registry_accounts(self.settings),
        )
        return ImagePrefetch(name, args, pulumi.ResourceOptions(depends_on=[server.host])).command

    @cached_property
    def _pinned(self) -> dict[str, pulumi.Output[str]]:
        return {}
