"""The services that have their own table in `galera-swarm status`, in the order of the screen.

Each `View` says how to query and show one service. Other services appear only in the swarm's service list.
"""

from galera_swarm.cli.status import (
    aerospike,
    alerts,
    backup,
    balancers,
    consul,
    etcd_members,
    replication,
    site,
)
from galera_swarm.cli.status.view import View

VIEWS: tuple[View, ...] = (
    balancers.VIEW,
    etcd_members.VIEW,
    aerospike.VIEW,
    site.VIEW,
    consul.VIEW,
    replication.VIEW,
    backup.VIEW,
    alerts.VIEW,
)
