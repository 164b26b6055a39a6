"""Checks of section `consul`."""

import re
from collections.abc import Iterator

from galera_swarm.settings.checks import names
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.sharing import MEMBERS
from galera_swarm.settings.model import member_services
from galera_swarm.settings.model.consul import DNS_PORT
from galera_swarm.settings.problems import Problem, show

_DATACENTER = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")
_DOMAIN = re.compile(r"[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*")


def server_count(context: Context) -> Iterator[Problem]:
    """Require a machine for each Consul server."""
    consul, count = context.config.consul, context.config.servers.count
    if consul.enabled and consul.servers > count:
        text = f"needs {consul.servers} servers, and servers.count is {count}"
        yield Problem(key="consul.servers", value=show(consul.servers), text=text)


def naming(context: Context) -> Iterator[Problem]:
    """Require a datacenter name and a domain that Consul accepts."""
    consul = context.config.consul
    if not _DATACENTER.fullmatch(consul.datacenter):
        text = "may hold letters a-z, digits and dashes inside, 63 at most"
        yield Problem(key="consul.datacenter", value=show(consul.datacenter), text=text)
    if not _DOMAIN.fullmatch(consul.domain):
        text = "must be a domain in lower case, such as consul"
        yield Problem(key="consul.domain", value=show(consul.domain), text=text)


def domain_of_its_own(context: Context) -> Iterator[Problem]:
    """Reject a domain that contains the servers' names, since Consul answers for its whole domain."""
    consul, servers = context.config.consul, context.config.servers
    if consul.enabled and f".{servers.domain}".endswith(f".{consul.domain}"):
        text = f"would hide the servers' own names ({servers.domain}); choose another domain, such as consul"
        yield Problem(key="consul.domain", value=show(consul.domain), text=text)


def recursors(context: Context) -> Iterator[Problem]:
    """Require IP addresses for the upstream DNS servers."""
    for index, address in enumerate(context.config.consul.recursors):
        if not names.is_address(address):
            text = "must be an IP address"
            yield Problem(key=f"consul.recursors[{index}]", value=show(address), text=text)


def resolver(context: Context) -> Iterator[Problem]:
    """Require port 53 if the servers resolve through Consul, since resolv.conf cannot name a port."""
    consul = context.config.consul
    if consul.resolver and consul.ports.dns != DNS_PORT:
        text = f"must be {DNS_PORT} for the servers' own resolver, or set consul.resolver to false"
        yield Problem(key="consul.ports.dns", value=show(consul.ports.dns), text=text)


def health_answers(context: Context) -> Iterator[Problem]:
    """Allow only one member per server, since the Consul agent checks health on one fixed port."""
    config = context.config
    if not config.consul.enabled:
        return
    (_, _, first), *groups = member_services(config)
    carrying = set(first)
    for at, (_, _, servers) in enumerate(groups):
        for place, server in enumerate(servers):
            if server in carrying:
                text = (
                    "already runs a member, and its Consul agent (consul.enabled) can announce only one:"
                    " give the group servers without a member (see database.members)"
                )
                yield Problem(key=f"database.groups[{at}].servers[{place}]", value=show(server), text=text)
        carrying |= set(servers)


CHECKS = (
    Check(reads=("consul.enabled", "consul.servers", "servers.count"), find=server_count),
    Check(reads=("consul.datacenter", "consul.domain"), find=naming),
    Check(reads=("consul.enabled", "consul.domain", "servers.domain"), find=domain_of_its_own),
    Check(reads=(), find=recursors),
    Check(reads=("consul.resolver", "consul.ports.dns"), find=resolver),
    Check(reads=("consul.enabled", *MEMBERS), find=health_answers),
)
