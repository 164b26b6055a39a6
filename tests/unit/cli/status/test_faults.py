"""Synced members are not enough for a green status."""

import socket
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

import pytest

from galera_swarm.cli.client.accounts import Inventory
from galera_swarm.cli.client.declared import Declared, declared_in
from galera_swarm.cli.status.addresses import Probe, planned_probes, run_probes
from galera_swarm.cli.status.faults import stack_faults
from galera_swarm.cli.status.report import Report
from galera_swarm.services.checks.checks_agent.addresses import failing_addresses
from galera_swarm.services.checks.checks_agent.report import Report as ChecksReport
from providers.galera import grants
from providers.ssh import Completed
from tests.unit.cli.status.fake_stack import HOSTS, MEMBER, WELL, outputs


class FakeLocalServer:
    def run(self, command: str, **_: Any) -> Completed:
        return Completed(
            exit_status=0, stdout=subprocess.check_output(["sh", "-c", command], text=True), stderr=""
        )


@contextmanager
def port(packet: bytes | None) -> Iterator[str]:
    """Yield a loopback address that sends this to one client; None refuses the connection."""

    def greet() -> None:
        with listener.accept()[0] as client:
            client.sendall(packet or b"")

    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        if packet is not None:
            listener.listen()
            threading.Thread(target=greet, daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"


@pytest.mark.parametrize(
    ("packet", "problem"),
    [
        (b"\x5a\0\0\0\x0a11.8.9-MariaDB\0", ""),
        (b"\x17\0\0\0\xff\x6a\x04Host is not allowed", ""),
        (b"\x17\0\0\0\xff\x10\x04Too many", "the member refuses clients (error 1040: Too many)"),
        (b"", "the port is open, but no member answers behind it"),
        (b"HTTP/1.1 400", "the port is open, but no member answers behind it"),
        (None, "the server does not accept the connection (Connection refused)"),
    ],
)
def test_status_and_the_agent_name_the_hop(packet: bytes | None, problem: str) -> None:
    with port(packet) as address:
        probes = run_probes(
            FakeLocalServer(), [Probe(role="writer", address=address, server="a", source="b")]
        )
    assert [probe.problem for probe in probes] == [problem]
    assert list(stack_faults(replace(WELL, probes=probes))) == ["addresses"] * bool(problem)
    with port(packet) as address:
        assert (
            "".join(failure["cause"] for failure in failing_addresses(f"{address},a,node-a", "node-b", set()))
            == problem
        )


def test_an_agent_that_cannot_reach_its_own_server_does_not_judge_the_virtual_ip() -> None:
    with port(None) as own, port(None) as other, port(None) as virtual:
        listed = f"{other},b,node-b {virtual},,"
        assert [failure["address"] for failure in failing_addresses(listed, "node-a", set())] == [
            other,
            virtual,
        ]
        assert [
            failure["address"] for failure in failing_addresses(f"{own},a,node-a {listed}", "node-a", set())
        ] == [other]
        assert len(failing_addresses(f"{own},a,node-a {listed}", "node-a", {own})) == 3


def test_every_address_is_probed_from_another_server() -> None:
    assert [(probe.server, probe.source) for probe in planned_probes(outputs())] == [
        *zip(HOSTS, ("db-2", "db-3", "db-1"), strict=True)
    ]
    ports = {
        role: [{"server": host, "host": host, "port": number} for host in HOSTS]
        for role, number in (("writer", 6446.0), ("reader", 6447.0))
    }
    probes = planned_probes(outputs(loadBalancer={**ports, "virtualIp": "vip"}))
    assert {probe.address for probe in probes} == {
        f"{at}:{n}" for at in (*HOSTS, "vip") for n in (6446, 6447)
    }
    assert {probe.source for probe in probes if probe.address == "vip:6446"} == {"db-1", "db-2"}


@pytest.mark.parametrize(("writers", "numbers"), [("one", {3306, 6446}), ("all", {6446})])
def test_the_clients_port_is_probed_where_it_leads_to_the_writer(writers: str, numbers: set[int]) -> None:
    stack = outputs(
        loadBalancer={"writer": [{"server": host, "host": host, "port": 6446.0} for host in HOSTS]}
    )
    stack["database"] = {**stack["database"], "writers": writers}
    assert sorted((probe.role, probe.server, int(probe.address[-4:])) for probe in planned_probes(stack)) == [
        ("writer", host, number) for host in HOSTS for number in sorted(numbers)
    ]


@pytest.mark.parametrize(
    ("name", "replicas", "words"),
    [
        ("a", "1/1 (max 1 per node)", ""),
        ("a", "0/1", "runs 0 of 1"),
        ("a", "0/0", "stopped"),
        ("b", "1/1", "missing"),
    ],
)
def test_a_declared_service(name: str, replicas: str, words: str) -> None:
    now = replace(
        WELL, declared=Declared(services={"a": 1}), services=({"Name": name, "Replicas": replicas},)
    )
    assert [words in text for text in stack_faults(now).get("services", ())] == [True] * bool(words)


def test_what_a_refresh_dropped_is_still_declared() -> None:
    found = declared_in(
        [
            {"type": "pulumi:pulumi:Stack", "outputs": {"databaseUserPasswords": {"app@%": "[secret]"}}},
            {"type": "galera-swarm:swarm:Service", "urn": "urn::load-balancer-1"},
        ]
    )
    assert [*found.services, *found.users] == ["load-balancer-1", "app@%"]


def test_a_missing_database_is_named() -> None:
    member = replace(MEMBER, inventory=Inventory(databases={"kept": "1"}))
    texts = stack_faults(replace(WELL, members=(member,), declared=Declared(databases=["Kept", "shop"])))
    assert [text.split()[5] for text in texts["accounts"] if "declared database" in text] == ["shop"]


@pytest.mark.parametrize(
    ("wanted", "shown", "lacks"),
    [
        ("REPLICATION CLIENT", "BINLOG MONITOR ON *.* TO a", ""),
        ("SELECT", "ALL PRIVILEGES ON *.* TO a", ""),
        ("GRANT OPTION", "SELECT ON *.* TO a WITH GRANT OPTION MAX_USER_CONNECTIONS 5", ""),
        ("INSERT", "SELECT ON *.* TO a", "lacks INSERT on *.*"),
    ],
)
def test_only_lost_privileges_count(wanted: str, shown: str, lacks: str) -> None:
    has = Inventory(accounts={"a@%": ""}, grants={"a@%": [f"GRANT {shown}"]})
    assert has.lacks("a@%", grants.declared([{"on": "*.*", "privileges": [wanted]}])) == lacks


@pytest.mark.parametrize(
    ("change", "problems"),
    [
        ({"checked": ChecksReport(size=3)}, []),
        ({"checked": ChecksReport(size=3, failure="busy")}, []),
        ({"checked": ChecksReport(size=3, failure="Access denied", is_failing=True)}, ["checks"]),
        ({"checked": ChecksReport(size=3, time=86400)}, ["checks"]),
        ({"declared": Declared(failure="no backend")}, ["services"]),
        ({"members": (replace(MEMBER, inventory=Inventory(failure="ERROR 1045")),)}, ["accounts"]),
        ({"probes": tuple(planned_probes(outputs()))}, ["addresses"]),
    ],
)
def test_a_check_that_could_not_run_is_not_green(change: dict[str, Any], problems: list[str]) -> None:
    assert Report(stack="dev", outputs=outputs(), now=replace(WELL, **change)).problems == problems


@pytest.mark.parametrize(
    ("state", "count"), [("has an expired password", 1), ("has a password that expires", 0)]
)
def test_a_declared_user_who_is_locked_out(state: str, count: int) -> None:
    member = replace(MEMBER, inventory=Inventory(accounts={"a@%": state}))
    texts = stack_faults(replace(WELL, members=(member,), declared=Declared(users={"a@%": {}})))
    assert sum("declared user" in text for text in texts["accounts"]) == count
