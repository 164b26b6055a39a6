"""Checks of section `loadBalancer`."""

import re
from collections.abc import Iterator
from ipaddress import IPv4Address, IPv4Network

from galera_swarm.settings.checks import names
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.model import StackConfig
from galera_swarm.settings.problems import Problem, show
from galera_swarm.settings.release_series import has_header_overflow

#: The oldest HAProxy that supports all directives of our configuration.
OLDEST_HAPROXY = (2, 6)

_IMAGE = re.compile(r"(?:[^\s@]*/)?haproxy:(?P<tag>[\w.-]+)(?:@\S+)?")
_VERSION = re.compile(r"(\d+)\.(\d+)")


def image(context: Context) -> Iterator[Problem]:
    """Reject an image whose tag names a version that is too old, or a variant without bash."""
    balancer = context.config.load_balancer
    match = _IMAGE.fullmatch(balancer.image)
    if not balancer.enabled or not match:
        return
    version = _VERSION.match(match["tag"])
    if version and (int(version[1]), int(version[2])) < OLDEST_HAPROXY:
        oldest = ".".join(map(str, OLDEST_HAPROXY))
        yield Problem(
            key="loadBalancer.image", value=show(balancer.image), text=f"must be HAProxy {oldest} or newer"
        )
    elif any(part.startswith("alpine") for part in match["tag"].split("-")):
        text = "has no bash, which the load balancer's scripts need; name a variant on Debian: haproxy:3.2"
        yield Problem(key="loadBalancer.image", value=show(balancer.image), text=text)


def public(context: Context) -> Iterator[Problem]:
    """Warn of ports that are open to the internet."""
    balancer = context.config.load_balancer
    for index, port_name in enumerate(balancer.public if balancer.enabled else ()):
        key = f"loadBalancer.public[{index}]"
        if port_name in balancer.public[:index]:
            yield Problem(key=key, value=show(port_name), text="is named twice")
        elif context.config.servers.private_only:
            text = "has no effect: the servers have no public interface (servers.privateOnly)"
            yield Problem(key=key, value=show(port_name), text=text, is_warning=True)
        elif not context.config.host.has_sources(balancer.ports[port_name]):
            risk = "accepts writes and every account, even root"
            if port_name == "stats":
                risk = "lets anyone try its password"
            if port_name == "reader" and context.config.is_single_writer:
                risk = "accepts every account, even root, and writes while it falls back to the writer"
            text = (
                f"opens that port to the whole internet, and it {risk}; list your clients' networks in"
                " host.publicPorts"
            )
            yield Problem(key=key, value=show(port_name), text=text, is_warning=True)


def password(context: Context) -> Iterator[Problem]:
    """Require a password that needs no quoting in HAProxy's configuration."""
    given = context.config.load_balancer.stats_password
    if given is not None and not re.fullmatch(r"[A-Za-z0-9._~!@%^*+=:,/-]{8,}", given.get_secret_value()):
        text = "must be 8 or more letters, digits and . _ ~ ! @ % ^ * + = : , / - (the value is not shown)"
        yield Problem(key="loadBalancer.statsPassword", text=text)


def client_address(context: Context) -> Iterator[Problem]:
    """Require members that accept the PROXY header, and warn of users whose host would no longer match."""
    config, key = context.config, "loadBalancer.clientAddress"
    if not config.load_balancer.client_address:
        return
    if not config.load_balancer.enabled:
        yield Problem(key=key, text="has no effect without loadBalancer.enabled", is_warning=True)
    elif config.database.flavor != "mariadb":
        yield Problem(key=key, text="needs database.flavor mariadb")
    elif overlay := names.ipv4_network(config.network.subnet):
        if has_header_overflow(config.database.effective_image):
            text = "lets clients reach a header parser with a known overflow (MDEV-39564); upgrade MariaDB"
            yield Problem(key=key, text=text, is_warning=True)
        users = config.database.users
        for index, user in enumerate(users):
            if all(_is_within(other.host, overlay) for other in users if other.name == user.name):
                text = (
                    f"matches only containers on the overlay network: with {key}, other clients of the load"
                    f" balancers cannot log in as {user.name}; add an entry with their addresses"
                )
                here = f"database.users[{index}].host"
                yield Problem(key=here, value=show(user.host), text=text, is_warning=True)


def _is_within(host: str, network: IPv4Network) -> bool:
    """Return whether an account's host (an address, address/netmask, or octets and %) lies in the network."""
    octets = [part for part in host.split(".") if part != "%"]
    if host.endswith(".%"):
        host = f"{'.'.join([*octets, '0', '0', '0'][:4])}/{8 * len(octets)}"
    try:
        return IPv4Network(host).subnet_of(network)
    except ValueError:
        return False


def virtual_ip(context: Context) -> Iterator[Problem]:
    """Require an unused private address, and servers that can share a VLAN."""
    balancer = context.config.load_balancer
    if balancer.virtual_ip is None:
        return
    key, value = "loadBalancer.virtualIp", show(balancer.virtual_ip)
    if not balancer.enabled:
        yield Problem(
            key=key, value=value, text="has no effect without loadBalancer.enabled", is_warning=True
        )
    elif text := _unusable(balancer.virtual_ip, context.config):
        yield Problem(key=key, value=value, text=text)


def _unusable(given: str, config: StackConfig) -> str | None:
    try:
        address = IPv4Address(given)
    except ValueError:
        return "must be one IPv4 address without a prefix length, such as 10.0.0.100"
    is_special = address.is_loopback or address.is_link_local or address.is_multicast or address.is_reserved
    if address.is_global or address.is_unspecified or is_special:
        return "must be an address of the servers' private network"
    for key, cidr in (
        ("network.subnet", config.network.subnet),
        ("swarm.addressPool", config.swarm.address_pool),
    ):
        if (network := names.ipv4_network(cidr)) and address in network:
            return f"is in {key} ({cidr}), which is for containers; use the servers' private network"
    for entry in config.servers.existing or ():
        if given in (entry.host, entry.private_ip):
            return f"is the address of {entry.name}; choose an unused one"
    if not config.servers.existing and len({server.datacenter for server in config.servers.expanded}) > 1:
        return "cannot move between datacenters; give clients every server instead (`galera-swarm connect`)"
    return None


CHECKS = (
    Check(reads=("loadBalancer.enabled", "loadBalancer.image"), find=image),
    Check(reads=("loadBalancer.enabled", "loadBalancer.public"), find=public),
    Check(reads=(), find=password),
    Check(reads=("loadBalancer.enabled", "database.flavor", "network.subnet"), find=client_address),
    Check(reads=("loadBalancer.enabled", "loadBalancer.virtualIp", "servers"), find=virtual_ip),
)
