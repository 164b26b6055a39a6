"""`status --json`. docs/reference/json.md documents the format: keys may be added, but none may change."""

from dataclasses import asdict
from datetime import UTC, datetime
from typing import Any

from galera_swarm.cli.client.outputs import member_port
from galera_swarm.cli.status.certificates import certificates
from galera_swarm.cli.status.checks import checks_json
from galera_swarm.cli.status.cluster import faults
from galera_swarm.cli.status.consistency import consistency_json
from galera_swarm.cli.status.faults import stack_faults
from galera_swarm.cli.status.live import MemberNow
from galera_swarm.cli.status.report import Report
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.cli.status.tables import table_warnings

FORMAT = 1


def as_json(report: Report) -> dict[str, Any]:
    """Return the whole document."""
    now, database = report.now, report.outputs.get("database", {})
    endpoints = {
        endpoint["member"]: f"{endpoint['host']}:{member_port(endpoint)}"
        for endpoint in database.get("endpoints", ())
    }
    shown = zip(VIEWS, now.shown, strict=False)
    return {
        "format": FORMAT,
        "stack": report.stack,
        "healthy": not report.problems,
        "problems": report.problems,
        "errors": stack_faults(now),
        "cluster": {
            "name": database.get("clusterName"),
            "uuid": database.get("clusterUuid"),
            "mode": database.get("mode"),
            "readOnly": now.is_read_only,
            "errors": list(faults(database, now.members)),
        },
        "members": [_member(member, endpoints.get(member.member)) for member in now.members],
        "consistency": consistency_json(now.findings),
        "checks": checks_json(now.checked),
        "schemaChange": now.schema_change and asdict(now.schema_change),
        "servers": [
            {
                "name": server["hostname"],
                "publicIp": server.get("publicIp") or None,
                "privateIp": server["privateIp"],
                "reachable": server["hostname"] in now.answering,
            }
            for server in report.outputs.get("servers", ())
        ],
        "services": [
            {"name": service.get("Name"), "replicas": service.get("Replicas"), "image": service.get("Image")}
            for service in now.services
        ],
        "certificates": [
            {
                "name": certificate.service,
                "state": certificate.state(datetime.now(UTC)),
                "expires": certificate.until and certificate.until.isoformat(),
            }
            for certificate in certificates(report.outputs, now.certificates)
        ],
        "warnings": [
            *now.problems,
            *now.upkeep,
            *dict.fromkeys(text for member in now.members for text in table_warnings(member.tables)),
        ],
        **{view.name: view.as_json(rows) for view, rows in shown if rows and view.as_json},
    }


def _member(member: MemberNow, endpoint: str | None) -> dict[str, Any]:
    return {
        "name": member.member,
        "server": member.server,
        "state": member.state,
        "component": member.status or None,
        "clusterSize": _number(member.size),
        "clusterUuid": member.uuid or None,
        "lastCommitted": _number(member.seqno),
        "version": member.version or None,
        "endpoint": endpoint,
        "reason": member.reason and asdict(member.reason),
        "incident": member.incident and asdict(member.incident),
        "log": list(member.evidence),
    }


def _number(text: str) -> int | None:
    return int(text) if text.isdigit() else None
