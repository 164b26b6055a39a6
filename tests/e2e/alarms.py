"""The alerts in a stack's Alertmanager, and how long each takes to fire and to resolve."""

import base64
import json
import re
import time
import urllib.request
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from components.monitoring.config import ALERTS, PAGE_USER
from tests import https
from tests.e2e.cloud import ROOT, on_node

RULES = ROOT / "galera_swarm" / "services" / "monitoring" / "alerts.yml"
_MEMBERS, _STACK = "galera_service/test_monitoring.py", "monitored/test_fired_alerts.py"
_CHECKS = "galera_service/test_checks.py"
_REPLICA = "galera_service/test_replication_mysql.py"
_AEROSPIKE = ("galera_service/test_aerospike_alerts.py", "test_a_full_namespace_and_a_lost_node_fire_alerts")
_GAP = (
    "galera_service/test_backup_continuity.py",
    "test_a_gap_that_no_member_can_fill_is_reported_and_not_crossed",
)
_SERVER_CHECKS = (
    "IP forwarding is off, and Docker is disabled.",
    "test_server_checks.py",
    "test_the_alerts_fire_and_resolve",
)
#: For each alert, what makes it fire against real programs, and in which test.
FIRED = {
    "MemberDown": ("a member killed", _MEMBERS, "test_members_are_lost_and_come_back"),
    "TransferKeepsFailing": ("three failed transfers are noted", _MEMBERS, "test_what_the_members_report"),
    "MembersUnseen": (
        "the program that asks the members paused",
        _MEMBERS,
        "test_monitoring_monitors_itself",
    ),
    "AddressDown": (
        "IP forwarding switched off",
        "address/test_administration.py",
        "test_servers_that_forward_nothing",
    ),
    "NoPrimary": ("two of three members killed", _MEMBERS, "test_members_are_lost_and_come_back"),
    "ClusterTooSmall": ("a member killed", _MEMBERS, "test_members_are_lost_and_come_back"),
    "TwoClusters": ("a member bootstrapped by itself", _MEMBERS, "test_two_histories"),
    "MembersDiffer": (
        "rows changed on one member",
        _CHECKS,
        "test_rows_that_differ_are_found_remembered_and_cleared",
    ),
    "MemberVotedOut": (
        "a write to a table that one member has alone",
        _MEMBERS,
        "test_what_the_members_report",
    ),
    "WritesBlocked": (
        "a session keeps a table locked",
        _CHECKS,
        "test_a_write_behind_a_lock_is_named_without_its_values",
    ),
    "LimitUsedUp": ("an account uses up a limit", _CHECKS, "test_a_used_up_limit_is_named_with_its_account"),
    "SessionsEndedForMemory": ("a job needs too much memory", _MEMBERS, "test_what_the_members_report"),
    "ClusterUnchecked": ("cluster-checks stopped", _CHECKS, "test_a_stopped_agent_is_no_good_news"),
    "ConnectionsRunningOut": (
        "clients hold every connection",
        "galera_service/test_connections.py",
        "test_an_alert_comes_and_the_replication_agent_copies",
    ),
    "DonorForLong": (
        "a slow transfer of the whole data",
        _MEMBERS,
        "test_members_are_lost_and_come_back",
    ),
    "WritesWait": ("a client locks a table on one member", _MEMBERS, "test_what_surrounds_the_members"),
    "SchemaChangeBlocksWrites": (
        "a slow DDL statement",
        "galera_service/test_schema_change.py",
        "test_status_and_an_alert_name_a_statement_that_blocks_writes",
    ),
    "NoWriter": ("two of three members killed", _MEMBERS, "test_members_are_lost_and_come_back"),
    "BackupOverdue": (
        "the last backup and its restore test are 400 days old",
        _STACK,
        "test_services_that_fail",
    ),
    "RestoreTestFailed": ("a failed restore test is noted", _STACK, "test_services_that_fail"),
    "ArchiveHasGap": ("a lone member takes a write with sql_log_bin=0", *_GAP),
    "BackupKeepsFailing": ("three failed backups are noted", *_GAP),
    "BackupCopyStale": ("an old copy is noted", *_GAP),
    "ClockSkew": (
        "a member's clock is a day behind",
        "galera_service/test_clock_jumps.py",
        "test_the_alert_needs_no_backup_agent",
    ),
    "ReplicationStopped": ("the source killed", _REPLICA, "test_lag_and_a_lost_source_fire_alerts"),
    "ReplicationLagging": ("a replicated table locked", _REPLICA, "test_lag_and_a_lost_source_fire_alerts"),
    "ServerNeedsRepair": _SERVER_CHECKS,
    "ServerAtRisk": _SERVER_CHECKS,
    "ServerSilent": ("the power of two servers off", _STACK, "test_two_of_three_servers_lost"),
    "ServerUnseen": ("the program that watches a server paused", _MEMBERS, "test_monitoring_monitors_itself"),
    "SwarmWithoutQuorum": ("the power of two servers off", _STACK, "test_two_of_three_servers_lost"),
    "DiskFillsUp": ("a file takes 95 % of the disk", _MEMBERS, "test_what_surrounds_the_members"),
    "AlertsUnsent": ("nobody takes mail and posts any more", _MEMBERS, "test_nobody_takes_the_messages"),
    "LoadBalancerDown": ("a load balancer stopped", _MEMBERS, "test_what_surrounds_the_members"),
    "EtcdWithoutQuorum": ("the power of two servers off", _STACK, "test_two_of_three_servers_lost"),
    "EtcdFillsUp": (
        "keys take more than four fifths of etcd's space",
        _MEMBERS,
        "test_what_surrounds_the_members",
    ),
    "ConsulWithoutLeader": ("the power of two servers off", _STACK, "test_two_of_three_servers_lost"),
    "AerospikeNodeDown": ("a node stopped", *_AEROSPIKE),
    "AerospikeFillsUp": ("a namespace reaches its limit", *_AEROSPIKE),
    "SiteDown": ("all replicas of the site stopped", _STACK, "test_services_that_fail"),
    "KeepsRestarting": ("etcd killed five times, one after another", _STACK, "test_services_that_fail"),
    "CertificateEnds": ("a certificate that ends in 20 days", _MEMBERS, "test_what_surrounds_the_members"),
}


def hasty_rules() -> str:
    """Return the shipped rules, with their `for` durations in seconds instead of minutes and hours.

    Sessions that were ended for memory are forgotten sooner too.
    """
    rules = RULES.read_text().replace("memory_short_age_seconds < 900", "memory_short_age_seconds < 90")
    return re.sub(r"for: (\d+)[mh]\n", r"for: \1s\n", rules)


def hasten(manager: str) -> None:
    """Restart a stack's monitoring with `hasty_rules`, in the Docker config `hasty`."""
    rules = base64.b64encode(hasty_rules().encode()).decode()
    shipped = "docker service inspect monitoring --format '{{range .Spec.TaskTemplate.ContainerSpec.Configs}}"
    shipped += f'{{{{if eq .File.Name "{ALERTS}"}}}}{{{{.ConfigName}}}}{{{{end}}}}{{{{end}}}}\''
    on_node(
        manager,
        f"echo {rules} | base64 -d | docker config create hasty - && docker service update --quiet"
        f" --config-rm $({shipped}) --config-add source=hasty,target={ALERTS} monitoring",
    )


@dataclass(frozen=True, kw_only=True)
class Alarms:
    """Alertmanager's API."""

    url: str
    password: str
    authority: str | None = None

    @classmethod
    def of_stack(cls, outputs: Mapping[str, Any]) -> Alarms:
        """Return the client of a stack. One of an earlier release has no TLS, and no output `authority`."""
        url = outputs["monitoring"]["alerts"]
        return cls(url=url, password=outputs["monitoringPassword"], authority=outputs.get("authority"))

    def there(self) -> dict[str, bool]:
        """Return the active alerts, and whether each is sent to receivers."""
        login = base64.b64encode(f"{PAGE_USER}:{self.password}".encode()).decode()
        asked = urllib.request.Request(
            f"{self.url}/api/v2/alerts", headers={"Authorization": f"Basic {login}"}
        )
        with https.opener(self.authority).open(asked, timeout=10) as answer:
            found = json.load(answer)
        notified: dict[str, bool] = {}
        for alert in found:
            name = alert["labels"]["alertname"]
            notified[name] = notified.get(name, False) or alert["status"]["state"] != "suppressed"
        return notified


@dataclass
class Course:
    """The history of one alert: its cause and its times."""

    cause: str
    begun: float
    came: float | None = None
    healed: float | None = None
    went: float | None = None

    def __str__(self) -> str:
        came = "never came" if self.came is None else f"came after {self.came - self.begun:.0f} s"
        if self.went is None or self.healed is None:
            return f"{self.cause}: {came}, and stayed"
        return f"{self.cause}: {came}, went {self.went - self.healed:.0f} s after the repair"


@dataclass
class Diary:
    """Waits for alerts, and records those that were not expected."""

    alarms: Alarms
    courses: dict[str, Course] = field(default_factory=dict)
    over: list[str] = field(default_factory=list)
    """Earlier occurrences of the same alerts."""
    strangers: set[str] = field(default_factory=set)
    """Alerts that were sent without a cause."""

    def caused(self, cause: str, *alerts: str) -> None:
        """Expect these alerts from now on."""
        for alert in alerts:
            if alert in self.courses:
                self.over.append(f"{alert}: {self.courses[alert]}")
            self.courses[alert] = Course(cause, time.monotonic())

    def healed(self, *alerts: str) -> None:
        """Stop expecting these alerts."""
        for alert in alerts:
            self.courses[alert].healed = time.monotonic()

    def poll(self) -> dict[str, bool]:
        """Records the active alerts."""
        there, now = self.alarms.there(), time.monotonic()
        for alert, is_notified in there.items():
            course = self.courses.get(alert)
            if course is None or course.went is not None:
                self.strangers |= {alert} if is_notified else set()
            elif course.came is None:
                course.came = now
        for alert, course in self.courses.items():
            if course.healed is not None and course.went is None and alert not in there:
                course.went = now
        return there

    def notified(self) -> set[str]:
        """Return the alerts that are being sent to receivers now."""
        return {alert for alert, is_notified in self.poll().items() if is_notified}

    def await_came(self, *alerts: str, seconds: float = 180) -> None:
        """Waits until these alerts are active."""
        self._until(lambda alarm: alarm.came is not None, alerts, seconds)

    def await_gone(self, *alerts: str, seconds: float = 180) -> None:
        """Waits until these alerts have resolved."""
        self._until(lambda alarm: alarm.went is not None, alerts, seconds)

    def _until(self, holds: Callable[[Course], bool], alerts: Iterable[str], seconds: float) -> None:
        start = time.monotonic()
        while True:
            there = self.poll()
            lacking = [
                f"{alert} ({self.courses[alert]})" for alert in alerts if not holds(self.courses[alert])
            ]
            if not lacking:
                return
            late = f"not within {seconds:.0f} s: {'; '.join(lacking)}; there are {there}"
            assert time.monotonic() - start < seconds, late
            time.sleep(0.5)

    def __str__(self) -> str:
        return "\n".join([*self.over, *(f"{alert}: {course}" for alert, course in self.courses.items())])
