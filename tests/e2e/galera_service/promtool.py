"""Evaluates the alert rules on given series with promtool."""

import json
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

from galera_swarm.settings.model.monitoring import Monitoring
from tests.e2e.alarms import RULES
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import docker

type Rule = dict[str, Any]

#: In the order of their evaluation: a recorded metric comes before the rules that read it.
ALL_RULES: list[Rule] = [
    rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]
]
_FIRING = "count by (alertname) (ALERTS{alertstate='firing'} > bool 0) > bool 0"


@dataclass(frozen=True)
class Case:
    """Series with one sample a minute, and the alerts that these rules must fire on them."""

    series: dict[str, str]
    alerts: set[str]
    rules: list[Rule]


def _words(rule: Rule) -> set[str]:
    return set(re.findall(r"\w+", rule["expr"]))


def rules_affected_by(series: Iterable[str]) -> list[Rule]:
    """Return the rules whose results can depend on these series, and those that record their other inputs."""
    changed: set[str | None] = {name.partition("{")[0] for name in series}
    chosen = []
    for rule in ALL_RULES:
        if changed & _words(rule):
            chosen.append(rule)
            changed.add(rule.get("record"))
    for rule in reversed(ALL_RULES):
        if any(rule.get("record") in _words(reader) for reader in chosen):
            chosen.append(rule)
    return [rule for rule in ALL_RULES if rule in chosen]


def judge(cases: dict[str, Case], at: str, directory: Path) -> None:
    """Fail unless each case has fired exactly its alerts at that time."""
    image = Monitoring().image
    build_image(image)
    for number, (name, case) in enumerate(cases.items()):
        firing = [{"labels": f'{{alertname="{alert}"}}', "value": 1} for alert in sorted(case.alerts)]
        test = {
            "name": name,
            "interval": "1m",
            "input_series": [{"series": series, "values": values} for series, values in case.series.items()],
            "promql_expr_test": [{"expr": _FIRING, "eval_time": at, "exp_samples": firing}],
        }
        rules = directory / f"rules-{number}.yml"
        rules.write_text(json.dumps({"groups": [{"name": "all", "rules": case.rules}]}))
        judged = {"rule_files": [rules.name], "evaluation_interval": "1m", "tests": [test]}
        (directory / f"case-{number}.yml").write_text(json.dumps(judged))
    directory.chmod(0o755)
    docker(
        *("run", "--rm", "--network=none", f"--volume={directory}:/rules:ro", "--entrypoint=promtool", image),
        *("test", "rules", *(f"/rules/case-{number}.yml" for number in range(len(cases)))),
        timeout=800,
    )
