"""The backup part of `galera-swarm status`. `VIEW` says how to query each backup agent and show the result.

The subjects (`what`) that are always shown are `backup`, `proof` (the restore test) and `log`. The states
`late` and `failed` make the stack unhealthy, and so does `unknown`, where no agent that answers reports on a
subject. `none` means that there has been no first success yet.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.status.view import View
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.terminal.device import Text
from galera_swarm.workstation.terminal.layout import Table
from providers.containers import NOT_RUNNING, require_container
from providers.ssh import CommandTimedOutError, Session

#: How long an agent may take to answer, in seconds.
PATIENCE_SECONDS = 15.0

_FAILING = ("late", "failed", "unknown")
_STYLES = {**dict.fromkeys(_FAILING, "red"), "good": "green", "warning": "yellow"}
_WHAT = ("backup", "proof", "log")
#: Shown only when an agent reports them.
_OPTIONAL = (
    *("mirror", "uploads", "binlog", "cleanup", "clock"),
    *("copy", "index", "restore", "space", "password"),
)
_NEVER = datetime.min.replace(tzinfo=UTC)
_UNSTORED = (
    "the generated backup password may exist only in this stack, and no backup can be read without it: store"
    " `galera-swarm output backupPassword --show-secrets` elsewhere, then set backup.passwordStored: true"
)


@dataclass(frozen=True, kw_only=True)
class Health:
    """An agent's report on one subject. at: when that last succeeded; None if never."""

    what: str
    at: datetime | None
    state: str
    trouble: str = ""


@dataclass(frozen=True, kw_only=True)
class AgentNow:
    """An agent's answer, or in `fault` why there is none."""

    server: str
    health: tuple[Health, ...] = ()
    fault: str = ""


def agents(outputs: Outputs) -> dict[str, str]:
    """Return the service of each server's agent; empty while there are no backups."""
    backup = outputs.get("backup", {})
    found = {agent["server"]: agent["service"] for agent in backup.get("agents", ())}
    if found and (mirror := backup.get("mirror")):
        found[mirror["server"]] = mirror["service"]
    return found


def ask_agent(session: Session, hostname: str, service: str) -> AgentNow:
    """Query one agent inside its container."""
    command = f'{require_container(service)}; docker exec "$c" /opt/galera-swarm-backup/do ask health'
    try:
        answer = session.run(command, timeout_seconds=PATIENCE_SECONDS)
    except CommandTimedOutError:  # a busy agent says nothing about its server or its member
        return AgentNow(server=hostname, fault=f"no answer within {PATIENCE_SECONDS:.0f} s")
    if answer.exit_status == NOT_RUNNING:
        return AgentNow(server=hostname, fault="not running")
    if not answer.ok:
        return AgentNow(server=hostname, fault=answer.reason())
    return AgentNow(server=hostname, health=read_health(answer.stdout))


def _ask(session: Session, server: str, service: str, outputs: Outputs) -> AgentNow:
    answer, backup = ask_agent(session, server, service), outputs.get("backup", {})
    if not backup.get("ownPassword") or backup.get("passwordStored"):
        return answer
    warning = Health(what="password", at=None, state="warning", trouble=_UNSTORED)
    return replace(answer, health=(*answer.health, warning))


def read_health(text: str) -> tuple[Health, ...]:
    """Parse an agent's health report: subject, Unix time, state and problem, separated by tabs."""
    found = []
    for line in filter(None, text.split("\n")):
        what, at, state, trouble = line.split("\t", 3)
        moment = datetime.fromtimestamp(int(at), UTC) if int(at) else None
        found.append(Health(what=what, at=moment, state=state, trouble=trouble))
    return tuple(found)


def summary(rows: Sequence[AgentNow]) -> list[Health]:
    """Return the newest report on each subject, from any agent."""
    reports = [report for row in rows for report in row.health]
    reports.sort(
        key=lambda report: (report.at or _NEVER, report.state != "unknown", report.state == "failed")
    )
    found = {report.what: report for report in reports}
    faults = "; ".join(f"{row.server}: {row.fault}" for row in rows if row.fault)
    return [
        found.get(what, Health(what=what, at=None, state="unknown", trouble=faults or "no agent reports it"))
        for what in (*_WHAT, *filter(found.__contains__, _OPTIONAL))
    ]


def backup_table(_outputs: Outputs, rows: Sequence[AgentNow]) -> Table:
    """Return one line for each subject."""
    table = Table("BACKUPS", "STATE", "LAST (UTC)", "AGE", "PROBLEM", wrapped="PROBLEM", optional=["AGE"])
    now = datetime.now(UTC)
    for report in summary(rows):
        # The server's clock may be ahead of this machine's.
        age = str(max(now - report.at, timedelta())).partition(".")[0] if report.at else "-"
        is_never = report.what in _WHAT and report.state != "unknown"
        when = f"{report.at:%Y-%m-%d %H:%M:%S}" if report.at else "never" if is_never else "-"
        state = Text(report.state, style=_STYLES.get(report.state, ""))
        table.add_row(
            _title(report),
            state,
            when,
            age,
            printable(report.trouble) or "-",
        )
    return table


def _brief(_outputs: Outputs, rows: Sequence[AgentNow]) -> str:
    subjects = summary(rows)
    if failing := [subject for subject in subjects if subject.state in _FAILING]:
        causes = dict.fromkeys(printable(report.trouble) for report in failing if report.trouble)
        return "; ".join([", ".join(f"{_title(report)} {report.state}" for report in failing), *causes])
    return f"the last is from {subjects[0].at:%Y-%m-%d %H:%M:%S} UTC" if subjects[0].at else "none yet"


def _title(health: Health) -> str:
    return {"proof": "restore test"}.get(health.what, health.what)


def _warnings(rows: Sequence[AgentNow]) -> list[str]:
    troubled = (report for report in summary(rows) if report.trouble and report.state not in _FAILING)
    first = ["the first has not finished"] * (summary(rows)[0].state == "none")
    return [*first, *(f"{_title(report)}: {printable(report.trouble)}" for report in troubled)]


def _awaits_takeover(rows: Sequence[AgentNow]) -> bool:
    """Return whether the only fault is that no agent reports on the log.

    Only the agent that archives the log reports on it.
    """
    failing = [health for health in summary(rows) if health.state in _FAILING]
    reported = [health for row in rows for health in row.health]
    return [(health.what, health in reported) for health in failing] == [("log", False)]


VIEW = View(
    name="backup",
    title="backups",
    brief=_brief,
    warnings=_warnings,
    needs_database=True,
    awaits_takeover=_awaits_takeover,
    places=agents,
    ask=_ask,
    silent=lambda server, _: AgentNow(server=server, fault="unreachable"),
    table=backup_table,
    as_json=lambda rows: {
        {"proof": "restoreTest"}.get(report.what, report.what): {
            "state": report.state,
            "last": report.at and report.at.isoformat(),
            "problem": report.trouble or None,
        }
        for report in summary(rows)
    },
    fails=lambda rows: any(report.state in _FAILING for report in summary(rows)),
)
