"""What every service of a stack stands on: its servers, their swarm, the overlay network, pinned images."""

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
    """A server that carries containers of a service.

    hostname: the server's, and the one that containers are pinned to. number: the server's, for life.
    server_id: the cloud's. node_id: of its swarm node; a new one means that containers start on a new server.
    shape: the server's; another one means a reboot.
    engine: the settings of its Docker engine. A change of them can restart it, and containers with it.
    private_ip: where clients reach it.
    ready: what has to be there before anything of a service.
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
class Ground:
    """Given to each `declare_…` of a service.

    servers: in the order of the configuration, as `swarm.nodes` is.
    on_swarm: the provider of the swarm's API, for every Docker object.
    hardware: of each server by its name, where it is measured.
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
        """Every server by its name, in order, for whoever puts containers on it."""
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
        """The stack's certificate authority; a stack in which no service asks for it has none."""
        return CertificateAuthority("authority", CertificateAuthorityArgs(stack_name=self.settings.stack))

    @cached_property
    def other_ends(self) -> dict[str, pulumi.Input[str]]:
        """When certificates end that `authority` knows nothing of, by their names; ISO 8601."""
        return {}

    @property
    def certificate_ends(self) -> dict[str, pulumi.Input[str]]:
        """The same of every certificate that there is by now; asking makes no authority."""
        authority: CertificateAuthority | None = vars(self).get("authority")
        return {**self.other_ends, **(authority.ends if authority else {})}

    def pinned(self, name: str, image: str) -> pulumi.Output[str]:
        """The image by its digest: asked for once, so that every server runs the same one.

        name: the key's, `aerospike-agent` for `aerospike.agentImage`. By it the next run finds what a stack
        keeps where its configuration names no image (`settings/running.py`).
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
