"""The arguments of a Galera cluster that both modes share."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import pulumi

from components.galera.tls import MemberTls
from galera_swarm.settings.flavors import Name
from providers.galera import InitScripts
from providers.ssh import SshInputs


@dataclass(frozen=True, kw_only=True)
class ClusterArgs:
    """The cluster's configuration.

    name: the prefix of member, service and volume names.
    image: the flavor's official image, such as MariaDB 10.6 or newer.
    python_image: has the Python for the members' supervisor.
    managers: SSH to the swarm's managers, tried in this order.
    my_cnf: the user's options, already checked against those that the product owns.
    options: extra environment variables for the members' supervisor.
    init_scripts: run once, at the initial bootstrap.
    absent: members whose servers are permanently lost. Only the operator can declare that.
    upgrade_past: long-term releases of MariaDB that an upgrade may skip.
    publish_health: publish the members' health port on their servers, for checks from outside the overlay
    network.
    tls: the members' TLS setup; None without TLS.
    backed_up: whether agents beside the members take backups (services/backup).
    proxied_from: the overlay subnet, in a run after which members see their clients at the load balancers'
    addresses.
    """

    name: str
    image: pulumi.Input[str]
    python_image: pulumi.Input[str]
    managers: Sequence[SshInputs]
    network_id: pulumi.Input[str]
    search_domains: Sequence[str] = ()
    flavor: Name = "mariadb"
    my_cnf: str = ""
    options: Mapping[str, pulumi.Input[str]] = field(default_factory=dict)
    memory_mb: int | None = None
    init_scripts: InitScripts = field(default_factory=InitScripts)
    absent: Sequence[str] = ()
    upgrade_past: Sequence[str] = ()
    publish_health: bool = False
    root_password: pulumi.Input[str] | None = None
    monitor_password: pulumi.Input[str] | None = None
    tls: MemberTls | None = None
    backed_up: bool = False
    proxied_from: str | None = None
