"""Certificate expiry on the screen: what servers present, what the outputs hold, and the remedy."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from galera_swarm.cli.status import certificates as module
from galera_swarm.cli.status.certificates import (
    CertificatesNow,
    ShownNow,
    ask_certificates,
    certificate_table,
    certificate_trouble,
    certificates,
    succession,
    tls_endpoints,
)
from providers.pki.x509 import new_key, self_signed
from providers.ssh import Session
from tests.printed import piped

NOW = datetime.now(UTC).replace(microsecond=0)


def end(days: float) -> datetime:
    return NOW + timedelta(days=days, hours=2)


def outputs(authority_days: float = 3000) -> dict[str, Any]:
    pem = self_signed(new_key(), "a", begins=NOW - timedelta(days=5000), ends=end(authority_days))
    return {
        "etcd": {
            "members": [
                {"name": "etcd-1", "server": "db-1", "peerUrl": "https://10.0.0.1:2380"},
                {"name": "etcd-2", "server": "db-2"},
            ],
            "endpoints": ["https://10.0.0.1:2379", "https://10.0.0.2:2379"],
            "clientCertificates": {"etcd-client": end(500).isoformat(), "galera": end(400).isoformat()},
            "authority": pem,
        },
        "consul": {"endpoints": [{"server": "db-1", "host": "10.0.0.1", "port": 8501.0}], "authority": pem},
    }


def lines(*parts: Any) -> list[str]:
    return [line for line in piped(*parts) if line]


def test_each_server_is_queried_at_its_own_endpoints(monkeypatch: pytest.MonkeyPatch) -> None:
    endpoints = tls_endpoints(outputs())
    assert endpoints == {
        "db-1": [("etcd", "10.0.0.1", 2380), ("consul", "10.0.0.1", 8501)],
        "db-2": [("etcd", "10.0.0.2", 2379)],
    }
    monkeypatch.setattr(module, "served_until", lambda _, host, port: end(port))
    shown = ask_certificates(object.__new__(Session), "db-1", endpoints["db-1"])
    assert shown == (
        ShownNow(service="etcd", server="db-1", until=end(2380)),
        ShownNow(service="consul", server="db-1", until=end(8501)),
    )


def test_members_are_queried_only_if_they_use_the_stacks_certificate(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without TLS, a member of 11.4 or newer presents a self-generated one, which nobody renews."""
    member = {"member": "galera-1", "host": "10.0.0.1", "port": 3306.0}
    hosts = [{"hostname": "db-1", "members": [{"member": "galera-1", "service": "galera-1"}]}]
    there = {"database": {"endpoints": [member]}, "access": {"hosts": hosts}}
    assert tls_endpoints(there) == {}
    there["database"]["authority"] = outputs()["etcd"]["authority"]  # type: ignore[call-overload]
    endpoints = tls_endpoints(there)
    assert endpoints == {"db-1": [("database", "10.0.0.1", 3306)]}
    monkeypatch.setattr(module, "sql_served_until", lambda _, host, port: end(port))
    shown = ask_certificates(object.__new__(Session), "db-1", endpoints["db-1"])
    assert [certificate.service for certificate in certificates(there, shown)] == ["database", "authority"]


def test_the_first_to_expire_represents_its_service() -> None:
    shown = [
        ShownNow(service="etcd", server="db-1", until=end(700)),
        ShownNow(service="etcd", server="db-2", until=end(300)),
        ShownNow(service="etcd", server="db-3"),
        ShownNow(service="consul", server="db-1"),
    ]
    found = certificates(outputs(), shown)
    (_, etcd, consul, clients, authority) = lines(certificate_table(found))
    assert etcd == f"etcd good 300 db-2 {end(300):%Y-%m-%d} 2 of 3 servers"
    assert consul == "consul not seen - - - 0 of 1 servers"
    assert clients == f"etcd clients good 400 galera {end(400):%Y-%m-%d} outputs"
    assert authority == f"authority good 3000 - {end(3000):%Y-%m-%d} outputs"
    assert lines(*certificate_trouble(found)) == []


@pytest.mark.parametrize(
    ("days", "renew_days", "state", "left"),
    [
        (None, 240, "not seen", None),
        (241, 240, "good", 241),
        (239, 240, "renewal due", 239),
        (0.2, 240, "renewal due", 0),
        (-0.5, 240, "expired", -1),
        (-400, 240, "expired", -400),
        (1000, 1095, "renewal due", 1000),
    ],
)
def test_states(days: float | None, renew_days: int, state: str, left: int | None) -> None:
    until = None if days is None else end(days)
    certificate = CertificatesNow(service="etcd", whose="db-1", seen="", until=until, renew_days=renew_days)
    assert (certificate.state(NOW), certificate.days_left(NOW)) == (state, left)


def test_what_is_due_is_yellow_and_what_has_expired_is_red() -> None:
    shown = [
        ShownNow(service="etcd", server="db-1", until=end(100)),
        ShownNow(service="consul", server="db-1", until=end(-3)),
    ]
    found = certificates(outputs(authority_days=1000), shown)
    due, expired = certificate_trouble(found)
    assert due.strip() == "certificates whose renewal is due: etcd, authority; `galera-swarm up` renews them"
    assert "have expired" in expired
    assert "consul; `galera-swarm up` renews them" in expired
    assert (due.style, expired.style) == ("yellow", "red")


@pytest.mark.parametrize(
    ("trusted", "services", "expected"),
    [
        (["old"], ["etcd"], []),
        (["old", "new"], ["database"], ["step 1 of 3 is done: give clients the `authority`"]),
        (
            ["new", "old"],
            ["etcd", "database"],
            ["step 2 of 3 is done: give clients of etcd the new `etcdClient`"],
        ),
        (["new", "old"], ["database"], ["step 2 of 3 is done; then run `galera-swarm rotate-authority`"]),
        (["new"], ["database"], []),
        ([], [], []),
    ],
)
def test_during_a_ca_rotation_it_shows_what_clients_need(
    trusted: list[str], services: list[str], expected: list[str]
) -> None:
    """Also after a plain `up` has finished an interrupted step."""
    made = {
        name: self_signed(new_key(), "a", begins=NOW - timedelta(days=ago), ends=end(900))
        for name, ago in (("old", 500), ("new", 400))
    }
    shown = {name: {"authority": "".join(made[issuer] for issuer in trusted)} for name in services}
    notes = list(succession(shown))
    assert len(notes) == len(expected)
    assert all(words in note for words, note in zip(expected, notes, strict=True))


def test_a_stack_without_certificates_has_no_lines() -> None:
    assert certificates({"servers": []}, ()) == []
