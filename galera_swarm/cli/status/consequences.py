"""Separates causes from their symptoms, so that `galera-swarm status` reports each failure only once.

One dead server also makes a member unreachable, leaves services without containers and fails address checks.
status/problems.py therefore calls three functions in turn, none of which does I/O:

1. `failures_of` finds the causes: the failed servers, members and services.
2. `without` removes their symptoms from the report. What is still wrong then is a separate problem.
3. `consequences` compares both reports, and words the difference for the line "As a result: …".

A `Report` has the stack's outputs and, in `now`, what the servers answered. A `View` is the part of the
status about one service, such as etcd, with a row from each server that runs it (`now.shown`).
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from galera_swarm.cli.client.server_findings import Fault
from galera_swarm.cli.status import balancers, checks
from galera_swarm.cli.status.faults import service_faults
from galera_swarm.cli.status.live import NO_LEADER, MemberNow, StackNow
from galera_swarm.cli.status.report import Report
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.cli.status.view import View
from galera_swarm.services.agent_common.masking import printable
from providers.galera.reports import DISK_FULL

#: The reason codes with which a member would stay down even if the cluster had a quorum.
_OWN_REASONS = (DISK_FULL, "image-too-old", "no-certificates", "volume-in-use", "volume-unwritable")


@dataclass(frozen=True, kw_only=True)
class Failures:
    """The causes of a stack's problems.

    servers: those that are unreachable or cannot run containers.
    has_lost_quorum: these servers have at least half of the members, and none of the others accepts queries.
    members: those that are not Synced, for another reason than a failed server.
    services: the error message of each swarm service that fails for another reason than a failed server.
    displaced: the swarm services that lack containers only because of the failed servers.
    """

    servers: Collection[str]
    has_lost_quorum: bool
    members: Sequence[MemberNow]
    services: Mapping[str, str]
    displaced: Sequence[str]


def failures_of(report: Report, findings: Sequence[Fault]) -> Failures:
    """Return the causes. `findings` are the faults of the servers that answer, such as a full disk."""
    now = report.now
    servers = {*now.silent, *(finding.server for finding in findings if finding.stops_containers)}
    lost = sum(member.server in servers for member in now.members)
    has_lost_quorum = 0 < lost < len(now.members) <= 2 * lost and not now.serving
    absent = [member for member in now.members if member.state != "Synced" and member.server not in servers]
    if has_lost_quorum:
        absent = [member for member in absent if member.reason and member.reason.code in _OWN_REASONS]
    # Check each service alone, to get its message by its name.
    stopped = {
        name: printable(text)
        for name, count in now.declared.services.items()
        for text in service_faults(replace(now, declared=replace(now.declared, services={name: count})))
        if now.services
    }
    displaced = [name for name in lacking(now) if servers and not _fails_elsewhere(name, now, servers)]
    return Failures(
        servers=servers,
        has_lost_quorum=has_lost_quorum,
        members=absent,
        services={name: text for name, text in stopped.items() if name not in displaced},
        displaced=displaced,
    )


def lacking(now: StackNow) -> list[str]:
    """Return the declared services that run fewer containers than the swarm wants."""
    # Docker's column `Replicas` begins with RUNNING/WANTED.
    listed = {service.get("Name"): service.get("Replicas", "") for service in now.services}
    counts = {name: listed[name].split()[0].split("/") for name in now.declared.services if name in listed}
    return [name for name, (running, wanted) in counts.items() if int(running) < int(wanted)]


def _fails_elsewhere(service: str, now: StackNow, failed: Collection[str]) -> bool:
    """Return whether a working server has tried to run the service's container, and could not."""
    if not now.diagnosis:
        return False
    working = {now.diagnosis.node_id(name) for name in now.diagnosis.surveys if name not in failed}
    return any(t.service == service and t.node_id in working and t.error for t in now.diagnosis.swarm.tasks)


def without(report: Report, failures: Failures) -> Report:
    """Return a copy of the report without the symptoms of the failures, which leaves the other problems.

    Members keep their states, but lose their reasons and log lines, which the caller shows with the causes.
    """
    now, outputs = report.now, report.outputs
    is_down = bool(now.members) and not now.serving
    managers = set(outputs.get("swarm", {}).get("managers", ()))
    # A missing swarm leader is a symptom if at least half of the managers have failed.
    lacks_leader = now.lacks_leader and not 0 < len(managers) <= 2 * len(managers & {*failures.servers})
    gone = {*failures.servers, *(member.member for member in failures.members)}
    gone |= {server for server, name in balancers.VIEW.places(outputs).items() if name in failures.services}

    def remaining(view: View, rows: Sequence[Any]) -> tuple[Any, ...]:
        """Return the view's rows that no failure explains."""
        if failures.has_lost_quorum or (is_down and view.needs_database):
            return ()
        stopped = {
            at for at, place in view.places(outputs).items() if view.service(place) in failures.services
        }
        kept = tuple(row for row in rows if row.server not in {*failures.servers, *stopped})
        return () if len(kept) < len(rows) and view.awaits_takeover(kept) else kept

    # The service `cluster-checks` tests writes. Its `blind` (why it cannot) is a symptom in these cases.
    has_lost_agent = failures.servers and now.checked == checks.NOT_RUNNING
    is_blind = is_down or has_lost_agent or outputs.get("checks", {}).get("service") in failures.services
    # No manager lists any service, and no failure explains why.
    is_unlisted = not now.services and not (failures.servers or now.lacks_leader)
    # A probe is a test connection from the server `source` to an address of `server` or the member `role`.
    probes = (
        p for p in now.probes if gone.isdisjoint((p.server, p.role)) and p.source not in failures.servers
    )
    rest = replace(
        now,
        members=tuple(map(_without_reason, now.members)),
        problems=(NO_LEADER,) * lacks_leader,
        lacks_leader=lacks_leader,
        probes=() if is_down else tuple(probes),
        shown=tuple(map(remaining, VIEWS, now.shown, strict=False)),
        declared=now.declared if is_unlisted else replace(now.declared, services={}),
        checked=replace(now.checked, blind="") if now.checked and is_blind else now.checked,
    )
    return replace(report, now=rest)


def _without_reason(member: MemberNow) -> MemberNow:
    incident = None if member.incident == member.reason else member.incident
    return replace(member, reason=None, evidence=(), incident=incident)


def consequences(report: Report, rest: Report, failures: Failures) -> Iterator[str]:
    """Yield a clause for each symptom that `report` has and `rest`, the result of `without`, lacks."""
    now = report.now
    if failures.has_lost_quorum:
        yield "the cluster has no quorum (docs/runbooks/cluster.md#quorum-is-lost)"
    if lost := [
        member for member in now.members if member.server in failures.servers and member.state != "Synced"
    ]:
        state = lost[0].state if len({member.state for member in lost}) == 1 else "not Synced"
        yield f"{', '.join(member.member for member in lost)} {'is' if len(lost) == 1 else 'are'} {state}"
    if now.lacks_leader and not rest.now.lacks_leader:
        yield "the swarm has no leader"
    if count := len(failures.displaced):
        yield f"{count} {'service lacks' if count == 1 else 'services lack'} containers"
    if count := len(
        {probe.address for probe in now.probes if probe.problem and probe not in rest.now.probes}
    ):
        yield f"{count} address {'check fails' if count == 1 else 'checks fail'}"
    if checks.problem(now.checked) != checks.problem(rest.now.checked):
        yield checks.problem(now.checked)
    explained = set(report.problems) - set(rest.problems)
    if views := [view.title for view in VIEWS if view.name in explained]:
        yield f"also affected: {', '.join(views)}"
