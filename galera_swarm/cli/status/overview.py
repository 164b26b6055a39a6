"""The upper part of `galera-swarm status` in a terminal: the members, a line per service, and warnings.

A `Block` has several forms, from the longest to the shortest, and a rank for each form but the last. The
caller fits the blocks to the screen, and gives room to lower ranks first. `rest` is the report without the
symptoms of failed servers, members and services.
"""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime

from galera_swarm.cli.status.certificates import certificates
from galera_swarm.cli.status.consequences import lacking
from galera_swarm.cli.status.consistency import utc_time
from galera_swarm.cli.status.costs import cost_line
from galera_swarm.cli.status.problems import EVERYTHING, Assessment
from galera_swarm.cli.status.report import Report
from galera_swarm.cli.status.screen import member_table
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.workstation.terminal.device import Text
from galera_swarm.workstation.terminal.fitting import Block
from galera_swarm.workstation.terminal.layout import Part, Table

#: The ranks of these blocks. Those of the closing verdict (status/verdict.py) lie between them.
_MEMBERS, _UNHEALTHY_SERVICES, _SERVICES, _WARNINGS = 2, 4, 5, 6
_OK, _WARNING = Text("ok", "green"), Text("warning", "yellow")
_DEGRADED, _FAILING = Text("degraded", "yellow"), Text("failing", "red")
#: A service's title, state and details.
_Row = tuple[str, Text, str]


def overview(report: Report, found: Assessment) -> list[Block]:
    """Return the blocks above the verdict."""
    services = _services(list(_service_rows(report, found.rest)))
    return [_members(report), services, _warnings(report.stack, found.warnings)]


def _members(report: Report) -> Block:
    database, members = report.outputs.get("database", {}), report.now.members
    whole, absent = member_table(database, members), member_table(database, [])
    absent.rows = [row for row, member in zip(whole.rows, members, strict=True) if member.state != "Synced"]
    whole.whole = absent.whole = ""
    names = [f"{member.member} {member.state}" for member in members]
    table: list[str | Table] = [whole, ""]
    return Block([table, [", ".join(names)], [absent] if absent.rows else [], []], [_MEMBERS, 0, 0])


def _services(rows: Sequence[_Row]) -> Block:
    whole, unhealthy = (
        Table("SERVICE", "STATE", "DETAILS", wrapped="DETAILS", has_heading=False) for _ in range(2)
    )
    whole.rows += rows
    unhealthy.rows += [row for row in rows if row[1] != _OK]
    states = [
        f"{state}: {', '.join(name for name, its_state, _ in rows if its_state == state)}"
        for state in (_FAILING, _DEGRADED, _WARNING, _OK)
        if any(row[1] == state for row in rows)
    ]
    if any(row[1] == _OK for row in rows):
        unhealthy.caption = states[-1]
    forms: list[list[Part]] = [[whole], [unhealthy] if unhealthy.rows else [*states], [*states], []]
    return Block(forms, [_SERVICES, _SERVICES, _UNHEALTHY_SERVICES])


def _warnings(stack: str, warnings: Sequence[str]) -> Block:
    """Return as many warnings as there is room for, and the way to see everything."""
    forms: list[list[Part]] = []
    for count in range(len(warnings), -1, -1):
        hidden = len(warnings) - count
        more = f" and {hidden} {'more ' * bool(count)}warning{'s' * (hidden > 1)}" * bool(hidden)
        pointer = Text(f"Every row{more}: galera-swarm {EVERYTHING} --stack {stack}", "dim")
        forms.append(
            [*(Text(f"Warning: {warning.lstrip()}", "yellow") for warning in warnings[:count]), pointer, ""]
        )
    return Block([*forms, []], [*[_WARNINGS] * len(warnings), _MEMBERS])


def _service_rows(report: Report, rest: Report) -> Iterator[_Row]:
    """Yield a row for each service.

    A service is degraded if it suffers only from a failed server, which the verdict names.
    """
    now = report.now
    for view, rows, remaining in zip(VIEWS, now.shown, rest.now.shown, strict=False):
        if not rows:
            continue
        if view.fails(remaining or rows):
            state = _FAILING
        elif len(remaining) < len(rows) or view.fails(rows):
            state = _DEGRADED
        else:
            state = _WARNING if view.warnings(rows) else _OK
        is_listed = state is _FAILING and remaining
        yield view.title, state, "see below" if is_listed else view.brief(report.outputs, remaining or rows)
    yield from _certificates(report)
    yield from _comparison(report)
    if short := lacking(now):
        yield "containers", _DEGRADED, f"{len(short)} of {len(now.services)} services lack some"
    elif now.services and not now.silent:  # the swarm still counts the containers of a dead server
        counts = [
            str(service.get("Replicas", "")).partition(" ")[0].partition("/") for service in now.services
        ]
        running = sum(int(count or 0) >= int(wanted or 0) for count, _, wanted in counts)
        yield (
            "containers",
            _OK if running == len(counts) else _WARNING,
            f"{running} of {len(counts)} services run",
        )
    if now.costs:
        is_known = now.costs.prices and not now.costs.trouble
        line = cost_line(now.costs).removeprefix("costs ")
        yield "costs", _OK if is_known else _WARNING, line.partition(";")[0] if is_known else line


def _certificates(report: Report) -> Iterator[_Row]:
    if issued := certificates(report.outputs, report.now.certificates):
        states = {certificate.state(datetime.now(UTC)) for certificate in issued}
        state = _FAILING if "expired" in states else _OK if states == {"good"} else _WARNING
        ends = [
            f"the first expires on {end:%Y-%m-%d}" for end in sorted(filter(None, (c.until for c in issued)))
        ]
        unseen = [f"{certificate.service} not seen" for certificate in issued if not certificate.until]
        yield "certificates", state, "; ".join([*ends[:1], *unseen])


def _comparison(report: Report) -> Iterator[_Row]:
    found, checked = report.now.findings.values(), report.now.checked
    latest = max((findings.compared_at or 0 for findings in found if len(findings.compared) > 1), default=0)
    if any(findings.differences for findings in found):
        yield "consistency", _FAILING, "the members differ"
    elif checked and checked.rows.whole and not checked.rows.is_outdated:
        yield (
            "consistency",
            _WARNING if checked.overdue else _OK,
            f"rows were equal at {utc_time(checked.rows.whole)}",
        )
    elif latest:
        yield "consistency", _OK, f"schemas were equal at {utc_time(latest)}"
