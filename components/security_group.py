"""The security group of a stack: what the cloud lets through to its servers' public interfaces."""

from typing import Any

import pulumi

from components.host import FirewallPlan
from components.server_plan import host_plan
from galera_swarm.settings import Settings
from providers.softlayer import SecurityGroup, SecurityGroupArgs, mark_of


def group_rules(plan: FirewallPlan) -> list[dict[str, Any]]:
    """Return the server firewall's public ports as security group rules, SSH first.

    IPv4 only: no server is ordered with an IPv6 address.
    """
    ports = dict.fromkeys((*plan.ssh_ports, *plan.public_ports))
    tcp = [_ingress(port) for port in ports]
    tcp += [_ingress(port) | {"remoteIp": source} for port, source in plan.public_sources]
    return [*tcp, {"direction": "ingress", "protocol": "icmp"}, {"direction": "egress"}]


def _ingress(port: int) -> dict[str, Any]:
    return {"direction": "ingress", "protocol": "tcp", "portRangeMin": port, "portRangeMax": port}


def security_group(settings: Settings, opts: pulumi.ResourceOptions) -> pulumi.Output[int] | None:
    """Declare the security group and return its ID; None unless it is enabled."""
    if not settings.config.servers.security_group:
        return None
    group = SecurityGroup(
        "security-group",
        SecurityGroupArgs(
            endpoint=settings.cloud.endpoint,
            group_name=f"galera-swarm-{settings.first_name}-{settings.servers[0].domain}",
            mark=mark_of(settings.first_name),
            rules=group_rules(host_plan(settings, settings.servers[0]).firewall),
        ),
        opts,
    )
    # Known in a preview as long as the group is not new, whatever else of it changes.
    return group.id.apply(int)
