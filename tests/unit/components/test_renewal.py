"""Certificates that are about to end: an ordinary deployment renews them, and one server follows another."""

from datetime import UTC, datetime, timedelta

import pytest

from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.fake_world import World
from tests.unit.components.stacks import CERTIFICATE, SERVICE, SYNCED, Stacks, numbered, touched

ON = {"etcd": {"enabled": True}, "consul": {"enabled": True}}
SOON = (datetime.now(UTC) + timedelta(days=30)).replace(microsecond=0).isoformat()
ETCD_MEMBER = "pulumi-python:dynamic/etcd:EtcdMember"
FILES = "pulumi-python:dynamic/galera:TlsFiles"
AGENT = "pulumi-python:dynamic/consul:WorkingAgent"


@pytest.fixture(scope="module")
def renewed(stacks: Stacks) -> FakeEngine:
    """Deploy again after a deployment whose servers' certificates are in their last month."""
    due = stacks.deployed(ON, world=World(certificates_until=SOON))
    return stacks.deployed(ON, previous=due, world=World())


def test_what_has_a_certificate_is_touched_and_nothing_else(renewed: FakeEngine) -> None:
    names = {what.split(" ")[1] for what in touched(renewed)}
    services = {service.name for service in renewed.of_type(SERVICE) if service.operation != "same"}
    assert services == {f"{system}-{number}" for system in ("etcd", "consul") for number in (1, 2, 3)}
    others = {name for name in names if not name.startswith(("etcd", "consul"))}
    database = {"galera-certificate", *(f"galera-tls-db-{number}" for number in (1, 2, 3))}
    assert others == database, "it takes the new one up while it runs"
    assert not [
        resource.name
        for resource in renewed.registered.values()
        if resource.operation == "replace" and resource.type == SERVICE
    ]


@pytest.mark.parametrize(
    ("service", "check"),
    [("etcd-#", (ETCD_MEMBER, "etcd-#-member")), ("consul-#", (AGENT, "consul-#-working"))],
)
def test_the_new_ones_walk_from_server_to_server(
    renewed: FakeEngine, service: str, check: tuple[str, str]
) -> None:
    services, checks = numbered(renewed, SERVICE, service), numbered(renewed, *check)
    assert len(services) == len(checks) == 3
    for index in (0, 1, 2):
        assert checks[index].operation == "update", "somebody looks whether it works with the new one"
        assert services[index].urn in renewed.before(checks[index])
        assert index == 0 or checks[index - 1].urn in renewed.before(services[index])


def test_a_renewed_authority_has_its_key_and_renews_no_other_certificate(stacks: Stacks) -> None:
    due = stacks.deployed(ON, world=World(authority_until=SOON))
    after = stacks.deployed(ON, previous=due, world=World())
    kinds = {what.split(" ")[0].rpartition(":")[2] for what in touched(after)}
    assert "Authority" in kinds
    assert "Service" in kinds, "whoever checks by it learns the new one"
    renewed = {
        certificate.name for certificate in after.of_type(CERTIFICATE) if certificate.operation != "same"
    }
    pages = {f"load-balancer-{number}-https" for number in (1, 2, 3)}
    assert renewed == {"galera-members-certificate", *pages}, "which live as long"
    assert {f"{SYNCED} galera-{number}-synced" for number in (1, 2, 3)} <= touched(after).keys(), (
        "with it members are seen together"
    )
    assert all(service.operation == "same" for service in numbered(after, SERVICE, "galera-#")), (
        "and none restarts"
    )


def test_equal_members_are_seen_together_when_etcd_believes_them_again(stacks: Stacks) -> None:
    """All of them may wait for it, and what they show it is renewed without a restart."""
    equal = {"database.mode": "homogeneous", "etcd.enabled": True}
    due = stacks.deployed(equal, world=World(certificates_until=SOON))
    after = stacks.deployed(equal, previous=due, world=World())
    assert after[SERVICE, "galera"].operation == "same"
    laid = {resource.urn for resource in after.of_type(FILES)}
    checks = numbered(after, SYNCED, "galera-db-#-synced")
    assert [check.operation for check in checks] == ["update"] * 3
    assert all(laid <= after.before(check) for check in checks)
