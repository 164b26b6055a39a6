"""Checks of section `host`, which says how each server is prepared. The "engine" is the Docker daemon.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid.
"""

import re
from collections.abc import Iterator
from urllib.parse import urlsplit

from galera_swarm.settings.checks import names
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.existing import for_ordered_servers
from galera_swarm.settings.model.host import has_btrfs
from galera_swarm.settings.ports import ports_of
from galera_swarm.settings.problems import Problem, join, show

_DEVICE = re.compile(r"/dev/[A-Za-z0-9][A-Za-z0-9/_.-]*")
_REGISTRY = re.compile(r"(localhost|[a-z0-9-]+(\.[a-z0-9-]+)+)(:\d+)?|[a-z0-9-]+:\d+")
_SIZE = re.compile(r"[1-9]\d*[kmg]")
_LABEL_KEY = re.compile(r"[A-Za-z0-9]([A-Za-z0-9_./-]*[A-Za-z0-9])?")

#: Engine labels that host preparation sets itself.
OWN_LABELS = frozenset({"dc", "instance_type"})


def data_disk(context: Context) -> Iterator[Problem]:
    """Require `auto` or a device path."""
    disk = context.config.host.data_disk
    if disk.device != "auto" and not _DEVICE.fullmatch(disk.device):
        text = "must be auto or the path of a device, such as /dev/xvdc"
        yield Problem(key="host.dataDisk.device", value=show(disk.device), text=text)


def btrfs(context: Context) -> Iterator[Problem]:
    """Reject btrfs on a system without it, but only warn if a script of the user's may install a kernel."""
    filesystem = context.config.host.data_disk.filesystem
    lacking = [server for server in context.config.servers.expanded if not has_btrfs(server.os)]
    if filesystem not in ("btrfs", "lvm-btrfs") or not lacking:
        return
    unscripted = [server for server in lacking if not (server.user_data or server.post_install_uri)]
    server = (unscripted or lacking)[0]
    text = (
        f"needs btrfs, which {server.os} ({server.name}) does not support; choose ext4 or xfs, or leave the"
        " key out, which also keeps an existing disk as it is"
    )
    yield Problem(
        key="host.dataDisk.filesystem",
        value=show(filesystem),
        text=text,
        is_warning=not unscripted,
    )


def second_disk(context: Context) -> Iterator[Problem]:
    """Require that servers are ordered with a second disk, unless Docker's data stays on the system disk."""
    servers = context.config.servers
    if context.config.host.data_disk.filesystem == "none":
        return
    reported: set[str] = set()
    for server in servers.expanded:
        override = servers.overrides.get(server.name)
        section = ("servers", "overrides", server.name) if override and override.disks else ("servers",)
        key = join((*section, "disks"))
        if len(server.disks_gb) < 2 and key not in reported:
            reported.add(key)
            text = (
                f"leaves {server.name} no disk for Docker's data; add one, such as [25, 25], "
                "or set host.dataDisk.filesystem to none"
            )
            yield Problem(key=key, value=show(server.disks_gb), text=text)


def addresses(context: Context) -> Iterator[Problem]:
    """Check the syntax of DNS servers, search domains and NTP servers."""
    host = context.config.host
    for index, server in enumerate(host.dns):
        if not names.is_address(server):
            yield Problem(key=f"host.dns[{index}]", value=show(server), text="must be an IP address")
    for index, domain in enumerate(host.search_domains):
        if not names.is_search_domain(domain):
            text = "must be a domain, or a single dot for none"
            yield Problem(key=f"host.searchDomains[{index}]", value=show(domain), text=text)
        elif domain == "." and len(host.search_domains) > 1:
            text = "means no search domain, so it must be the only entry"
            yield Problem(key=f"host.searchDomains[{index}]", value=show(domain), text=text)
    for index, server in enumerate(host.ntp_servers):
        if not names.is_host(server):
            text = "must be a host name or an IP address"
            yield Problem(key=f"host.ntpServers[{index}]", value=show(server), text=text)


def registry_mirrors(context: Context) -> Iterator[Problem]:
    """Require mirror URLs with only scheme, host and port, as Docker does."""
    for index, mirror in enumerate(context.config.host.registry_mirrors):
        if not _is_mirror(mirror):
            text = "must be a URL of scheme, host and port only, such as https://mirror.example.com"
            yield Problem(key=f"host.registryMirrors[{index}]", value=show(mirror), text=text)


def _is_mirror(mirror: str) -> bool:
    try:
        url = urlsplit(mirror)
        _ = url.port
    except ValueError:
        return False
    plain = not (url.username or url.password or url.query or url.fragment) and url.path in ("", "/")
    return (
        url.scheme in ("http", "https") and bool(url.hostname) and plain and names.is_host(url.hostname or "")
    )


def registry_auth(context: Context) -> Iterator[Problem]:
    """Allow one account per registry, whose name is written as in an image reference."""
    seen = set()
    for index, account in enumerate(context.config.host.registry_auth):
        key, registry = f"host.registryAuth[{index}]", account.registry
        if not _REGISTRY.fullmatch(registry) or registry.endswith(".docker.io"):
            text = "must be the host at the start of an image name, such as ghcr.io or docker.io"
            yield Problem(key=f"{key}.registry", text=text)
        elif registry in seen:
            yield Problem(key=f"{key}.registry", value=show(registry), text="is listed twice")
        seen.add(registry)
        if ":" in account.username:
            yield Problem(key=f"{key}.username", text="must not contain a colon")


def log_size(context: Context) -> Iterator[Problem]:
    """Require a size in Docker's syntax."""
    size = context.config.host.log_max_size
    if not _SIZE.fullmatch(size):
        text = "must be a number and k, m or g, such as 10m"
        yield Problem(key="host.logMaxSize", value=show(size), text=text)


def labels(context: Context) -> Iterator[Problem]:
    """Require valid engine labels that galera-swarm does not set itself."""
    for name, value in context.config.host.labels.items():
        key = join(("host", "labels", name))
        if name in OWN_LABELS:
            yield Problem(key=key, text="is set by galera-swarm itself")
        elif not _LABEL_KEY.fullmatch(name):
            text = "is not a valid label: use letters and digits, with _ . / - inside"
            yield Problem(key=key, text=text)
        elif not value.isprintable():
            yield Problem(key=key, text="must be one line of text")


def firewall(context: Context) -> Iterator[Problem]:
    """Warn that the database is open to the public network without the firewall."""
    config = context.config
    if not config.host.firewall and not config.servers.private_only:
        text = (
            "leaves every port of the servers open on the public network, including the database's"
            f" {config.database.port}; keep it on, or use a cloud firewall"
        )
        yield Problem(key="host.firewall", value="false", text=text, is_warning=True)


def trusted_subnets(context: Context) -> Iterator[Problem]:
    """Require CIDR networks, and the firewall that enforces them."""
    host = context.config.host
    for index, subnet in enumerate(host.trusted_subnets):
        if names.ipv4_network(subnet) is None:
            text = "must be an IPv4 network in CIDR form without host bits, such as 10.141.0.0/26"
            yield Problem(key=f"host.trustedSubnets[{index}]", value=show(subnet), text=text)
    if host.trusted_subnets and not host.firewall:
        text = "needs host.firewall: without it nothing is filtered"
        yield Problem(key="host.trustedSubnets", value=show(host.trusted_subnets), text=text)


def public_ports(context: Context) -> Iterator[Problem]:
    """Keep SSH open and the swarm closed, and warn of a port of the stack that is opened to everybody."""
    config = context.config
    if not (entries := config.host.public_ports):
        return
    opened = [port for name in config.servers.names for port in ports_of(config, name)]
    own = {port.number: port for port in opened if port.protocol == "tcp"}
    ssh = {22, *(server.port for server in context.listed)}
    for index, entry in enumerate(entries):
        key, value = f"host.publicPorts[{index}].port", show(entry.port)
        if entry.port and entry.port in [entry.port for entry in entries[:index]]:
            yield Problem(key=key, value=value, text="is named twice; put its sources into one list")
        elif entry.port in ssh:
            yield Problem(key=key, value=value, text="is SSH's, which always stays open; remove the entry")
        elif entry.port in own and not own[entry.port].for_clients:
            yield Problem(key=key, value=value, text="is only for the swarm's servers; remove the entry")
        elif entry.port in map(config.own_port, config.writer_ports):
            text = f"is a member's own port, which is never public; open {config.database.port} instead"
            yield Problem(key=key, value=value, text=text)
        elif config.servers.private_only:
            text = "has no effect: the servers have no public interface (servers.privateOnly)"
            yield Problem(key=key, value=value, text=text, is_warning=True)
        elif entry.port in own and not entry.sources:
            text = (
                "opens a service of the stack to the whole internet; list your clients' networks in sources"
            )
            yield Problem(key=key, value=value, text=text, is_warning=True)


def public_sources(context: Context) -> Iterator[Problem]:
    """Require CIDR networks, and something that enforces them."""
    config = context.config
    for index, entry in enumerate(config.host.public_ports):
        key = f"host.publicPorts[{index}].sources"
        for number, source in enumerate(entry.sources):
            network = names.ipv4_network(source)
            if network is None or str(network) != source:  # nft takes no netmask
                text = "must be an IPv4 network in CIDR form without host bits, such as 198.51.100.7/32"
                yield Problem(key=f"{key}[{number}]", value=show(source), text=text)
        if entry.sources and not (config.host.firewall or config.servers.security_group):
            text = "needs host.firewall or servers.securityGroup: without them nothing is filtered"
            yield Problem(key=key, value=show(entry.sources), text=text)


CHECKS = (
    Check(reads=("host.dataDisk.device",), find=data_disk),
    Check(reads=("host.dataDisk.filesystem", "servers.os"), find=btrfs),
    *for_ordered_servers(Check(reads=("host.dataDisk.filesystem", "servers.disks"), find=second_disk)),
    Check(reads=(), find=addresses),
    Check(reads=(), find=registry_mirrors),
    Check(reads=("host.registryAuth",), find=registry_auth),
    Check(reads=("host.logMaxSize",), find=log_size),
    Check(reads=(), find=labels),
    Check(reads=("host.firewall", "servers.privateOnly"), find=firewall),
    Check(reads=("host.firewall",), find=trusted_subnets),
    Check(reads=("host.publicPorts", "servers", "database.groups"), find=public_ports),
    Check(reads=("host.firewall", "servers.securityGroup"), find=public_sources),
)
