"""The alerts part of `galera-swarm status`. `VIEW` says how to query Prometheus and show what is firing."""

import json
import shlex
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta

from galera_swarm.cli.client.alertmanager import AUTHORITY, HAS_TLS
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.status.view import View
from galera_swarm.workstation.terminal.device import Text
from galera_swarm.workstation.terminal.layout import Table
from providers.containers import NOT_RUNNING, require_container
from providers.ssh import Session

#: How long Prometheus may take to answer, in seconds.
PATIENCE_SECONDS = 8.0

#: The alert about undelivered alerts, which may itself reach no receiver.
UNSENT = "AlertsUnsent"
#: How long each firing alert has been active, in seconds.
QUERY = '(time() - ALERTS_FOR_STATE) and ignoring (alertstate) ALERTS{alertstate="firing"}'
#: promtool's HTTP configuration, with files inside Prometheus' container.
_PLAIN_LOGIN = {"basic_auth": {"username": "admin", "password_file": "/run/secrets/monitoring_page_password"}}
LOGIN = {**_PLAIN_LOGIN, "tls_config": {"ca_file": AUTHORITY}}
#: The query runs inside that container, because the port may be closed to this machine.
QUESTION = (
    # Killing `docker exec` would leave the program running inside the container.
    *("timeout", f"{PATIENCE_SECONDS:.0f}"),
    *("promtool", "query", "instant", "--http.config.file=/dev/stdin", "--format=json"),
)
INSIDE = f"""
if {HAS_TLS}; then scheme=https login={shlex.quote(json.dumps(LOGIN))}
else scheme=http login={shlex.quote(json.dumps(_PLAIN_LOGIN))}; fi
printf %s "$login" | {shlex.join(QUESTION)} "$scheme://127.0.0.1:9090" {shlex.quote(QUERY)}
"""
#: The script that runs the query on the server.
ASK = f"""
{require_container("monitoring")}
timeout {1.5 * PATIENCE_SECONDS:.0f} docker exec "$c" sh -c {shlex.quote(INSIDE)}
"""
#: 124 and 143 are the exit statuses of GNU's `timeout` and of BusyBox's, which the upstream image has.
_FAULTS = {NOT_RUNNING: "not running", 124: "no answer", 143: "no answer"}


@dataclass(frozen=True, kw_only=True)
class Alert:
    """A firing alert. of: its subject."""

    name: str
    of: str
    lasts: timedelta


@dataclass(frozen=True, kw_only=True)
class AlertsNow:
    """Prometheus' answer, or in `fault` why there is none."""

    server: str
    alerts: tuple[Alert, ...] = ()
    fault: str = ""


def ask_alerts(session: Session, hostname: str) -> AlertsNow:
    """Query the Prometheus on this server."""
    answer = session.run(ASK, timeout_seconds=2 * PATIENCE_SECONDS)
    if not answer.ok:
        return AlertsNow(server=hostname, fault=_FAULTS.get(answer.exit_status) or answer.reason())
    return AlertsNow(server=hostname, alerts=read_alerts(answer.stdout))


def read_alerts(text: str) -> tuple[Alert, ...]:
    """Parse promtool's output; the longest-firing alert comes first."""
    found = []
    for sample in json.loads(text):
        labels = sample["metric"]
        of = (
            labels.get(key) for key in ("instance", "object", "certificate", "what", "integration", "server")
        )
        lasts = timedelta(seconds=int(float(sample["value"][1])))
        found.append(Alert(name=labels["alertname"], of=next(filter(None, of), "-"), lasts=lasts))
    return tuple(sorted(found, key=lambda alert: (-alert.lasts, alert.name, alert.of)))


def alert_table(_outputs: Outputs, rows: Sequence[AlertsNow]) -> Table:
    """Return one line for each alert, or one that says that there is none."""
    table = Table("ALERT", "OF", "FOR", wrapped="OF")
    for row in rows:
        for alert in row.alerts:
            table.add_row(Text(alert.name, style="red"), alert.of, str(alert.lasts))
        if row.fault:
            table.add_row(Text("unknown", style="red"), f"Prometheus on {row.server}: {row.fault}", "-")
        elif not row.alerts:
            table.add_row("no alert", "-", "-")
    return table


def _brief(_outputs: Outputs, rows: Sequence[AlertsNow]) -> str:
    if fault := next((row.fault for row in rows if row.fault), ""):
        return f"unknown; Prometheus: {fault}"
    names = dict.fromkeys(alert.name for row in rows for alert in row.alerts)
    return f"firing: {', '.join(names)}" if names else "none is firing"


VIEW = View(
    name="alerts",
    title="alerts",
    brief=_brief,
    service=lambda _: "monitoring",
    warnings=lambda rows: [f"{alert.name} is firing for {alert.of}" for row in rows for alert in row.alerts],
    places=lambda outputs: {
        section["server"]: section for section in (outputs.get("monitoring"),) if section
    },
    ask=lambda session, server, _place, _outputs: ask_alerts(session, server),
    silent=lambda server, _: AlertsNow(server=server, fault="unreachable"),
    table=alert_table,
    as_json=lambda rows: {
        "error": next((row.fault for row in rows if row.fault), None),
        "firing": [
            {"name": alert.name, "subject": alert.of, "seconds": int(alert.lasts.total_seconds())}
            for row in rows
            for alert in row.alerts
        ],
    },
    # No alert can report these two failures, so `status` has to.
    fails=lambda rows: any(row.fault or any(alert.name == UNSENT for alert in row.alerts) for row in rows),
)
