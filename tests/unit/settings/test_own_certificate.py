"""Tests whether a certificate of the user's own is for this stack's database."""

from datetime import UTC, datetime, timedelta

import pytest

from providers.pki.x509 import Names, new_key, self_signed, signed
from tests.unit.settings.config import problems_of, spoil

NOW, KEY = datetime(2026, 12, 25, tzinfo=UTC), new_key()
LIFE = {"begins": NOW - timedelta(9), "ends": NOW + timedelta(99)}
AUTHORITY = self_signed(KEY, "ours", **LIFE)


def refusal(names: str = "", addresses: str = "", **further: str) -> str:
    of = Names(
        common_name="db",
        dns_names=tuple(names.split()),
        addresses=tuple(addresses.split()),
        usages=("server",),
    )
    certificate = signed(KEY, of, authority_certificate=AUTHORITY, authority_key=KEY, **LIFE)
    tls = {"clients": "optional", "certificate": certificate, "key": KEY, **further}
    found = problems_of(spoil({"database.tls": tls, "servers.domain": "shop.example"}), today=NOW.date())
    return "".join(problem.text for problem in found if problem.key == "database.tls.certificate")


@pytest.mark.parametrize(
    "given",
    [
        {"names": "db-2.shop.example"},
        {"names": "other.example DB-1.Shop.Example"},
        {"names": "*.shop.example"},
        {"names": "galera-members"},
        {"names": "other.example", "addresses": "10.1.2.3"},
        {"names": "sql.corp.example", "serverName": "SQL.corp.example."},
        {"names": "*.corp.example", "serverName": "sql.corp.example"},
        {"addresses": "10.1.2.3", "serverName": "10.1.2.3"},
    ],
)
def test_a_certificate_with_a_name_of_the_stack_is_accepted(given: dict[str, str]) -> None:
    assert refusal(**given) == ""


@pytest.mark.parametrize(
    ("given", "words"),
    [
        ({"names": "www.example"}, "covers www.example, but no name of this stack, such as db-1.shop"),
        ({"names": "*.example"}, "set database.tls.serverName to the name that your clients connect to"),
        ({"names": "db-1.shop.example", "serverName": "sql.example"}, "but not the serverName sql.example"),
        (
            {"names": "*.corp.example", "serverName": "a.b.corp.example"},
            "but not the serverName a.b.corp.example",
        ),
        (
            {"addresses": "10.1.2.3", "serverName": "10.1.2.4"},
            "covers 10.1.2.3, but not the serverName 10.1.2.4",
        ),
    ],
)
def test_one_for_another_server_is_refused(given: dict[str, str], words: str) -> None:
    assert words in refusal(**given)


def test_a_name_without_a_certificate_is_refused() -> None:
    found = problems_of(spoil({"database.tls.serverName": "sql.example"}))
    assert [problem.key for problem in found if not problem.is_warning] == ["database.tls.serverName"]
