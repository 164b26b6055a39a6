"""The result of `deploy` for a user's program: the infrastructure, and access to the database."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields, replace
from functools import cached_property
from ipaddress import IPv4Network

import pulumi

from components.galera import Cluster, SqlObjects
from components.galera.tls import trusted_by_clients
from components.infrastructure import Infrastructure
from components.load_balancer import ALIAS, LoadBalancer
from components.load_balancer.config import READER_PORT, WRITER_PORT
from components.overlay_network import OverlayNetwork
from providers.revisions import Revisions

_MEMBER_PORT = 3306


@dataclass(frozen=True)
class Address:
    """A host and a port at which SQL answers."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"


class DatabaseAccess:
    """What an application needs in order to log in."""

    writer: Address
    """On the overlay network. Without load balancers it is the first member's service, with no failover."""
    reader: Address
    """On the overlay network. Without load balancers it is any member, even if it is not Synced."""
    private_writers: pulumi.Output[list[Address]]
    """The same as `writer`, on the servers' private addresses."""
    private_readers: pulumi.Output[list[Address]]
    """The same as `reader`, on the servers' private addresses."""
    ca_certificate: pulumi.Output[str]
    """The CA certificate in PEM; empty without TLS, or if a public CA signed the members' certificate."""

    def __init__(
        self, infra: Infrastructure, galera: Cluster, sql: SqlObjects, balancer: LoadBalancer | None
    ) -> None:
        settings = infra.settings
        self._passwords: Mapping[str, pulumi.Output[str]] = sql.passwords
        self._needed = [galera, sql, *([balancer] if balancer else [])]
        self.ca_certificate = pulumi.Output.from_input(trusted_by_clients(infra) or "")
        if balancer:
            ports = settings.load_balancer.ports
            self.writer, self.reader = Address(ALIAS, WRITER_PORT), Address(ALIAS, READER_PORT)
            writers = [(server, ports["writer"]) for server in infra.hosts]
            readers = [(server, ports["reader"]) for server in infra.hosts]
        else:
            self.writer = Address(settings.members[0].service, _MEMBER_PORT)
            self.reader = Address(f"{settings.database.cluster_name}-members", _MEMBER_PORT)
            readers = [(member.server.name, member.port) for member in settings.members]
            writers = readers[:1]
        self.private_writers, self.private_readers = _private(infra, writers), _private(infra, readers)

    def password(self, user: str, host: str = "%") -> pulumi.Output[str]:
        """Return the password of an account in `database.users`, a secret.

        Raises RunError for any other account.
        """
        account = f"{user}@{host}"
        if account not in self._passwords:
            declared = ", ".join(self._passwords) or "none"
            message = f"there is no account {account} (declared: {declared}); add it to database.users"
            raise pulumi.RunError(message)
        return self._passwords[account]

    @cached_property
    def ready(self) -> pulumi.Resource:
        """Return a resource for `depends_on`: the accounts exist, and a login has worked on each member and
        load balancer.
        """
        # Pulumi ignores a dependency on an empty component, so this is a resource that records nothing.
        return Revisions("database-ready", {}, pulumi.ResourceOptions(depends_on=self._needed))


@dataclass(frozen=True, kw_only=True)
class Deployment(Infrastructure):
    """A declared stack, to which a program can add its own services."""

    database: DatabaseAccess

    @classmethod
    def of(cls, infra: Infrastructure, database: DatabaseAccess) -> Deployment:
        """Extend `infra`. Its cached CA and images are kept, because they cannot be declared twice."""
        deployment = cls(
            database=database, **{field.name: getattr(infra, field.name) for field in fields(infra)}
        )
        vars(deployment).update(vars(infra))
        return deployment

    @property
    def after_database(self) -> pulumi.ResourceOptions:
        """Return `on_swarm`, extended for a service that must not start or change before it can log in."""
        waiting = pulumi.ResourceOptions(depends_on=[self.database.ready])
        return pulumi.ResourceOptions.merge(self.on_swarm, waiting)

    def add_network(self, name: str, subnet: str) -> pulumi.Output[str]:
        """Declare another overlay network, with the MTU and encryption of the stack's. Returns its ID."""
        gateway = str(IPv4Network(subnet)[1])
        args = replace(self.network.args, network_name=name, subnet=subnet, gateway=gateway)
        return OverlayNetwork(f"{name}-network", args, self.on_swarm).network_id


def _private(infra: Infrastructure, ports: Sequence[tuple[str, int]]) -> pulumi.Output[list[Address]]:
    """Return the private address of each named server, with its port."""
    return pulumi.Output.all(*[infra.hosts[server].private_ip for server, _ in ports]).apply(
        lambda hosts: [Address(host, port) for host, (_, port) in zip(hosts, ports, strict=True)]
    )
