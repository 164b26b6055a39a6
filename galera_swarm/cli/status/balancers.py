"""The HAProxy part of `galera-swarm status`. `VIEW` shows where each load balancer sends writes and reads."""

import csv
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from galera_swarm.cli.client.outputs import Outputs, has_one_writer
from galera_swarm.cli.status.view import View
from galera_swarm.workstation.terminal.layout import Table
from providers.containers import NOT_RUNNING, require_container
from providers.ssh import Session

#: How long a load balancer may take to answer, in seconds.
PATIENCE_SECONDS = 8.0

#: Prints HAProxy's statistics, a separator, then each member's name and address from the container's DNS.
_ASK = r"""
{container}
docker exec -i "$c" bash -s <<'INSIDE'
exec 3<>/dev/tcp/127.0.0.1/9999 || exit 4
printf 'show stat\n' >&3
timeout 4 cat <&3
echo ---
for member in {members}; do
    getent ahostsv4 "$member" | awk -v member="$member" '$2 == "STREAM" {{ print member, $1 }}'
done
INSIDE
"""


@dataclass(frozen=True, kw_only=True)
class BalancerNow:
    """A load balancer's status. Members are named if its DNS knows them, otherwise given by address.

    virtual_ip: whether its server holds that address; None without one, or without an answer.
    """

    server: str
    state: str
    writer: str = "-"
    readers: str = "-"
    connections: str = "-"
    virtual_ip: bool | None = None


def balancer_services(outputs: Outputs) -> dict[str, str]:
    """Return the service of each server's load balancer; empty while they are off."""
    endpoints = outputs.get("loadBalancer", {}).get("writer", ())
    numbers = {host["hostname"]: host.get("number") for host in outputs.get("access", {}).get("hosts", ())}
    servers = enumerate((endpoint["server"] for endpoint in endpoints), 1)
    return {server: f"load-balancer-{int(numbers.get(server) or at)}" for at, server in servers}


def ask_balancer(session: Session, hostname: str, service: str, outputs: Outputs) -> BalancerNow:
    """Query one load balancer inside its container."""
    members = " ".join(
        shlex.quote(endpoint["member"]) for endpoint in outputs.get("database", {}).get("endpoints", ())
    )
    answer = session.run(
        _ASK.format(container=require_container(service), members=members),
        timeout_seconds=2 * PATIENCE_SECONDS,
    )
    if answer.exit_status == NOT_RUNNING:
        return BalancerNow(server=hostname, state="not running")
    if answer.exit_status != 0:
        return BalancerNow(server=hostname, state="does not answer")
    now = read_statistics(hostname, answer.stdout)
    falls_back = now.readers == "none" and has_one_writer(outputs)
    return replace(now, readers=now.writer) if falls_back else now


def _ask_server(session: Session, hostname: str, service: str, outputs: Outputs) -> BalancerNow:
    now = ask_balancer(session, hostname, service, outputs)
    if not (address := outputs["loadBalancer"].get("virtualIp")):
        return now
    held = session.run(f"ip -o addr show to {shlex.quote(address)}", timeout_seconds=2 * PATIENCE_SECONDS)
    return replace(now, virtual_ip=bool(held.stdout.strip()))


def virtual_ip_faults(balancers: Sequence[BalancerNow]) -> list[str]:
    """Return a fault unless exactly one server holds the virtual IP, or the stack has none."""
    holders = [balancer.server for balancer in balancers if balancer.virtual_ip]
    if len(holders) == 1 or all(balancer.virtual_ip is None for balancer in balancers):
        return []
    return [f"the virtual IP is on {' and '.join(holders) or 'no server'}; run `galera-swarm doctor`"]


def read_statistics(hostname: str, text: str) -> BalancerNow:
    """Parse HAProxy's `show stat`, and the members' addresses after a line of dashes."""
    table, _, addresses = text.partition("---\n")
    names = {address: name for name, address in (line.split() for line in addresses.splitlines() if line)}
    rows = list(csv.DictReader(table.removeprefix("# ").splitlines()))
    up = {proxy: [_name(row, names) for row in _serving(rows, proxy)] for proxy in ("writer", "reader")}
    sessions = sum(
        int(row["scur"] or 0) for row in rows if row["svname"] == "FRONTEND" and row["pxname"] in up
    )
    return BalancerNow(
        server=hostname,
        state="up",
        writer=", ".join(up["writer"]) or "none",
        readers=", ".join(sorted(up["reader"])) or "none",
        connections=str(sessions),
    )


def _serving(rows: list[dict[str, str]], proxy: str) -> list[dict[str, str]]:
    """Return the servers to which a proxy sends clients.

    Backup servers, the readers in other datacenters, get clients only while no other server is up.
    """
    servers = [row for row in rows if row["pxname"] == proxy and row["svname"] not in ("FRONTEND", "BACKEND")]
    up = [row for row in servers if row["status"].startswith("UP")]
    return [row for row in up if row.get("bck") != "1"] or up


def _name(row: Mapping[str, str], names: Mapping[str, str]) -> str:
    address = row.get("addr", "").rpartition(":")[0]
    return names.get(address, address or row["svname"])


def balancer_table(outputs: Outputs, balancers: Sequence[BalancerNow]) -> Table:
    """Return one line for each server: where its ports lead."""
    table = Table(
        "LOAD BALANCER",
        "STATE",
        "WRITES GO TO",
        "READS GO TO",
        "CLIENTS",
        "WRITER",
        "READER",
        "STATS",
        optional=("WRITER", "READER", "READS GO TO", "CLIENTS", "STATS"),
    )
    section = outputs["loadBalancer"]
    ports = {
        proxy: {
            endpoint["server"]: f"{endpoint['host']}:{int(endpoint['port'])}" for endpoint in section[proxy]
        }
        for proxy in ("writer", "reader", "stats")
    }
    for now in balancers:
        where = [ports[proxy].get(now.server, "-") for proxy in ("writer", "reader", "stats")]
        table.add_row(now.server, now.state, now.writer, now.readers, now.connections, *where)
    if address := section.get("virtualIp"):
        holder = next((balancer.server for balancer in balancers if balancer.virtual_ip), "-")
        table.caption = "".join(virtual_ip_faults(balancers)) or f"virtual IP {address} is on {holder}"
    return table


def _listed(members: str) -> list[str]:
    return [] if members in ("-", "none") else members.split(", ")


def _brief(outputs: Outputs, balancers: Sequence[BalancerNow]) -> str:
    up = [balancer for balancer in balancers if balancer.state == "up"]
    writers = " and ".join(dict.fromkeys(balancer.writer for balancer in up)) or "none"
    line = f"{len(up)} of {len(balancer_services(outputs))} up, writes go to {writers}"
    return "; ".join([line, *virtual_ip_faults(balancers)])


def _warnings(balancers: Sequence[BalancerNow]) -> list[str]:
    down = [
        f"the one on {balancer.server} is not up: {balancer.state}"
        for balancer in balancers
        if balancer.state != "up"
    ]
    writers = {balancer.writer for balancer in balancers if balancer.state == "up"}
    return down + ["they do not all send writes to one member"] * (len(writers) > 1 or "none" in writers)


VIEW = View(
    name="loadBalancer",
    title="load balancers",
    brief=_brief,
    warnings=_warnings,
    needs_database=True,
    places=balancer_services,
    ask=_ask_server,
    silent=lambda server, _: BalancerNow(server=server, state="unreachable"),
    table=balancer_table,
    fails=lambda rows: bool(virtual_ip_faults(rows)),
    as_json=lambda rows: [
        {
            "server": row.server,
            "state": row.state,
            "writer": next(iter(_listed(row.writer)), None),
            "readers": _listed(row.readers),
            **({} if row.virtual_ip is None else {"virtualIp": row.virtual_ip}),
        }
        for row in rows
    ],
)
