"""Renders the full output of `galera-swarm status`, for a pipe and for `--all`.

`report.now` holds what the servers answered. Each of the `VIEWS` renders one service's table.
"""

from collections.abc import Iterator, Mapping, Sequence

from galera_swarm.cli.client.outputs import Database, Outputs, member_port
from galera_swarm.cli.status import checks, consistency
from galera_swarm.cli.status.certificates import (
    certificate_table,
    certificate_trouble,
    certificates,
    succession,
)
from galera_swarm.cli.status.cluster import by_cluster, faults
from galera_swarm.cli.status.costs import cost_line
from galera_swarm.cli.status.faults import HEADLINES, stack_faults
from galera_swarm.cli.status.live import MemberNow, StackNow
from galera_swarm.cli.status.report import Report
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.cli.status.tables import table_warnings
from galera_swarm.workstation.terminal.device import Text
from galera_swarm.workstation.terminal.layout import Part, Table


def screen(report: Report) -> Iterator[Part]:
    """Yield the parts from top to bottom. Problems come last, where they stay visible."""
    stack, outputs, now = report.stack, report.outputs, report.now
    database = outputs.get("database", {})
    yield Text(f"stack {stack}: {_verdict(database, now, report.problems)}", style="bold")
    yield ""
    yield _servers(outputs, now)
    if now.costs:
        yield cost_line(now.costs)
    yield ""
    yield member_table(database, now.members)
    yield ""
    yield _database(database, now)
    if now.is_read_only:
        yield Text("The cluster is read-only: see docs/how-to/standby.md#read-only-clusters", style="yellow")
    yield f"SQL shell: galera-swarm sql --stack {stack}"
    for view, rows in zip(VIEWS, now.shown, strict=False):
        if rows:
            yield ""
            yield view.table(outputs, rows)
    issued = certificates(outputs, now.certificates)
    if issued:
        yield ""
        yield certificate_table(issued)
    others = _other_services(database, now)
    if others is not None:
        yield ""
        yield others
    yield from paragraphs(report, stack_faults(now))


def paragraphs(report: Report, found: Mapping[str, list[str]]) -> Iterator[Text]:
    """Yield the text below the tables. A red paragraph is a problem, and a yellow one a warning.

    found: the sentences about addresses, services, accounts, servers and clocks, by kind.
    """
    stack, outputs, now = report.stack, report.outputs, report.now
    for sentence in now.upkeep:
        yield Text(f"\n{sentence}")
    yield from consistency.paragraphs(now.findings, stack)
    if now.checked:
        yield from checks.paragraphs(now.checked)
    if now.schema_change:
        yield Text(f"\n{now.schema_change}", style="red")
    yield from _trouble(now, found)
    yield from succession(outputs)
    yield from certificate_trouble(certificates(outputs, now.certificates))


def _verdict(database: Database, now: StackNow, problems: list[str]) -> str:
    synced = sum(member.state == "Synced" for member in now.members)
    blocked = "a schema change blocks writes" if now.schema_change else checks.problem(now.checked)
    further = [blocked, checks.shortage(now.checked)]
    if synced == len(now.members):  # otherwise these are mostly consequences
        further += [checks.lapse(now.checked), *(HEADLINES[name] for name in stack_faults(now))]
    wrong = ", ".join(
        filter(None, [*faults(database, now.members), *consistency.problems(now.findings), *further])
    )
    if problems and not wrong and synced == len(now.members):
        wrong = f"unhealthy: {', '.join(problems)}"
    members = f"{synced} of {len(now.members)} members Synced{f', but {wrong};' if wrong else ','}"
    return f"{members} {len(now.answering)} servers reachable"


def _servers(outputs: Outputs, now: StackNow) -> Table:
    costs = now.costs if now.costs and now.costs.prices else None
    columns = ("SERVER", "ID", "PUBLIC", "PRIVATE", "DATACENTER", "SSH", "SWARM NODE", "MANAGER")
    optional = ("PRIVATE", "SWARM NODE", "MANAGER", "PUBLIC", "ID", "DATACENTER", "PER MONTH")
    table = Table(*columns, *(["PER MONTH"] if costs else []), optional=optional)
    nodes = {node.get(key): node for key in ("Hostname", "ID") for node in now.nodes}
    # A server may have another host name than the stack gave it.
    ids = {host["hostname"]: host.get("nodeId") for host in outputs["access"]["hosts"]}
    for server in outputs.get("servers", ()):
        node = nodes.get(ids.get(server["hostname"]) or "") or nodes.get(server["hostname"], {})
        table.add_row(
            server["hostname"],
            str(int(server["id"])),
            server.get("publicIp") or "-",
            server["privateIp"],
            server["datacenter"],
            "ok" if server["hostname"] in now.answering else "unreachable",
            f"{node.get('Status', 'unknown')}, {node.get('Availability', '?')}",
            node.get("ManagerStatus") or "-",
            *([costs.monthly(server["hostname"])] if costs else []),
        )
    return table


def member_table(database: Database, members: Sequence[MemberNow]) -> Table:
    """Return one line for each member."""
    optional = ("SERVER", "ENDPOINT", "CLUSTER", "COMMITTED", "SIZE")
    table = Table("MEMBER", "SERVER", "STATE", "CLUSTER", "SIZE", "COMMITTED", "ENDPOINT", optional=optional)
    endpoints = {endpoint["member"]: endpoint for endpoint in database.get("endpoints", ())}
    for member in members:
        endpoint = endpoints.get(member.member)
        table.add_row(
            member.member,
            member.server,
            member.state,
            member.status or "-",
            member.size or "-",
            member.seqno or "-",
            f"{endpoint['host']}:{member_port(endpoint)}" if endpoint else "-",
        )
    return table


def _database(database: Database, now: StackNow) -> str:
    recorded = database.get("clusterUuid")
    agrees = list(by_cluster(now.members)) == [recorded]
    return (
        f"cluster {database.get('clusterName')} ({database.get('mode')}, {database.get('version')}), "
        f"{'' if agrees else 'recorded '}UUID {recorded}"
    )


def _other_services(database: Database, now: StackNow) -> Table | None:
    members = {endpoint["member"] for endpoint in database.get("endpoints", ())}
    rest = [service for service in now.services if service.get("Name") not in members]
    if not rest:
        return None
    table = Table("SERVICE", "RUNNING", "IMAGE", optional=["IMAGE"])
    for service in rest:
        table.add_row(str(service.get("Name")), str(service.get("Replicas")), str(service.get("Image")))
    return table


def _trouble(now: StackNow, found: Mapping[str, list[str]]) -> Iterator[Text]:
    for problem in (*map("\n".join, found.values()), *now.problems):
        yield Text(f"\n{problem}", style="red")
    clusters = by_cluster(now.members)
    if len(clusters) > 1:
        parts = [f"  {uuid}: {', '.join(names)}" for uuid, names in clusters.items()]
        yield Text("\n".join(["\nclusters by UUID:", *parts]), style="red")
    for member in now.members:
        if member.reason:
            yield Text(f"\n{member.member}: {member.reason.text} ({member.reason.code})", style="red")
        if member.incident and member.incident != member.reason:
            yield Text(f"\n{member.member}: {member.incident.text} ({member.incident.code})", style="yellow")
        if member.evidence:
            yield Text(_log_lines(member), style="yellow")
        for warning in table_warnings(member.tables):
            yield Text(f"\n{warning}", style="yellow")


def _log_lines(member: MemberNow) -> str:
    return "\n".join([f"\n{member.member} last logged:", *(f"  {line}" for line in member.evidence)])
