"""The sandbox's two networks. The private one is eth0 of every server, the public one eth1, as in the cloud.

Before 28, Docker orders interfaces of equal priority by network name, and "…private" sorts before "…public".
To keep the priorities equal, the private network is not `--internal`; it only has no NAT, so it reaches
nothing beyond the machine. Docker then sets the default route through eth0, which the server's init corrects.
"""

from dataclasses import dataclass

from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.layout import (
    CHECKOUT_LABEL,
    PRIVATE_GATEWAY,
    PRIVATE_NETWORK,
    PRIVATE_SUBNET,
    PUBLIC_GATEWAY,
    PUBLIC_NETWORK,
    PUBLIC_SUBNET,
    SANDBOX_LABEL,
    Layout,
)


@dataclass(frozen=True)
class NetworkPlan:
    """The desired settings of one network."""

    name: str
    subnet: str
    gateway: str
    bridge: str
    way_out: bool


PLANS = (
    NetworkPlan(PRIVATE_NETWORK, PRIVATE_SUBNET, PRIVATE_GATEWAY, "gs-private", way_out=False),
    NetworkPlan(PUBLIC_NETWORK, PUBLIC_SUBNET, PUBLIC_GATEWAY, "gs-public", way_out=True),
)


def create_command(plan: NetworkPlan, layout: Layout) -> list[str]:
    """Return the arguments of `docker` that make the network."""
    return [
        "network",
        "create",
        "--driver=bridge",
        f"--label={layout.label}",
        f"--label={CHECKOUT_LABEL}={layout.checkout.resolve()}",
        f"--subnet={plan.subnet}",
        f"--gateway={plan.gateway}",
        f"--opt=com.docker.network.bridge.name={plan.bridge}",
        f"--opt=com.docker.network.bridge.enable_ip_masquerade={str(plan.way_out).lower()}",
        plan.name,
    ]


def ensure_networks(docker: Docker, layout: Layout) -> None:
    """Create missing networks. Raises HostError if one is another checkout's, or its subnet is in use."""
    for plan in PLANS:
        record = docker.inspect("network", plan.name)
        if record is None:
            docker.run(
                *create_command(plan, layout),
                purpose=f"create the network {plan.name} with addresses {plan.subnet}",
            )
            continue
        labels = record.get("Labels") or {}
        owner = labels.get(SANDBOX_LABEL)
        if owner is None:
            remedy = f"remove it with 'docker network rm {plan.name}'"
            message = f"The network {plan.name} is not the sandbox's; {remedy}."
            raise HostError(message)
        if owner != layout.sandbox_id:
            whose = labels.get(CHECKOUT_LABEL, owner)
            message = (
                f"The network {plan.name} belongs to the sandbox of {whose}; only one sandbox runs on a "
                "machine at a time. Destroy its stacks there with 'galera-swarm down' or 'make down', which "
                "also stops it. If that project is gone, run 'galera-swarm sandbox down --others'."
            )
            raise HostError(message)


def remove_networks(docker: Docker, label: str) -> None:
    """Remove the networks of the sandbox with this label."""
    purpose = "list the sandbox's networks"
    for name in docker.listed(
        "network", "ls", "--format={{.Name}}", f"--filter=label={label}", purpose=purpose
    ):
        docker.run("network", "rm", name, purpose=f"remove the network {name}")
