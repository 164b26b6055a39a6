"""The ports that a stack opens on one of its servers.

They are checked for conflicts before a deployment, and opened in the firewall of an existing server.
"""

from dataclasses import dataclass

from galera_swarm.settings.model import StackConfig, member_services, monitoring_place, moved_port
from galera_swarm.settings.writers import Deployed

#: The members' health port. It is published only for Consul, whose agents check the members there.
_HEALTH_PORT = 9200
_ALSO_UDP = ("consul.ports.dns", "consul.ports.gossip")


@dataclass(frozen=True, kw_only=True)
class OpenPort:
    """A port. key: the setting that changes it, None if fixed. for_clients: false if only servers use it."""

    number: int
    protocol: str = "tcp"
    key: str | None = None
    for_clients: bool = True

    def __str__(self) -> str:
        return f"{self.number}/{self.protocol}"


def swarm_ports(config: StackConfig) -> list[OpenPort]:
    """Return the ports of the swarm's management, gossip and overlay traffic."""
    return [
        OpenPort(number=2377, for_clients=False),
        OpenPort(number=7946, for_clients=False),
        OpenPort(number=7946, protocol="udp", for_clients=False),
        OpenPort(
            number=config.swarm.data_path_port, protocol="udp", key="swarm.dataPathPort", for_clients=False
        ),
    ]


def public_sql_ports(config: StackConfig) -> list[int]:
    """Return the ports of members and load balancers that take SQL logins on the public interface."""
    database, balancer, servers = config.database, config.load_balancer, config.servers
    if servers.private_only:
        return []
    ports = {database.port, *(group.port for group in database.groups)}
    ports |= {config.own_port(port) for port in ports}
    if balancer.enabled:
        ports |= {balancer.writer_port, balancer.reader_port}
    # Existing servers may have a firewall of their own.
    if config.host.firewall or servers.security_group or servers.existing:
        ports &= {*balancer.public_ports, *(entry.port for entry in config.host.public_ports)}
    return sorted(ports)


def ports_of(config: StackConfig, server: str) -> list[OpenPort]:
    """Return the ports of the swarm, of the server's members, and of the services that may run on it."""
    found = swarm_ports(config)
    # The first service has the main members, and each further one is an item of `database.groups`.
    for index, (_, port, servers) in enumerate(member_services(config)):
        key = f"database.groups[{index - 1}].port" if index else "database.port"
        found += [OpenPort(number=port, key=key)] if config.is_single_writer else []
        if server in servers:
            found.append(OpenPort(number=config.own_port(port), key=key))
            found += [OpenPort(number=_HEALTH_PORT)] if config.consul.enabled and not index else []
    names = config.servers.names
    for section, service in config.services.items():
        # `carriers` is how many servers, counted from the first, may run a container of the service on the
        # overlay network. Consul's agents run on every server, but outside that network, so 0 means all.
        may_run_on = names[: service.carriers(len(names))] or names
        if server not in ([monitoring_place(config)] if section == "monitoring" else may_run_on):
            continue
        for name, port in service.in_use(*service.PORTS).items():
            key = f"{section}.{name}"
            protocols = ("tcp", "udp") if key in _ALSO_UDP else ("tcp",)
            found += [OpenPort(number=port, protocol=protocol, key=key) for protocol in protocols]
    return found


def client_ports(config: StackConfig, server: str, runs: Deployed) -> list[str]:
    """Return the ports that an existing server opens only to its clients' networks, as "3306/tcp".

    A run changes the firewall before the services. So with load balancers, the list has the SQL ports of both
    values of `database.writers`. Without, members can still have their own port after an interrupted run.
    """
    closed = peer_ports(config, server)
    found = [str(port) for port in ports_of(config, server) if port not in closed]
    for _, port, _ in member_services(config):
        if config.load_balancer.enabled or moved_port(port) in runs.member_ports.values():
            found += [f"{port}/tcp", f"{moved_port(port)}/tcp"]
    return list(dict.fromkeys(found))


def peer_ports(config: StackConfig, server: str) -> list[OpenPort]:
    """Return the server's ports that answer only the stack's servers.

    Aerospike has no login, so its port is one of them until the user names the networks of its clients.
    """
    host = config.host
    public = {entry.port for entry in host.public_ports}
    return [
        port
        for port in ports_of(config, server)
        if not port.for_clients
        or (port.key == "aerospike.port" and not host.trusted_subnets and port.number not in public)
    ]
