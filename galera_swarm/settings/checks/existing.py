"""Offline checks of `servers.existing`, the servers that the user lists instead of ordering them.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid.
`context.listed` is that list, and `context.records` is what the last deployment stored of each server.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from ipaddress import IPv4Address, ip_address
from pathlib import Path

from pydantic.alias_generators import to_camel

from galera_swarm.settings import existing
from galera_swarm.settings.checks import names
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.model.existing import ExistingServer
from galera_swarm.settings.problems import Problem, show
from galera_swarm.settings.ssh_alias import alias_advice

#: The keys of `servers` that are not about an order.
_STILL_USED = frozenset({"existing", "domain", "datacenter", "protect"})
_USER = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]*")
_DEVICE = re.compile(r"/dev/[A-Za-z0-9][A-Za-z0-9/_.:-]*")


def for_ordered_servers(*checks: Check) -> tuple[Check, ...]:
    """Wrap checks so that they are skipped in a stack of existing servers."""

    def unless_listed(check: Check) -> Check:
        return replace(check, find=lambda context: () if context.listed else check.find(context))

    return tuple(map(unless_listed, checks))


def entries(context: Context) -> Iterator[Problem]:
    """Check the syntax of each server's keys."""
    for index, server in enumerate(context.listed):
        given = server.model_dump(by_alias=True)
        for key, text in _faults(server, context.root):
            # A private key may have been pasted in the place of its file or of the host key.
            shown = None if "PRIVATE KEY" in given[key] else show(given[key])
            yield Problem(key=f"servers.existing[{index}].{key}", value=shown, text=text)


def _faults(server: ExistingServer, root: Path) -> Iterator[tuple[str, str]]:
    if server.name and (fault := names.label_fault(server.name)):
        yield "name", fault
    if server.host and not names.is_host(server.host):
        text = "must be an IP address or a DNS name; user and port have keys of their own"
        yield "host", _or_alias(text, server)
    if not _USER.fullmatch(server.user):
        yield "user", "must be a user name"
    if server.key_file is not None and not _is_file(root, server.key_file):
        yield "keyFile", "must name an SSH key file that exists; leave it out to use the SSH agent"
    jump = server.jump
    if server.jump_host is not None and not (
        jump and names.is_host(jump.host) and _USER.fullmatch(jump.user) and 0 < jump.port < 65536
    ):
        text = "must be one host as [user@]host[:port], such as ops@bastion.example.com"
        yield "jumpHost", _or_alias(text, server)
    if server.host_key is not None and server.pinned_host_key is None:
        yield "hostKey", "must be a public key as `ssh-keyscan` prints it, such as ssh-ed25519 AAAA…"
    if server.private_ip is not None and not _is_unicast(server.private_ip):
        yield "privateIp", "must be the IPv4 address at which the other servers reach it, such as 10.0.0.11"
    if server.data_disk is not None and not _DEVICE.fullmatch(server.data_disk):
        yield "dataDisk", "must be the path of a disk, such as /dev/sdb"


def _or_alias(text: str, server: ExistingServer) -> str:
    """Append advice for a name that is an SSH alias. An alias need not be a valid DNS name."""
    return "; ".join(filter(None, [text, alias_advice(server, is_unreachable=True)]))


def _is_file(root: Path, given: str) -> bool:
    try:
        return (root / Path(given).expanduser()).is_file()
    except OSError, RuntimeError, ValueError:
        return False


def _is_unicast(text: str) -> bool:
    address = ip_address(text) if names.is_address(text) else None
    return isinstance(address, IPv4Address) and not (
        address.is_loopback or address.is_multicast or address.is_unspecified
    )


def repeated(context: Context) -> Iterator[Problem]:
    """Reject duplicate names and addresses. The preflight detects one machine under two addresses."""
    first: dict[tuple[object, ...], int] = {}
    for index, server in enumerate(context.listed):
        for key, value, rest in (
            ("name", server.name, ()),
            ("host", server.host.lower(), (server.port, server.jump_host)),
            ("privateIp", server.private_ip, ()),
        ):
            other = first.setdefault((key, value, *rest), index)
            if value and other != index:
                text = f"is also that of servers.existing[{other}]; list each machine once"
                yield Problem(key=f"servers.existing[{index}].{key}", value=show(value), text=text)


def unused_keys(context: Context) -> Iterator[Problem]:
    """Refuse keys that would have no effect on existing servers."""
    config = context.config
    if not context.listed:
        return
    for field in sorted(context.given_server_keys - _STILL_USED):
        text = "applies to servers that are ordered, not to servers.existing; remove it"
        yield Problem(key=f"servers.{to_camel(field)}", text=text)
    if config.cloud.endpoint:
        yield Problem(key="cloud", text="is not used with servers.existing; remove it", is_warning=True)
    if config.host.ntp_servers:
        text = "is not applied to existing servers, which keep their own time service; remove it"
        yield Problem(key="host.ntpServers", text=text)
    if config.host.update_packages:
        text = "is not applied to existing servers; update them yourself and remove it"
        yield Problem(key="host.updatePackages", text=text)
    if config.host.data_disk.device != "auto":
        text = "is not applied to existing servers; name the disk of each in its dataDisk"
        yield Problem(key="host.dataDisk.device", text=text)
    if config.host.data_disk.filesystem == "none" and any(server.data_disk for server in context.listed):
        text = "contradicts dataDisk in servers.existing; remove one of the two"
        yield Problem(key="host.dataDisk.filesystem", value=show("none"), text=text)


def positions(context: Context) -> Iterator[Problem]:
    """Reject a removal that would move the data of services that are placed by their server's position."""
    if not context.listed or not all(server.name for server in context.listed):
        return
    config = context.config
    known, now = list(existing.recorded_numbers(context.records)), config.servers.names
    at = next((at for at, name in enumerate(known[: len(now)]) if name not in now), None)
    if at is None:
        return
    was = known[at]
    reach = {  # how many servers, counted from the first, each service uses
        "etcd": config.etcd.members if config.etcd.enabled else 0,
        "Consul": len(now) if config.consul.enabled else 0,
        "Aerospike": config.aerospike.replicas if config.aerospike.enabled else 0,
        "database.mode homogeneous": len(now) if config.database.mode == "homogeneous" else 0,
    }
    if moved := [service for service, servers in reach.items() if at < servers]:
        text = (
            f"lacks {was}, but with {' and '.join(moved)} servers leave from the end of their order"
            f" ({', '.join(known)}). To retire its machine, keep the name {was} and change its host"
        )
        yield Problem(key="servers.existing", text=text)


CHECKS = tuple(
    Check(reads=("servers.existing",), find=rule) for rule in (entries, repeated, unused_keys, positions)
)
