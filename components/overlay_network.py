"""The overlay network that connects the stack's services."""

from dataclasses import dataclass

import pulumi
import pulumi_docker as docker

#: A busy swarm reports these as empty just after creation, and the provider stores that. Later, the swarm
#: adds a VXLAN ID to the options. Neither must replace the network.
_SET_BY_SWARM = ("driver", "ipamDriver", "options")


@dataclass(frozen=True, kw_only=True)
class OverlayNetworkArgs:
    """A subnet of the stack's own, kept clear of the servers' networks by the checks of the settings.

    gateway: named although Docker would choose the same one, because a missing gateway shows as drift.
    mtu: bytes; None leaves the kernel's 1450.
    """

    network_name: str
    subnet: str
    gateway: str
    attachable: bool = True
    encrypted: bool = False
    mtu: pulumi.Input[int] | None = None


class OverlayNetwork(pulumi.ComponentResource):
    """One overlay network of the swarm."""

    network_id: pulumi.Output[str]
    """Id in the swarm: what services must name."""

    def __init__(
        self, name: str, args: OverlayNetworkArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("galera-swarm:swarm:OverlayNetwork", name, None, opts)
        self.args = args
        driver_options: dict[str, pulumi.Input[str]] = {}
        if args.encrypted:
            driver_options["encrypted"] = ""
        if args.mtu is not None:
            driver_options["com.docker.network.driver.mtu"] = pulumi.Output.from_input(args.mtu).apply(str)
        network = docker.Network(
            name,
            name=args.network_name,
            driver="overlay",
            attachable=args.attachable,
            ipam_driver="default",
            ipam_configs=[docker.NetworkIpamConfigArgs(subnet=args.subnet, gateway=args.gateway)],
            options=driver_options or None,
            opts=pulumi.ResourceOptions(
                parent=self,
                ignore_changes=list(_SET_BY_SWARM),
                # Stored in the state: another format would replace every network.
                replacement_trigger=pulumi.Output.json_dumps(driver_options, sort_keys=True),
                # Pulumi asks for the network's dependents only before a deletion (providers/topology).
                delete_before_replace=True,
            ),
        )
        self.network_id = network.id
        self.register_outputs({"network_id": self.network_id})
