"""Tests the whole program's resource names and outputs."""

import pytest

from components.server_plan import host_plan
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.fake_world import World
from tests.unit.components.stacks import (
    CERTIFICATE,
    COUNTS,
    GUARD,
    GUEST,
    IMAGE,
    NETWORK,
    NODE,
    SERVICE,
    SETTLED,
    Stacks,
)


class TestPreview:
    """Before the first deployment nothing is known."""

    @pytest.mark.parametrize("count", COUNTS)
    def test_nothing_known_is_no_failure(self, stacks: Stacks, count: int) -> None:
        engine = stacks.deployed({"servers.count": count}, preview=True)
        assert set(engine.operations.values()) == {"create"}
        assert set(engine.registered) == set(stacks.first(count).registered)


class TestNames:
    """Logical names, parents and URNs are what the state is keyed by."""

    def test_names_hold_nothing_that_a_deployment_finds_out(self, stacks: Stacks) -> None:
        elsewhere = World(first_id=880_001, public_net="203.0.113", private_net="10.77.8")
        there = stacks.deployed(world=elsewhere)
        assert set(there.registered) == set(stacks.first(3).registered)

    def test_only_the_rooms_of_the_program_stand_at_the_top(self, stacks: Stacks) -> None:
        engine = stacks.first(3)
        top = {
            f"{resource.type} {resource.name}"
            for resource in engine.registered.values()
            if resource.parent == _stack(engine)
        }
        assert top == {
            "pulumi-python:dynamic/galera:DatabaseUser agent-account",
            f"{GUARD} topology",
            f"{SETTLED} topology-settled",
            "galera-swarm:stack:Settings destroy-guard",
            f"{IMAGE} database-image",
            f"{IMAGE} backup-agent-image",
            f"{IMAGE} load-balancer-image",
            "galera-swarm:load-balancer:LoadBalancer load-balancer",
            "galera-swarm:galera:ClusterChecks cluster-checks",
            "pulumi-python:dynamic/softlayer:SshKey ssh-key",
            "pulumi:providers:docker docker",
            "galera-swarm:swarm:Service network-anchor",
            "galera-swarm:server:Server db-1",
            "galera-swarm:server:Server db-2",
            "galera-swarm:server:Server db-3",
            "galera-swarm:swarm:Swarm swarm",
            "galera-swarm:swarm:OverlayNetwork network",
            "galera-swarm:galera:Cluster galera",
            "galera-swarm:galera:SqlObjects sql",
            "galera-swarm:pki:CertificateAuthority authority",
            "galera-swarm:pki:CertificateAuthority galera-members",
            f"{CERTIFICATE} galera-certificate",
            f"{CERTIFICATE} galera-members-certificate",
        }

    def test_children_are_named_after_whom_they_belong_to(self, stacks: Stacks) -> None:
        engine = stacks.first(3)
        for resource in engine.registered.values():
            parent = engine.registered.get(resource.parent)
            if parent is not None and parent.type != "galera-swarm:galera:Cluster":
                assert resource.name == parent.name or resource.name.startswith(f"{parent.name}-"), (
                    resource.urn
                )

    def test_servers_and_members_may_have_the_same_names(self, stacks: Stacks) -> None:
        engine = stacks.deployed({"database.clusterName": "db"})
        assert engine[SERVICE, "db-1"].plain["name"] == "db-1"

    def test_protection_covers_the_servers_that_ask_for_it(self, stacks: Stacks) -> None:
        engine = stacks.deployed({"servers.overrides.db-2.protect": True})
        assert {guest.name for guest in engine.of_type(GUEST) if guest.protect} == {"db-2"}
        assert not any(resource.protect for resource in engine.of_type(SERVICE, NODE, NETWORK))
        revisions = engine["pulumi-python:dynamic/changes:Revisions", "db-2-revisions"]
        assert not revisions.protect
        assert revisions.urn in engine[GUEST, "db-2"].dependencies


class TestOutputs:
    """What a user, and the next deployment, gets from a stack."""

    def test_the_stack_gives_out_what_is_promised(self, stacks: Stacks) -> None:
        outputs = stacks.first(3).outputs
        assert set(outputs) == {
            "authority",
            "checks",
            "servers",
            "swarm",
            "database",
            "databaseAuthority",
            "databaseRootPassword",
            "databaseUserPasswords",
            "loadBalancer",
            "loadBalancerStatsPassword",
            "access",
            "topology",
            "userSettings",
        }
        assert outputs["servers"] == [
            {
                "hostname": f"db-{number}",
                "id": 7001 + number,
                "publicIp": f"10.140.0.{9 + number}",
                "privateIp": f"10.141.0.{9 + number}",
                "datacenter": "tor01",
            }
            for number in (1, 2, 3)
        ]
        assert outputs["swarm"] == {"managers": ["db-1", "db-2", "db-3"], "workers": []}
        assert outputs["database"] == {
            "mode": "ordered",
            "writers": "one",
            "version": "10.11.11-MariaDB",
            "clusterName": "galera",
            "clusterUuid": "5f0c3ad2-c6f2-11f0-9d6e-0242ac110002",
            "size": 3,
            "state": "Synced",
            "endpoints": [
                {
                    "member": f"galera-{number}",
                    "host": f"10.141.0.{9 + number}",
                    "port": 3306,
                    "memberPort": 13306,
                }
                for number in (1, 2, 3)
            ],
            "authority": outputs["databaseAuthority"],
        }

    def test_workers_are_the_servers_that_manage_nothing(self, stacks: Stacks) -> None:
        engine = stacks.deployed({"servers.count": 5, "swarm.managers": 3, "database.members": 3})
        assert engine.outputs["swarm"] == {"managers": ["db-1", "db-2", "db-3"], "workers": ["db-4", "db-5"]}
        roles = [engine[NODE, f"swarm-db-{number}"].plain["role"] for number in range(1, 6)]
        assert roles == ["manager"] * 3 + ["worker"] * 2
        assert [host.get("member") for host in engine.outputs["access"]["hosts"]] == [
            *(f"galera-{number}" for number in (1, 2, 3)),
            None,
            None,
        ]

    def test_the_reached_topology_is_recorded_for_the_next_deployment(self, stacks: Stacks) -> None:
        first = stacks.first(3)
        again = stacks.deployed(previous=first)
        assert again[GUARD, "topology"].plain["settled"] == first.outputs["topology"]


def _stack(engine: FakeEngine) -> str:
    return f"urn:pulumi:{engine.stack}::galera-swarm::pulumi:pulumi:Stack::galera-swarm-{engine.stack}"


def test_a_search_domain_that_the_engine_refuses_is_given_to_each_service(stacks: Stacks) -> None:
    """Docker's engine does not start with an underscore among its search domains; a service may have one."""
    further = {"etcd.enabled": True, "loadBalancer.enabled": True}
    domains = ["corp.example.com", "AD_Prod.Example.COM"]
    changes = {**further, "host.searchDomains": domains}
    settings = stacks.settings(changes)
    assert host_plan(settings, settings.servers[0]).engine.dns_search == ("corp.example.com",)
    services = stacks.deployed(changes).of_type(SERVICE)
    assert {service.name for service in services} >= {"galera-1", "etcd-1", "load-balancer-1"}
    for service in services:
        inside = service.plain["taskSpec"]["containerSpec"]
        assert inside["env"]["LOCALDOMAIN"] == "corp.example.com AD_Prod.Example.COM"
    plain = {"host.searchDomains": ["corp.example.com"]}
    settings = stacks.settings(plain)
    assert host_plan(settings, settings.servers[0]).engine.dns_search == ("corp.example.com",)
    assert not stacks.settings(plain).host.service_search_domains
    assert "LOCALDOMAIN" not in stacks.first()[SERVICE, "galera-1"].plain["taskSpec"]["containerSpec"]["env"]
