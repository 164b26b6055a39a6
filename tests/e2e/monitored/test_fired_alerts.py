"""Alerts whose causes take whole servers, or services that only a stack has, firing and resolving.

Expressions and scrape intervals are as shipped; the rules' `for` durations are in seconds. All others are in
galera_service/test_monitoring.py. The tests run in order. They replace the stack's rules and leave
`KeepsRestarting` firing, so this module is the last to use the stack.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from bench.idle import cost_of
from tests.e2e.alarms import Alarms, Diary, hasten
from tests.e2e.cloud import boot_servers, kill_servers, node_container, on_node
from tests.e2e.cluster import Cluster
from tests.e2e.figures import Figures
from tests.e2e.stack import Stack, await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

#: Prometheus is on the last one.
FIRST, SECOND, LAST = "fired-1", "fired-2", "fired-3"


@pytest.fixture(scope="module")
def diary(outputs: dict[str, Any]) -> Iterator[Diary]:
    """Yield an alert diary, with the shipped rules replaced by faster ones."""
    figures = Figures.of_stack(outputs)
    await_condition("everybody answers", lambda: set(figures.of("up").values()) == {1.0}, timeout=120)
    hasten(FIRST)
    made = Diary(Alarms.of_stack(outputs))
    await_condition("no alert", lambda: made.alarms.there() == {}, timeout=180)
    yield made
    print(f"\n{made}")


def test_a_port_that_a_program_has_is_named(stack: Stack, outputs: dict[str, Any]) -> None:
    """It is reported before a member is touched, whatever else has changed."""
    cluster = Cluster.of(outputs)
    before = cluster.containers()
    with listening(LAST, 9191) as process:
        stack.set("monitoring.port", 9191)
        stack.set("database.myCnf", "[mysqld]\nwait_timeout = 333\n")
        refused = stack.up(check=False)
    output = f"monitoring.port: 9191 on {LAST} is the port of perl (process {process})"
    assert (refused.returncode != 0, output in refused.stdout + refused.stderr) == (True, True), (
        refused.stdout
    )
    assert cluster.containers() == before
    stack.set("monitoring.port", 9090)
    stack.set("database.myCnf", "")


def test_a_rule_that_does_not_parse_is_named(stack: Stack, outputs: dict[str, Any]) -> None:
    cluster = Cluster.of(outputs)
    before = cluster.containers()
    stack.set(
        "monitoring.rules", "groups:\n- name: shop\n  rules:\n  - alert: Half\n    expr: rate(up[5m] > 1\n"
    )
    stack.set("database.myCnf", "[mysqld]\nwait_timeout = 333\n")
    refused = stack.up(check=False)
    output = refused.stdout + refused.stderr
    assert (refused.returncode != 0, "monitoring.rules" in output, "Half" in output) == (True, True, True), (
        output
    )
    assert cluster.containers() == before
    stack.set("monitoring.rules", None)
    stack.set("database.myCnf", "")


@contextmanager
def listening(hostname: str, port: int) -> Iterator[str]:
    """Runs a program that occupies this port on the server; yields its process."""
    listen = f"IO::Socket::INET->new(Listen => 1, LocalPort => {port}) and sleep 900"
    process = on_node(hostname, f"perl -MIO::Socket::INET -e '{listen}' >/dev/null 2>&1 & echo $!")
    try:
        command = f"ss -Hltn 'sport = :{port}'"
        await_condition("somebody listens", lambda: bool(on_node(hostname, command)), timeout=30)
        yield process
    finally:
        on_node(hostname, f"kill {process}")


def test_monitoring_costs_little(outputs: dict[str, Any]) -> None:
    """That of every service at once, on three servers."""
    cluster = Cluster.of(outputs)
    cost = cost_of(cluster, dict.fromkeys(cluster.members, "name=monitoring"), 60)
    print(f"monitoring: {cost.memory:.0f} MiB, {cost.processor:.1f} % of a core")
    assert cost.memory <= 400
    assert cost.processor <= 5


def test_every_metric_of_the_dashboards_is_there(outputs: dict[str, Any], diary: Diary) -> None:
    figures = Figures.of_stack(outputs)
    chosen = {"member": "galera-1", "server": FIRST}
    await_condition("an answer to every query", lambda: not figures.unanswered(**chosen), timeout=120)


def test_docker_daemons_report_their_containers_and_their_swarm(
    outputs: dict[str, Any], diary: Diary
) -> None:
    """The pages show only the total: after a crash, Docker counts the containers that it lost as running."""
    figures = Figures.of_stack(outputs)
    total = "sum by (instance) (engine_daemon_container_states_containers)"
    await_condition(
        "the containers that there are",
        lambda: figures.of(total).get("docker-2") == len(on_node(SECOND, "docker ps -aq").split()),
        timeout=60,
    )
    assert sorted(figures.of("swarm_manager_leader").values()) == [0, 0, 1]
    assert figures.of('{job="engine", __name__=~"etcd_.*"}') == {}
    assert "Containers, running or stopped up to" in figures.page(
        show="service", name="engine", **{"for": "10m"}
    )


def test_services_that_fail(outputs: dict[str, Any], diary: Diary) -> None:
    cluster = Cluster.of(outputs)
    tested = "SELECT 1 FROM mysql.galera_swarm_backup WHERE what = 'proof'"
    await_condition(
        "the first restore test", lambda: bool(cluster.ask(cluster.members[0], tested)), timeout=300, every=2
    )
    diary.caused("a failed restore test is noted", "RestoreTestFailed")
    diary.caused("the last backup and its restore test are 400 days old", "BackupOverdue")
    age_backups(cluster, 400)
    sites = "wordpress", "wordpress-files"
    diary.caused("all replicas of the site stopped", "SiteDown")
    on_node(FIRST, f"docker service scale --detach {' '.join(f'{name}=0' for name in sites)}")
    diary.caused("etcd killed five times, one after another", "KeepsRestarting")
    figures = Figures.of_stack(outputs)
    for _ in range(5):  # one more than needed: a busy Prometheus may skip an evaluation
        began = figures.of("process_start_time_seconds")["etcd-2"]
        on_node(SECOND, "kill -9 $(pidof etcd)")
        await_condition(
            "etcd is seen to have started again",
            lambda began=began: figures.of("process_start_time_seconds").get("etcd-2", began) > began,
            timeout=300,
        )
    diary.await_came("BackupOverdue", "RestoreTestFailed", "SiteDown", "KeepsRestarting", seconds=300)

    on_node(FIRST, f"docker service scale --detach {' '.join(f'{name}=1' for name in sites)}")
    age_backups(cluster, -400)
    diary.healed("BackupOverdue", "RestoreTestFailed", "SiteDown")
    diary.await_gone("BackupOverdue", "RestoreTestFailed", "SiteDown", seconds=240)
    assert diary.strangers == set()


def age_backups(cluster: Cluster, days: int) -> None:
    """Backdates the agents' records of backups; a hanging job keeps them from taking another."""
    notebook, member = "mysql.galera_swarm_backup", cluster.members[0]
    hangs = f"REPLACE INTO {notebook} VALUES ('job', 'hangs/1', UNIX_TIMESTAMP() + 3600, '')"
    hangs += ", ('unproven', 'hangs', UNIX_TIMESTAMP() + 1, 'a table differs')"
    cluster.ask(member, hangs if days > 0 else f"DELETE FROM {notebook} WHERE what IN ('job', 'unproven')")
    known = "what IN ('born', 'full', 'proof')"
    cluster.ask(member, f"UPDATE {notebook} SET at = at - {days} * 86400 WHERE {known}")


@contextmanager
def frozen_engine(hostname: str) -> Iterator[None]:
    """Freezes the Docker daemon, while its containers keep running.

    Their names no longer resolve, but an existing connection may continue, such as that of Prometheus to an
    exporter. So the server and its member do not always become unreachable.
    """
    on_node(hostname, "kill -STOP $(pidof dockerd)")
    try:
        yield
    finally:
        on_node(hostname, "kill -CONT $(pidof dockerd)")


def test_an_engine_that_does_not_answer(outputs: dict[str, Any], diary: Diary) -> None:
    with frozen_engine(SECOND):
        diary.caused(
            "the engine of a server frozen",
            "ServerSilent",
            "MemberDown",
            "LoadBalancerDown",
            "ClusterUnchecked",
        )
        diary.await_came("LoadBalancerDown")
    diary.healed("ServerSilent", "MemberDown", "LoadBalancerDown", "ClusterUnchecked")
    diary.await_gone("ServerSilent", "MemberDown", "LoadBalancerDown", seconds=300)


def test_two_of_three_servers_lost(outputs: dict[str, Any], diary: Diary) -> None:
    causes = {
        "ServerSilent",
        "SwarmWithoutQuorum",
        "NoPrimary",
        "NoWriter",
        "EtcdWithoutQuorum",
        "ConsulWithoutLeader",
        "LoadBalancerDown",
    }
    followers = {"MemberDown", "ClusterTooSmall", "SiteDown", "ClusterUnchecked"}
    diary.caused("the power of two servers off", *causes, *followers)
    kill_servers(node_container(FIRST), node_container(SECOND))
    diary.await_came(*causes)
    # Each server is scraped at its own times, which rules that wait for minutes would not notice.
    quiet = {"MemberDown", "LoadBalancerDown", "NoWriter", "SiteDown", "ClusterTooSmall"}
    await_condition("one message for one accident", lambda: diary.notified().isdisjoint(quiet), timeout=60)
    boot_servers(node_container(FIRST), node_container(SECOND))
    diary.healed(*causes, *followers)
    diary.await_gone(*causes, *followers, seconds=400)
    figures = Figures.of_stack(outputs)
    await_condition("everybody answers", lambda: set(figures.of("up").values()) == {1.0}, timeout=120)
