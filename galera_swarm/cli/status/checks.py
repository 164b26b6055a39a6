"""The part of `galera-swarm status` that shows the `Report` of the swarm service `cluster-checks`.

That service tests whether writes commit, and compares the members' schemas and rows. A report's `blind` says
why it cannot check anything, `blockage` describes writes that do not commit, and `size` counts the members.
"""

from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from typing import Any

from galera_swarm.cli.client.consistency import Difference, Findings
from galera_swarm.cli.status.consistency import PRIVILEGED, iso_time, utc_time
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.services.checks.checks_agent.report import FILE, Blockage, Repaired, Report, parse_report
from galera_swarm.workstation.terminal.device import Text
from providers.containers import require_container
from providers.ssh import Session

#: A report is written every few seconds. An older one says nothing about now.
_FRESH_SECONDS = 20
_SHOWN = 5
_OVERDUE = {
    "schemas": "none has finished in 6 hours. All members must be Synced, and run one release",
    "rows": "not all were compared in 7 days. If reading them takes over two hours, schedule"
    " `galera-swarm check-consistency` instead",
}
NOT_RUNNING = Report(blind="the service cluster-checks does not run")


def ask_checks(session: Session, service: str) -> Report | None:
    """Return the report, or None if the service runs elsewhere. Its age is judged by the server's clock."""
    command = f'{require_container(service)}; date +%s; timeout 10 docker exec "$c" cat {FILE}'
    done = session.run(command, timeout_seconds=20)
    if not done.ok:
        return None
    now, _, text = done.stdout.partition("\n")
    report = parse_report(text)
    if int(now) - report.time > _FRESH_SECONDS:
        return replace(
            report, blockage=None, used_up=[], blind="the service cluster-checks has stopped reporting"
        )
    return report


def newest(reports: Sequence[Report | None]) -> Report:
    """Return the newest report, preferably one that reached a member.

    A server that has lost the swarm may still run an agent that was replaced.
    """
    return min(
        filter(None, reports), key=lambda report: (bool(report.blind), -report.time), default=NOT_RUNNING
    )


def findings(report: Report) -> Findings:
    """Return the report's comparisons."""
    differences = {**report.schemas.differences, **report.rows.differences}
    return Findings(
        compared_at=int(report.schemas.time) or None,
        compared=tuple(report.schemas.members),
        differences=tuple(
            Difference(object=name, members=tuple(odd), repair=report.repairs.get(name, ""))
            for name, odd in differences.items()
        ),
        failure=report.failure,
    )


def problem(report: Report | None) -> str:
    """Return the problem for the first line of the screen.

    Percona's stacks have no report.
    """
    if report and report.blockage:
        return "writes do not commit"
    return "writes cannot be checked" if report and report.blind else ""


def cause(blockage: Blockage) -> str:
    """Return what holds up the writes, in a few words."""
    return printable(": ".join(filter(None, [blockage.member, blockage.cause])))


def lapse(report: Report | None) -> str:
    """Return the problem for the first line of the screen if the comparisons fail or are overdue."""
    has_lapsed = report and report.size > 1 and (report.is_failing or "schemas" in report.overdue)
    return "the members are not being compared" if has_lapsed else ""


def shortage(report: Report | None) -> str:
    """Return the server-wide limits at which new work fails, for the first line of the screen."""
    limits = {column.limit for column in report.used_up} if report else set()
    return ", ".join(f"{limit} is used up" for limit in sorted(limits))


def paragraphs(report: Report) -> Iterator[Text]:
    """Yield the last comparison of rows, then what needs the operator."""
    rows = report.rows
    if rows.time and rows.is_outdated and not rows.differences:
        yield Text("Rows have not been compared since the last DDL.")
    elif rows.time and not rows.differences:
        end = f", but {len(rows.skipped)} tables could not be read:" if rows.skipped else "."
        yield Text(f"Rows of {', '.join(rows.members)} were equal at {utc_time(rows.time)}{end}")
    elif report.size > 1 and not rows.differences:
        yield Text("The first comparison of all rows has not finished.")
    for name, why in list(rows.skipped.items())[:_SHOWN]:
        yield Text(printable(f"  Not compared: {name} ({why})"), style="yellow")
    if len(rows.skipped) > _SHOWN:
        yield Text(f"  and {len(rows.skipped) - _SHOWN} more, which `galera-swarm status --json` lists")
    yield from _repaired(report.repaired)
    runbook = "docs/runbooks/cluster.md#the-cluster-is-not-checked"
    for what in report.overdue:
        yield Text(f"\nThe comparison of {what} is overdue: {_OVERDUE[what]}. See {runbook}", style="yellow")
    if report.blind:
        yield Text(f"\nWrites cannot be checked: {printable(report.blind)}. See {runbook}", style="red")
    if report.roles:
        yield Text(
            f"\nWhile SQL roles exist ({printable(', '.join(report.roles))}), any account can take over other"
            " accounts.\n  For how to drop them, see docs/explanation/security.md#ordinary-accounts",
            style="yellow",
        )
    for full in report.used_up:
        yield Text(
            f"\n{full.limit} = {full.value} is used up on {full.member}, so new work fails. The account"
            f" {printable(full.account)} seems to use most of it.\n"
            "  See docs/runbooks/cluster.md#a-limit-is-used-up",
            style="red",
        )
    if blocked := report.blockage:
        lines = [
            f"Writes have not committed for {blocked.seconds} s on {', '.join(blocked.members)}.",
            f"  On {blocked.member}, {blocked.cause}"
            if blocked.member
            else f"  {blocked.cause.capitalize()}",
            *([f"  statement: {blocked.statement}"] if blocked.statement else []),
            "  See docs/runbooks/cluster.md#writes-are-blocked",
        ]
        yield Text("\n".join(["", *map(printable, lines)]), style="red")


def _repaired(entries: Sequence[Repaired]) -> Iterator[Text]:
    """Yield the latest repairs, and before them all of objects that carry privileges."""
    privileged = [entry for entry in entries if any(name.startswith(PRIVILEGED) for name in entry.objects)]
    for entry in [*privileged, *(entry for entry in entries[::-1] if entry not in privileged)][:_SHOWN]:
        objects = sorted(entry.objects, key=lambda name: not name.startswith(PRIVILEGED))
        more = f" and {len(objects) - 1} more" if len(objects) > 1 else ""
        kept = f" Old rows: {entry.kept}" if entry.kept else ""
        line = (
            f"{entry.member} was repaired from {entry.source} at {utc_time(entry.time)}: {objects[0]}{more}."
        )
        yield Text(printable(line + kept), style="yellow" if entry in privileged else "")
    if privileged:
        yield Text(
            "  Until then, an account may have had more privileges there.\n"
            "  See docs/runbooks/cluster.md#an-account-may-have-gained-privileges",
            style="yellow",
        )


def checks_json(report: Report | None) -> dict[str, Any] | None:
    """Return the key `checks` of `status --json`."""
    if report is None:
        return None
    return {
        "problem": report.blind or None,
        "writesBlocked": report.blockage and asdict(report.blockage),
        "rowsEqual": None if report.rows.is_outdated else iso_time(report.rows.whole),
        "repaired": [
            {
                "time": iso_time(entry.time),
                "member": entry.member,
                "source": entry.source,
                "objects": entry.objects,
                "oldRows": entry.kept or None,
            }
            for entry in report.repaired
        ],
        "rowsNotCompared": report.rows.skipped,
        "overdue": report.overdue,
        "roles": report.roles,
        "brokenDefiners": [
            {"kind": broken.kind, "name": broken.name, "definer": broken.definer}
            for broken in report.broken_definers
        ],
        "limitsUsedUp": [asdict(column) for column in report.used_up],
    }
