"""Tests the members' certificate: its names, its location, and what a stack without it keeps."""

import json
from typing import Any

import pytest

from components.wordpress.files import PHP_SETTINGS
from providers.galera.tls_files import VERIFIED_BY
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.own_certificate import OWN
from tests.unit.components.stacks import (
    CONFIG,
    NETWORK,
    SECRET,
    SERVICE,
    SETTLED,
    TRIED,
    Stacks,
    text,
    touched,
)
from tests.unit.settings.config import NO_BALANCER

CERTIFICATE = "pulumi-python:dynamic/pki:Certificate"
FILES = "pulumi-python:dynamic/galera:TlsFiles"
TLS: dict[str, Any] = {"database.tls.clients": "optional"}
HOMOGENEOUS: dict[str, Any] = {"database.mode": "homogeneous", "etcd.enabled": True}


def container(engine: FakeEngine, service: str) -> dict[str, Any]:
    found: dict[str, Any] = engine[SERVICE, service].plain["taskSpec"]["containerSpec"]
    return found


def test_a_stack_without_it_has_nothing_of_it(stacks: Stacks) -> None:
    engine = stacks.deployed({"database.tls.clients": "none", **NO_BALANCER})
    assert not engine.of_type(CERTIFICATE)
    assert not engine.of_type(FILES)
    assert "GALERA_TLS_CLIENTS" not in container(engine, "galera-1")["env"]
    mounts = container(engine, "galera-1")["mounts"]
    assert [mount["source"] for mount in mounts] == ["galera-data", "galera-swarm-python"]
    assert "authority" not in engine.outputs["database"]


@pytest.mark.parametrize("mode", [{}, HOMOGENEOUS], ids=["ordered", "homogeneous"])
def test_each_member_finds_the_file_on_its_server(stacks: Stacks, mode: dict[str, Any]) -> None:
    engine = stacks.deployed({**TLS, **mode})  # explicit, since homogeneous members have none by default
    (files, *others) = engine.of_type(FILES)
    assert len(others) == 2
    for service in ["galera"] if mode else ["galera-1", "galera-2", "galera-3"]:
        found = container(engine, service)
        assert found["env"]["GALERA_TLS_CLIENTS"] == "optional"
        mounts = {mount["target"]: mount["source"] for mount in found["mounts"]}
        assert mounts["/etc/galera-swarm/tls"] == "galera-tls"
    authority = engine.outputs["database"]["authority"]
    assert authority
    assert authority in files.plain["files"]["clients.pem"], "some clients refuse one that they do not see"


@pytest.mark.parametrize("mode", [{}, HOMOGENEOUS], ids=["ordered", "homogeneous"])
@pytest.mark.parametrize(
    ("tls", "expected"),
    [
        ({"clients": "none", "members": "none"}, {"clients": "none", "members": "none"}),
        ({"clients": "required", "members": "optional"}, {"clients": "optional", "members": "optional"}),
    ],
)
def test_what_restarts_the_members_is_judged_before(
    stacks: Stacks, mode: dict[str, Any], tls: dict[str, str], expected: dict[str, str]
) -> None:
    engine = stacks.deployed({f"database.tls.{key}": value for key, value in tls.items()} | mode)
    assert engine[TRIED, "galera-configuration"].plain["tls"] == expected


def test_members_that_the_state_does_not_know_keep_their_certificates(stacks: Stacks) -> None:
    """Where it was lost, the run ends at their network, which is there already."""
    engine = stacks.deployed(TLS)
    (network,) = engine.of_type(NETWORK)
    assert all(network.urn in engine.before(files) for files in engine.of_type(FILES))


def test_members_have_an_authority_of_their_own(stacks: Stacks) -> None:
    """Galera lets in whoever has a certificate of it, so no client may have one."""
    engine = stacks.deployed({**TLS, "database.tls.members": "required", "etcd.enabled": True})
    issued = {
        urn: resource.plain["authority_id"]
        for urn, resource in engine.registered.items()
        if resource.type == CERTIFICATE
    }
    mine = issued.pop(next(urn for urn in issued if urn.endswith("galera-members-certificate")))
    assert mine not in issued.values()
    shown = engine[CERTIFICATE, "galera-members-certificate"].plain
    assert shown["common_name"] == "galera-members"
    assert shown["valid_days"] == 3650, "who runs no `make up` for two years keeps the cluster"
    assert container(engine, "galera-1")["env"]["GALERA_TLS_MEMBERS"] == "required"
    (files, *_) = engine.of_type(FILES)
    assert set(files.plain["files"]) == {
        "clients",
        "clients.pem",
        "members.pem",
        "members-authority.pem",
        VERIFIED_BY,
    }


def test_the_key_to_etcd_lies_with_the_others(stacks: Stacks) -> None:
    """As a secret of the service it would restart all members with each renewal."""
    engine = stacks.deployed({**TLS, **HOMOGENEOUS})
    (files, *_) = engine.of_type(FILES)
    assert {"etcd.pem", "etcd-authority.pem"} < set(files.plain["files"])
    assert not [
        secret.name for secret in engine.of_type(SECRET) if "etcd" in secret.name and "galera" in secret.name
    ]


def test_it_names_whatever_a_client_may_ask_for(stacks: Stacks) -> None:
    changes = {**TLS, "consul.enabled": True, "loadBalancer.enabled": True}
    engine = stacks.deployed(changes)
    given = engine[CERTIFICATE, "galera-certificate"].plain
    addresses = {endpoint["host"] for endpoint in engine.outputs["database"]["endpoints"]}
    assert addresses < set(given["addresses"])
    wanted = {"db-1", "galera-1", "galera-members", "load-balancer", "db.service.consul", "localhost"}
    assert wanted <= set(given["dns_names"])


SITE: dict[str, Any] = {
    "loadBalancer.enabled": True,
    "wordpress.enabled": True,
    "wordpress.adminEmail": "a@example.com",
    "wordpress.uploads": {"kind": "volume"},
    "servers.memoryMb": 8192,
    "database.tls.clients": "optional",
}
DEMAND = "pulumi-python:dynamic/galera:TlsDemand"


def test_clients_without_tls_are_refused_without_a_restart_and_after_the_site_has_changed(
    stacks: Stacks,
) -> None:
    """On the way back the members' files come first, which end the demand before the site changes."""
    before = stacks.deployed(SITE)
    after = stacks.deployed({**SITE, "database.tls.clients": "required"}, previous=before)
    done = touched(after)
    assert not [name for name in done if name.startswith(f"{SERVICE} galera-")]
    (demand, *others) = after.of_type(DEMAND)
    assert len(others) == 2
    site = {
        urn
        for urn, resource in after.registered.items()
        if resource.type == SERVICE and "wordpress" in resource.name
    }
    assert site
    assert site < after.before(demand)
    files = {urn for urn, resource in after.registered.items() if resource.type == FILES}
    assert all(files <= after.before(after.registered[urn]) for urn in site)
    found = container(after, "wordpress")
    assert found["env"]["PHP_INI_SCAN_DIR"].endswith("::/opt/galera-swarm/php")
    back = touched(stacks.deployed(SITE, previous=after))
    assert not [name for name in back if name.startswith(f"{SERVICE} galera-")]
    assert [how for name, how in back.items() if name.startswith(DEMAND)] == ["delete"] * 3


def test_of_monitoring_only_who_asks_the_members_comes_first(stacks: Stacks) -> None:
    """A Grafana that does not start may hold up neither that nor the record of what was reached."""
    on = {"monitoring": {"enabled": True, "grafana": {"enabled": True}}, "database.tls.clients": "required"}
    engine = stacks.deployed(on)
    monitoring = {
        service.urn: service.name
        for service in engine.of_type(SERVICE)
        if service.name.startswith("monitoring")
    }
    assert len(monitoring) > 4
    for waiting in (*engine.of_type(DEMAND), *engine.of_type(SETTLED)):
        assert {monitoring[urn] for urn in engine.before(waiting) & set(monitoring)} == {"monitoring-members"}


@pytest.mark.parametrize(
    ("tls", "verified", "site"),
    [
        ({}, True, False),
        ({"clients": "required"}, True, True),
        ({"members": "optional"}, False, None),
        (OWN, False, False),
    ],
    ids=["a new stack", "TLS for all", "on the way to clear text", "a certificate of one's own"],
)
def test_the_stacks_own_clients_verify_where_no_next_step_can_shut_them_out(
    stacks: Stacks, tls: dict[str, str], verified: bool, site: bool | None
) -> None:
    """site: whether it verifies; None for clear text."""
    chosen = {f"database.tls.{key}": value for key, value in tls.items()}
    engine = stacks.deployed({**SITE, "backup.enabled": True, "monitoring.enabled": True, **chosen})
    authority = engine.outputs["database"]["authority"] if verified else ""
    assert {resource.plain["files"][VERIFIED_BY] for resource in engine.of_type(FILES)} == {authority}
    checks = engine.of_type("pulumi-python:dynamic/load-balancer:ServingBalancer")
    assert {check.plain.get("authority") or "" for check in checks} == {authority}
    of_agent = {secret["fileName"] for secret in container(engine, "backup-1")["secrets"]}
    assert ("/run/secrets/backup_authority" in of_agent) is verified
    assert ("ssl-ca" in text(engine, SECRET, "monitoring-members-access")) is verified
    assert json.loads(text(engine, CONFIG, "wordpress-site-json")).get("verifiesDatabase") is site
    mounted = [config["fileName"] for config in container(engine, "wordpress")["configs"]]
    assert any(name.startswith(f"{PHP_SETTINGS}/") for name in mounted) is bool(site)


@pytest.mark.parametrize(("clients", "expected"), [("optional", True), ("none", None)])
def test_the_stacks_own_accounts_need_the_tls_that_members_have(
    stacks: Stacks, clients: str, expected: bool | None
) -> None:
    engine = stacks.deployed({"monitoring.enabled": True, "database.tls.clients": clients})
    users = engine.of_type("pulumi-python:dynamic/galera:DatabaseUser")
    needs = {user.plain["user"]: user.plain.get("require_tls") for user in users}
    assert (needs["galera_swarm_agent"], needs["swarm_monitoring"]) == (expected, expected)


def test_a_public_port_makes_a_stack_without_tls_demand_it_after_the_site_uses_it(stacks: Stacks) -> None:
    """The user's certificate lacks the name that the site would verify."""
    own = {f"database.tls.{key}": value for key, value in OWN.items() if key != "clients"}
    public = {**SITE, "loadBalancer.public": ["writer"], "database.tls.members": "none"}
    before = stacks.deployed({**public, "database.tls.clients": "none"})
    after = stacks.deployed({**public, **own, "database.tls.clients": None}, previous=before)
    assert after.of_type(DEMAND)
    assert json.loads(text(after, CONFIG, "wordpress-site-json"))["verifiesDatabase"] is False
