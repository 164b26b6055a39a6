"""Builds a server's firewall script, and the step (`Part`) of host preparation that installs it.

On the public interface only SSH and the configured ports answer, for the host and its containers alike. On
any interface, a container answers only at the ports that it publishes, and the swarm's ports answer only the
stack's servers.

The script runs at every boot, and Docker starts only if it succeeds. It owns a few iptables chains, and
replaces their content and the jumps at the top of INPUT and DOCKER-USER in one transaction. It only drops
packets: the rest go on to other rules. A restart of Docker never empties DOCKER-USER. The service in
`priority.py` runs the script every few seconds, which loads the rules again after a flush.

On an existing server, which the user has listed instead of ordering it, only the stack's ports are filtered.
With nft, it also gets the rules in a separate table, which firewalld never empties.
"""

from ipaddress import ip_address, ip_network

import pulumi

from components.host.plan import ExistingPlan, FirewallPlan, HostFacts
from components.host.script import STATE_DIR, Part, assignment, shell

PROGRAM_PATH = "/usr/local/sbin/galera-swarm-firewall"

CONTAINER_BRIDGES = ("docker0", "docker_gwbridge", "br-+")
"""The interfaces behind which containers have addresses of their own, as Docker names them: the default
network, the swarm's gateway bridge, and the networks that users make.
"""

PRIVATE_NETWORKS = ("10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16")
"""Who may reach the stack's ports on an existing server unless `trusted_subnets` says otherwise. Its private
interface may be its only one, and face the internet.
"""


def firewall(plan: FirewallPlan, facts: HostFacts, existing: ExistingPlan | None = None) -> Part:
    """Return the step that installs the firewall script, enables it at boot, and runs it.

    Its value `firewall_closes` tells the Docker step whether Docker must wait for the rules.
    """
    return Part(
        title="firewall",
        values={
            "firewall_closes": "yes" if plan.enabled else "no",
            "firewall_program": firewall_program(plan, facts, existing).rstrip("\n"),
            "firewall_replaces_others": "yes" if plan.enabled and not existing else "no",
            "firewall_path": PROGRAM_PATH,
        },
        functions=shell("firewall_install"),
        call="set_up_firewall",
    )


def firewall_program(plan: FirewallPlan, facts: HostFacts, existing: ExistingPlan | None = None) -> str:
    """Return the firewall script of one server. With the firewall off, it removes the rules of earlier runs.

    Raises RunError if the trusted networks do not include the server's own.
    """
    public, private = _closed_addresses(plan, facts)
    trusted = sorted(set(plan.trusted_subnets))
    if private and not existing and not any(ip_address(private) in ip_network(subnet) for subnet in trusted):
        message = (
            f"{facts.hostname}: its private address {private} is in none of host.trustedSubnets"
            f" ({', '.join(trusted)}), so its neighbours would be shut out; add its network"
        )
        raise pulumi.RunError(message)
    values = {
        "state": STATE_DIR,
        "closes": "yes" if plan.enabled else "no",
        "container_bridges": " ".join(CONTAINER_BRIDGES),
        "public_address": public,
        "private_address": private,
        "ssh_ports": " ".join(str(port) for port in plan.ssh_ports),
        "public_ports": " ".join(str(port) for port in plan.public_ports),
        "public_sources": " ".join(f"{port}:{source}" for port, source in plan.public_sources),
        "trusted_subnets": " ".join(trusted),
        **(
            _own_ports_only(plan, facts, existing)
            if existing
            else {"closed_ports": " ".join(plan.closed_ports)}
        ),
    }
    return "\n".join(
        [
            "#!/bin/sh",
            "# Only the stack's own ports are filtered."
            if existing
            else "# On the public interface only SSH answers, and of containers only what they publish.",
            "# Overwritten by galera-swarm; `remove` ends it.",
            "set -eu",
            *(assignment(name, value) for name, value in values.items()),
            *([shell("firewall_ports")] if existing else []),
            shell("firewall"),
            "",
        ]
    )


def _own_ports_only(plan: FirewallPlan, facts: HostFacts, existing: ExistingPlan) -> dict[str, str]:
    """Return the script variables that differ on an existing server (see shell/firewall_ports.sh)."""
    public = {f"{port}/tcp" for port in plan.public_ports}
    filtered = dict.fromkeys((*existing.client_ports, *(f"{port}/tcp" for port, _ in plan.public_sources)))
    return {
        "container_bridges": "docker_gwbridge",
        "local_bridges": " ".join(CONTAINER_BRIDGES),
        "public_address": "",
        "private_address": facts.private_ip if plan.enabled else "",
        "trusted_subnets": " ".join(sorted(set(plan.trusted_subnets)) or PRIVATE_NETWORKS),
        "peer_ports": " ".join(existing.peer_ports),
        "client_ports": " ".join(port for port in filtered if port not in public),
    }


def _closed_addresses(plan: FirewallPlan, facts: HostFacts) -> tuple[str, str]:
    """Return the public and the private address; each is empty if its interface is not filtered."""
    public = facts.public_ip if plan.enabled and facts.public_ip else ""
    private = facts.private_ip if plan.enabled and plan.restrict_private else ""
    return public, private
