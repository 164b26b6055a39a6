"""What `up` says about a cluster that does not serve its clients, during the run and at its end."""

import json
import sys
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from galera_swarm.cli.client.members import Answer
from galera_swarm.cli.operations.deploy import status_check
from galera_swarm.cli.status import after_up, backup, during_up
from galera_swarm.services.checks.checks_agent.report import Blockage, Report
from galera_swarm.workstation.terminal.device import device_of
from galera_swarm.workstation.terminal.layout import lay_out
from providers.ssh import SshError
from tests.unit.cli.commands.fake_cluster import FakeCluster

BLOCKAGE = Blockage(members=["galera-1"], seconds=20, member="galera-2", cause="it pauses the cluster")
CAUSE = "galera-2: it pauses the cluster"
NO_BALANCER = FakeCluster(stopped=("load-balancer-2",))


@pytest.mark.parametrize(
    ("clusters", "missing"),
    [
        ([FakeCluster()], []),
        (
            [NO_BALANCER],
            ["clients are not served at 10.141.100.102:3307, 10.141.100.102:3308, 10.141.100.102:3306"],
        ),
        ([NO_BALANCER, NO_BALANCER, FakeCluster()], []),
        ([FakeCluster(checked={"blockage": BLOCKAGE})], [f"writes do not commit: {CAUSE}"]),
    ],
    ids=["healthy", "an address is down", "it is only late", "writes are blocked"],
)
def test_up_is_incomplete_while_clients_are_not_served(monkeypatch, capsys, clusters, missing) -> None:
    later = iter(clusters[1:])
    clusters[0].install(monkeypatch)
    monkeypatch.setattr(
        "galera_swarm.cli.status.show.time.sleep", lambda _: next(later, clusters[-1]).install(monkeypatch)
    )
    monkeypatch.setattr(after_up.gc, "freeze", lambda: None)
    after_up.main("dev", device_of(), waits=True)
    verdict = json.loads(capsys.readouterr().out)
    assert (verdict["are_synced"], verdict["missing"]) == (True, missing)


SYNCED = Answer(facts={"wsrep_cluster_status": "Primary", "wsrep_local_state_comment": "Synced"})
ALONE = Answer(facts={"wsrep_cluster_status": "non-Primary", "wsrep_local_state_comment": "Initialized"})
STOPPED = Answer(failure="not running", is_running=False)
#: The three members' answers (None from an unreachable server), the checks' report, and the new line.
ROUNDS = [
    ((SYNCED, SYNCED, STOPPED), Report(), ""),
    ((None, None, None), None, ""),
    ((ALONE, ALONE, STOPPED), Report(), "does NOT accept writes: no member serves clients"),
    ((ALONE, ALONE, STOPPED), None, ""),
    ((SYNCED, SYNCED, STOPPED), None, ""),
    ((SYNCED, SYNCED, SYNCED), Report(blockage=BLOCKAGE), f"does NOT accept writes: {CAUSE}"),
    ((SYNCED, SYNCED, SYNCED), Report(), "accepts writes again"),
    ((ALONE, None, None), None, "does NOT accept writes: no member that answers serves clients"),
]


def test_each_change_of_the_writes_is_reported_once(monkeypatch) -> None:
    rounds, now = iter(enumerate(ROUNDS)), SimpleNamespace()

    def goes_on() -> bool:
        now.number, (now.members, now.report, _) = next(rounds, (None, (None, None, "")))
        return now.number is not None

    def query(_session: object, service: str) -> Answer:
        if answer := now.members[int(service[-1]) - 1]:
            return answer
        raise SshError(service)

    monkeypatch.setattr(during_up, "connect", lambda *_, **__: nullcontext())
    monkeypatch.setattr(during_up, "query", query)
    monkeypatch.setattr(during_up.checks, "ask_checks", lambda *_: now.report)
    reported = [(now.number, line) for line in during_up.news(FakeCluster().outputs(), goes_on)]
    assert reported == [(number, f"The database {line}") for number, (*_, line) in enumerate(ROUNDS) if line]


def test_one_watcher_runs_and_ends_with_the_run(monkeypatch) -> None:
    monkeypatch.setattr(status_check, "python", lambda *_: [sys.executable, "-c", "input()"])
    with status_check.StatusCheck("dev", {}) as check:
        check.watch()
        watcher = check._watcher
        check.watch()
        assert (check._watcher, watcher.poll()) == (watcher, None)
    assert watcher.poll() is not None


def test_backups_of_a_silent_agent_are_unknown() -> None:
    rows = [backup.AgentNow(server="db-1", fault="no answer within 15 s")]
    screen = "\n".join(lay_out([backup.backup_table({}, rows)], device_of()))
    assert ("unknown" in screen, "never" in screen, "late" in screen) == (True, False, False)
    assert backup.VIEW.fails(rows)
