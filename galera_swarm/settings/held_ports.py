"""Keeps a newly public SQL port closed until every member requires TLS.

A run sets up the firewall and the security group first, and demands TLS last, once the stack's own clients
use it. So the run that adds the demand leaves the port out, and `galera-swarm up` then deploys once more.
"""

import re

from galera_swarm.settings.model import Settings
from galera_swarm.settings.ports import public_sql_ports
from galera_swarm.settings.stored import State

#: The output that lists the held ports. It exists only while there are some.
OUTPUT = "heldPorts"
#: The variables of the firewall script (components/host/firewall.py), and a port in them: 443 or 443:NETWORK.
_PUBLIC = re.compile(r"^public_(?:ports|sources)=(.*)$", re.MULTILINE)
_PORT = re.compile(r"(?<![\d./])\d+(?![\d./])")


def held_ports(settings: Settings) -> list[int]:
    """Return the public SQL ports that this run leaves closed. One that is open already stays open."""
    if not settings.is_state_read or settings.database.tls.clients != "required":
        return []
    state = State(settings.deployed)
    if demanding_servers(settings) >= {member.server.name for member in settings.members}:
        return []
    scripts = "\n".join(
        str(outputs.get("stdin") or "")
        for name, outputs in state.all(":Command").items()
        if name.endswith("-preparation")
    )
    opened = {int(port) for port in _PORT.findall(" ".join(_PUBLIC.findall(scripts)))}
    config = settings.config
    listed = {*config.load_balancer.public_ports, *(entry.port for entry in config.host.public_ports)}
    return sorted(listed.intersection(public_sql_ports(config)) - opened)


def demanding_servers(settings: Settings) -> set[str]:
    """Return the servers whose members were told to require TLS by an earlier run."""
    prefix = f"{settings.database.cluster_name}-tls-demand-"
    return {name.removeprefix(prefix) for name in State(settings.deployed).all(":TlsDemand")}
