"""Checks of `database.writers`, and of the moves of the SQL port that one run cannot make.

Pulumi deletes last, so a service that a run removes holds its port until the end of that run.
"""

from collections.abc import Iterator

from galera_swarm.settings import my_cnf
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.sharing import MEMBERS
from galera_swarm.settings.model import member_count, member_names
from galera_swarm.settings.problems import Problem


def needs_balancers(context: Context) -> Iterator[Problem]:
    """Refuse to do without load balancers while they hold the members' port, or must lead to one writer."""
    config = context.config
    if config.load_balancer.enabled:
        return
    if context.deployed.balancers_must_release(config):
        text = (
            f"needs two steps, because the load balancers hold port {config.database.port}: first set"
            " database.writers: all with the load balancers on, and run `galera-swarm up`; then switch them"
            " off"
        )
        yield Problem(key="loadBalancer.enabled", value="false", text=text)
    elif config.database.writers == "one" and len(member_names(config)) > 1:
        text = (
            "leaves clients no way to the one member that takes writes; remove it, or set"
            " database.writers: all to let every member take writes"
        )
        yield Problem(key="loadBalancer.enabled", value="false", text=text)


def leaving_members(context: Context) -> Iterator[Problem]:
    """Refuse to remove a member in the run in which its server's load balancer needs its port."""
    config = context.config
    others = config.servers.expanded[member_count(config) :]
    names = (f"{config.database.cluster_name}-{server.number}" for server in others)
    if leaving := [name for name in names if context.deployed.member_ports.get(name) in config.writer_ports]:
        text = (
            f"removes {', '.join(leaving)} in the run that moves port {config.database.port} to the load"
            " balancers: first run `galera-swarm up` with the former number of members, then lower it"
        )
        yield Problem(key="database.members", value=str(config.database.members), text=text)


def id_steps(context: Context) -> Iterator[Problem]:
    """Warn of an option that the members override (services/supervisor/flavors/options.py)."""
    config, name = context.config, "wsrep_auto_increment_control"
    for option in my_cnf.read(config.database.my_cnf) if config.is_single_writer else ():
        is_off = (option.value or "").strip("'\"").lower() in ("off", "0", "false")
        if my_cnf.plain_name(option) == name and not is_off:
            text = f"line {option.line} has no effect: with one writer, {name} is always OFF; remove it"
            yield Problem(key="database.myCnf", text=text, is_warning=True)


_READS = ("database.writers", "database.port", "database.clusterName", "loadBalancer.enabled", *MEMBERS)

CHECKS = (
    Check(reads=_READS, find=needs_balancers),
    Check(reads=_READS, find=leaving_members),
    Check(reads=(*_READS, "database.myCnf"), find=id_steps),
)
