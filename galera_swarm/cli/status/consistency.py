"""The part of `galera-swarm status` about members that differ or were voted out. Both are unhealthy.

Galera votes a member out when a transaction has another result there than on the majority. The member then
rejoins by SST, and keeps a record (an incident) until the operator acknowledges it.
"""

from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from typing import Any

from galera_swarm.cli.client.consistency import Findings, Incident
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.terminal.device import Text

_SHOWN = 10
#: The kinds of object that carry privileges, and that a refused statement can leave on the other members.
PRIVILEGED = ("view ", "trigger ", "event ", "account ")


def suspects(found: Mapping[str, Findings]) -> list[str]:
    """Return the differing objects through which an account may have gained privileges."""
    differing = [difference.object for findings in found.values() for difference in findings.differences]
    return [name for name in differing if name.startswith(PRIVILEGED)]


def problems(found: Mapping[str, Findings]) -> list[str]:
    """Return the problems for the first line of the screen. `found` is by member."""
    differ = ["the members differ"] if any(findings.differences for findings in found.values()) else []
    voted = [
        f"{name} {new.summary}"
        for name, findings in found.items()
        for new in findings.incidents
        if new.is_new
    ]
    security = ["an account may have gained privileges"] if suspects(found) else []
    return [*differ, *security, *dict.fromkeys(voted)]


def paragraphs(found: Mapping[str, Findings], stack: str) -> Iterator[Text]:
    """Yield the last comparison, then what needs the operator."""
    for member, findings in found.items():
        if findings.differences:
            yield Text("\n".join(_differences(findings, stack)), style="red")
        elif findings.compared_at and len(findings.compared) > 1:
            equal = f"Schemas and accounts of {', '.join(sorted(findings.compared))} were equal"
            yield Text(f"\n{equal} at {utc_time(findings.compared_at)}.")
        if findings.failure:
            yield Text(f"\nThe members could not be compared: {printable(findings.failure)}", style="yellow")
        for incident in findings.incidents:
            if incident.is_new:
                yield Text("\n".join(_voted_out(member, incident, stack)), style="red")
            elif incident.data == "kept":
                delete = f"galera-swarm acknowledge --member {member} --delete-data --stack {stack}"
                yield Text(
                    f"\n{member} still keeps old data in {incident.path}. To delete it: {delete}", "yellow"
                )
    if names := suspects(found):
        yield Text("\n".join(_security(names, stack)), style="red")


def _security(names: list[str], stack: str) -> Iterator[str]:
    yield "\nSecurity problem: these objects carry privileges, and are not the same on all members:"
    yield from (f"  {printable(name)}" for name in names[:_SHOWN])
    if len(names) > _SHOWN:
        yield f"  and {len(names) - _SHOWN} more; to list them: galera-swarm status --json --stack {stack}"
    yield "  One member may have refused a statement that the others ran. Do not copy the majority's version."
    yield "  See docs/runbooks/cluster.md#an-account-may-have-gained-privileges"


def _differences(findings: Findings, stack: str) -> Iterator[str]:
    yield f"\nThe members differ (compared at {utc_time(findings.compared_at or 0)}):"
    for difference in findings.differences[:_SHOWN]:
        repair = f" ({difference.repair})" if difference.repair else ""
        yield f"  {printable(difference.object)}: on {', '.join(difference.members)}{repair}"
    if len(findings.differences) > _SHOWN:
        more = len(findings.differences) - _SHOWN
        yield f"  and {more} more; to list them: galera-swarm status --json --stack {stack}"
    if not all(difference.repair for difference in findings.differences):
        yield "  These members are the minority, which may alone have the right data."
    yield f"  For details and the repair: galera-swarm check-consistency --stack {stack}"


def _voted_out(member: str, incident: Incident, stack: str) -> Iterator[str]:
    yield f"\n{member} {incident.summary} at {utc_time(incident.time)}. Acknowledged changes may be missing."
    yield f"  statement: {printable(incident.statement) or 'unknown'}"
    yield f"  votes:     {incident.votes or 'unknown'} (position {incident.position})"
    yield f"  old data:  {incident.location}"
    yield "  See docs/runbooks/cluster.md#a-member-was-voted-out, then run:"
    yield f"  galera-swarm acknowledge --member {member} --stack {stack}"


def iso_time(seconds: float) -> str | None:
    """Format a time for JSON; None stands for never."""
    return datetime.fromtimestamp(int(seconds), UTC).isoformat() if seconds else None


def utc_time(seconds: float) -> str:
    """Format a time for the screen."""
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%d %H:%M:%S} UTC"


def consistency_json(found: Mapping[str, Findings]) -> dict[str, Any]:
    """Return the key `consistency` of `status --json`."""
    latest = max((findings.compared_at or 0 for findings in found.values()), default=0)
    return {
        "compared": iso_time(latest),
        "problem": next((findings.failure for findings in found.values() if findings.failure), None),
        "differences": [
            {
                "object": difference.object,
                "members": list(difference.members),
                "repair": difference.repair or None,
            }
            for findings in found.values()
            for difference in findings.differences
        ],
        "votedOut": [
            {
                "member": member,
                "time": iso_time(incident.time),
                "statement": incident.statement or None,
                "votes": incident.votes or None,
                "oldData": incident.path if incident.data == "kept" else None,
            }
            for member, findings in found.items()
            for incident in findings.incidents
            if incident.is_new
        ],
    }
