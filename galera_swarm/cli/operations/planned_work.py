"""Silences the alerts that a command such as `up`, `patch` or `restore` causes, while it runs.

Two things are renewed regularly, and expire by themselves if this process dies: a silence in Alertmanager,
and a metric with which the rule `KeepsRestarting` leaves out the restarts of that time.
"""

import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from galera_swarm.cli.client.alertmanager import (
    Alertmanager,
    AlertmanagerError,
    alertmanager_on,
    monitoring_server,
    server_time,
    timestamp,
)
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.workstation.errors import ToolError
from providers.ssh import Session, SshError

#: How long the silence and the metric outlive a killed command, and a successful command: Prometheus needs a
#: scrape and an evaluation to see that everything is back.
LEASE_SECONDS, SETTLE_SECONDS = 300, 120
RENEW_SECONDS, RETRY_SECONDS = 60.0, 5.0
_RETRIES_UNTIL_WARNING, _RETRIES_IF_REQUIRED = 8, 3
#: What restarting one member, service or server at a time can cause.
ROLLING = (
    *("MemberDown", "MembersUnseen", "ClusterTooSmall", "DonorForLong"),
    *("LoadBalancerDown", "AddressDown", "ServerSilent", "ServerUnseen"),
)
#: What a database without a quorum causes in addition.
OUTAGE = ("NoPrimary", "NoWriter", "SiteDown", "BackupOverdue", "ReplicationStopped")
#: node_exporter reads the `.prom` files of this volume (components/monitoring/component.py).
_VOLUME = "monitoring-server-data"
_METRIC = """
directory=$(docker volume inspect --format '{{{{.Mountpoint}}}}' {volume}) && cd "$directory" && umask 022 &&
echo 'galera_swarm_planned_until_seconds {until}' >planned.$$ && mv planned.$$ planned.prom
"""


@contextmanager
def planned_work(
    outputs: Outputs,
    command: str,
    *,
    server: str | None = None,
    stops_database: bool = False,
    also: Sequence[str] = (),
    required: bool = False,
) -> Iterator[None]:
    """Silence what `galera-swarm COMMAND` causes while the block runs. An exception ends the silence at once.

    server: silence only this server's alerts. stops_database: all members stop. also: more alerts.
    Without monitoring it does nothing. If Alertmanager is unreachable it warns, and keeps trying.
    required: instead it raises OperationError, so the block begins only under an active silence.
    """
    if "monitoring" not in outputs:
        yield
        return
    is_single = len(outputs["database"]["endpoints"]) == 1
    alerts = (*ROLLING, *(OUTAGE if stops_database or is_single else ()), *also)
    lease, ended = _Lease(outputs, command, alerts, server), threading.Event()

    def keep(failure: str) -> None:
        retries = 0
        while not ended.wait(RETRY_SECONDS if failure else RENEW_SECONDS):
            failure, retries = lease.set(LEASE_SECONDS), retries + 1
            # Not at once: the work itself may be restarting Alertmanager.
            if failure and not lease.silence and retries == _RETRIES_UNTIL_WARNING:
                print(f"warning: alerts are not silenced yet: {failure}", file=sys.stderr)

    failure = lease.set(LEASE_SECONDS)
    for _ in range(_RETRIES_IF_REQUIRED * required):
        if failure:
            ended.wait(RETRY_SECONDS)
            failure = lease.set(LEASE_SECONDS)
    keeper = threading.Thread(target=keep, args=(failure,), daemon=True)
    keeper.start()
    has_succeeded = False
    try:
        if failure and required:
            message = (
                f"alerts could not be silenced, so nothing was changed: {failure}; see `galera-swarm status`"
            )
            raise OperationError(message)
        yield
        has_succeeded = True
    finally:
        ended.set()
        keeper.join()
        lease.set(SETTLE_SECONDS, silences=has_succeeded)


class _Lease:
    """The silence and the metric of one command. Each change connects again: the server may have rebooted."""

    def __init__(self, outputs: Outputs, command: str, alerts: tuple[str, ...], server: str | None) -> None:
        self._outputs, self._command, self._alerts, self._server = outputs, command, alerts, server
        self._is_narrowed = False
        self.silence = ""

    def set(self, seconds: int, *, silences: bool = True) -> str:
        """Let both expire that long from now, or the silence at once. Returns why it failed, if it did."""
        try:
            with monitoring_server(self._outputs) as session:
                now = server_time(session)
                _write_metric(session, now + seconds)
                manager = alertmanager_on(session, self._outputs)
                if silences:
                    self._extend(manager, now, now + seconds)
                elif self.silence:
                    manager.api("DELETE", f"silence/{self.silence}")
        except (SshError, ValueError) as exc:
            return str(exc)
        except ToolError as exc:
            return exc.problem
        return ""

    def _extend(self, manager: Alertmanager, now: int, until: int) -> None:
        if not self._is_narrowed:
            # What fires already has another cause, and a silence would swallow the message that resolves it.
            sent = {alert["labels"]["alertname"] for alert in manager.api("GET", "alerts?silenced=false")}
            self._alerts = tuple(name for name in self._alerts if name not in sent)
            self._is_narrowed = True
        if not self._alerts:
            return
        matchers = [{"name": "alertname", "value": "|".join(self._alerts), "isRegex": True}]
        if self._server:
            # The empty alternative matches alerts about the whole cluster.
            matchers.append({"name": "server", "value": f"{self._server}|", "isRegex": True})
        silence = {
            "matchers": matchers,
            "startsAt": timestamp(now),
            "endsAt": timestamp(until),
            "createdBy": "galera-swarm",
            "comment": f"planned work: galera-swarm {self._command}",
        }
        # After a crash Alertmanager may have forgotten it. With another start it would be a new silence.
        for known in manager.api("GET", "silences"):
            if known["id"] == self.silence:
                silence |= {"id": known["id"], "startsAt": known["startsAt"]}
        self.silence = manager.api("POST", "silences", silence)["silenceID"]
        if (state := manager.api("GET", f"silence/{self.silence}")["status"]["state"]) != "active":
            message = f"Alertmanager reports the silence as {state}"
            raise AlertmanagerError(message)


def _write_metric(server: Session, until: int) -> None:
    """Write the metric that marks planned work.

    On a full disk the silence is still worth having, so a failure is not an error.
    """
    server.run(_METRIC.format(volume=_VOLUME, until=until), timeout_seconds=15.0)
