"""Fakes the answers of Pulumi, the agents and the members of a `FakeCluster`, except for `status`."""

import json
from collections.abc import Callable
from contextlib import nullcontext, redirect_stdout
from io import StringIO
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from components.preflight import Survey
from galera_swarm.cli.operations.deploy import status_check
from galera_swarm.cli.operations.drill.report import Outcome
from galera_swarm.cli.operations.galera.evidence import Evidence
from galera_swarm.cli.operations.lifecycle import up
from galera_swarm.cli.operations.monitoring.top_queries import Query
from galera_swarm.cli.operations.repair.plan import Plan
from galera_swarm.cli.status import after_up
from galera_swarm.workstation.terminal.device import Device
from providers.server_checks import Finding
from tests.unit.cli.commands.fake_cluster import AT, UUID, FakeCluster
from tests.unit.cli.operations.deploy.fake_stack import FakeStack
from tests.unit.cli.operations.deploy.plan_steps import GUEST, step

_GTID = "1-100-18446744073"
_SECONDS = int(AT.timestamp())


def install(cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch, *, failing: str = "") -> None:
    """Install the fakes. `failing` is the Pulumi command that fails."""
    cluster.install(monkeypatch)
    monkeypatch.setattr("galera_swarm.cli.commands.main._lock", lambda *_: nullcontext())
    _pulumi(cluster, monkeypatch, failing)
    _backups(cluster, monkeypatch)
    _drill(cluster, monkeypatch)
    names = list(cluster.servers.values())
    findings = [Finding(cluster.servers[n], "login", "timed out", "start the server") for n in cluster.dead]
    monkeypatch.setattr("galera_swarm.cli.operations.doctor.examination.checked", Mock())
    monkeypatch.setattr(
        "galera_swarm.cli.operations.doctor.examination._examine",
        lambda _: (names, Survey(findings=findings)),
    )
    query = Query(
        database="shop", text=f"SELECT {'`column`, ' * 20}FROM t", seconds=9, calls=1234567, rows_examined=5
    )
    monkeypatch.setattr(
        "galera_swarm.cli.operations.monitoring.top_queries.top_queries", lambda *_, **__: ([query], [])
    )
    evidence = [
        Evidence(member=f"galera-{n}", server=name)
        if n in cluster.dead
        else Evidence(member=f"galera-{n}", server=name, phase="parked", uuid=UUID, seqno=1040)
        for n, name in cluster.servers.items()
    ]
    monkeypatch.setattr("galera_swarm.cli.operations.galera.dialogue.ask_all", lambda _: evidence)
    monkeypatch.setattr("galera_swarm.cli.commands.recovery.agrees", lambda *_, **__: False)


def _pulumi(cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch, failing: str) -> None:
    steps = [
        step("update", GUEST, name, {"hostname": name, "cpus": 2}, {"hostname": name, "cpus": 2 + number})
        for number, name in cluster.servers.items()
    ]
    stack: Any = FakeStack([], local=False, steps=steps, changed={"update": 1}, failing=failing)
    stack.state = str

    def run_after_up(
        command: list[str], _environment: object, read: Callable[[str], None], **_: object
    ) -> int:
        with redirect_stdout(StringIO()) as output:
            after_up.main("dev", Device(*json.loads(command[2])), waits=False)
        read(output.getvalue())
        return 0

    monkeypatch.setattr(up.EngineStack, "open", lambda _: stack)
    monkeypatch.setattr(up, "_prepared", lambda _: stack)
    monkeypatch.setattr(up, "_plan_repairs", lambda _: Plan())
    monkeypatch.setattr(up, "changing", lambda *_: nullcontext(Mock()))
    monkeypatch.setattr(up, "Silence", lambda *_: nullcontext(Mock()))
    monkeypatch.setattr(status_check, "python", lambda _module, *words: ["true", *words])
    monkeypatch.setattr(status_check, "supervise", run_after_up)
    monkeypatch.setattr(after_up, "_foreign_repository", lambda _: "")
    monkeypatch.setattr(after_up.gc, "freeze", Mock())


def _backups(cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    stored = "\n".join(
        f"{number}a1b2c3d\t{_SECONDS + number}\tgalera-1\t{1 << 30}\t{_GTID}\t11.4.9\t{_SECONDS + 99}"
        for number in cluster.servers
    )
    found = {"time": _SECONDS, "gtid": _GTID, "database": "shop", "statement": "DROP TABLE orders"}
    line = f"find: found {json.dumps(found | {'before': f'@{_SECONDS - 1}'})}"
    agent = SimpleNamespace(reads_source=True, run=lambda *_, on_line: on_line(line))
    upload = {"id": "9f8e7d6c", "time": AT.isoformat(), "bytes": 4096}
    monkeypatch.setattr(
        "galera_swarm.cli.operations.backup.agents.agents_of", lambda *_, **__: nullcontext([agent])
    )
    monkeypatch.setattr("galera_swarm.cli.operations.backup.listing.listed", lambda _: stored)
    monkeypatch.setattr("galera_swarm.cli.operations.backup.uploads.listed_uploads", lambda *_: [upload])
    monkeypatch.setattr("galera_swarm.cli.operations.backup.archiving.archive_now", lambda _: "")
    monkeypatch.setattr("galera_swarm.cli.operations.backup.search.active_agent", lambda _: agent)


def _drill(cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    outcomes = [
        Outcome(
            step="kill the writer", result="passed", detail=f"on {name}", pause=3, target=9, rows=8, lost=0
        )
        for name in cluster.servers.values()
    ]
    for name in ("patch.rolling.await_ready", "drill.access.Access"):
        monkeypatch.setattr(f"galera_swarm.cli.operations.{name}", Mock())
    monkeypatch.setattr("galera_swarm.cli.client.stack.DeployedStack.resources", lambda _: [])
    monkeypatch.setattr("galera_swarm.cli.operations.last_copy.volatile_data", lambda *_: [])
    monkeypatch.setattr("galera_swarm.cli.operations.drill.plan.plan", lambda *_, **__: [Mock(skipped="")])
    monkeypatch.setattr("galera_swarm.cli.operations.drill.plan.warning", lambda *_: "")
    monkeypatch.setattr("galera_swarm.cli.operations.drill.run.drill", lambda *_: Mock(outcomes=outcomes))
