"""Defaults of `database.tls`: a new stack gets TLS, and a running one as much as one `up` can give it."""

from typing import Any

import pytest

from galera_swarm.settings import default_tls
from galera_swarm.settings.default_tls import NEW, MemberTls
from tests.unit.components.stacks import BOOTSTRAP, GUARD, SERVICE
from tests.unit.settings.config import NO_BALANCER, problems_of, sound, spoil

NONE = MemberTls()
CLIENTS = MemberTls(clients="optional")
DEMANDED = MemberTls(clients="required", members="required")
HALF_WAY = MemberTls(clients="optional", members="optional")
INTERRUPTED = MemberTls(clients="optional", members="optional", is_interrupted=True)
HOMOGENEOUS: dict[str, Any] = {"database.mode": "homogeneous", "etcd.enabled": True}


def chosen(changes: dict[str, Any], runs: MemberTls | None) -> tuple[str, str]:
    tls = sound(spoil(changes), tls=runs).database.tls
    return tls.clients, tls.members


@pytest.mark.parametrize(
    ("changes", "clients", "members"),
    [
        ({}, "optional", "required"),
        ({"database.myCnf": "[mysqld]\nmax_allowed_packet = 64M"}, "optional", "required"),
        ({"database.tls.clients": "none"}, "none", "none"),
        ({"database.tls.clients": "optional"}, "optional", "required"),
        ({"database.tls.members": "none"}, "optional", "none"),
        ({"database.tls.members": "required"}, "optional", "required"),
        (HOMOGENEOUS, "optional", "required"),
        ({"database.flavor": "percona-xtradb-cluster"}, "none", "none"),
        ({"database.myCnf": "[mysqld]\nssl_cert = /a.pem\nssl_key = /a.key"}, "none", "none"),
        ({"database.myCnf": "[mariadb]\nskip-ssl"}, "none", "none"),
        ({"database.myCnf": "[sst]\nencrypt = 4\ntkey = /a.key"}, "none", "none"),
        ({"database.myCnf": "[mysqld]\nloose_encrypt = 0"}, "none", "none"),
        ({"database.myCnf": "[client]\nssl-ca = /a.pem"}, "optional", "required"),
        ({"database.myCnf": "[client]\nssl"}, "none", "none"),
        ({"database.myCnf": "[client-server]\nssl-ca = /a.pem"}, "none", "none"),
    ],
)
def test_a_new_stack_gets_tls_where_possible(changes: dict[str, Any], clients: str, members: str) -> None:
    """Without any warning, whatever the option file was written for."""
    assert chosen(changes, None) == (clients, members)
    assert not [problem for problem in problems_of(spoil(changes)) if "tls" in str(problem)]
    assert sound(spoil(changes)).note == ""


@pytest.mark.parametrize(
    ("changes", "runs", "clients", "members"),
    [
        ({}, NONE, "optional", "optional"),
        ({"database.tls.clients": "none"}, NONE, "none", "none"),
        ({"database.myCnf": "[mysqld]\nssl_cert = /a.pem\nssl_key = /a.key"}, NONE, "none", "none"),
        ({"database.flavor": "percona-xtradb-cluster"}, NONE, "none", "none"),
        ({}, CLIENTS, "optional", "optional"),
        ({}, INTERRUPTED, "optional", "optional"),
        ({}, HALF_WAY, "optional", "required"),
        ({"database.tls.members": "none"}, NONE, "optional", "none"),
        ({}, NEW, "optional", "required"),
        (HOMOGENEOUS, NONE, "optional", "optional"),
        (HOMOGENEOUS, NEW, "optional", "required"),
        ({"database.tls.clients": "optional"}, NONE, "optional", "optional"),
        ({"database.tls.members": "optional"}, NONE, "optional", "optional"),
        ({"database.tls.members": "optional"}, NEW, "optional", "optional"),
        ({"database.tls.members": "required"}, DEMANDED, "required", "required"),
    ],
)
def test_a_running_stack_offers_tls_to_clients_and_takes_one_step_for_its_replication(
    changes: dict[str, Any], runs: MemberTls, clients: str, members: str
) -> None:
    assert chosen(changes, runs) == (clients, members)


@pytest.mark.parametrize(
    ("changes", "runs", "is_pending"),
    [
        ({}, NONE, True),
        ({}, INTERRUPTED, True),
        ({}, HALF_WAY, False),
        ({}, None, False),
        ({"database.tls.clients": "none"}, NONE, False),
        ({"database.tls.members": "optional"}, NONE, False),
    ],
)
def test_only_the_defaults_first_step_asks_for_a_second_run(changes, runs, is_pending) -> None:
    assert default_tls.is_pending(sound(spoil(changes), tls=runs).config) == is_pending


BALANCER: dict[str, Any] = {"loadBalancer.enabled": True}
OFFICE = ["192.0.2.0/24"]
PUBLIC_READER = {**BALANCER, "host.publicPorts": [{"port": 6447, "sources": OFFICE}]}


@pytest.mark.parametrize("runs", [None, NONE, NEW])
@pytest.mark.parametrize(
    ("changes", "clients"),
    [
        (PUBLIC_READER, "required"),
        ({**BALANCER, "loadBalancer.public": ["writer"]}, "required"),
        ({"database.port": 3310, "host.publicPorts": [{"port": 3310}]}, "required"),
        ({"host.firewall": False}, "required"),
        ({"host.firewall": False, "servers.securityGroup": True}, "optional"),
        ({**BALANCER, "loadBalancer.public": ["stats"]}, "optional"),
        ({**NO_BALANCER, "host.publicPorts": [{"port": 443}, {"port": 6446}]}, "optional"),
        ({"host.publicPorts": [{"port": 6446}]}, "required"),
        ({**PUBLIC_READER, "servers.privateOnly": True, "cloud.sshOver": "private"}, "optional"),
    ],
)
def test_a_public_sql_port_requires_tls(
    changes: dict[str, Any], runs: MemberTls | None, clients: str
) -> None:
    assert chosen(changes, runs)[0] == clients


@pytest.mark.parametrize("clients", ["none", "optional"])
def test_a_user_who_keeps_plain_text_on_a_public_port_is_warned(clients: str) -> None:
    (warning,) = problems_of(spoil({**PUBLIC_READER, "database.tls.clients": clients}))
    assert (warning.key, warning.is_warning) == ("database.tls.clients", True)
    assert "public port 6447" in warning.text


def resource(kind: str, **outputs: Any) -> dict[str, Any]:
    return {"urn": f"urn:pulumi:dev::galera-swarm::{kind}::x", "type": kind, "outputs": outputs}


DEMAND = "pulumi-python:dynamic/galera:TlsDemand"


def reached(tls: str | None) -> dict[str, Any]:
    return resource("pulumi-python:dynamic/topology:TopologySettled", record={"topology": {"tls": tls}})


def member(**env: str) -> dict[str, Any]:
    labels = [{"label": "galera-swarm.cluster", "value": "galera"}]
    return resource(SERVICE, labels=labels, taskSpec={"containerSpec": {"env": env}})


WITH = member(GALERA_TLS_CLIENTS="optional", GALERA_TLS_MEMBERS="required")
OPTIONAL = member(GALERA_TLS_CLIENTS="optional", GALERA_TLS_MEMBERS="optional")
AGENT = resource(SERVICE, labels=[], taskSpec={"containerSpec": {"env": {"GALERA_MEMBER": "galera-1"}}})


@pytest.mark.parametrize(
    ("state", "runs"),
    [
        ([], None),
        ([AGENT, resource(GUARD, tls="required")], None),
        ([AGENT, WITH, WITH], NEW),
        ([WITH, resource(DEMAND)], MemberTls(clients="required", members="required")),
        ([member(), member()], NONE),
        ([member(GALERA_TLS_CLIENTS="optional")], CLIENTS),
        ([member(), member(GALERA_TLS_CLIENTS="optional", GALERA_TLS_MEMBERS="optional")], INTERRUPTED),
        ([OPTIONAL, OPTIONAL, reached(None)], INTERRUPTED),
        ([member(), OPTIONAL, reached("optional")], INTERRUPTED),
        ([OPTIONAL, OPTIONAL, reached("optional")], HALF_WAY),
        ([WITH, OPTIONAL, reached("optional")], HALF_WAY),
        ([WITH, {**member(), "delete": True}], NEW),
        ([resource(BOOTSTRAP), resource(GUARD, tls="required")], NEW),
        ([resource(BOOTSTRAP), resource(GUARD, tls=None)], NONE),
    ],
    ids=[
        *("empty", "no member yet", "all", "all and demanded", "none", "clients", "some members"),
        *("not verified", "on the way back", "half way", "some require it"),
        *("one that goes", "services lost", "services lost without"),
    ],
)
def test_what_members_run_is_in_the_state(state: list[dict[str, Any]], runs: MemberTls | None) -> None:
    assert default_tls.of_members(state) == runs


def test_going_from_required_to_none_in_one_step_is_refused() -> None:
    runs = MemberTls(clients="required", members="none")
    problems = problems_of(spoil({"database.tls.clients": "none"}), tls=runs)
    assert ["set it to optional first" in problem.text for problem in problems if not problem.is_warning] == [
        True
    ]
    assert chosen({}, runs) == ("required", "optional"), "also when the key is taken out"
    assert chosen({"database.tls.clients": "optional"}, runs) == ("optional", "optional")
