"""The address that moves to a server with a healthy load balancer."""

from collections.abc import Sequence

import pulumi

from components.host.virtual_ip import VirtualIpPlan, virtual_ip_script
from components.infrastructure import Infrastructure
from providers.load_balancer import VirtualIp, VirtualIpArgs


def declare_virtual_ip(infra: Infrastructure, address: str, after: Sequence[pulumi.Resource]) -> VirtualIp:
    """Declare the virtual IP `after` the load balancers, which have to answer keepalived's health check."""
    hosts, port = list(infra.hosts.values()), infra.settings.load_balancer.stats_port
    plan = pulumi.Output.all(*[host.private_ip for host in hosts]).apply(
        lambda known: VirtualIpPlan(address=address, private_ips=known, health_port=port)
    )

    def script(index: int) -> pulumi.Output[str]:
        return plan.apply(
            lambda known: virtual_ip_script(known, hosts[index].hostname, known.private_ips[index])
        )

    args = VirtualIpArgs(
        address=address,
        port=port,
        servers=[
            {
                "name": host.hostname,
                "ssh": host.ssh,
                "server_id": host.server_id,
                "private_ip": host.private_ip,
                "script": script(index),
            }
            for index, host in enumerate(hosts)
        ],
    )
    return VirtualIp("load-balancer-virtual-ip", args, pulumi.ResourceOptions(depends_on=list(after)))
