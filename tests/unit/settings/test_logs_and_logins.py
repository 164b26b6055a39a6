"""The keys for logs, client addresses and logins: what they refuse, warn about and put into my.cnf."""

from typing import Any

import pytest

from galera_swarm.settings import my_cnf
from tests.unit.settings.config import NO_BACKUPS, each_refused, malformed, problems_of, sound, spoil

PERCONA = {"database.flavor": "percona-xtradb-cluster"}
PASSED_ON = {"loadBalancer": {"enabled": True, "clientAddress": True}, "network.subnet": "172.16.100.0/24"}
USER = "database.users[0]"
OWN_FILE = "/var/log/galera-swarm/slow.log"


def _option(line: str) -> dict[str, str]:
    return {"database.myCnf": f"[mysqld]\n{line}\n"}


test_what_cannot_work_is_refused = each_refused(
    [
        ("empty", {f"{USER}.previousPassword": ""}, f"{USER}.previousPassword", "leave the key out"),
        ("no connection", {f"{USER}.maxConnections": 0}, f"{USER}.maxConnections", "1"),
        (
            "TLS without a certificate",
            {f"{USER}.requireTls": True, "database.tls": {"clients": "none", "members": "none"}},
            f"{USER}.requireTls",
            "database.tls.clients",
        ),
        ("table", {"database.slowLog": True, **_option("log-output = TABLE")}, "database.myCnf", "slowLog"),
        (
            "audit elsewhere",
            {"database.auditLog": True, **_option("server_audit_output_type = syslog")},
            "database.myCnf",
            "auditLog",
        ),
        ("subnet", PASSED_ON | _option("proxy_protocol_networks = *"), "database.myCnf", "clientAddress"),
    ]
)


@pytest.mark.parametrize(
    ("key", "value"),
    [(f"{USER}.previousPassword", "old"), ("database.auditLog", True), ("loadBalancer.clientAddress", True)],
)
def test_percona_lacks_some_keys(key: str, value: Any) -> None:
    found = problems_of(spoil({**PERCONA, "loadBalancer.enabled": True, key: value}))
    assert [problem.key for problem in found if "needs database.flavor mariadb" in problem.text] == [key]


@pytest.mark.parametrize(
    ("host", "more", "words"),
    [
        *[
            (host, {"loadBalancer.clientAddress": False}, "")
            for host in ("localhost", "10.0.0._", "10.0.0.0/255.0.0.0", "fd00::%", "172.16.100.%")
        ],
        *[(host, {}, "never matches") for host in ("app1", "%.example.com", "10.example")],
        *[(host, {}, "10.0.0.0/255.255.255.0") for host in ("10.0.0.0/24", "10.0.0.5/255.255.255.0")],
        *[(host, PASSED_ON, "") for host in ("%", "172.16.%", "10.0.0.5")],
        *[
            (host, PASSED_ON, "only containers")
            for host in ("172.16.100.%", "172.16.100.7", "172.16.100.0/255.255.255.0")
        ],
        ("172.16.100.%", PASSED_ON | {"database.users[1].name": "shop"}, ""),
    ],
)
def test_a_host_that_clients_cannot_match_is_a_warning(host: str, more: dict[str, Any], words: str) -> None:
    warnings = sound(spoil({f"{USER}.host": host, **more})).warnings
    assert [(warning.key, words in warning.text) for warning in warnings] == [(f"{USER}.host", True)] * bool(
        words
    )


@pytest.mark.parametrize(
    ("changes", "option", "value"),
    [
        ({"database.slowLog": True}, "long_query_time", "1"),
        ({"database.slowLog": True, **_option("long-query-time = 3")}, "long_query_time", "3"),
        (_option("slow_query_log = ON"), "long_query_time", None),
        (_option("slow_query_log = ON"), "slow_query_log_file", OWN_FILE),
        (_option("log_slow_query"), "slow_query_log_file", OWN_FILE),
        (_option("slow_query_log\nslow-query-log-file = a.log"), "slow_query_log_file", "a.log"),
        (
            {"database.auditLog": True, **_option("server_audit_events = TABLE")},
            "server_audit_events",
            "TABLE",
        ),
    ],
)
def test_the_users_own_options_count(changes: dict[str, Any], option: str, value: str | None) -> None:
    text = sound(spoil(changes)).my_cnf
    assert malformed(text) == []
    options = my_cnf.read(text)
    assert {entry.name.replace("-", "_"): entry.value for entry in options}.get(option) == value


def test_a_stack_without_logs_keeps_its_option_file() -> None:
    assert (
        sound(spoil({**_option("wait_timeout = 60"), **NO_BACKUPS})).my_cnf == "[mysqld]\nwait_timeout = 60\n"
    )


@pytest.mark.parametrize(
    ("tag", "warns"), [("10.11.6", True), ("11.8.8", True), ("10.11", False), ("11.8.9", False)]
)
def test_client_addresses_with_an_unfixed_header_parser_are_a_warning(tag: str, warns: bool) -> None:
    found = problems_of(spoil(PASSED_ON | {"database.image": f"mariadb:{tag}"}))
    assert any("MDEV-39564" in problem.text for problem in found) == warns
