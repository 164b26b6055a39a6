"""The infrastructure that every service runs on: servers, swarm, overlay network and pinned images."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

import pulumi

from components.certificate_authority import CertificateAuthority, CertificateAuthorityArgs
from components.host import EngineSettingsArgs
from components.overlay_network import OverlayNetwork
from components.server import Server
from components.swarm import Swarm
from providers.ssh import SshInputs
from providers.swarm import PinnedImage, PinnedImageArgs
from settings import Settings
from settings.sizing import Hardware


@dataclass(frozen=True, kw_only=True)
class ServiceHost:
    """A server that runs containers of a service.

    hostname: the name by which containers are pinned to it. number: stays the same for the server's life.
    server_id: the cloud's ID. node_id: its swarm node; changes when containers start on a new server.
    shape: its size; a change means a reboot.
    engine: its Docker daemon's settings. Changing them can restart the daemon and its containers.
    private_ip: where clients reach it.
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
    ready: Sequence[pulumi.Resource]


@dataclass(frozen=True, kw_only=True)
class Infrastructure:
    """Passed to each service's `declare_…` function, and returned by `deploy` for the user's own services.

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
        """SSH to the swarm's managers."""
        return [server.ssh for server in self.servers[: len(self.settings.managers)]]

    @property
    def search_domains(self) -> Sequence[str]:
        """DNS search domains that each service has to be given."""
        return self.settings.host.service_search_domains

    @cached_property
    def hosts(self) -> Mapping[str, ServiceHost]:
        """Every server by name, in order."""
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
                ready=[server, node],
            )
            for planned, server, node in zip(
                self.settings.servers, self.servers, self.swarm.nodes, strict=True
            )
        }

    @cached_property
    def authority(self) -> CertificateAuthority:
        """The stack's CA, created on first use."""
        return CertificateAuthority(
            "authority", CertificateAuthorityArgs(stack_name=self.settings.first_name)
        )

    @cached_property
    def other_ends(self) -> dict[str, pulumi.Input[str]]:
        """The expiry of certificates that `authority` did not issue, by name, in ISO 8601."""
        return {}

    @property
    def certificate_ends(self) -> dict[str, pulumi.Input[str]]:
        """The expiry of every certificate declared so far. Reading it does not create the CA."""
        authority: CertificateAuthority | None = vars(self).get("authority")
        return {**self.other_ends, **(authority.ends if authority else {})}

    def pinned(self, name: str, image: str) -> pulumi.Output[str]:
        """Resolve an image to its digest once, so that every server runs the same one.

        name: derived from the config key, such as `aerospike-agent` for `aerospike.agentImage`. Later runs
        use it to find the running image if the configuration names none (`settings/running.py`).
        """
        if name not in self._pinned:
            self._pinned[name] = PinnedImage(
                f"{name}-image",
                PinnedImageArgs(image=image, servers=[server.ssh for server in self.servers]),
                pulumi.ResourceOptions(depends_on=[self.servers[0]]),
            )
        return self._pinned[name].reference

    @cached_property
    def _pinned(self) -> dict[str, PinnedImage]:
        return {}
