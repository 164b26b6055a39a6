"""The part of `galera-swarm status` for `database.replicateFrom`: the copy's progress, and then the lag.

Every member has a replication agent, but only one of them, the holder, does the work; its report is shown.
"""

from collections.abc import Sequence

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.status.view import View
from galera_swarm.workstation.terminal.device import Text
from galera_swarm.workstation.terminal.layout import Table
from providers.replication import AgentReport, ask_agent, holders_report

_FAILING = ("refused", "error", "lagging")
_MEANINGS = {
    "checking": "checking the source",
    "following": "the cluster is read-only until `galera-swarm cutover`",
    "lagging": "the lag is growing",
    "waiting": "the source is taking over from this cluster",
    "detached": "the cutover is done; database.replicateFrom can be removed",
}


def replication_table(_outputs: Outputs, rows: Sequence[AgentReport]) -> Table:
    """Return one line, with problems and warnings in its last column."""
    report = holders_report(rows)
    table = Table("REPLICATION", "SOURCE", "ON", "LAG", "DETAILS", wrapped="DETAILS", optional=["ON"])
    style = "red" if report.state in _FAILING else "green"
    meaning = report.progress if report.state == "copying" else _MEANINGS.get(report.state)
    details = "\n".join([*filter(None, [meaning]), *report.problems, *report.warnings])
    lag = "-" if report.lag is None else f"{report.lag} s"
    table.add_row(Text(report.state, style=style), report.source or "-", report.server or "-", lag, details)
    return table


def _as_json(rows: Sequence[AgentReport]) -> object:
    report = holders_report(rows)
    is_copying = report.state == "copying"
    return {
        "state": report.state,
        "source": report.source or None,
        "server": report.server or None,
        "position": report.position or None,
        "lagSeconds": report.lag,
        "copy": {"bytes": report.copied, "totalBytes": report.total, "table": report.table}
        if is_copying
        else None,
        "problems": list(report.problems),
        "warnings": list(report.warnings),
    }


def _brief(_outputs: Outputs, rows: Sequence[AgentReport]) -> str:
    report = holders_report(rows)
    progress = report.progress if report.state == "copying" else ""
    lag = "" if report.lag is None else f"lag {report.lag} s"
    line = ", ".join(filter(None, [report.state, progress, lag]))
    return "\n".join([line, *report.problems]) if report.state in _FAILING else line


def _warnings(rows: Sequence[AgentReport]) -> list[str]:
    report = holders_report(rows)
    return [*(() if report.state in _FAILING else report.problems), *report.warnings]


VIEW = View(
    name="replication",
    title="replication",
    brief=_brief,
    awaits_takeover=lambda rows: all(row.state == "idle" for row in rows),
    warnings=_warnings,
    places=lambda outputs: {
        agent["server"]: agent["service"] for agent in outputs.get("replication", {}).get("agents", ())
    },
    ask=lambda session, server, service, _: ask_agent(session, server, service),
    silent=lambda server, _: AgentReport(server=server, state="absent", problems=["unreachable"]),
    table=replication_table,
    as_json=_as_json,
    fails=lambda rows: holders_report(rows).state in _FAILING,
)
