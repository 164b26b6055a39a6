"""The table of all configuration checks that go beyond the type of a single value."""

from collections.abc import Collection, Sequence

from galera_swarm.settings.checks import (
    accounts,
    aerospike,
    backup,
    cloud,
    consul,
    database,
    datacenters,
    etcd,
    existing,
    homogeneous,
    host,
    images,
    init_scripts,
    load_balancer,
    memory,
    monitoring,
    network,
    overlay,
    places,
    receivers,
    release_series,
    replication,
    required,
    servers,
    sharing,
    sizes,
    swarm,
    tls,
    wordpress,
    writers,
)
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.problems import Problem, covers

__all__ = ["TABLE", "Check", "Context", "run"]

TABLE: tuple[Check, ...] = (
    *required.CHECKS,
    *cloud.CHECKS,
    *existing.CHECKS,
    *servers.CHECKS,
    *existing.for_ordered_servers(*places.CHECKS, *sizes.CHECKS),
    *host.CHECKS,
    *swarm.CHECKS,
    *datacenters.CHECKS,
    *network.CHECKS,
    *overlay.CHECKS,
    *memory.CHECKS,
    *database.CHECKS,
    *tls.CHECKS,
    *init_scripts.CHECKS,
    *accounts.CHECKS,
    *etcd.CHECKS,
    *load_balancer.CHECKS,
    *writers.CHECKS,
    *aerospike.CHECKS,
    *wordpress.CHECKS,
    *homogeneous.CHECKS,
    *consul.CHECKS,
    *backup.CHECKS,
    *replication.CHECKS,
    *monitoring.CHECKS,
    *receivers.CHECKS,
    *images.CHECKS,
    *release_series.CHECKS,
    *sharing.CHECKS,
)


def run(context: Context, unsure: Collection[str], table: Sequence[Check] = TABLE) -> list[Problem]:
    """Run the checks. Keys in `unsure` have no known value, so checks neither read nor report them."""
    found: list[Problem] = []
    for check in table:
        if unsure and any(covers(key, read) for key in unsure for read in check.reads):
            continue
        for problem in check.find(context):
            if not any(covers(key, problem.key) for key in unsure) and problem not in found:
                found.append(problem)
    return found
