"""Metrics of real members: every target answers, and the pages and dashboards show its values."""

import json
import re
import urllib.error
from dataclasses import replace
from functools import partial

import pytest

from galera_swarm.settings.model.monitoring import Monitoring
from tests.e2e.figures import DASHBOARDS
from tests.e2e.galera_service.members import eventually
from tests.e2e.galera_service.watching import PASSWORD, Watching

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1200)]


def test_every_target_answers(watching: Watching) -> None:
    names = ["galera-1", "galera-2", "galera-3"]
    for figure, value in (("mysql_up", 1), ("mysql_global_status_wsrep_cluster_size", 3)):
        wanted = dict.fromkeys(names, value)
        eventually(
            f"{figure} of each member", lambda what=figure, all_of=wanted: watching.figures.of(what) == all_of
        )


def test_the_page_needs_its_password(watching: Watching) -> None:
    stranger = replace(watching.figures, password="guessed")
    for ask in (partial(stranger.of, "up"), stranger.page):
        with pytest.raises(urllib.error.HTTPError, match="401"):
            ask()


@pytest.mark.parametrize(
    ("shown", "words"),
    [
        ({}, "3 of 3 members are Synced"),
        ({}, "galera-2 db-2 state Synced, Primary cluster size 3 writes per second"),
        ({}, "db-1 CPU"),
        ({}, "load-balancer 2 of 2 answer"),
        ({"for": "10m"}, "Writes per second up to"),
        ({"show": "member", "name": "galera-1"}, "Synced, Primary · on db-1 ·"),
        ({"show": "member", "name": "galera-1", "for": "10m"}, "Clients up to"),
        ({"show": "server", "name": "db-1"}, "Free disk space up to"),
        ({"show": "service", "name": "load-balancer"}, "Writer connections up to"),
        ({"show": "service", "name": "etcd"}, "Database size up to"),
        (
            {"show": "member", "name": 'x"} or up{job="<i>'},
            "There is no member, server or service of that name.",
        ),
    ],
)
def test_a_browser_shows_every_members_state(watching: Watching, shown: dict[str, str], words: str) -> None:
    eventually(words, lambda: words in watching.figures.page(**shown), 90)


def test_a_write_counts_once_and_only_at_its_member(watching: Watching) -> None:
    """MariaDB's statement counters also count what a member applies for the others."""
    watching.members.sql(2, "CREATE DATABASE counted")
    watching.members.sql(2, "CREATE TABLE counted.t (id INT AUTO_INCREMENT PRIMARY KEY)")

    def counted_once() -> bool:
        watching.members.sql(2, "INSERT INTO counted.t VALUES (), (), ()")
        page = watching.figures.page()
        total = re.findall(r"(\S+) writes per second \S+ reads per second", page)
        each = re.findall(r"cluster size 3 writes per second (\S+)", page)
        return total not in ([], ["0"], ["\N{EN DASH}"]) and each == ["0", *total, "0"]

    eventually("the writes at galera-2 alone", counted_once, 200)


def test_the_dashboards_have_something_to_show(watching: Watching) -> None:
    """A stack with engines, Consul and a site answers the rest: monitored/test_fired_alerts.py."""
    chosen = {"member": "galera-1", "server": "db-1"}

    def lacking() -> set[str]:
        return watching.figures.unanswered("consul_", '"site', "engine", **chosen)

    eventually("an answer to every query", lambda: not lacking(), 90)


def test_grafana_gets_metrics_and_dashboards(watching: Watching) -> None:
    """Uses a fake Grafana, which reads its provisioning files as Grafana's documentation describes."""
    watching.start_grafana(Monitoring().grafana_image)
    eventually("the data source", lambda: "Prometheus answers with" in watching.grafana_page(PASSWORD))
    boards = {json.loads(file.read_text())["title"] for file in DASHBOARDS.iterdir()}
    assert boards <= set(watching.grafana_page(PASSWORD).splitlines())
    watching.restart_grafana("another word")
    eventually("the new password", lambda: "fake Grafana" in watching.grafana_page("another word"))
    assert not watching.grafana_page(PASSWORD)
