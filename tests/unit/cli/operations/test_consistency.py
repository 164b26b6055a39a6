"""Tests what `check-consistency` concludes from its readings, what it reports, and what it refuses."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.cli.client.consistency import Findings, Incident
from galera_swarm.cli.client.members import Answer
from galera_swarm.cli.operations.consistency.check import comparable
from galera_swarm.cli.operations.consistency.repair import due_incidents, require_donor
from galera_swarm.cli.operations.consistency.report import report
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.checks.checks_agent.checksums import ABSENT, Item, Reading
from galera_swarm.services.checks.checks_agent.verdict import CONFIRMATIONS, Observation, Verdict

MEMBERS = ("galera-1", "galera-2", "galera-3")
TABLE, ROWS = Item("table", "`a`.`t`"), Item("rows", "`a`.`t`")
SPECIAL = {"-": ABSENT, "?": Reading(failure="aborted")}


def seen(values: str, **how: bool) -> Observation:
    """Return one letter for each member."""
    readings = [SPECIAL.get(value, Reading(checksum=value)) for value in values]
    return Observation(readings=dict(zip(MEMBERS, readings, strict=False)), **how)


def outcome(rounds: list[Observation]) -> str:
    verdict = Verdict()
    for round_ in rounds:
        verdict.add(TABLE, round_)
        if not verdict.undecided:
            return "different" if verdict.different else "equal"
    return "undecided"


@pytest.mark.parametrize(
    ("rounds", "may_change", "expected"),
    [
        ("aaa", False, "equal"),
        ("aab aab aab", False, "different"),
        ("a-- a-- aaa", False, "equal"),
        ("a-- -aa a-- -aa", False, "undecided"),
        ("aab ccd eef", False, "undecided"),
        ("aab ccd eef", True, "different"),
        ("aab cdc eef", True, "undecided"),
        ("aab a?b aab aab", True, "different"),
        ("???", True, "undecided"),
        ("aa? aa? aa?", True, "undecided"),
    ],
)
def test_rounds(rounds: str, may_change: bool, expected: str) -> None:
    assert outcome([seen(round_, may_change=may_change) for round_ in rounds.split()]) == expected


@given(st.lists(st.text("ab-?", min_size=3, max_size=3), max_size=12), st.booleans())
def test_a_verdict_needs_its_evidence(rounds: list[str], may_change: bool) -> None:
    complete = [len(set(round_)) for round_ in rounds if "?" not in round_]
    found = outcome([seen(round_, may_change=may_change) for round_ in rounds])
    assert found != "equal" or 1 in complete
    assert found != "different" or sum(count > 1 for count in complete) >= CONFIRMATIONS


def test_row_counts_decide_where_a_table_is_too_large_to_lock() -> None:
    large, empty = Reading(rows=9_000_000, failure="too large"), Reading(checksum="None", rows=0)
    assert outcome([Observation(readings={"a": large, "b": empty})] * 3) == "different"
    assert outcome([Observation(readings={"a": large, "b": large})] * 3) == "undecided"


def reported(different: dict[Item, Observation]) -> str:
    return "\n".join(report(Verdict(different=different), MEMBERS, 7, "prod"))


@pytest.mark.parametrize(
    ("values", "words", "resyncs"),
    [
        ("aab", "different on galera-3, compared with galera-1, galera-2", ["galera-3 --donor galera-1"]),
        ("a--", "exists only on galera-1", ["galera-1 --donor galera-2"]),
        ("a-a", "missing on galera-2, compared with galera-1, galera-3", ["galera-2 --donor galera-1"]),
        (
            "abc",
            "different on galera-2; different on",
            ["galera-2 --donor galera-1", "galera-3 --donor galera-1"],
        ),
    ],
)
def test_the_report_names_member_object_and_repair(values: str, words: str, resyncs: list[str]) -> None:
    text = reported({TABLE: seen(values)})
    assert f"table `a`.`t`: {words}" in text
    commands = [line.strip() for line in text.splitlines() if "galera-swarm resync" in line]
    assert commands == [f"galera-swarm resync --member {resync} --stack prod" for resync in resyncs]


def test_rows_that_are_not_replicated_are_not_resynced_away() -> None:
    text = reported({ROWS: seen("abb", is_replicated=False)})
    assert "into an InnoDB table" in text
    assert "galera-swarm resync" not in text


def test_a_name_cannot_drive_the_terminal() -> None:
    assert "`\\x1b[2J`" in reported({Item("database", "`\x1b[2J`"): seen("a--")})


def answer(state: str = "Synced", version: str = "11.8.9-MariaDB-log", *incidents: Incident) -> Answer:
    facts = {"wsrep_local_state_comment": state, "wsrep_cluster_status": "Primary", "version": version}
    return Answer(facts=facts, findings=Findings(incidents=incidents))


def test_a_donor_is_compared_but_does_not_send_the_marker() -> None:
    answers = {"a": answer("Donor/Desynced"), "b": answer(), "c": Answer(failure="silent")}
    assert comparable(answers) == ["b", "a"]


@pytest.mark.parametrize(
    ("other", "words"),
    [
        (answer("Joining"), "only 1 of 2 members"),
        (answer(version="10.11.19-MariaDB"), "finish the upgrade"),
        (answer(version="8.4.5-5.1"), "needs MariaDB"),
    ],
)
def test_what_cannot_be_compared(other: Answer, words: str) -> None:
    with pytest.raises(OperationError, match=words):
        comparable({"a": answer(), "b": other})


@pytest.mark.parametrize(
    ("states", "donor", "words"),
    [
        (("Synced", "Joining"), "", "has no donor"),
        (("Synced",), "", "has no donor"),
        (("Joining", "Synced"), "", "only a member that accepts queries"),
        (("Synced", "Synced"), "galera-1", "another member that is Synced: galera-2"),
        (("Synced", "Synced"), "nobody", "another member that is Synced: galera-2"),
    ],
)
def test_a_resync_needs_a_donor(states: tuple[str, ...], donor: str, words: str) -> None:
    with pytest.raises(OperationError, match=words):
        require_donor("galera-1", donor, dict(zip(MEMBERS, map(answer, states), strict=False)))


def test_old_data_is_not_deleted_before_the_member_has_new_data() -> None:
    incident = Incident(time=1, is_new=True, data="kept", position="u:1", votes="", statement="")
    joining = answer("Joining", "", incident)
    assert due_incidents(joining, delete_data=False) == [incident]
    with pytest.raises(OperationError, match="has not rejoined"):
        due_incidents(joining, delete_data=True)
