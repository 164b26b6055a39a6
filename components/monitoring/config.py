"""Renders the configuration of Prometheus and its exporters, as JSON, which is valid YAML."""

import base64
import hashlib
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Any

import bcrypt

from components.galera.ordered import HEALTH_PORT
from components.load_balancer.statistics_page import STATS_USER
from galera_swarm.services.checks.checks_agent.report import METRICS_PORT
from galera_swarm.settings.model.monitoring import ACCOUNT

#: The ports of Prometheus, Alertmanager, mysqld_exporter and node_exporter inside their containers.
PAGE_PORT, ALERTS_PORT, MEMBERS_PORT, SERVER_PORT = 9090, 9093, 9104, 9100
#: User of Prometheus' page.
PAGE_USER = "admin"

#: Files inside Prometheus' container. Each *_WORD holds a password or token.
CONFIG, PAGE_ACCESS = "/etc/prometheus/prometheus.yml", "/run/secrets/monitoring_page_access"
PAGE_WORD = "/run/secrets/monitoring_page_password"
STATS_WORD = "/run/secrets/monitoring_stats_password"
CONSUL_WORD = "/run/secrets/monitoring_consul_token"
AUTHORITY, CERTIFICATE = "/etc/prometheus/authority.pem", "/etc/prometheus/certificate.pem"
KEY = "/run/secrets/monitoring_key.pem"
#: The certificate and key of every service that takes the web password, in each of their containers.
IDENTITY = "/run/secrets/monitoring_https.pem"

#: Rule files: our alerts (services/monitoring/alerts.yml), values that only Pulumi knows, and the user's.
ALERTS, FACTS = "/etc/prometheus/alerts.yml", "/etc/prometheus/facts.yml"
OWN_RULES = "/etc/prometheus/own.yml"
#: Prometheus' console pages (services/monitoring/pages), joined into one template.
PAGES = "/etc/prometheus/pages"
OVERVIEW = "consoles/index.html"
#: Alertmanager's configuration, a secret because it holds the receivers' credentials.
RECEIVERS = "/run/secrets/monitoring_receivers"

#: mysqld_exporter's database login.
MEMBERS_ACCESS = "/run/secrets/monitoring_members.cnf"
#: The exporter demands the web password, since it shows queries and logs in to any address in a request.
MEMBERS_ARGUMENTS = (f"--config.my-cnf={MEMBERS_ACCESS}", f"--web.config.file={PAGE_ACCESS}")
#: With `database.queryStatistics`, each member's slowest queries of those that ran in the last day.
_QUERIES = "perf_schema.eventsstatements"
QUERY_ARGUMENTS = (
    f"--collect.{_QUERIES}",
    f"--collect.{_QUERIES}.limit=50",
    f"--collect.{_QUERIES}.digest_text_limit=400",
)
QUERY_TABLE = "performance_schema.events_statements_summary_by_digest"
#: Where a directory of each disk is mounted in node_exporter's container.
DISKS = "/disks"
#: Where node_exporter finds the metric of operations/planned_work.py.
PLANNED = "/run/planned-figures"
SERVER_ARGUMENTS = (
    "--collector.disable-defaults",
    *(
        f"--collector.{collector}"
        for collector in (
            "cpu",
            "diskstats",
            "filesystem",
            "loadavg",
            "meminfo",
            "stat",
            "textfile",
            "timex",
            "vmstat",
        )
    ),
    # PLANNED, and the directory of the backup agents where there are some.
    "--collector.textfile.directory=/run/*-figures",
    "--collector.filesystem.mount-points-exclude=^/($|dev|etc|proc|run|sys)",
    # The default excludes `overlay`, which is the system disk of a server that is itself a container.
    "--collector.filesystem.fs-types-exclude=^(proc|sysfs)$",
)

_PAGES = Path(__file__).resolve().parents[2] / "galera_swarm" / "services" / "monitoring" / "pages"
_SCRAPE_SECONDS = 15
_ALERTMANAGER_METRICS = "alertmanager_notifications_(failed_)?total|process_.*"
#: Leaves out the `etcd_…` metrics of Swarm's Raft log, which would be mistaken for etcd's.
_DOCKER_METRICS = (
    "engine_daemon_(container_states_.*|engine_info|.*_total)|swarm_(manager|node)_.*|process_.*"
)
#: Of each query, only its time, its calls and the rows that it examined are kept.
_UNUSED = (
    "mysql_perf_schema_events_statements_(errors|warnings|rows_[as]|tmp|sort|no_index|lock|cpu|latency).*"
)
#: The alphabets of Base64 and of bcrypt's own form of it.
_BASE64 = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
_BCRYPT = b"./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"


@dataclass(frozen=True, kw_only=True)
class Target:
    """A scrape target. name: of the member or container. address: `host:port`.

    labels: extra labels for all of its metrics.
    """

    name: str
    server: str
    address: str
    labels: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True)
class Targets:
    """All scrape targets, by kind. exporter: `host:port` of mysqld_exporter.

    place: the server with Prometheus, which counts as reachable while Prometheus runs.
    members_alias: the name on the overlay network that resolves to every member.
    checks: the name of the service `cluster-checks`, if the stack has it.
    aerospike_agent: `host:port` of the discovery agent, which queries Aerospike's nodes by their names.
    """

    members: Sequence[Target]
    members_alias: str
    exporter: str
    place: str
    servers: Sequence[Target]
    engines: Sequence[Target] = ()
    balancers: Sequence[Target] = ()
    etcd: Sequence[Target] = ()
    consul: Sequence[Target] = ()
    checks: str = ""
    aerospike: Sequence[Target] = ()
    aerospike_agent: str = ""


def configuration(targets: Targets, alertmanager: str) -> str:
    """Render prometheus.yml. Each metric has the labels `job`, `instance` and `server`.

    alertmanager: its `host:port`.
    """
    login = _login(PAGE_USER, PAGE_WORD)
    own = Target(name="prometheus", server=targets.place, address=f"127.0.0.1:{PAGE_PORT}")
    manager = Target(name="alertmanager", server=targets.place, address=alertmanager)
    checks = {"targets": [f"{targets.checks}:{METRICS_PORT}"], "labels": {"instance": targets.checks}}
    jobs: list[dict[str, Any]] = [
        {**_members(targets), **login},
        _consistency(targets),
        {"job_name": "checks", "static_configs": [checks] if targets.checks else []},
        {"job_name": "server", "static_configs": _static(targets.servers)},
        {"job_name": "engine", "static_configs": _static(targets.engines), **_only(_DOCKER_METRICS)},
        *_services(targets),
        {"job_name": "aerospike", **_through(targets.aerospike_agent, targets.aerospike)},
        {"job_name": "prometheus", **login, "static_configs": _static([own])},
        {
            "job_name": "alertmanager",
            **login,
            "static_configs": _static([manager]),
            # Alertmanager has hundreds of internal metrics.
            **_only(_ALERTMANAGER_METRICS),
        },
    ]
    intervals = {"scrape_interval": f"{_SCRAPE_SECONDS}s", "evaluation_interval": f"{_SCRAPE_SECONDS}s"}
    return as_json(
        {
            "global": intervals,
            "rule_files": [ALERTS, FACTS, OWN_RULES],
            "alerting": {"alertmanagers": [{**login, "static_configs": [{"targets": [alertmanager]}]}]},
            "scrape_configs": [job for job in jobs if job.get("static_configs") != []],
        }
    )


def _login(user: str, password_file: str) -> dict[str, Any]:
    """Return the part of a job that sends a password, and only to a server that it has verified."""
    return {
        "scheme": "https",
        "tls_config": {"ca_file": AUTHORITY},
        "basic_auth": {"username": user, "password_file": password_file},
    }


def _members(targets: Targets) -> dict[str, Any]:
    """Return the job for the members. One exporter queries whichever member the request names."""
    return {
        "job_name": "member",
        "metrics_path": "/probe",
        "params": {"collect[]": ["global_status", "global_variables", _QUERIES]},
        "metric_relabel_configs": [{"source_labels": ["__name__"], "regex": _UNUSED, "action": "drop"}],
        **_through(targets.exporter, targets.members),
    }


def _through(exporter: str, targets: Sequence[Target]) -> dict[str, Any]:
    """Return the part of a job that scrapes each target through one exporter, as its `target` parameter."""
    return {
        "static_configs": _static(targets),
        "relabel_configs": [
            {"source_labels": ["__address__"], "target_label": "__param_target"},
            {"target_label": "__address__", "replacement": exporter},
        ],
    }


def _consistency(targets: Targets) -> dict[str, Any]:
    """Return the scrape job for the metrics that each member serves itself, such as lost votes and long DDL.

    A member sets the label `instance` to its own name, which `honor_labels` keeps.
    """
    found = {"names": [targets.members_alias], "type": "A", "port": HEALTH_PORT, "refresh_interval": "15s"}
    return {
        "job_name": "consistency",
        "scrape_interval": "30s",
        "honor_labels": True,
        "dns_sd_configs": [found],
    }


def _services(targets: Targets) -> list[dict[str, Any]]:
    """Return the jobs for services that expose their own metrics, each with its own authentication."""
    return [
        {
            "job_name": "load-balancer",
            # Unused server slots would be nine tenths of all metrics.
            "params": {"no-maint": ["1"]},
            **_login(STATS_USER, STATS_WORD),
            "static_configs": _static(targets.balancers),
        },
        {
            "job_name": "etcd",
            "scheme": "https",
            "tls_config": {"ca_file": AUTHORITY, "cert_file": CERTIFICATE, "key_file": KEY},
            "static_configs": _static(targets.etcd),
        },
        {
            "job_name": "consul",
            "scheme": "https",
            "metrics_path": "/v1/agent/metrics",
            "params": {"format": ["prometheus"]},
            "authorization": {"credentials_file": CONSUL_WORD},
            "tls_config": {"ca_file": AUTHORITY},
            "static_configs": _static(targets.consul),
        },
    ]


def _only(names: str) -> dict[str, Any]:
    return {"metric_relabel_configs": [{"source_labels": ["__name__"], "regex": names, "action": "keep"}]}


def _static(targets: Sequence[Target]) -> list[dict[str, Any]]:
    return [
        {
            "targets": [target.address],
            "labels": {"instance": target.name, "server": target.server, **target.labels},
        }
        for target in targets
    ]


def facts(certificates: Mapping[str, str]) -> str:
    """Return recording rules for what cannot be scraped. `certificates` maps names to expiry times in ISO
    8601.
    """
    rules = [
        {
            "record": "galera_swarm_certificate_end_seconds",
            "expr": f"vector({datetime.fromisoformat(end).timestamp():.0f})",
            "labels": {"certificate": name},
        }
        for name, end in sorted(certificates.items())
    ]
    return as_json({"groups": [{"name": "facts", "rules": rules}]})


def alert_arguments(url: str) -> list[str]:
    """Return Alertmanager's arguments. `url` is that of its web interface, for links in notifications."""
    return [
        f"--config.file={RECEIVERS}",
        f"--web.config.file={PAGE_ACCESS}",
        f"--web.external-url={url}",
        "--storage.path=/alertmanager",
        "--cluster.listen-address=",
    ]


def arguments(keep_days: int, keep_gb: int, url: str) -> list[str]:
    """Return Prometheus' arguments. `url` is that of its web interface, for links in notifications."""
    return [
        f"--web.external-url={url}",
        f"--config.file={CONFIG}",
        f"--web.config.file={PAGE_ACCESS}",
        "--storage.tsdb.path=/prometheus",
        f"--storage.tsdb.retention.time={keep_days}d",
        f"--storage.tsdb.retention.size={keep_gb}GB",
        # After a restart, only alerts with at least this `for` keep their state. With the default of 10m, a
        # member that is still down would be reported as resolved (RestoreForState in rules/group.go).
        "--rules.alert.for-grace-period=1m",
        f"--web.console.templates={PAGES}",
        f"--web.console.libraries={PAGES}",
    ]


def pages() -> str:
    """Return the console template of all pages. It works with Prometheus 2.42 and later, including 3."""
    return "".join(part.read_text("utf-8") for part in sorted(_PAGES.glob("*.html")))


def members_access(password: str, *, verifies: bool = False) -> str:
    """Return mysqld_exporter's login file: TLS if offered or, with `verifies`, verified against AUTHORITY."""
    tls = f"ssl-ca = {AUTHORITY}" if verifies else "tls = preferred"
    return f"[client]\nuser = {ACCOUNT}\npassword = {password}\n{tls}\n"


def page_access(password: str, salt: str) -> str:
    """Return the web configuration: TLS, and one user with a bcrypt hash of the password.

    salt: any text. The same salt gives the same hash, so that the file stays unchanged between runs.
    """
    digest = base64.b64encode(hashlib.sha256(salt.encode()).digest()[:16]).rstrip(b"=")
    bcrypt_salt = b"$2b$10$" + digest.translate(bytes.maketrans(_BASE64, _BCRYPT))
    return as_json(
        {
            "tls_server_config": {"cert_file": IDENTITY, "key_file": IDENTITY},
            "basic_auth_users": {PAGE_USER: bcrypt.hashpw(password.encode(), bcrypt_salt).decode()},
        }
    )


def as_json(content: Any) -> str:
    """Return the text of a configuration file."""
    return json.dumps(content, indent=1, ensure_ascii=False) + "\n"
