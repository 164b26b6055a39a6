"""`galera-swarm drill` on a stack with backups, load balancers, a virtual IP and monitoring.

The tests run in order. They check on the servers what the drill reports.
"""

import json
import os
import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from typing import Any, cast

import pytest

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.drill.access import Access
from galera_swarm.cli.operations.drill.plan import Step
from galera_swarm.cli.operations.drill.run import PREFIX, Result, drill
from galera_swarm.cli.status.readiness import Watch
from tests.e2e.address.site import ADDRESS, Site
from tests.e2e.balancer_clients import writers
from tests.e2e.figures import Figures
from tests.e2e.ledger import connect
from tests.e2e.stack import EngineRun, await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

#: A database of the user's whose name looks like one of the drill's.
DECOY = f"{PREFIX}0123456789ab"


@pytest.fixture(scope="module", autouse=True)
def decoy(site: Site) -> None:
    site.run("sql", "-e", f"CREATE DATABASE {DECOY}; CREATE TABLE {DECOY}.entries (n INT PRIMARY KEY)")


def databases(site: Site) -> set[str]:
    """Return the drill's databases on any member."""
    found = (site.cluster.ask(member, f"SHOW DATABASES LIKE '{PREFIX}%'") for member in site.cluster.members)
    return {name for rows in found for (name,) in rows} - {DECOY}


def silences(site: Site) -> dict[str, str]:
    """Return the alerts of each active silence of a drill, by its ID."""
    manager = Figures.of_stack(site.outputs, "alerts")
    active = [
        silence
        for silence in json.loads(manager.read("api/v2/silences"))
        if silence["status"]["state"] == "active"
    ]
    return {
        silence["id"]: silence["matchers"][0]["value"]
        for silence in active
        if silence["comment"].endswith("drill")
    }


def only(site: Site, step: str, **changes: Any) -> Result:
    """Run one step in this process, as if the stack had these outputs."""
    watch = Watch(cast("Outputs", site.outputs))
    access = Access(cast("Outputs", site.outputs | changes), site.cluster.password)
    return drill(site.stack.name, access, [Step(step)], lambda: watch.readiness(None))


def test_it_changes_nothing_without_consent_or_on_an_unhealthy_stack(site: Site) -> None:
    cluster, before = site.cluster, site.cluster.containers()
    for flush in (0, 1):
        cluster.ask(cluster.members[1], f"SET GLOBAL innodb_flush_log_at_trx_commit = {flush}")
        unasked = subprocess.run(site.command("drill"), input="", capture_output=True, text=True, check=False)
        assert (unasked.returncode, "no terminal" in unasked.stderr) == (1, True), unasked.stderr
        assert ("WILL BE DOWN during kill-all" in unasked.stderr) == bool(flush), unasked.stderr
    cluster.ask(cluster.members[2], "SET GLOBAL wsrep_desync = ON")
    try:
        assert "not healthy: galera-3 is Donor/Desynced" in site.run("drill", "--yes", status=1)
    finally:
        cluster.ask(cluster.members[2], "SET GLOBAL wsrep_desync = OFF")
    assert (cluster.containers(), databases(site), silences(site)) == (before, set(), {})


def test_sigterm_during_an_outage_leaves_no_database_and_no_silence(site: Site) -> None:
    cluster = site.cluster
    run = EngineRun(site.command("drill", "--yes"))
    try:
        # The whole line: the warning before the drill names the step too.
        run.wait_for("the first step", lambda: "kill-reader …" in run.lines)
        os.killpg(run.process.pid, signal.SIGSTOP)  # so that it kills no member meanwhile
        (alerts,) = silences(site).values()
        assert "NoPrimary" in alerts
        assert len(databases(site)) == 1
        cluster.kill(*cluster.members)
    finally:
        os.killpg(run.process.pid, signal.SIGTERM)
        os.killpg(run.process.pid, signal.SIGCONT)
        run.process.wait(timeout=400)
    assert run.process.returncode == 130, "\n".join(run.lines)
    cluster.await_recovered()
    assert (databases(site), silences(site)) == (set(), {})
    site.await_healthy()


def test_a_whole_drill(site: Site) -> None:
    cluster, before = site.cluster, site.cluster.containers()
    for member in cluster.members:
        cluster.on(member, "touch /run/same-boot")
    printed = site.run("drill", "--yes")
    print(printed)
    rows = {cells[0]: cells for line in printed.splitlines() if len(cells := re.split(r"  +", line)) == 7}
    del rows["STEP"]
    assert {name: cells[3] for name, cells in rows.items()} == {
        **dict.fromkeys(("kill-reader", "kill-writer", "reboot"), "10 s"),
        **{"kill-all": "45 s", "restore-table": "-", "compare": "-"},
    }
    for _, result, pause, _, lost, _, _ in rows.values():
        assert result in ("passed", "slow")
        assert re.fullmatch(r"\d+\.\d s", pause)
        assert re.fullmatch(r"0 of \d\d+", lost)
    assert float(rows["kill-all"][2].split()[0]) > 2
    assert f"{ADDRESS}:6446" in rows["kill-writer"][6]
    assert not set(cluster.containers().values()) & set(before.values())
    (rebooted,) = (
        member for member in cluster.members if not cluster.on(member, "ls /run/same-boot || true")
    )
    assert f"rebooted {rebooted.hostname}" in rows["reboot"][6]
    assert databases(site) == set()
    assert cluster.ask(rebooted, f"SELECT * FROM {DECOY}.entries") == []
    site.await_healthy()


def test_ctrl_c_during_the_restore_stops_the_agents_job(site: Site) -> None:
    def is_restoring() -> bool:
        command = "grep -lsa '[r]un.extract-' /proc/[0-9]*/cmdline || true"
        return any(site.cluster.on(member, command) for member in site.cluster.members)

    def interrupt() -> None:
        await_condition("the restore", is_restoring, timeout=400)
        os.kill(os.getpid(), signal.SIGINT)

    with ThreadPoolExecutor() as beside:
        beside.submit(interrupt)
        with pytest.raises(KeyboardInterrupt):
            only(site, "restore-table")
    assert not is_restoring()
    assert databases(site) == set()


def assert_fails_over(site: Site, balancers: dict[str, object], victim: str, port: int) -> None:
    before = site.cluster.containers()
    (outcome,) = only(site, "kill-writer", loadBalancer=balancers).outcomes
    assert (outcome.result, outcome.lost) == ("passed", 0), outcome
    assert f"{site.cluster.endpoints[0].host}:{port}" in outcome.detail
    assert [name for name, now in site.cluster.containers().items() if now != before[name]] == [victim]


def test_the_client_fails_over_without_a_virtual_ip(site: Site) -> None:
    writer = next(member for member in site.cluster.members if member.name in writers(site.outputs))
    assert_fails_over(site, {"writer": site.outputs["loadBalancer"]["writer"]}, writer.name, 6446)


def test_the_client_fails_over_without_load_balancers(site: Site) -> None:
    first = site.cluster.members[0]
    assert_fails_over(site, {}, first.name, first.endpoint.port)


def test_a_row_that_one_member_lacks_fails_the_drill(site: Site) -> None:
    cluster, silenced = site.cluster, silences(site).keys()
    with ThreadPoolExecutor() as beside:
        running = beside.submit(site.run, "drill", "--safe", "--json", "--yes", status=2)
        await_condition("the drill's database", lambda: bool(databases(site)) or running.done(), timeout=200)
        (name,) = databases(site)
        with (
            connect(cluster.members[0].endpoint, cluster.password, name) as session,
            session.cursor() as cursor,
        ):
            cursor.execute("SET SESSION wsrep_on = OFF, sql_log_bin = OFF")
            await_condition("its table", lambda: bool(cursor.execute("SHOW TABLES")), timeout=60)
            await_condition("a row", lambda: bool(cursor.execute("DELETE FROM entries LIMIT 1")), 200)
        document, _ = json.JSONDecoder().raw_decode(running.result())
    first, *others = document["steps"]
    assert (document["passed"], first["result"], first["lostRows"]) == (False, "failed", 1)
    assert first["detail"].endswith("rows are missing: 1 on galera-1")
    assert {step["result"] for step in others} == {"skipped"}
    assert "--safe" in others[1]["detail"]
    assert databases(site) == set()
    assert silences(site).keys() <= silenced
