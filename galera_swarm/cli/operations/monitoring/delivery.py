"""Implements `galera-swarm test-alert`: fires an alert in Alertmanager, and reports each receiver's answer.

Alertmanager's API does not report deliveries. Its counters show which succeeded, and its log why one failed.
"""

import re
import secrets
import time
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass

from galera_swarm.cli.client.alertmanager import (
    SERVICE,
    Alertmanager,
    alertmanager_on,
    monitoring_server,
    server_time,
    timestamp,
)
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.progress import print_message, step
from providers.containers import require_container

#: This alert has its own route, without the usual delays (components/monitoring/messages.py).
ALERT = "TestAlert"
FIRING_SECONDS = 60
#: Longer than the time that this route allows a receiver for a delivery.
ANSWER_SECONDS = 45.0
_NAMES = {
    "email": "mail",
    "slack": "Slack",
    "discord": "Discord",
    "msteamsv2": "Teams",
    "pagerduty": "PagerDuty",
}
_COUNTER = re.compile(
    r'^alertmanager_notification_requests(_failed)?_total\{integration="(\w+)"[^}]*\} (\S+)$', re.MULTILINE
)
_ERROR = re.compile(r' err="((?:[^"\\]|\\.)*)"')
NOT_DELIVERED = 2


@dataclass(frozen=True, kw_only=True)
class _Attempts:
    """Delivery attempts by integration (email, slack, ...), counted since Alertmanager started."""

    accepted: Counter[str]
    failed: Counter[str]


def send_test_alert(outputs: Outputs) -> int:
    """Print the answers, and return the exit status. Raises OperationError, ToolError or SshError."""
    if "monitoring" not in outputs:
        message = "monitoring is off; set monitoring.enabled: true and run `galera-swarm up`"
        raise OperationError(message)
    with monitoring_server(outputs) as server:
        manager = alertmanager_on(server, outputs)
        kinds = _integrations(manager)
        with step(f"Sending {ALERT} to {', '.join(_NAMES.get(kind, kind) for kind in kinds)}"):
            failures = _send(manager, kinds)
    for kind in kinds:
        answer = f"FAILED: {printable(failures[kind])}" if kind in failures else "accepted"
        print_message(f"  {_NAMES.get(kind, kind):10} {answer}")
    if failures:
        print_message(
            "Correct monitoring.alerts and run `galera-swarm up`. AlertsUnsent fires for about 10 minutes."
        )
        return NOT_DELIVERED
    print_message(f"Check that the message has arrived. The alert resolves by itself in {FIRING_SECONDS} s.")
    return 0


def _integrations(manager: Alertmanager) -> list[str]:
    running = manager.api("GET", "status")["config"]["original"]
    kinds = re.findall(r"^  (\w+)_configs:$", running, re.MULTILINE)
    if not kinds:
        message = "no receiver is deployed; set one in monitoring.alerts and run `galera-swarm up`"
        raise OperationError(message)
    return kinds


def _send(manager: Alertmanager, kinds: list[str]) -> dict[str, str]:
    """Fire the test alert, and return the reason for each integration that did not deliver it."""
    before, now = _attempts(manager), server_time(manager.server)
    alert = {
        "labels": {"alertname": ALERT, "test": secrets.token_hex(4)},
        "annotations": {"summary": "Test alert from galera-swarm test-alert; no action is needed"},
        "endsAt": timestamp(now + FIRING_SECONDS),
    }
    manager.api("POST", "alerts", [alert])
    deadline, waiting, reasons = time.monotonic() + ANSWER_SECONDS, set(kinds), dict[str, str]()
    seen = before
    while waiting - set(reasons) and time.monotonic() < deadline:
        time.sleep(0.5)
        last, seen = seen, _attempts(manager)
        # A failure increments the total before the failure counter, so a success must show in two readings.
        waiting -= set((seen.accepted & last.accepted) - before.accepted)
        if failed := waiting & set(seen.failed - before.failed):
            reasons = {kind: why for kind, why in _logged_errors(manager, now).items() if kind in failed}
    is_silenced = any(
        listed_alert["labels"] == alert["labels"] and listed_alert["status"]["silencedBy"]
        for listed_alert in manager.api("GET", "alerts")
    )
    fallback = "a silence in Alertmanager matches the alert" if is_silenced else "no answer in time"
    return {kind: reasons.get(kind, fallback) for kind in waiting}


def _attempts(manager: Alertmanager) -> _Attempts:
    every, failed = Counter[str](), Counter[str]()
    for is_failure, kind, count in _COUNTER.findall(manager.text("GET", "/metrics")):
        (failed if is_failure else every)[kind] += int(float(count))
    return _Attempts(accepted=every - failed, failed=failed)


def _logged_errors(manager: Alertmanager, since: int) -> Mapping[str, str]:
    command = f'{require_container(SERVICE)}; docker logs --since {since} "$c" 2>&1'
    return reasons_in(manager.server.must(command, doing="reading Alertmanager's log"))


def reasons_in(log: str) -> dict[str, str]:
    """Return the last error of each integration in Alertmanager's log.

    URLs are left out: they may hold a key.
    """
    found = {}
    for line in log.splitlines():
        if not (error := _ERROR.search(line)):
            continue
        text = re.sub(r"\\(.)", lambda escaped: " " if escaped[1] in "nrt" else escaped[1], error[1])
        text = re.sub(r"https?://[^\s\"]+", "<URL>", text)
        if retried := re.search(r" integration=(\w+)\[", line):
            found[retried[1]] = text
        # One line has the final errors of all integrations, joined by "; " or, in newer releases, a newline.
        final = re.split(r"(?:^|;? )\w+/(\w+)\[\d+\]: notify retry canceled.*? attempts: ", text)
        found |= dict(zip(final[1::2], final[2::2], strict=True))
    return {kind: " ".join(text.removeprefix('channel "": ').split())[:400] for kind, text in found.items()}
