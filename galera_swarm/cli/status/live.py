"""Collects the raw data of `galera-swarm status` from all servers of a stack, over SSH and in parallel.

Classes named `…Now` hold what was observed. Each of the `VIEWS` queries one service, such as etcd.
"""

import json
import re
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from typing import Any

from galera_swarm.cli.client.accounts import Inventory, has_inventory, take_inventory
from galera_swarm.cli.client.consistency import Findings
from galera_swarm.cli.client.declared import Declared
from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.members import Answer, members_of, query
from galera_swarm.cli.client.outputs import BackupAgent, Outputs
from galera_swarm.cli.client.server_clocks import Clock
from galera_swarm.cli.client.server_faults import Diagnosis
from galera_swarm.cli.client.server_host_checks import exhausted
from galera_swarm.cli.client.server_survey import Survey, backup_directory, survey_host
from galera_swarm.cli.status import checks
from galera_swarm.cli.status.addresses import Probe, planned_probes, run_probes
from galera_swarm.cli.status.certificates import ShownNow, ask_certificates, tls_endpoints
from galera_swarm.cli.status.costs import CostsNow
from galera_swarm.cli.status.schema_change import SchemaChange
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.cli.status.tables import TablesNow, tables_now
from galera_swarm.cli.status.view import View
from galera_swarm.services.checks.checks_agent.report import Report as ChecksReport
from providers.galera.evidence import last_words
from providers.galera.reports import DISK_FULL, Report
from providers.replication import agent_name
from providers.ssh import CommandTimedOutError, Session, SshError, connect
from providers.swarm.node_certificates import are_short_lived

#: How long one server may take before it counts as unreachable, in seconds.
PATIENCE_SECONDS = 8.0
_EVIDENCE_LINES = 12
_TIMED_OUT = 124
NO_LEADER = "The swarm does not have a leader, so it restarts no container: see docs/runbooks/servers.md"


@dataclass(frozen=True, kw_only=True)
class MemberNow:
    """A member's status. uuid: its current cluster UUID. evidence: its last log lines unless Synced.
    reason: why it is not Synced. incident: its last stall or memory shortage, maybe over.
    worked: the ID of its start, and when a crash recovery, rollback, SST or shutdown last made progress.
    status, size: of its component, such as "Primary" and "3". inventory: its accounts.
    """

    member: str
    server: str
    state: str = "unreachable"
    status: str = ""
    size: str = ""
    uuid: str = ""
    seqno: str = ""
    version: str = ""
    worked: tuple[str, str] = ("", "")
    evidence: tuple[str, ...] = ()
    tables: tuple[TablesNow, ...] = ()
    reason: Report | None = None
    incident: Report | None = None
    findings: Findings = field(default_factory=Findings)
    schema_change: SchemaChange | None = None
    is_read_only: bool = False
    inventory: Inventory | None = None


@dataclass(frozen=True, kw_only=True)
class StackNow:
    """Servers that answered SSH, the swarm's own lists of nodes and services, and each member.

    shown: the rows of each of the VIEWS. upkeep: maintenance advice for the stack's owner.
    checked: the report of `cluster-checks`, if the stack has that service.
    silent: why each server gave no answer, or an incomplete one.
    probes: test connections to the addresses. declared: the services and users in Pulumi's state.
    diagnosis: the faults of the servers that answered; with the swarm's tasks only if something is amiss.
    """

    answering: frozenset[str]
    nodes: tuple[dict[str, Any], ...]
    services: tuple[dict[str, Any], ...]
    members: tuple[MemberNow, ...]
    problems: tuple[str, ...] = field(default=())
    shown: tuple[tuple[Any, ...], ...] = ()
    certificates: tuple[ShownNow, ...] = ()
    costs: CostsNow | None = None
    upkeep: tuple[str, ...] = ()
    clocks: tuple[Clock, ...] = ()
    has_short_node_certificates: bool = False
    lacks_leader: bool = False
    checked: ChecksReport | None = None
    probes: tuple[Probe, ...] = ()
    declared: Declared = field(default_factory=Declared)
    diagnosis: Diagnosis | None = None
    silent: Mapping[str, str] = field(default_factory=dict)

    @property
    def serving(self) -> list[MemberNow]:
        """Return the members that accept queries."""
        return [m for m in self.members if m.status == "Primary" and m.state in ("Synced", "Donor/Desynced")]

    @property
    def findings(self) -> dict[str, Findings]:
        """Return what each member, and `cluster-checks`, reports about differences and lost votes."""
        found = {member.member: member.findings for member in self.members}
        return {**found, "": checks.findings(self.checked)} if self.checked else found

    @property
    def is_read_only(self) -> bool:
        """Return whether the cluster replicates from another server, or has handed over to its standby."""
        return any(member.is_read_only for member in self.members if member.state == "Synced")

    @property
    def schema_change(self) -> SchemaChange | None:
        """Return the DDL statement that blocks writes, as the member sees it that has run it for longest."""
        running = [
            member.schema_change
            for member in self.members
            if member.schema_change and member.state != "stalled"
        ]
        return max(running, key=lambda work: work.seconds, default=None)


@dataclass(frozen=True, kw_only=True)
class _Answer:
    hostname: str
    problem: str = ""
    is_reachable: bool = True
    nodes: tuple[dict[str, Any], ...] = ()
    services: tuple[dict[str, Any], ...] = ()
    members: tuple[MemberNow, ...] = ()
    rows: Mapping[View, Any] = field(default_factory=dict)
    certificates: tuple[ShownNow, ...] = ()
    survey: Survey | None = None
    is_swarm_silent: bool = False
    checked: ChecksReport | None = None
    probes: tuple[Probe, ...] = ()


def ask_stack(outputs: Outputs, declared: Declared | None = None) -> StackNow:
    """Query every server of the stack. An unreachable server is a line in `problems`, not an error.

    Addresses and accounts are checked only with `declared`.
    """
    now = _ask_servers(outputs, declared)
    names = {agent_name(endpoint["member"]) for endpoint in outputs.get("database", {}).get("endpoints", ())}
    if "replication" not in outputs and any(service.get("Name") in names for service in now.services):
        # An `up` that refused the source has left its agents running, and has exported no output of them.
        agents = [
            BackupAgent(member=member.name, server=member.server, service=agent_name(member.name))
            for member in members_of(outputs)
        ]
        return _ask_servers({**outputs, "replication": {"agents": agents}}, declared)
    return now


def _ask_servers(outputs: Outputs, declared: Declared | None) -> StackNow:
    servers = hosts(outputs).values()
    with ThreadPoolExecutor(max_workers=len(servers) or 1) as pool:
        answers = list(pool.map(lambda host: _ask(host, outputs, declared), servers))
    lacks_leader = any(a.is_swarm_silent for a in answers) and not any(a.nodes for a in answers)
    # A server that has formed a swarm of its own lists fewer managers.
    listing = sorted(answers, key=lambda a: -sum(bool(node.get("ManagerStatus")) for node in a.nodes))
    diagnosis = Diagnosis(outputs, {a.hostname: a.survey for a in answers if a.survey})
    return StackNow(
        diagnosis=diagnosis,
        lacks_leader=lacks_leader,
        silent={a.hostname: a.problem for a in answers if a.problem},
        declared=declared or Declared(),
        probes=tuple(probe for a in answers for probe in a.probes),
        checked=checks.newest([a.checked for a in answers]) if "checks" in outputs else None,
        answering=frozenset(a.hostname for a in answers if a.is_reachable),
        nodes=next((a.nodes for a in listing if a.nodes), ()),
        services=next((a.services for a in listing if a.services), ()),
        members=tuple(member for a in answers for member in a.members),
        problems=(*(a.problem for a in answers if a.problem), *[NO_LEADER] * lacks_leader),
        shown=tuple(tuple(a.rows[view] for a in answers if view in a.rows) for view in VIEWS),
        certificates=tuple(certificate for a in answers for certificate in a.certificates),
        clocks=diagnosis.clocks,
        has_short_node_certificates=any(are_short_lived(seen.cluster) for seen in diagnosis.surveys.values()),
    )


def _ask(host: Host, outputs: Outputs, declared: Declared | None) -> _Answer:
    """Query one server. `unknown` is the answer for whatever cannot be queried."""
    hostname, members = host.name, host.members
    found = ((view, view.places(outputs)) for view in VIEWS)
    places = {view: by_server[hostname] for view, by_server in found if hostname in by_server}
    endpoints = tls_endpoints(outputs).get(hostname, ())
    unknown = _Answer(
        hostname=hostname,
        members=tuple(MemberNow(member=member, server=hostname) for member in members),
        rows={view: view.silent(hostname, place) for view, place in places.items()},
        certificates=tuple(ShownNow(service=service, server=hostname) for service, _, _ in endpoints),
        probes=tuple(probe for probe in planned_probes(outputs) if probe.source == hostname)
        if declared
        else (),
    )
    try:
        with connect(host.target(), deadline_seconds=PATIENCE_SECONDS) as session:
            seen = survey_host(session, backup_directory(outputs, hostname))
            unknown = replace(unknown, survey=seen)
            if seen.awaited_mounts:  # every call of Docker would hang
                return unknown
            nodes = _listed(session, "node")
            return _Answer(
                hostname=hostname,
                survey=seen,
                probes=unknown.probes and run_probes(session, unknown.probes),
                is_swarm_silent=nodes is None,
                nodes=nodes or (),
                services=(_listed(session, "service") or ()) if nodes else (),
                members=tuple(
                    _ask_member(session, seen, hostname, member, service, declared)
                    for member, service in members.items()
                ),
                rows={view: view.ask(session, hostname, place, outputs) for view, place in places.items()},
                certificates=ask_certificates(session, hostname, endpoints),
                checked=checks.ask_checks(session, outputs["checks"]["service"])
                if "checks" in outputs
                else None,
            )
    except SshError as fault:
        return replace(unknown, problem=str(fault), is_reachable=isinstance(fault, CommandTimedOutError))


def _listed(session: Session, kind: str) -> tuple[dict[str, Any], ...] | None:
    """Return the rows of a docker list: empty on a worker, and None on a manager that knows no leader."""
    command = f"timeout {PATIENCE_SECONDS:.0f} docker {kind} ls --format '{{{{json .}}}}'"
    done = session.run(command, timeout_seconds=2 * PATIENCE_SECONDS)
    if done.exit_status == _TIMED_OUT or "does not have a leader" in done.stderr:
        return None
    if done.exit_status != 0:
        return ()
    return tuple(json.loads(line) for line in done.stdout.splitlines() if line.strip())


def _ask_member(
    session: Session, seen: Survey, hostname: str, member: str, service: str, declared: Declared | None = None
) -> MemberNow:
    """Return the member's state and, unless it is Synced, the end of its log."""
    answer = query(session, service, with_tables=True)
    facts = answer.facts
    explains = answer.is_running and answer.state != "Synced"
    reason = _failure(answer, seen) if answer.failure else _reason(answer)
    return MemberNow(
        member=member,
        server=hostname,
        state=answer.state,
        status=facts.get("wsrep_cluster_status", ""),
        size=facts.get("wsrep_cluster_size", ""),
        uuid=facts.get("wsrep_cluster_state_uuid", ""),
        seqno=facts.get("wsrep_last_committed", ""),
        version=facts.get("version", ""),
        worked=(answer.notes.get("epoch", ""), answer.worked),
        evidence=tuple(last_words(session, service, _EVIDENCE_LINES)) if explains else (),
        tables=tables_now(answer.tables),
        reason=None if answer.state == "Synced" else reason,
        incident=answer.report("incident"),
        findings=answer.findings,
        schema_change=answer.ddl
        and SchemaChange(member=member, seconds=answer.ddl[0], statement=answer.ddl[1]),
        is_read_only="read_only" in facts,
        inventory=take_inventory(session, service, declared.users)
        if declared and has_inventory(answer)
        else None,
    )


def _reason(answer: Answer) -> Report | None:
    if answer.serves and answer.facts.get("wsrep_desync") == "ON":
        return Report(
            code="desynced", text="wsrep_desync was set; on this member: SET GLOBAL wsrep_desync = OFF"
        )
    error = re.search("ERROR .*", answer.facts.get("mute", ""))
    return answer.report("reason") or (Report(code="sql-error", text=error[0]) if error else None)


def _failure(answer: Answer, seen: Survey) -> Report | None:
    """Return why a member could not be queried, if known.

    On a full disk Docker may neither create nor enter the container in which the member would say so.
    """
    if full := exhausted(seen, "data", "system"):
        return Report(code=DISK_FULL, text=f"On its server, {full}")
    return Report(code="query-failed", text=answer.failure) if answer.state == "unknown" else None
