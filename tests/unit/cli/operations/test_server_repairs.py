"""`up` repairs exactly those findings of `status` and `doctor` that advise it."""

from collections.abc import Mapping
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import Mock

import pytest

from galera_swarm.cli.client.server_faults import Diagnosis
from galera_swarm.cli.client.server_survey import survey
from galera_swarm.cli.operations.repair import certificates, drift
from galera_swarm.cli.operations.repair.plan import Plan
from tests.unit.cli.client.fake_server import NAMES, OUTPUTS, Damage, FakeServer
from tests.unit.cli.client.server_damage import HEALTHY, LEFT, PROBLEMS, WARNINGS

CASES = {**PROBLEMS, **WARNINGS, **HEALTHY}
FLUSHED = Damage({"jump": []})
#: As in the examples of Docker's API reference.
SWARM_CA = "MBMxETAPBgNVBAMTCHN3YXJtLWNh"


def diagnosed(damages: Mapping[str, Damage]) -> Diagnosis:
    return Diagnosis(OUTPUTS, {name: survey(FakeServer(name, damages)) for name in NAMES})


def planned(damages: Mapping[str, Damage], *, leaking: bool = False, obstacle: str = "") -> Plan:
    fake_restarts = Mock(docker_obstacle=lambda *_, **__: obstacle)
    diagnosis = diagnosed(damages)
    return drift._plan_servers(Mock(resources=list), diagnosis, [*damages] * leaking, fake_restarts)


@pytest.mark.parametrize(
    ("name", "leaking"), {**dict.fromkeys(CASES, False), "already allocated": True}.items()
)
def test_a_finding_is_repaired_if_its_check_says_so(name: str, leaking: bool) -> None:
    damages = {"db-2": CASES[name]}
    promised = [fault for fault in diagnosed(damages).findings() if fault.remedy.is_repaired_by_up]
    assert len(planned(damages, leaking=leaking).repairs) == len(promised)


def test_a_port_that_a_container_has_restarts_nothing() -> None:
    assert not planned({"db-2": PROBLEMS["already allocated"]}).repairs


def test_all_ports_are_closed_before_docker_restarts_anywhere() -> None:
    *loads, restart = planned(dict.fromkeys(NAMES, FLUSHED)).repairs
    assert ["firewall rules" in repair.fault for repair in loads] == [True] * 3
    assert restart.fault.startswith("db-1, db-2, db-3: Docker's iptables chains are gone")


def test_the_ports_are_closed_although_docker_cannot_restart() -> None:
    plan = planned({"db-2": FLUSHED}, obstacle="stop your own containers")
    assert ["firewall rules" in repair.fault for repair in plan.repairs] == [True]
    assert ["chains are gone" in fault and "stop your own" in fault for fault in plan.faults] == [True]


def test_docker_does_not_restart_on_a_server_that_would_not_come_back() -> None:
    plan = planned({"db-2": Damage({"jump": []}, spec={"Availability": "drain"})})
    assert ["firewall rules" in repair.fault for repair in plan.repairs] == [True]
    assert "drain" in "".join(plan.missing())


def with_certificates(days: int = 90, subject: str = SWARM_CA, **config: object) -> dict[str, Damage]:
    cluster = {
        "ID": "ours",
        "Spec": {"CAConfig": {"NodeCertExpiry": days * 86400 * 10**9, **config}},
        "TLSInfo": {"CertIssuerSubject": subject},
    }
    return dict.fromkeys(NAMES, Damage(swarm={"Cluster": cluster}))


def test_short_lived_certificates_are_replaced_and_the_tokens_recorded(monkeypatch) -> None:
    manager = FakeServer("db-1", {})
    monkeypatch.setattr(certificates, "connect", lambda *_, **__: nullcontext(manager))
    types = {
        "swarm": "pulumi-python:dynamic/swarm:SwarmInit",
        "node": "pulumi-python:dynamic/swarm:SwarmNode",
    }
    stack = Mock(resources=lambda: [{"urn": urn, "type": kind} for urn, kind in types.items()])
    (repair,) = drift._plan_servers(stack, diagnosed(with_certificates()), [], Mock()).repairs
    assert (repair.is_last, repair.refresh, manager.commands) == (True, ["swarm"], [])
    assert list(repair.carry_out())
    assert ["swarm ca --rotate --quiet --cert-expiry 87600h" in line for line in manager.commands] == [True]


@pytest.mark.parametrize(
    "damages",
    [
        with_certificates(days=3650),
        with_certificates(days=30),
        with_certificates(subject="MBIxEDAOBgNVBAMTB2V4YW1wbGU="),
        with_certificates(ExternalCAs=[{"Protocol": "cfssl", "URL": "https://ca.example"}]),
        with_certificates() | {"db-2": Damage(state="unknown")},
        with_certificates() | {"db-2": LEFT},
    ],
    ids=["replaced", "own lifetime", "own CA", "external CA", "node not ready", "node gone"],
)
def test_other_certificates_stay(damages: Mapping[str, Damage]) -> None:
    assert not certificates.can_lengthen(diagnosed(damages))


def test_the_certificates_stay_while_a_server_does_not_answer() -> None:
    whole = diagnosed(with_certificates())
    assert not certificates.can_lengthen(replace(whole, surveys={"db-1": whole.surveys["db-1"]}))
