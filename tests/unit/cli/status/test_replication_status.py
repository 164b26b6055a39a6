"""Tests when replication fails `status`, by what the agents report."""

import json
from pathlib import Path

import pytest

from galera_swarm.cli.status.replication import VIEW
from galera_swarm.services.replication.replication_agent.config import Config
from galera_swarm.services.replication.replication_agent.report import Report, publish
from providers.replication import AgentReport, ask_agent
from providers.ssh import Completed
from tests.printed import piped

IDLE = AgentReport(server="db-1", state="idle")


def shown(*rows: AgentReport) -> str:
    return "\n".join(piped(VIEW.table({}, rows)))


@pytest.mark.parametrize(
    ("state", "fails"),
    [
        ("copying", False),
        ("following", False),
        ("detached", False),
        ("lagging", True),
        ("error", True),
        ("idle", True),
    ],
)
def test_states(state: str, fails: bool) -> None:
    rows = [IDLE, AgentReport(server="db-2", state=state), VIEW.silent("db-3", "replication-3")]
    assert VIEW.fails(rows) is fails


def test_progress_then_lag() -> None:
    copying = AgentReport(server="db-2", state="copying", copied=5 << 20, total=3 << 30, table="shop.[red]")
    assert "5 MiB of about 3.0 GiB, shop.[red]" in shown(IDLE, copying)
    assert " 7 s " in shown(IDLE, AgentReport(server="db-2", state="following", lag=7))


class FakeSession:
    def __init__(self, text: str) -> None:
        self._text = text

    def run(self, *_: object, **__: object) -> Completed:
        return Completed(exit_status=0, stdout=self._text, stderr="")


@pytest.mark.parametrize(("age", "state"), [(3, "following"), (600, "absent")])
def test_an_agent_that_has_stopped_reporting_is_not_believed(tmp_path: Path, age: int, state: str) -> None:
    config = Config(name="galera-1", member=None, source=None, run_dir=tmp_path, metrics_dir=tmp_path)
    publish(config, Report(state="following", lag=0))
    text = (tmp_path / "report.json").read_text()
    now = int(json.loads(text)["at"]) + age
    assert ask_agent(FakeSession(f"{now}\n{text}"), "db-1", "replication-1").state == state
