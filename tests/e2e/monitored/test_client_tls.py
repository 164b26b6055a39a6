"""A whole stack whose database refuses clients without TLS: everything that belongs to it keeps working.

The tests run in order, and the last one allows plain text again. services/test_access.py has a stack that
requires TLS from its first `up`.
"""

import subprocess
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from http.client import HTTPException
from typing import Any
from urllib.request import urlopen

import pymysql
import pytest

from tests.e2e.cloud import boot_servers, kill_servers, node_container
from tests.e2e.cluster import Cluster, Member
from tests.e2e.figures import Figures
from tests.e2e.full_stack import is_whole, status
from tests.e2e.stack import ROOT, Stack, await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

#: The longest time without a page on a busy machine, while replicas restart one after another. A site that
#: the members refuse would be down until the next change.
AWAY_SECONDS = 60.0


@pytest.fixture(scope="module")
def cluster(outputs: dict[str, Any]) -> Cluster:
    return Cluster.of(outputs)


def serves_clear_text(cluster: Cluster, member: Member) -> bool:
    """Return whether an application without TLS gets in."""
    cluster.ask(member, "CREATE USER IF NOT EXISTS plain IDENTIFIED BY 'of-the-test'")
    at = {"host": member.endpoint.host, "port": member.endpoint.port, "connect_timeout": 10}
    try:
        pymysql.connect(**at, user="plain", password="of-the-test", ssl_disabled=True).close()
    except pymysql.err.OperationalError as exc:
        if "insecure transport" not in str(exc):
            raise
        return False
    return True


def await_served(cluster: Cluster, wanted: str) -> None:
    """Waits until the members enforce that setting; they check it every few seconds."""
    for member in cluster.members:
        await_condition(
            f"{wanted} on {member.name}",
            lambda member=member: serves_clear_text(cluster, member) is (wanted == "optional"),
            timeout=30,
        )


def all_is_well(stack: Stack, outputs: dict[str, Any]) -> None:
    """Checks the site, the backups, the metrics, the status, and that a preview shows no change."""
    for page in pages(outputs):
        with urlopen(f"{page}/?feed=rss2", timeout=60) as answer:
            assert b"<channel>" in answer.read()
    for job in ("backup", "verify-backup"):
        command = [str(ROOT / "tools" / "cli"), job, "--stack", stack.name]
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
    figures = Figures.of_stack(outputs)
    await_condition("everybody answers", lambda: set(figures.of("up").values()) == {1.0}, timeout=90)
    assert set(figures.of("mysql_up").values()) == {1.0}
    await_condition("every service well", lambda: is_whole(status(stack)), timeout=120, every=2)
    assert stack.changes() == {}


def pages(outputs: dict[str, Any], without: str = "") -> list[str]:
    """Return the site's address on each server, or on all but one."""
    found = outputs["wordpress"]["endpoints"]
    return [
        f"http://{endpoint['host']}:{int(endpoint['port'])}"
        for endpoint in found
        if endpoint["server"] != without
    ]


@dataclass
class Visit:
    """The record of a client's visits.

    longest_away_seconds: the longest time between two successful pages.
    """

    longest_away_seconds: float = 0.0
    refusals: list[str] = field(default_factory=list)


@contextmanager
def visited(pages: Sequence[str]) -> Iterator[Visit]:
    """Keeps requesting a page that needs the database, from one server after another."""
    visit, ended = Visit(), threading.Event()

    def read() -> None:
        last = begun = time.monotonic()
        turn = 0
        while not ended.wait(0.2):
            turn += 1
            try:
                with urlopen(f"{pages[turn % len(pages)]}/?feed=rss2", timeout=10) as answer:
                    answer.read()
            except (OSError, HTTPException) as exc:
                visit.refusals.append(f"{time.monotonic() - begun:.1f} s: {exc}")
                continue
            now = time.monotonic()
            visit.longest_away_seconds, last = max(visit.longest_away_seconds, now - last), now
        visit.longest_away_seconds = max(visit.longest_away_seconds, time.monotonic() - last)

    visitor = threading.Thread(target=read)
    visitor.start()
    try:
        yield visit
    finally:
        ended.set()
        visitor.join()
        print(f"the site was away for {visit.longest_away_seconds:.1f} s at most; {visit.refusals}")


@contextmanager
def switched_off(member: Member) -> Iterator[None]:
    kill_servers(node_container(member.hostname))
    try:
        yield
    finally:
        boot_servers(node_container(member.hostname))


def change_clients(stack: Stack, outputs: dict[str, Any], cluster: Cluster, wanted: str) -> None:
    """Deploy that value of `database.tls.clients`, under a visitor of the site."""
    stack.set("database.tls.clients", wanted)
    with visited(pages(outputs)) as visit:
        stack.up()
        await_served(cluster, wanted)
    assert visit.longest_away_seconds < AWAY_SECONDS


def test_everything_works_where_clients_need_tls(
    stack: Stack, outputs: dict[str, Any], cluster: Cluster
) -> None:
    await_served(cluster, "optional")
    change_clients(stack, outputs, cluster, "required")
    stack.run("refresh", "--yes", "--skip-preview")
    all_is_well(stack, outputs)
    agent = "docker exec $(docker ps -q --filter name=backup-1)"
    reached = cluster.on(cluster.members[0], f"{agent} /opt/galera-swarm-backup/do ask members")
    assert sorted(reached.split()) == [member.name for member in cluster.members]


def test_with_a_server_down_it_stays_as_it_was(
    stack: Stack, outputs: dict[str, Any], cluster: Cluster
) -> None:
    """Its member would return with its old setting, and refuse a site that has changed meanwhile."""
    first, away, last = cluster.members
    with switched_off(away):
        left = pages(outputs, away.hostname)
        await_condition("the site", lambda: all(answers(page) for page in left), timeout=180)
        staying = replace(cluster, members=[first, last])
        before = staying.containers()
        stack.set("database.tls.members", "optional")
        done = stack.up(check=False)
        assert done.returncode != 0
        assert f"{away.name} cannot be queried" in done.stdout + done.stderr
        assert staying.containers() == before, "a member restarted, and waits for the one that is down"
        stack.set("database.tls.members", "required")
        stack.set("database.tls.clients", "optional")
        with visited(left) as visit:
            done = stack.up(check=False)
        assert done.returncode != 0
        assert "revert database.tls.clients" in done.stdout + done.stderr
        assert visit.longest_away_seconds < AWAY_SECONDS
    cluster.await_recovered(300)


def test_clear_text_is_served_again(stack: Stack, outputs: dict[str, Any], cluster: Cluster) -> None:
    change_clients(stack, outputs, cluster, "optional")
    all_is_well(stack, outputs)


def answers(page: str) -> bool:
    """Return whether the site answers with what the database knows, now."""
    try:
        with urlopen(f"{page}/?feed=rss2", timeout=5) as answer:
            return bool(answer.status == 200)
    except OSError:
        return False
