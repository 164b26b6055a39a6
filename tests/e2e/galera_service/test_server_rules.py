"""The alerts agree with `doctor`: the same facts go through the servers' exporter and through promtool."""

import subprocess
from pathlib import Path

import pytest

from components.host import priority
from tests.e2e.galera_service.promtool import ALL_RULES, Case, judge
from tests.unit.cli.client.fake_server import Damage, FakeServer
from tests.unit.cli.client.server_damage import HEALTHY, PROBLEMS, WARNINGS, doctor

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

#: They have other alerts, or none (docs/reference/server-checks.md). The last reports nothing at all.
ELSEWHERE = ("of /var/lib/docker is full", "of /my backups", "not valid JSON", "firewall and Docker")
WRITTEN_AT = 'node_textfile_mtime_seconds{server="db-1",file="/run/planned-figures/server.prom"}'


def series(damage: Damage) -> dict[str, str]:
    """Return what Prometheus scrapes from that server for 20 minutes."""
    if "watchdog" in damage.facts:
        # The stopped service is also the exporter, so the only sign is that its file grows old.
        return series(Damage()) | {WRITTEN_AT: "-900x20"}
    facts = FakeServer("db-1", {"db-1": damage}).run("sh", stdin="print_disks").stdout
    script = priority.program().rpartition("\ncase ")[0] + "\nas_metrics"
    done = subprocess.run(["bash", "-c", script], input=facts, capture_output=True, text=True, check=True)
    found = dict(line.partition("=")[::2] for line in facts.splitlines())
    memory = {"MemTotal": found["memory"], "MemAvailable": found["available"]}
    rows = done.stdout.splitlines()
    rows += [f"node_memory_{key}_bytes{{}} {int(mib) << 20}" for key, mib in memory.items()]
    pairs = (row.replace("{", '{server="db-1",', 1).rsplit(" ", 1) for row in rows)
    return {name: f"{value}x20" for name, value in pairs} | {WRITTEN_AT: "0+60x20"}


def alert_for(words: str, damage: Damage) -> set[str]:
    findings = doctor({"db-1": damage})
    if "the disk of" in "".join(finding.text for finding in findings):
        return {"DiskFillsUp"}
    assert bool(findings) == (words not in HEALTHY)
    return {"ServerAtRisk" if finding.is_warning else "ServerNeedsRepair" for finding in findings}


def test_each_finding_of_a_running_server_has_its_alert(tmp_path: Path) -> None:
    cases = {
        words: Case(series(damage), alert_for(words, damage), ALL_RULES)
        for words, damage in (PROBLEMS | WARNINGS | HEALTHY).items()
        if (damage.facts or words in HEALTHY) and "engine" not in damage.facts
        if not words.startswith(ELSEWHERE)
    }
    judge(cases, "20m", tmp_path)
