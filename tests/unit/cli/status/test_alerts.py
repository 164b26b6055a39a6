"""The alerts that fire on the screen."""

import json
import subprocess
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest

from components.monitoring import config
from galera_swarm.cli.status.alerts import (
    ASK,
    LOGIN,
    PATIENCE_SECONDS,
    VIEW,
    Alert,
    AlertsNow,
    ask_alerts,
    read_alerts,
)
from providers.ssh import Completed
from tests.unit.cli.status.fake_stack import FakeServer


def answer(*alerts: tuple[dict[str, str], str]) -> str:
    return json.dumps([{"metric": labels, "value": [1798000000.1, lasts]} for labels, lasts in alerts])


def lines(rows: list[AlertsNow]) -> list[list[str]]:
    return [list(row) for row in VIEW.table({}, rows).rows]


def test_the_longest_firing_alert_is_first_with_its_subject() -> None:
    reply = answer(
        ({"alertname": "CertificateEnds", "certificate": "authority"}, "61.9"),
        ({"alertname": "MemberDown", "instance": "galera-3", "server": "db-3"}, "3600"),
        ({"alertname": "NoPrimary"}, "61"),
    )
    assert read_alerts(reply) == (
        Alert(name="MemberDown", of="galera-3", lasts=timedelta(hours=1)),
        Alert(name="CertificateEnds", of="authority", lasts=timedelta(seconds=61)),
        Alert(name="NoPrimary", of="-", lasts=timedelta(seconds=61)),
    )


@pytest.mark.parametrize(
    ("reply", "row"),
    [
        (Completed(exit_status=0, stdout="[]\n", stderr=""), ["no alert", "-", "-"]),
        (
            Completed(exit_status=3, stdout="", stderr=""),
            ["unknown", "Prometheus on db-2: not running", "-"],
        ),
        (Completed(exit_status=143, stdout="", stderr=""), ["unknown", "Prometheus on db-2: no answer", "-"]),
        (Completed(exit_status=1, stdout="", stderr="no route"), ["unknown", "no route", "-"]),
        (
            Completed(exit_status=0, stdout=answer(({"alertname": "NoPrimary"}, "60")), stderr=""),
            ["NoPrimary", "-", "0:01:00"],
        ),
    ],
)
def test_no_answer_is_not_taken_for_no_alerts(reply: Completed, row: list[str]) -> None:
    (shown,) = lines([ask_alerts(FakeServer("10.0.0.2", reply), "db-2")])
    assert all(part in whole for part, whole in zip(row, shown, strict=True))


@pytest.mark.parametrize(("alert", "fails"), [("NoPrimary", False), ("AlertsUnsent", True)])
def test_status_fails_if_alerts_cannot_be_delivered(alert: str, fails: bool) -> None:
    of = {"integration": "email", "server": "db-2"}
    found = read_alerts(answer(({"alertname": alert, **of}, "60")))
    assert found[0].of == "email"
    assert VIEW.fails([AlertsNow(server="db-2", alerts=found)]) == fails
    assert VIEW.fails([AlertsNow(server="db-2", fault="unreachable")])


def test_a_query_without_an_answer_leaves_nothing_running(tmp_path: Path) -> None:
    """As with real Docker, killing this fake client does not stop the program."""
    programs = {
        "docker": """[ "$1" = exec ] || { echo container; exit; }
            shift 2; setsid "$@" & wait $!""",
        "promtool": 'echo $$ >"$HERE/running"; exec sleep 60',
    }
    for name, text in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    command = ASK.replace(f"timeout {PATIENCE_SECONDS:.0f}", "timeout 3")
    environment = {"PATH": f"{tmp_path}:/usr/bin:/bin", "HERE": str(tmp_path)}
    done = subprocess.run(["sh", "-c", command], env=environment, check=False, timeout=30)
    assert done.returncode == 124
    assert not Path("/proc", (tmp_path / "running").read_text().strip()).exists()


@pytest.mark.parametrize(("outputs", "places"), [({}, []), ({"monitoring": {"server": "db-2"}}, ["db-2"])])
def test_the_server_with_prometheus_is_asked(outputs: dict[str, Any], places: list[str]) -> None:
    assert [*VIEW.places(outputs)] == places


def test_it_logs_in_as_the_page_wants_it() -> None:
    login = {"username": config.PAGE_USER, "password_file": config.PAGE_WORD}
    assert {"basic_auth": login, "tls_config": {"ca_file": config.AUTHORITY}} == LOGIN
    assert f"[ -e {config.IDENTITY} ]" in ASK
