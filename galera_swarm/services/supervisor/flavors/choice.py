"""Chooses the flavor that the settings name."""

from galera_swarm.services.supervisor.flavors.base import Flavor
from galera_swarm.services.supervisor.flavors.mariadb import MariaDb
from galera_swarm.services.supervisor.flavors.percona import Percona
from galera_swarm.services.supervisor.settings import Paths, Settings


def flavor_of(settings: Settings, paths: Paths, version: str = "") -> Flavor:
    return (Percona if settings.flavor == "percona-xtradb-cluster" else MariaDb)(settings, paths, version)
