"""Checks of section `monitoring`, and the placement of Prometheus."""

from typing import Any

import pytest

from components.galera.turns import turns
from galera_swarm.settings.model import monitoring_place
from galera_swarm.settings.model.monitoring import Monitoring
from tests.unit.settings.config import problems_of, sound, spoil

ON: dict[str, Any] = {"monitoring.enabled": True}
MAIL: dict[str, Any] = {
    "monitoring.alerts.mail.to": ["dba@example.com"],
    "monitoring.alerts.mail.sender": "galera@example.com",
    "monitoring.alerts.mail.server": "smtp.example.com:587",
}
LOGIN: dict[str, Any] = {"monitoring.alerts.mail.user": "me", "monitoring.alerts.mail.password": "a-word"}


@pytest.mark.parametrize(
    ("changes", "key", "words"),
    [
        ({"monitoring.server": "db-9"}, "monitoring.server", "db-1, db-2, db-3"),
        ({"monitoring.password": ""}, "monitoring.password", "1 to 72 bytes"),
        ({"monitoring.password": "é" * 37}, "monitoring.password", "1 to 72 bytes"),
        (
            {"monitoring.password": "abcd", "monitoring.grafana.enabled": True},
            "monitoring.password",
            "5 to 72",
        ),
        ({"monitoring.grafana": {"enabled": True, "port": 9090}}, "monitoring.grafana.port", "another one"),
        (
            {"monitoring.grafana": {"enabled": True, "memoryMb": 3201}},
            "monitoring.grafana.memoryMb",
            "3200 or less: db-3 has 4096 MB",
        ),
        ({"monitoring.password": "a word "}, "monitoring.password", "leading or trailing spaces"),
        ({"monitoring.keepDays": 0}, "monitoring.keepDays", "1 to 3650"),
        ({"monitoring.alerts.webhook": "example.com/key"}, "monitoring.alerts.webhook", "not shown"),
        ({"monitoring.alerts.webhook": "https://a.test/key\n"}, "monitoring.alerts.webhook", "not shown"),
        ({"monitoring.alerts.webhook": " https://a.test/key"}, "monitoring.alerts.webhook", "not shown"),
        ({"monitoring.alerts.webhook": "https://a.test/key "}, "monitoring.alerts.webhook", "not shown"),
        ({"monitoring.alerts.webhook": "https://example.com:key"}, "monitoring.alerts.webhook", "not shown"),
        ({**MAIL, "monitoring.alerts.mail.to": ["dba"]}, "monitoring.alerts.mail.to[0]", "mail address"),
        ({**MAIL, "monitoring.alerts.mail.sender": None}, "monitoring.alerts.mail.sender", "come from"),
        ({**MAIL, "monitoring.alerts.mail.server": "smtp"}, "monitoring.alerts.mail.server", ":587"),
        ({**MAIL, "monitoring.alerts.mail.user": "me"}, "monitoring.alerts.mail.user", "both or neither"),
        (
            {**MAIL, **LOGIN, "monitoring.alerts.mail.tls": False},
            "monitoring.alerts.mail.tls",
            ("only over TLS"),
        ),
        ({"monitoring.rules": "groups: ["}, "monitoring.rules", "is not valid YAML"),
        ({"monitoring.rules": "alert: x"}, "monitoring.rules", "begin with `groups:`"),
        ({"monitoring.rules": "groups: [{name: a}]"}, "monitoring.rules", "in group 1"),
        ({"monitoring.rules": "groups: [{name: a, rules: [{alert: x}]}]"}, "monitoring.rules", "rule 1 of"),
        ({"monitoring.port": 3306}, "monitoring.port", "database.port"),
        ({"database.users": [{"name": "swarm_monitoring"}]}, "database.users[0].name", "another name"),
        ({"database.clusterName": "monitoring"}, "database.clusterName", "another name"),
    ],
)
def test_a_mistake_is_refused_under_its_key(changes: dict[str, Any], key: str, words: str) -> None:
    (found,) = problems_of(spoil({**ON, **changes}))
    assert (found.key, found.is_warning) == (key, False)
    assert words in str(found)
    assert "é" not in str(found)


def test_port_465_needs_no_starttls() -> None:
    other = {"monitoring.alerts.mail.server": "smtp.example.com:465", "monitoring.alerts.mail.tls": False}
    assert problems_of(spoil({**ON, **MAIL, **LOGIN, **other})) == []


def test_grafanas_default_limit_exceeds_the_upstream_minimum() -> None:
    """It is not alone in its container: each of its data sources is a process."""
    assert Monitoring().grafana.memory_mb >= 2 * 512


def test_its_limit_is_that_of_the_server_it_is_on() -> None:
    large = {"monitoring.grafana": {"enabled": True, "memoryMb": 4096}, "monitoring.server": "db-3"}
    assert problems_of(spoil({**ON, **large, "servers.overrides.db-3.memoryMb": 8192})) == []


@pytest.mark.parametrize(
    ("changes", "runs_on", "place"),
    [
        ({"servers.count": 1}, None, "db-1"),
        ({"servers.count": 3}, None, "db-3"),
        ({"servers.count": 7}, None, "db-3"),
        ({"servers.count": 5, "database.members": 3}, None, "db-4"),
        ({"servers.count": 3, "monitoring.server": "db-1"}, "db-2", "db-1"),
        ({"servers.count": 5, "database.members": 3}, "db-2", "db-2"),
        ({"servers.count": 3}, "db-4", "db-3"),
    ],
)
def test_prometheus_avoids_the_writers_and_does_not_move(
    changes: dict[str, Any], runs_on: str | None, place: str
) -> None:
    settings = sound(spoil({**ON, **changes}), prometheus=runs_on)
    assert monitoring_place(settings.config) == place


def test_the_writer_alternates_between_two_members() -> None:
    """The writer is the member that has been in the view longest; a restarted one is the youngest."""
    view, places = [0, 1, 2], set()
    for _ in range(9):
        for turn in turns(3, view[0]):
            view = [name for name in view if name not in turn] + turn
        places.add(view[0])
    assert places == {0, 1}


@pytest.mark.parametrize(
    ("changes", "key"),
    [
        ({**MAIL, "monitoring.alerts.mail.server": "localhost:25"}, "monitoring.alerts.mail.server"),
        ({**MAIL, "monitoring.alerts.mail.server": "127.0.0.1:25"}, "monitoring.alerts.mail.server"),
        ({"monitoring.alerts.webhook": "http://[::1]:8080/key"}, "monitoring.alerts.webhook"),
    ],
)
def test_a_container_does_not_reach_its_server_as_localhost(changes: dict[str, Any], key: str) -> None:
    (found,) = problems_of(spoil({**ON, **changes}))
    assert (found.key, found.is_warning) == (key, True)
    assert "8080" not in str(found), "it may hold a key"
