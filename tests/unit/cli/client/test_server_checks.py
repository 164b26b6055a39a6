"""Each check of a server finds its damage, and `status` and `doctor` never contradict each other."""

from collections.abc import Mapping
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from galera_swarm.cli.client.server_checks import CHECKS, Check
from galera_swarm.cli.operations.doctor.servers import diagnose
from galera_swarm.cli.status.faults import stack_faults
from galera_swarm.cli.status.live import StackNow, ask_stack
from galera_swarm.cli.status.servers import diagnosed
from providers.server_checks import Finding
from tests.unit.cli.client.fake_server import NAMES, OUTPUTS, Damage, FakeServer
from tests.unit.cli.client.server_damage import FAILED, HEALTHY, LEFT, PROBLEMS, WARNINGS, doctor

CLOCK = Damage(ahead=3600)


def status(damages: Mapping[str, Damage]) -> tuple[StackNow, list[str]]:
    """Return what `status` collects, and the commands that it runs."""
    servers = {name: FakeServer(name, damages) for name in NAMES}

    def connect(target, **_):
        return nullcontext(servers[target.host])

    with (
        patch("galera_swarm.cli.status.live.connect", connect),
        patch("galera_swarm.cli.status.servers.connect", connect),
    ):
        now = diagnosed(OUTPUTS, ask_stack(OUTPUTS))
    return now, [command for server in servers.values() for command in server.commands]


def sentences(findings: list[Finding], *, is_warning: bool) -> list[str]:
    found = (finding for finding in findings if finding.is_warning == is_warning and finding.check != "clock")
    return [f"{finding.server}: {finding.text}. {finding.fix}" for finding in found]


@pytest.mark.parametrize("words", PROBLEMS)
def test_a_problem_fails_status(words: str) -> None:
    (text,) = stack_faults(status({"db-2": PROBLEMS[words]})[0])["servers"]
    assert text.startswith("db-2: ")
    assert words in text


@pytest.mark.parametrize("words", WARNINGS)
def test_a_warning_is_shown_and_fails_nothing(words: str) -> None:
    now, _ = status({"db-2": WARNINGS[words]})
    assert not stack_faults(now)
    assert [words in text for text in now.upkeep] == [True]


@pytest.mark.parametrize("name", HEALTHY)
def test_a_healthy_server_has_no_finding_and_is_spared_the_list_of_tasks(name: str) -> None:
    now, commands = status({"db-2": HEALTHY[name]})
    assert (stack_faults(now), now.upkeep, doctor({"db-2": HEALTHY[name]})) == ({}, (), [])
    assert len(commands) == 3 * len(("survey", "nodes", "services", "member"))


def test_each_check_has_a_case(monkeypatch: pytest.MonkeyPatch) -> None:
    run, without_case = Check.run, {check.find for check in CHECKS}

    def run_and_note(check, server):
        if fault := run(check, server):
            without_case.discard(check.find)
        return fault

    monkeypatch.setattr(Check, "run", run_and_note)
    for damage in (*PROBLEMS.values(), *WARNINGS.values()):
        doctor({"db-2": damage})
    for damage in (FAILED, LEFT):
        doctor(dict.fromkeys(NAMES, damage))
    assert without_case == set()


@settings(max_examples=300, derandomize=True)
@given(
    st.dictionaries(
        st.sampled_from(NAMES),
        st.lists(
            st.sampled_from([*PROBLEMS.values(), *WARNINGS.values(), *HEALTHY.values(), CLOCK]),
            min_size=1,
            max_size=3,
        ),
    )
)
def test_status_and_doctor_agree_on_findings_severities_and_fixes(drawn: dict[str, list[Damage]]) -> None:
    damages = {
        name: replace(parts[0], facts={key: value for part in parts for key, value in part.facts.items()})
        for name, parts in drawn.items()
    }
    now, findings = status(damages)[0], doctor(damages)
    assert stack_faults(now).get("servers", []) == sentences(findings, is_warning=False)
    assert list(now.upkeep) == sentences(findings, is_warning=True)
    assert ("clocks" in stack_faults(now)) == any(finding.check == "clock" for finding in findings)


def test_a_flushed_filter_gives_both_findings_and_leaves_the_server_a_working_node() -> None:
    diagnosis = status({"db-2": Damage({"jump": "PREROUTING DOCKER"})})[0].diagnosis
    found = [(fault.check, fault.remedy.is_repaired_by_up) for fault in diagnosis.findings()]
    assert (found, diagnosis.faults()) == ([("firewall", True), ("chains", True)], [])


def test_doctor_names_a_missing_leader_and_a_server_that_it_could_not_check() -> None:
    leaderless = dict.fromkeys(NAMES, Damage(swarm={"Cluster": None}))
    assert {finding.text for finding in doctor(leaderless)} == {"the swarm does not have a leader"}
    (finding,) = diagnose({}, {"db-1": FakeServer("db-1", {})})
    assert "were not checked" in finding.text
