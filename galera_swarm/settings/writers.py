"""The defaults of the load balancers, and who holds the clients' SQL port in the deployed stack.

In a single-writer stack (`StackConfig.is_single_writer`) the load balancers publish `database.port`, and
otherwise the members do. Swarm keeps a task pending while its port is taken, so a run that moves the port has
to change its holder first. `settings.parse` calls `settled`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from galera_swarm.settings import my_cnf
from galera_swarm.settings.model import StackConfig, member_names, member_services
from galera_swarm.settings.release_series import has_header_overflow

#: Only the members of a single-writer stack have this variable.
WRITERS_VARIABLE: Final = "GALERA_WRITERS"
#: Only load balancers with `loadBalancer.clientAddress` have this variable.
BALANCER_VARIABLE: Final = "GALERA_BALANCER"

_SERVICE: Final = "docker:index/service:Service"
#: The parent in a load balancer's URN, and a label that only the members' services have.
_BALANCERS, _LABEL = "galera-swarm:load-balancer:LoadBalancer$", "galera-swarm.cluster"
_SETTLED: Final = "pulumi-python:dynamic/topology:TopologySettled"
_SQL_PORT: Final = 3306


@dataclass(frozen=True, kw_only=True)
class Deployed:
    """The deployed members and load balancers. After an interrupted run, both may hold the port.

    member_ports: the published SQL port of each service of members, by its name.
    balancer_ports: all that the load balancers publish; empty without any.
    is_in_use: a run has completed, so the database may have accounts that were made by hand.
    """

    member_ports: Mapping[str, int] = field(default_factory=dict)
    balancer_ports: frozenset[int] = frozenset()
    client_address: bool = False
    is_in_use: bool = False

    def members_must_release(self, config: StackConfig) -> bool:
        """Return whether a member holds a port that the load balancers are to publish."""
        return not {*self.member_ports.values()}.isdisjoint(config.writer_ports)

    def balancers_must_release(self, config: StackConfig) -> bool:
        """Return whether a load balancer holds a port that the members are to publish."""
        return any(config.own_port(port) in self.balancer_ports for _, port, _ in member_services(config))


def deployed(resources: Sequence[Mapping[str, Any]]) -> Deployed:
    """Return what a state's resources show (see `running.images`)."""
    member_ports, balancer_ports, client_address = dict[str, int](), set[int](), False
    for resource in resources:
        if resource["type"] != _SERVICE or resource.get("delete"):
            continue
        service = resource.get("outputs") or {}
        ports = {
            int(port["targetPort"]): int(port.get("publishedPort") or 0)
            for port in (service.get("endpointSpec") or {}).get("ports") or ()
        }
        if _BALANCERS in resource["urn"]:
            container = (service.get("taskSpec") or {}).get("containerSpec") or {}
            balancer_ports.update(ports.values())
            client_address |= BALANCER_VARIABLE in (container.get("env") or {})
        elif _SQL_PORT in ports and any(
            label.get("label") == _LABEL for label in service.get("labels") or ()
        ):
            member_ports[resource["urn"].rpartition("::")[2]] = ports[_SQL_PORT]
    return Deployed(
        member_ports=member_ports,
        balancer_ports=frozenset(balancer_ports),
        client_address=client_address,
        is_in_use=any(resource["type"] == _SETTLED for resource in resources),
    )


def settled(config: StackConfig, runs: Deployed, image: str) -> StackConfig:
    """Return the configuration with the defaults of `loadBalancer.enabled` and `clientAddress` applied.

    image: the one that the members will run.
    """
    given = config.load_balancer.model_fields_set
    if "enabled" not in given and (runs.balancer_ports or len(member_names(config)) > 1):
        config = _switched_on(config, "enabled")
    if (
        "client_address" not in given
        and config.load_balancer.enabled
        and _passes_addresses(config, runs, image)
    ):
        config = _switched_on(config, "client_address")
    return config


def _switched_on(config: StackConfig, key: str) -> StackConfig:
    return config.model_copy(update={"load_balancer": config.load_balancer.model_copy(update={key: True})})


def _passes_addresses(config: StackConfig, runs: Deployed, image: str) -> bool:
    """Return the default of `clientAddress`: on where an account may depend on its client's address.

    A running stack may have such accounts that are not declared. That alone does not justify exposing a
    vulnerable parser: providers/galera/host_accounts.py stops the run if there are any.
    """
    if runs.balancer_ports:
        return runs.client_address
    database = config.database
    options = {my_cnf.plain_name(option) for option in my_cnf.read(database.my_cnf)}
    is_possible = database.flavor == "mariadb" and options.isdisjoint(my_cnf.OWNED_WITH_CLIENT_ADDRESS)
    is_running = runs.is_in_use or runs.members_must_release(config)
    may_have_hosts = is_running and not has_header_overflow(image)
    has_hosts = any(user.host != "%" for user in database.users)
    return config.is_single_writer and is_possible and (may_have_hosts or has_hosts)
