"""The etcd part of `galera-swarm status`. `VIEW` says how to query each member and show the answers."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from urllib.parse import urlsplit

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.status.view import TlsEndpoint, View
from galera_swarm.workstation.terminal.layout import Table
from providers.etcd.control import etcdctl, member_status
from providers.etcd.errors import EtcdError
from providers.ssh import Session


@dataclass(frozen=True, kw_only=True)
class EtcdNow:
    """A member's own status; `health` is whether it reaches a majority and has no alarm."""

    member: str
    server: str
    state: str
    health: str = "-"
    version: str = "-"
    size: str = "-"
    alarms: str = "-"


def etcd_services(outputs: Outputs) -> dict[str, str]:
    """Return the service of each server's etcd member; empty while etcd is off."""
    return {member["server"]: member["name"] for member in outputs.get("etcd", {}).get("members", ())}


def ask_etcd(session: Session, hostname: str, service: str) -> EtcdNow:
    """Query one member inside its container."""
    try:
        status = member_status(session, service)
    except EtcdError as fault:
        return EtcdNow(member=service, server=hostname, state=str(fault))
    if status is None:
        return EtcdNow(member=service, server=hostname, state="does not answer")
    role = "leader" if status.leader == status.member_id else "follower"
    return EtcdNow(
        member=service,
        server=hostname,
        state="learner" if status.is_learner else role if status.leader else "no leader",
        health="healthy" if etcdctl(session, service, "endpoint", "health").ok else "unhealthy",
        version=status.version,
        size=f"{status.db_bytes / 1024 / 1024:.1f} MiB",
        alarms="; ".join(status.errors) or "-",
    )


def etcd_tls_endpoints(outputs: Outputs) -> Iterator[tuple[str, TlsEndpoint]]:
    """Yield the peer endpoints: a member without a majority serves no client, but still answers its peers."""
    etcd = outputs.get("etcd", {})
    for member, endpoint in zip(etcd.get("members", ()), etcd.get("endpoints", ()), strict=False):
        url = urlsplit(str(member.get("peerUrl") or endpoint))
        yield member["server"], ("etcd", url.hostname or "", url.port or 0)


def etcd_table(outputs: Outputs, members: Sequence[EtcdNow]) -> Table:
    """Return one line for each member."""
    titles = ("ETCD", "SERVER", "STATE", "HEALTH", "VERSION", "DATA", "ALARMS", "ENDPOINT")
    table = Table(*titles, wrapped="STATE", optional=("SERVER", "ENDPOINT", "DATA", "VERSION"))
    etcd = outputs.get("etcd", {})
    names = [member["name"] for member in etcd.get("members", ())]
    endpoints = dict(zip(names, etcd.get("endpoints", ()), strict=False))
    for member in members:
        table.add_row(
            member.member,
            member.server,
            member.state,
            member.health,
            member.version,
            member.size,
            member.alarms,
            endpoints.get(member.member, "-"),
        )
    return table


def _brief(outputs: Outputs, members: Sequence[EtcdNow]) -> str:
    unhealthy = [member for member in members if member.health != "healthy"]
    states = [
        f"{member.member}: {member.state if member.alarms == '-' else member.alarms}" for member in unhealthy
    ]
    return "; ".join(
        [f"{len(members) - len(unhealthy)} of {len(etcd_services(outputs))} members healthy", *states]
    )


VIEW = View(
    name="etcd",
    title="etcd",
    brief=_brief,
    places=etcd_services,
    ask=lambda session, server, service, _: ask_etcd(session, server, service),
    silent=lambda server, service: EtcdNow(member=service, server=server, state="unreachable"),
    table=etcd_table,
    fails=lambda members: any(member.health != "healthy" for member in members),
    tls_endpoints=etcd_tls_endpoints,
)
