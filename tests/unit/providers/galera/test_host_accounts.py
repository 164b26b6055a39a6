"""Accounts that the load balancers' addresses do not match stop the run that moves the port."""

from ipaddress import IPv4Network
from typing import Any

import pytest

from providers.galera import GaleraError, TriedConfigurationProvider, host_accounts
from providers.galera.host_accounts import is_locked_out
from providers.galera.tried_configuration import WITHOUT_TLS
from providers.ssh import Completed

SUBNET = "172.16.100.0/24"
PROPS: dict[str, Any] = {"members": [{"member": "galera-1"}], "my_cnf": "", "tls": WITHOUT_TLS}
OWN = "root\t%\nroot\tlocalhost\nmonitor\t127.0.0.1\nrole\t\n"


@pytest.mark.parametrize(
    ("host", "expected"),
    [
        *[(host, True) for host in ("10.0.0.5", "10.%", "10.0.0._", "10.0.0.0/255.0.0.0", "172.16.10.%")],
        *[(host, False) for host in ("%", "172.%", "172.16.100.7", "172.16.0.0/255.255.0.0", "172.16.10_.%")],
        *[(host, False) for host in ("", "localhost", "127.0.0.1", "::1", "app1", "10.0.0.5/255.0.0.0")],
    ],
)
def test_which_hosts_are_locked_out(host: str, expected: bool) -> None:
    assert is_locked_out(host, IPv4Network(SUBNET)) is expected


def planned(monkeypatch: pytest.MonkeyPatch, found: str | None, **inputs: Any) -> bool | None:
    answer = None if found is None else Completed(exit_status=0, stdout=found, stderr="")
    monkeypatch.setattr(host_accounts, "run_query", lambda _member, _query: answer)
    return TriedConfigurationProvider().diff("tried", PROPS, {**PROPS, **inputs}).changes


@pytest.mark.parametrize(("found", "declared"), [(f"{OWN}app\t10.%\n", []), (None, [["app", "10.%"]])])
def test_a_preview_stops_and_names_both_ways_out(
    monkeypatch: pytest.MonkeyPatch, found: str | None, declared: list[list[str]]
) -> None:
    with pytest.raises(GaleraError, match=r"match: app@10\.%;.*clientAddress: true.*database\.writers: all"):
        planned(monkeypatch, found, proxied_from=SUBNET, accounts=declared)


@pytest.mark.parametrize(("found", "subnet"), [(OWN, SUBNET), (None, SUBNET), (f"{OWN}app\t10.%\n", None)])
def test_otherwise_nothing_is_refused_or_planned(
    monkeypatch: pytest.MonkeyPatch, found: str | None, subnet: str | None
) -> None:
    assert planned(monkeypatch, found, proxied_from=subnet) is False
